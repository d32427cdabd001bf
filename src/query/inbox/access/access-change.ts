/** The ways in which the page of a workload changes a connection, and the decisions that make each. */

import type { GivenDecision } from '#query/review/given-decisions'
import { wordOfLine } from '#query/review/line-word'

export const accessActions = ['allow', 'block', 'remove', 'unblock'] as const

export type AccessAction = (typeof accessActions)[number]

/** The parts of a pattern. Empty `ports` stand for every port. */
export type Connection = { readonly client: string; readonly server: string; readonly ports: string }

export type ConnectionChange = Connection & { readonly action: AccessAction }

export function patternOfConnection({ client, server, ports }: Connection): string {
  return `${client} -> ${server}${ports && `:${ports}`}`
}

export function titleOfConnection({ client, server, ports }: Connection): string {
  return `${client} → ${server}${ports && `:${ports}`}`
}

/**
 * Returns the decisions that make a change. Allow, Block and Unblock are `policy allow`, `policy block` and `policy remove`.
 * Remove is `--remove`.
 * Those commands need the policies in the files. `asked` is set if the review still has to write them, or asks about this
 * connection. It has the ids of those connections, and the change is then an answer of the review.
 */
export function decisionsOfChange(
  change: ConnectionChange,
  asked: readonly string[] | undefined,
): readonly GivenDecision[] {
  const pattern = patternOfConnection(change)
  if (change.action === 'unblock') return [{ verb: 'remove', id: wordOfLine(pattern) }]
  // A line that allows every port says so.
  if (change.action === 'remove')
    return [{ verb: 'remove', id: patternOfConnection({ ...change, ports: change.ports || '*' }) }]
  const verb = change.action === 'allow' ? 'allow' : 'deny'
  if (asked !== undefined && asked.length > 0) return asked.map((id) => ({ verb, id }))
  return [{ verb, id: asked !== undefined && verb === 'allow' ? pattern : wordOfLine(pattern) }]
}
