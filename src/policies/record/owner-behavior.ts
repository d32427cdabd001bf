/** What the record shows of each owner: when it had traffic, and with whom. */

import { getOrAdd } from '#base/get-or-add'
import { memoize } from '#base/memoize'
import type { Period } from '#flows/directory'
import { dnsPort, type PeerIdentity, type PodIdentity } from '#flows/identify-peer'
import type { Instant } from '#flows/instant'
import type { LocalEndpoint } from '#flows/intern-endpoints'
import { withoutNumbers } from './compare-labels'
import { collectedConnections, type FlowCollector, kernelPorts, type ObservedConnection } from './gather-flows'
import { hasTemplateKind, ownerOfPod, type PodOwner, type PodOwners } from './pod-owners'
import { dayMicros } from './traffic'

/** `peer` is an owner, or the name of anything else. All ports that the kernel can have chosen have the `port` 0. */
export type Contact = {
  readonly isEgress: boolean
  readonly peer: PodOwner | string
  readonly port: number
  readonly days: number
}

/** The contacts lack DNS, which every pod has. Of several with one peer and port, the one with the most days is kept. */
export type Behavior = { from: Instant; until: Instant; readonly contacts: Map<string, Contact> }

type Behaviors = ReadonlyMap<PodOwner, Behavior>

const known = new WeakMap<PodOwners['byKey'], Behaviors>()

/** Returns the recorded behavior of each owner. `owners` must be those of the flows in `collector`. */
export function behaviorsOf(owners: PodOwners, collector: FlowCollector): Behaviors {
  return getOrAdd(known, owners.byKey, () => measureBehaviors(owners, collector))
}

function measureBehaviors(owners: PodOwners, collector: FlowCollector): Behaviors {
  const behaviors = new Map<PodOwner, Behavior>()
  const add = (owner: PodOwner, fact: ObservedConnection, contact: Pick<Contact, 'isEgress' | 'peer'>): void => {
    const { firstSeen, lastSeen, port, days } = fact
    const behavior = getOrAdd(
      behaviors,
      owner,
      (): Behavior => ({ from: firstSeen, until: lastSeen, contacts: new Map() }),
    )
    behavior.from = Math.min(behavior.from, firstSeen)
    behavior.until = Math.max(behavior.until, lastSeen)
    if (port !== dnsPort)
      addContact(behavior, { ...contact, port: port < kernelPorts.from ? port : 0, days: days.size })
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
  return behaviors
}

function addContact({ contacts }: Behavior, contact: Contact): void {
  const key = `${contact.isEgress} ${contact.port} ${keyOfPeer(contact)}`
  if (contact.days > (contacts.get(key)?.days ?? 0)) contacts.set(key, contact)
}

function keyOfPeer({ peer }: Contact): string {
  return typeof peer === 'string' ? peer : peer.key
}

export function isBrief(period: Period | undefined): boolean {
  return period !== undefined && period.until - period.from < dayMicros / 2
}

/** Returns a lasting name for a peer. A Service that is gone may have served one run, so its name loses its numbers. */
function nameOf(identity: PeerIdentity): string {
  if (identity.kind === 'service')
    return `${identity.namespace}/svc/${identity.service?.deletedAt === null ? identity.name : withoutNumbers(identity.name)}`
  return identity.kind === 'address' ? (identity.dnsName ?? identity.address) : identity.kind
}

/** First flows can be hours apart by chance. */
const arrivalGapMicros = dayMicros / 2

/** Returns how often one of the owners began long after the one before it, or after that one had ended. The first counts too. */
export function countArrivals(behaviors: Behaviors, owners: readonly PodOwner[]): number {
  const periods = owners.flatMap((owner) => {
    const behavior = behaviors.get(owner)
    if (behavior === undefined) return []
    const end = owner.running.size > 0 ? Number.POSITIVE_INFINITY : behavior.until
    return { from: behavior.from, until: Math.min(end, behavior.from + arrivalGapMicros) }
  })
  periods.sort((a, b) => a.from - b.from)
  return periods.filter(({ from }, at) => from > (periods[at - 1]?.until ?? -1)).length
}

/** True if most of the recorded members, and at least two, have one connection in common. */
export function haveCommonPeer(behaviors: Behaviors, members: readonly PodOwner[]): boolean {
  const { length } = members.filter((member) => behaviors.has(member))
  return sharedContacts(behaviors, members).some(({ users }) => users.size > Math.max(1, length / 2))
}

/** True unless the record suggests that the members are separate applications. */
export function behaveAlike(behaviors: Behaviors, members: readonly PodOwner[]): boolean {
  const recorded = members.filter((member) => behaviors.has(member))
  return recorded.length < 2 || (haveCommonPeer(behaviors, members) && !haveOwnPeers(behaviors, members))
}

const minRegularDays = 3

/**
 * True if several members run, and one of them alone has a regular peer. Tasks and notebooks each call other servers, so
 * for pods without a template only a client counts.
 */
function haveOwnPeers(behaviors: Behaviors, members: readonly PodOwner[]): boolean {
  const running = members.filter((member) => member.running.size > 0 && !member.hasRuns)
  const isOwn = ({ contact, users }: SharedContact): boolean =>
    users.size === 1 &&
    contact.days >= minRegularDays &&
    running.some((member) => users.has(member) && (!contact.isEgress || hasTemplateKind(member)))
  return running.length > 1 && sharedContacts(behaviors, members).some(isOwn)
}

type SharedContact = { readonly contact: Contact; readonly users: Set<PodOwner> }

/** Returns each distinct contact with the members that have it. Those with any of the members are equal. */
function sharedContacts(behaviors: Behaviors, members: readonly PodOwner[]): readonly SharedContact[] {
  const own = new Set<Contact['peer']>(members)
  const found = new Map<string, SharedContact>()
  for (const member of members)
    for (const contact of [...(behaviors.get(member)?.contacts.values() ?? [])].sort((a, b) => b.days - a.days)) {
      const { isEgress, peer, port } = contact
      const key = `${isEgress} ${port} ${own.has(peer) ? '' : keyOfPeer(contact)}`
      getOrAdd(found, key, () => ({ contact, users: new Set<PodOwner>() })).users.add(member)
    }
  return [...found.values()]
}
