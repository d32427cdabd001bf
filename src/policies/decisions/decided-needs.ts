/** Finds the decisions that apply to a need. Each holds at both of its ends. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { hasPort } from '#base/port-range'
import { ambientProbeAddresses } from '#flows/identify-peer'
import { outranksWiderDenial } from '#policies/access/access-line'
import { isGone } from '#policies/needs/lifetime'
import {
  addressesOf,
  type End,
  failedPublicClients,
  hasOnlyFailed,
  homeOf,
  isDeclared,
  isPrediction,
  type Need,
  publicClients,
  type Side,
  theNodes,
} from '#policies/needs/need'
import { includesEndpoint } from '#policies/patterns/pattern-scope'
import type { Decision, Decisions, Denial, StoredDecision } from './decisions'
import { formerProxyNeeds, type ItemKind, idOfNeed, idsOfNeed, itemId, membersOf, mergedEnd } from './ids'
import { ownersWithTitle } from './older-titles'
import { type Deciding, hasTakenOver, linesWithId } from './stored-ends'

/** Whether the user denied a need, or removed its rule after its last connection. */
export function isDecided(deciding: Deciding, need: Need): boolean {
  if (isOutsideStatedPorts(deciding, need)) return true
  if (deciding.decisions.byId.size === 0) return false
  if (isDeniedByUser(deciding, need) || (isInDeniedRange(deciding, need) && !isAllowedById(deciding, need))) return true
  if (isPrediction(need) && hasDeclinedRange(deciding.decisions, need)) return true
  const stillHolds = ({ verb, time = 0, isUndeclared }: Decision): boolean =>
    verb !== 'retire' || (need.lastSeen <= time && !(isUndeclared && isDeclared(need)))
  if (decisionsOf(deciding, need).some(stillHolds)) return true
  const { follows, standIn, bundle } = need
  if (standIn !== undefined && isDecided(deciding, standIn)) return true
  // A summary of the memory has other connections besides the one that it follows.
  return (
    follows !== undefined && (bundle?.isStandard || !isDeniedByUser(deciding, follows)) && isDecided(deciding, follows)
  )
}

/** True if the need is a guess at the next port of a range, and an allowed pattern says what the ports really are. */
function isOutsideStatedPorts({ decisions, inventory }: Deciding, { follows, bundle, facts, uses }: Need): boolean {
  const pair = uses[0]?.pair
  if (follows === undefined || pair === undefined || facts.length > 0 || !bundle?.widening?.portSource) return false
  return decisions.patterns.some(({ verb, pattern: { client, server, ports } }) => {
    if (verb !== 'allow' || ports?.protocol !== pair.protocol || ports.ranges === 'any') return false
    // Release 0.9.0 offered such a pattern for the port of one run, which no later run has.
    const needsRange = server.kind === 'labels' && follows.target.owner?.hasRuns === true
    return (
      ports.ranges.some((range) => hasPort(range, follows.port) && (range.from < range.to || !needsRange)) &&
      includesEndpoint(inventory, client, pair.source.endpoint) &&
      includesEndpoint(inventory, server, pair.target.endpoint)
    )
  })
}

/** The id under which the choice of only the recorded addresses or ports of a need's group is stored. */
export function idOfDeclinedRange(need: Need): string {
  return itemId('fragile', homeOf(need), `only the recorded ${need.bundle?.key}`)
}

/** True if the user prefers the recorded addresses or ports of a need to the range that has the next ones too. */
export function hasDeclinedRange({ acceptances }: Decisions, need: Need): boolean {
  return acceptances.size > 0 && acceptances.has(idOfDeclinedRange(need))
}

/**
 * True if a stored denial covers the need's range of ports.
 * The denial of the public clients of a range is stored once, with the id of their item.
 */
function isInDeniedRange({ decisions }: Deciding, need: Need): boolean {
  const { key, widening } = need.bundle ?? {}
  if (key === undefined || widening?.ports === undefined || widening.peer?.kind !== 'world') return false
  return decisions.byId.get(itemId('denied', homeOf(need), key))?.verb === 'deny'
}

