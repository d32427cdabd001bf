/** The words for a blocked connection that the Events, the command line and the web UI share. */
import { printRef } from '#base/finding'
import { joinWithLimit, pluralize } from '#base/text'
import type { BlockedConnection } from '#wire/applied-record'

export function printDenyingEnds(denials: BlockedConnection['denials']): string {
  const ends = denials.map(({ direction, policies }) => {
    const end = direction === 'egress' ? "the client's egress" : "the server's ingress"
    return policies.length === 0 ? end : `${end} (${joinWithLimit(policies.map(printRef), 2)})`
  })
  return ends.join(' and ')
}

/** A record can begin after the policies were enforced, so it cannot show that a connection never worked. */
export function printPast({ workedDays, isExpected }: BlockedConnection): string {
  if (workedDays > 0) return `It worked on ${pluralize(workedDays, 'day')}.`
  return isExpected ? 'It is a declared dependency.' : 'It never succeeded while Portolan recorded.'
}
