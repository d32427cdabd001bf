/** Says which needs the files must allow: those that are not obsolete, and that the user has not decided. */
import { groupBy } from '#base/group-by'
import { printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import type { Assessed } from '#policies/assessment/assess-files'
import type { Denial } from '#policies/decisions/decisions'
import { type End, hasPassed, type Need, ownersOf, publicClients } from '#policies/needs/need'
import type { PodOwner } from '#policies/record/pod-owners'
import { itemId } from './item'

/** Whether a workload was deleted. Without the objects of its namespace, that is unknown. */
export function isGone(
  { inventory, unlisted }: Assessed,
  { running, namespace, kind, isScheduled }: PodOwner,
): boolean {
  if (running.size > 0 || unlisted.has(namespace) || (isScheduled && kind !== 'CronJob')) return false
  const others = inventory.byLabel.get(namespace) ?? []
  return others.some((other) => (isScheduled ? other.selector !== undefined : other.running.size > 0))
}

/** Whether a need keeps its rules in use. A declared one that has stopped does not, except between replicas. */
export function isNeeded(assessed: Assessed, need: Need): boolean {
  if (need.follows !== undefined) return isNeeded(assessed, need.follows)
  if (need.lastSeen >= assessed.since || need.facts.length === 0) return true
  const owners = ownersOf(need)
  return (
    hasPassed(need) &&
    (owners.some(({ isScheduled }) => isScheduled) || owners[0] === owners[1]) &&
    !owners.some((owner) => isGone(assessed, owner))
  )
}

/** Whether the files must allow a need unless the user decides otherwise. */
export function isWanted(assessed: Assessed, need: Need): boolean {
  if (need.follows !== undefined) return isWanted(assessed, need.follows)
  if (need.reasons.size > 0 || isNeeded(assessed, need)) return true
  return !assessed.isSinceGiven && hasPassed(need) && !ownersOf(need).some((owner) => isGone(assessed, owner))
}

export function deniedId({ namespace }: Assessed, { key }: Need): string {
  return itemId('denied', namespace, key)
}

export function unknownId({ namespace, standingOf }: Assessed, need: Need): string {
  return itemId('unseen', namespace, need.key + (standingOf(need).change ?? ''))
}

export function openId({ namespace }: Assessed, { key }: Need): string {
  return itemId('open', namespace, key)
}

/** Ends the line of a retired need that no setting declared then. */
export const undeclared = ' (not declared)'

/** Whether the user denied a need, or removed its rule after its last connection. */
export function isDecided(assessed: Assessed, need: Need): boolean {
  const { byId } = assessed.decisions
  if (assessed.otherDenials?.length && denialsOf(assessed, need, 'othersByPort').length > 0) return true
  if (byId.size === 0) return false
  const decision = byId.get(deniedId(assessed, need))
  if (decision?.verb === 'retire') {
    const isDeclaredSince = need.reasons.size > 0 && decision.title.endsWith(undeclared)
    return (need.lastSeen <= (decision.time ?? 0) && !isDeclaredSince) || isDeniedByUser(assessed, need)
  }
  // A summary of the memory has other connections besides the one that it follows.
  const { follows, group } = need
  const isShared = follows && (group?.isStandard || !isDeniedByUser(assessed, follows)) && isDecided(assessed, follows)
  return decision !== undefined || isDeniedByUser(assessed, need) || isShared === true
}

export function isDeniedByUser(assessed: Assessed, need: Need): boolean {
  return denialsOf(assessed, need).length > 0 || assessed.decisions.byId.get(deniedId(assessed, need))?.verb === 'deny'
}

/** A denial holds for its ends and port, also after the pod gets an owner, or the address gains or loses its name. */
export function denialsOf(
  assessed: Assessed,
  need: Need,
  index: 'byPort' | 'othersByPort' = 'byPort',
): readonly Denial[] {
  const { [index]: byPort, byTitle } = denialIndex(assessed)
  const { source, target } = need
  // Two workloads of different kinds can have one name, and then only the id tells them apart.
  const isTitled = (end: End, title: string): boolean =>
    end.title === title &&
    (byTitle.get(title)?.filter((one) => !isGone(assessed, one) && one.kind !== 'Pod').length ?? 0) < 2
  const denials = byPort.get(`${need.port}/${need.protocol}`) ?? []
  // Many names share the addresses of a CDN.
  const isDeniedAddress = (address: string): boolean => denials.some((one) => one.target === address)
  const isTarget = ({ target: title, addresses }: Denial): boolean =>
    isTitled(target, title) ||
    (target.kind === 'name'
      ? need.reasons.size === 0 && addressesOf(need).includes(title) && addressesOf(need).every(isDeniedAddress)
      : target.owner === undefined && addresses.includes(target.title))
  return denials.filter(
    (one) =>
      ((isTitled(source, one.source) || (one.source === publicClients && source.kind === 'public')) && isTarget(one)) ||
      (one.source === source.title && one.id === deniedId(assessed, need)),
  )
}

const denialIndex = memoize(({ decisions, inventory, otherDenials = [] }: Assessed) => ({
  othersByPort: groupBy(otherDenials, ({ port, protocol }) => `${port}/${protocol}`),
  byPort: groupBy(decisions.denials, ({ port, protocol }) => `${port}/${protocol}`),
  byTitle: groupBy(inventory.byKey.values(), ({ namespace, name }) => `${namespace}/${name}`),
}))

export const ownersByTitle = (assessed: Assessed): ReadonlyMap<string, readonly PodOwner[]> =>
  denialIndex(assessed).byTitle

/** The recorded addresses of the server. */
export function addressesOf({ uses }: Need): readonly string[] {
  const ips = uses.flatMap(({ pair: { target }, fact }) =>
    fact && target.endpoint.kind === 'address' ? target.endpoint.ip : [],
  )
  return [...new Set(ips.map(printIp))].sort()
}