export function decisionsOf({ decisions }: Deciding, need: Need, kind: ItemKind = 'denied'): readonly StoredDecision[] {
  if (decisions.byId.size === 0) return []
  const found = idsOfNeed(need, kind).flatMap((id) => decisions.byId.get(id) ?? [])
  if (!ambientProbeAddresses.includes(need.source.key)) return found
  // The probes of ambient mode once had the id of the nodes, so only the title tells their decisions apart.
  return found.filter(({ subject }) => typeof subject === 'string' || subject.source !== theNodes)
}

export function isDeniedByUser(deciding: Deciding, need: Need): boolean {
  if (denialsOf(deciding, need).length > 0) return true
  return indexOf(deciding.decisions).hasBareDenials && decisionsOf(deciding, need).some(({ verb }) => verb === 'deny')
}

/**
 * Returns the stored denials that match a need.
 * A denial holds for its ends and port, also after the pod gets an owner, or the address gains or loses its name.
 */
export function denialsOf(deciding: Deciding, need: Need): readonly Denial[] {
  const { source, target } = need
  const denials = indexOf(deciding.decisions).byPort.get(`${need.port}/${need.protocol}`)
  if (denials === undefined) return []
  const ids = idsOfNeed(need)
  // Two workloads of different kinds can have one name, and then only the id tells them apart.
  const isUnique = (title: string): boolean =>
    ownersWithTitle(deciding.inventory, title).filter((one) => !isGone(deciding, one) && one.kind !== 'Pod').length < 2
  const isTitled = (end: End, title: string): boolean =>
    (end.title === title && isUnique(title)) || mergedEnd(end)?.title === title
  const isAt = (denial: Denial, side: Side): boolean =>
    hasTakenOver(deciding, denial, side, need) || isTitled(need[side], denial[side])
  const isPublicClient = ({ source: title }: Denial): boolean =>
    source.kind === 'public' &&
    (title === publicClients || (title === failedPublicClients && hasOnlyFailed(need))) &&
    !isAllowedById(deciding, need)
  // Many names share the addresses of a CDN.
  const isDeniedAddress = (address: string): boolean => denials.some((one) => one.target === address)
  const hasAddress = ({ target: title, addresses }: Denial): boolean =>
    target.kind === 'name'
      ? !isDeclared(need) && addressesOf(need).includes(title) && addressesOf(need).every(isDeniedAddress)
      : target.owner === undefined && addresses.includes(target.title)
  const hasId = (denial: Denial): boolean =>
    ids.includes(denial.id) &&
    [source, ...membersOf(source), ...formerProxyNeeds(need).map((one) => one.source)].some(
      ({ title }) => title === denial.source,
    )
  return denials.filter(
    (denial) =>
      ((isAt(denial, 'source') || isPublicClient(denial)) && (isAt(denial, 'target') || hasAddress(denial))) ||
      hasId(denial),
  )
}

/** True if the user has allowed a need by its own id. That outranks the denial of a wider item, whichever came first. */
export function isAllowedById({ decisions }: Pick<Deciding, 'decisions'>, need: Need): boolean {
  return linesWithId(decisions, idOfNeed(need)).some(outranksWiderDenial)
}

/** True if only the denial of all public clients denies a need, so that its own id can still allow it. */
export function isOnlyInDeniedCrowd(deciding: Deciding, need: Need): boolean {
  if (need.source.kind !== 'public' || decisionsOf(deciding, need).length > 0) return false
  const denials = denialsOf(deciding, need)
  return (
    (denials.length > 0 || isInDeniedRange(deciding, need)) &&
    denials.every(({ source }) => source !== need.source.title)
  )
}

const indexOf = memoize(({ denials, all }: Decisions) => ({
  byPort: groupBy(denials, ({ port, protocol }) => `${port}/${protocol}`),
  hasBareDenials: all.some(({ verb, subject }) => verb === 'deny' && typeof subject === 'string'),
}))
