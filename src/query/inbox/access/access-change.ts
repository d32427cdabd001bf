/** The three ways in which the page of a workload changes a connection, and the decisions that make each. */

import type { GivenDecision } from '#query/review/given-decisions'

export const accessActions = ['allow', 'block', 'remove'] as const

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

/** Returns the decisions that make a change. `ids` are those of the recorded or declared connections that it is about. */
export function decisionsOfChange(change: ConnectionChange, ids: readonly string[]): readonly GivenDecision[] {
  const pattern = patternOfConnection(change)
  switch (change.action) {
    case 'allow':
      return (ids.length > 0 ? ids : [pattern]).map((id) => ({ verb: 'allow', id }))
    case 'block':
      return ids.map((id) => ({ verb: 'deny', id }))
    default:
      return [{ verb: 'remove', id: pattern }]
  }
}
