/** What a broker remembers from watching the applied policies. */

import type { ObjectRef } from '#base/finding'
import type { Instant } from './instant'
import { printInstant } from './instant'

/** The connections of one pod on one day that got through, although the applied policies denied them or a decision forbade them. */
export type Breach = {
  /** The id under which a person accepts it. The breaches of one connection share it. */
  readonly id: string
  readonly title: string
  /** The namespaces of the connection's ends. */
  readonly namespaces: readonly string[]
  /** The client's pod as `NAMESPACE/NAME`, or else its address. */
  readonly client: string
  /** The nodes that should have stopped it. */
  readonly nodes: readonly string[]
  /** The policies that admitted it against a decision. */
  readonly policies?: readonly ObjectRef[]
  readonly from: Instant
  readonly until: Instant
  readonly connections: number
  readonly bytes: number
  /** Set if the start and the counts can include traffic from before the breach. */
  readonly isUpperBound: boolean
}

/** When the last trial with a policy in this namespace ended. A deleted policy leaves no other trace. */
export type TrialEnd = { readonly namespace: string; readonly time: Instant }

/** A later finding of the same breach replaces an earlier one. */
export function keyOfBreach({ id, client, until }: Breach): string {
  return `${id} ${client} ${printInstant(until).slice(0, 10)}`
}
