/** Finds the decisions that apply to a need. Each holds at both of its ends. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { hasPort } from '#base/port-range'
import { ambientProbeAddresses } from '#flows/identify-peer'
import { deniesSet, isNamedByPerson } from '#policies/access/access-line'
import { isGone } from '#policies/needs/lifetime'
import {
  addressesOf,
  type End,
  failedPublicClients,
  hasOnlyFailed,
  hasWorked,
  homeOf,
  isDeclared,
  isPrediction,
  type Need,
  needTitle,
  type Side,
} from '#policies/needs/need'
import { isDeclaredPort } from '#policies/needs/port-ranges'
import { includesEndpoint } from '#policies/patterns/pattern-scope'
import { anyNamespace } from '#policies/record/required-labels'
import type { DecidedConnection, Decision, Decisions, Denial, StoredDecision } from '#policies/store/decisions'
import { theNodes } from '#policies/store/end-titles'
import type { ItemKind } from '#policies/store/item-id'
import { itemId } from '#policies/store/item-id'
import { parseConnection } from '#policies/store/parse-subject'
import { setDenialsOf } from '#policies/store/spared-lines'
import { isSet, isSetOfPeers, isSetOfPods, namespacesInSubject } from '#policies/store/titled-ends'
import { isInSet, setOfNeed } from './denied-sets'
import { formerProxyNeeds, idOfNeed, idsOfNeed, membersOf, mergedEnd } from './ids'
import { ownersWithTitle } from './owners-by-title'
import { idsOfRange } from './range-lines'
import { sparedBy } from './spared-sets'
import { type Deciding, hasTakenOver, linesWithId } from './stored-ends'

/** Whether the user denied a need, or removed its rule after its last connection. */
export function isDecided(deciding: Deciding, need: Need): boolean {
  if (isOutsideStatedPorts(deciding, need)) return true
  if (deciding.decisions.byId.size === 0) return false
  if (isDeniedByUser(deciding, need)) return true
  if (isPrediction(need) && hasDeclinedRange(deciding.decisions, need)) return true
  const stillHolds = ({ verb, time = 0, isUndeclared }: Decision): boolean =>
    verb !== 'retire' || (need.lastSeen <= time && !(isUndeclared && isDeclared(need)))
  if (!isUndecidedRange(deciding, need) && decisionsOf(deciding, need).some(stillHolds)) return true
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
 * True if the need stands for the next port of a range that nobody has allowed. Only the denial of that range decides it.
 * Releases up to 0.12.0 stored such a denial as single ports, which say nothing about the others.
 */
function isUndecidedRange({ decisions }: Deciding, need: Need): boolean {
  return (
    need.bundle?.widening?.ports !== undefined &&
    isPrediction(need) &&
    idsOfRange(decisions, need).every((id) => linesWithId(decisions, id).length === 0) &&
    !hasDeclinedRange(decisions, need)
  )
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

/** Returns the stored denials that decide a need. */
export function denialsOf(deciding: Deciding, need: Need): readonly Denial[] {
  const ofSets = denialsAround(deciding, need).filter((denial) => !needsOwnAnswer(denial, need))
  return [...denialsOfConnection(deciding, need), ...ofSets]
}

/** Returns the denied sets that have a need, and do not spare it. No rule admits it until its own id is allowed. */
export function denialsAround(deciding: Deciding, need: Need): readonly Denial[] {
  const { setsByNamespace } = indexOf(deciding.decisions)
  if (setsByNamespace.size === 0) return []
  return [homeOf(need), anyNamespace]
    .flatMap((name) => setsByNamespace.get(name) ?? [])
    .filter(
      (denial) =>
        isInSet(deciding, denial, need) &&
        !isAllowedById(deciding, need) &&
        !sparedBy(deciding, denial).some((set) => isInSet(deciding, set, need)),
    )
}

/** True if a need is inside a set whose denial a person has deleted. The rules leave that set out until its question is answered. */
export function isInDeletedSet(deciding: Deciding, need: Need): boolean {
  return deletedSetsOf(deciding.decisions).some((set) => isInSet(deciding, set, need))
}

const deletedSetsOf = memoize(({ access, byId }: Decisions): readonly DecidedConnection[] =>
  access.lines
    .filter((line) => deniesSet(line) && byId.get(line.id)?.verb !== 'deny')
    .flatMap(({ title = '' }) => parseConnection(title) ?? []),
)

/**
 * True if a need inside a denied set has evidence of its own, and was not part of that set's item: a setting declares it,
 * or it has worked on a port that its server declares, or under a DNS name. Whoever denied the set has not seen it.
 */
function needsOwnAnswer(denial: Denial, need: Need): boolean {
  if (deniesEveryPort(denial)) return false
  const own = setOfNeed(need, need.bundle?.widening)
  if (own !== undefined || hasOnlyFailed(need)) return own === undefined && isDeclared(need)
  if (isDeclared(need)) return true
  return hasWorked(need) && (denial.endPort === undefined ? need.target.kind === 'name' : isDeclaredPort(need))
}

/** Whoever blocks one client from one server without a port means all of its calls. */
function deniesEveryPort({ source, target, port, endPort }: Denial): boolean {
  return port === 1 && endPort === 65_535 && ![source, target].some((end) => isSetOfPeers(end) || isSetOfPods(end))
}

/** A denial holds for its ends and port, also after the pod gets an owner, or the address gains or loses its name. */
function denialsOfConnection(deciding: Deciding, need: Need): readonly Denial[] {
  const { source, target } = need
  const denials = indexOf(deciding.decisions).byPort.get(`${need.port}/${need.protocol}`)
  if (denials === undefined || isUndecidedRange(deciding, need)) return []
  const ids = idsOfNeed(need)
  // Two workloads of different kinds can have one name, and then only the id tells them apart.
  const isUnique = (title: string): boolean =>
    ownersWithTitle(deciding.inventory, title).filter((one) => !isGone(deciding, one) && one.kind !== 'Pod').length < 2
  const isTitled = (end: End, title: string): boolean =>
    (end.title === title && isUnique(title)) || mergedEnd(end)?.title === title
  const isAt = (denial: Denial, side: Side): boolean =>
    hasTakenOver(deciding, denial, side, need) || isTitled(need[side], denial[side])
  const isFailedClient = ({ source: title }: Denial): boolean =>
    source.kind === 'public' && title === failedPublicClients && hasOnlyFailed(need) && !isAllowedById(deciding, need)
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
      ((isAt(denial, 'source') || isFailedClient(denial)) && (isAt(denial, 'target') || hasAddress(denial))) ||
      hasId(denial),
  )
}

/** True if the user has allowed a need by its own id. That outranks the denial of a wider item, whichever came first. */
export function isAllowedById({ decisions }: Pick<Deciding, 'decisions'>, need: Need): boolean {
  return linesWithId(decisions, idOfNeed(need)).some(isNamedByPerson)
}

/** True if only the denial of a wider item denies a need, so that its own id can still allow it. */
export function isOnlyInWiderDenial(deciding: Deciding, need: Need): boolean {
  if (decisionsOf(deciding, need).some(({ verb }) => verb === 'deny')) return false
  const denials = denialsOf(deciding, need)
  return denials.length > 0 && denials.every((denial) => isSet(denial) || denial.source === failedPublicClients)
}

const indexOf = memoize((decisions: Decisions) => ({
  byPort: groupBy(
    decisions.denials.filter((denial) => !isSet(denial)),
    ({ port, protocol }) => `${port}/${protocol}`,
  ),
  setsByNamespace: groupBy(setDenialsOf(decisions), (subject) =>
    subject.source.startsWith(anyNamespace) ? anyNamespace : (namespacesInSubject(subject)[0] ?? anyNamespace),
  ),
  hasBareDenials: decisions.all.some(({ verb, subject }) => verb === 'deny' && typeof subject === 'string'),
}))

/** True if a person has removed the access of a need, and has not decided it since. */
export function wasRemoved({ decisions: { removed } }: Pick<Deciding, 'decisions'>, need: Need): boolean {
  return removed.size > 0 && (removed.has(needTitle(need)) || idsOfNeed(need).some((id) => removed.has(id)))
}
