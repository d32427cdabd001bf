/**
 * Remembers which pod Hubble named for each address, and when. A node calls a pod of another node `world` until it has learned
 * of that pod, and again as soon as the pod has ended.
 */
import { getOrAdd } from '#base/get-or-add'
import { type Instant, microsPerSecond } from '../instant'
import type { ObservedFlow, ObservedPeer } from '../observed-flow'
import { createRecentMap } from './recent-map'

export type AddressOwners = {
  readonly note: (flow: ObservedFlow) => void
  /** Gives a flow without a peer the owner of the peer's address, as the broker does for the flows of an agent. */
  readonly attribute: (flow: ObservedFlow) => ObservedFlow
}

type Ownership = { readonly pod: ObservedPeer; from: Instant; until: Instant }

/** How long a node can take to learn of a new pod. */
const propagationMicros = 60 * microsPerSecond
const maxOwnersPerAddress = 4

export function createAddressOwners(): AddressOwners {
  const byAddress = createRecentMap<Ownership[]>(10_000)

  function noteOwner(address: string, pod: ObservedPeer, time: Instant): void {
    const owners = getOrAdd(byAddress, address, () => [])
    const known = owners.find((one) => one.pod.name === pod.name && one.pod.namespace === pod.namespace)
    if (known === undefined) {
      owners.push({ pod: { ...pod, isLocal: false }, from: time, until: time })
      if (owners.length > maxOwnersPerAddress) owners.shift()
      return
    }
    known.from = Math.min(known.from, time)
    known.until = Math.max(known.until, time)
  }

  return {
    note({ pod: { address, namespace, name, uid, workload, labels }, peer, peerAddress, firstSeen }) {
      if (address !== null && namespace !== null)
        noteOwner(address, { kind: 'pod', namespace, name, uid, workload, labels }, firstSeen)
      if (peerAddress !== null && peer?.kind === 'pod' && !peer.isUnnamed) noteOwner(peerAddress, peer, firstSeen)
    },
    attribute(flow) {
      if (flow.peer !== null) return flow
      const { worldSource, ...withoutSource } = flow
      const peerAddress = worldSource ?? flow.peerAddress
      const owners = byAddress.get(peerAddress ?? '') ?? []
      const time = flow.firstSeen
      const hasNoAnswer = flow.direction === 'EGRESS' && flow.decision === 'DROP'
      // A peer that sends packets is still there, even if no later event names it.
      const graceMicros = hasNoAnswer ? 0 : propagationMicros
      const owner = owners.findLast(
        ({ from, until }) => from - propagationMicros <= time && time <= until + graceMicros,
      )
      if (owner !== undefined) return { ...withoutSource, peerAddress, peer: owner.pod, outcome: { kind: 'resolved' } }
      const former = hasNoAnswer ? owners.findLast(({ until }) => until < time) : undefined
      if (former === undefined) return flow
      const { kind, namespace, name } = former.pod
      return { ...flow, outcome: { kind: 'rejected', reason: 'ended-before', nearest: { kind, namespace, name } } }
    },
  }
}
