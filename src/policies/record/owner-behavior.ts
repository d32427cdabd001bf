/** What the record shows of each owner: when it had traffic, and with whom. */

import { getOrAdd } from '#base/get-or-add'
import { memoize } from '#base/memoize'
import type { Period } from '#flows/directory'
import { dnsPort, type PeerIdentity, type PodIdentity } from '#flows/identify-peer'
import type { Instant } from '#flows/instant'
import type { LocalEndpoint } from '#flows/intern-endpoints'
import { withoutNumbers } from './compare-labels'
import { collectedConnections, type FlowCollector, kernelPorts, type ObservedConnection } from './gather-flows'
import { ownerOfPod, type PodOwner, type PodOwners } from './pod-owners'
import { dayMicros } from './traffic'

/** `peer` is an owner, or the name of anything else. All ports that the kernel can have chosen have the `port` 0. */
export type Contact = {
  readonly isEgress: boolean
  readonly peer: PodOwner | string
  /** Set if the peer ran only once. The peers of other runs have the same role. */
  role?: string
  readonly port: number
  readonly days: number
}

/** The contacts lack DNS, which every pod has. */
export type Behavior = { from: Instant; until: Instant; readonly contacts: Contact[] }

export function behaviorsOf(owners: PodOwners, collector: FlowCollector): ReadonlyMap<PodOwner, Behavior> {
  const behaviors = new Map<PodOwner, Behavior>()
  const add = (owner: PodOwner, fact: ObservedConnection, contact: Pick<Contact, 'isEgress' | 'peer'>): void => {
    const { firstSeen, lastSeen, port, days } = fact
    const behavior = getOrAdd(behaviors, owner, (): Behavior => ({ from: firstSeen, until: lastSeen, contacts: [] }))
    behavior.from = Math.min(behavior.from, firstSeen)
    behavior.until = Math.max(behavior.until, lastSeen)
    if (port !== dnsPort)
      behavior.contacts.push({ ...contact, port: port < kernelPorts.from ? port : 0, days: days.size })
  }
  const ownerOf = memoize(({ namespace, name, workload }: LocalEndpoint | PodIdentity) =>
    namespace === null ? undefined : ownerOfPod(owners, { namespace, name, workload }),
  )
  for (const fact of collectedConnections(collector)) {
    const { own, isEgress } = fact
    const { identity } = fact.peer
    const near = ownerOf(own)
    const far = identity.kind === 'pod' ? ownerOf(identity) : undefined
    if (near !== undefined) add(near, fact, { isEgress, peer: far ?? nameOf(identity) })
    if (far !== undefined) add(far, fact, { isEgress: !isEgress, peer: near ?? own.name })
  }
  const isOneRun = (peer: PodOwner): boolean => peer.running.size === 0 && isBrief(behaviors.get(peer))
  for (const { contacts } of behaviors.values())
    for (const contact of contacts)
      if (typeof contact.peer !== 'string' && isOneRun(contact.peer)) contact.role = roleOf(contact.peer)
  return behaviors
}

export function isBrief(period: Period | undefined): boolean {
  return period !== undefined && period.until - period.from < dayMicros / 2
}

function roleOf({ kind, name }: PodOwner): string {
  return `${kind} ${withoutNumbers(name)}`
}

/** A Service that is gone can have been that of one run. */
function nameOf(identity: PeerIdentity): string {
  if (identity.kind === 'service')
    return `${identity.namespace}/svc/${identity.service?.deletedAt === null ? identity.name : withoutNumbers(identity.name)}`
  return identity.kind === 'address' ? (identity.dnsName ?? identity.address) : identity.kind
}
