/** What a person needs to know about connections that fail under the applied policies. */

import { printRef } from '#base/finding'
import { joinWithLimit, pluralize } from '#base/text'
import { printDay, printMinute } from '#flows/instant'
import { periodOf } from '#policies/needs/keeps-changing'
import type { Blocked } from '#policies/standing/blocked'

export function describeBlocked(blocked: readonly Blocked[]): readonly string[] {
  const { from, until } = periodOf(
    blocked.map(({ since, lastAttempt }) => ({ firstSeen: since, lastSeen: lastAttempt })),
  )
  const attempts = blocked.reduce((sum, one) => sum + one.attempts, 0)
  const workedDays = blocked.reduce((most, one) => Math.max(most, one.workedDays), 0)
  const policies = new Set(blocked.flatMap(({ denials }) => denials.flatMap((denial) => denial.policies.map(printRef))))
  const last = printDay(from) === printDay(until) ? '' : `, the last on ${printDay(until)}`
  const lastSuccess = blocked.reduce((time, one) => Math.max(time, one.lastSuccess), 0)
  const start =
    printMinute(lastSuccess) > printMinute(from)
      ? `blocked; its first failure was at ${printMinute(from)} and its last success at ${printMinute(lastSuccess)}`
      : `blocked since ${printMinute(from)}`
  return [
    `${start}, ${pluralize(attempts, 'attempt')}${last}`,
    workedDays === 0 ? 'it has never worked' : `it worked on ${pluralize(workedDays, 'day')}`,
    ...(policies.size === 0 ? [] : [`denied by ${joinWithLimit([...policies], 3)}`]),
  ]
}
