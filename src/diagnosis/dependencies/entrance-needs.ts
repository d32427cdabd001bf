/** What a declared call to an address that a node translates needs, besides the rules between its two pods. */
import type { Context } from '#diagnosis/context/context'
import { seenEndsOf } from '#diagnosis/context/entrances/seen-ends'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import type { DeclaredConnection } from './declared-connections'
import { entranceSources } from './stages/entrance'

export type EntranceNeeds = {
  /** What the server's policies see in place of the client. */
  readonly sources: readonly Endpoint[]
  /** What the client's policies see in place of the server. */
  readonly destinations: readonly { readonly endpoint: Endpoint; readonly port: number }[]
  /** Set if the input does not show where the call goes. */
  readonly isUnknown: boolean
}

export function entranceNeedsOf(context: Context, { protocol, resolution }: DeclaredConnection): EntranceNeeds {
  const { client, entrance } = resolution.dependency
  const all = (entrance === undefined ? [] : entranceSources(client)).flatMap((source) =>
    entrance ? seenEndsOf(context, { source, entrance, protocol }).map((ends) => ({ source, ends })) : [],
  )
  return {
    sources: all.flatMap(({ source, ends }) =>
      ends.kind === 'delivered' && ends.source !== source ? ends.source : [],
    ),
    destinations: all.flatMap(({ ends: { destination } }) =>
      destination?.endpoint.kind === 'pod' ? [] : (destination ?? []),
    ),
    isUnknown: all.some(({ ends }) => ends.kind === 'unknown'),
  }
}
