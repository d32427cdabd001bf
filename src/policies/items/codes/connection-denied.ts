/** `connection-denied`: the policies deny recorded or declared connections, and the user has not decided them. */

import { distinctValues } from '#base/distinct-values'
import { memoize } from '#base/memoize'
import type { Context } from '#diagnosis/context/context'
import { canAllowName, canAllowPortRanges } from '#diagnosis/context/platform/plugin-view'
import { classifyAddress } from '#flows/address'
import { isPing } from '#policies/access/access'
import type { Assessed } from '#policies/assessment/namespace-view'
import { denialsAround, isInDeletedSet, wasRemoved } from '#policies/decisions/decided-needs'
import { idOfInternetOffer } from '#policies/decisions/ids'
import { guaranteeAgainst } from '#policies/decisions/stated-patterns'
import { isInDeniedNamespace } from '#policies/decisions/stored-ends'
import { theInternet } from '#policies/needs/address-ranges'
import { mostlyFails } from '#policies/needs/count-use'
import { isClusterDns } from '#policies/needs/dns-needs'
import {
  addressesOf,
  hasOnlyFailed,
  isDeclared,
  isGuessed,
  type Need,
  needTitle,
  portTitle,
  type Widening,
} from '#policies/needs/need'
import { countQuietDays, type Irregularity } from '#policies/needs/routine'
import type { PodOwner } from '#policies/record/pod-owners'
import { type Blocked, blockedOf } from '#policies/standing/blocked'
import { theNodes } from '#policies/store/end-titles'
import { itemId } from '#policies/store/item-id'
import { shownTitleOf } from '#policies/store/shown-title'
import type { ReviewSection } from '#wire/review-sections'
import { type Choice, choice, type Risk } from '../choices'
import { blockedFact, cautionsOf, obstacleFacts, otherEndFacts, sharedSettingFacts } from '../denial-facts'
import { denyChoices } from '../deny-choices'
import { type Caution, declaredFacts, evidenceFacts, type Fact } from '../facts'
import { alone, type Grouped, groupNeeds } from '../group-needs'
import { irregularityOf, isUnexplained, unitsOfRange } from '../irregularity'
import { type Item, withOnlyId } from '../item'
import { canBeAllowed } from '../listing'
import { type Network, networkChoiceOf, networkFor } from '../network-offer'
import { idOfOffer } from '../offer'
import { guaranteeFacts, offeredPatternFacts } from '../pattern-facts'
import { allowingAddresses, everyAddressOffers, recordedOffers } from '../recorded-offer'
import { sameServerOffers } from '../same-server-offer'
import { nextRunRisks, selectorFacts } from '../selector-risks'
import { addressFacts } from '../server-addresses'
import {
  privateClientRisks,
  selectedOwnersOf,
  sharedLabelRisks,
  sideEffectsOf,
  tunnelRisks,
  unusualAdmitted,
} from '../side-effects'
import { specialPeerFacts } from '../special-peers'
import { isUncertainAddress } from '../uncertain-addresses'

export type ConnectionDenied = { readonly kind: 'connection-denied' }

export function deniedItems(assessed: Assessed, needs: readonly Need[]): readonly Item<ConnectionDenied>[] {
  const isPlain = memoize(
    (need: Need) =>
      blockedOf(assessed.today, need) === undefined &&
      sideEffectsOf(assessed, need).length + cautionsOf(assessed, need).length === 0 &&
      irregularityOf(assessed, need) === undefined &&
      denialsAround(assessed, need).length === 0 &&
      guaranteeAgainst(assessed, need) === undefined,
  )
  return groupNeeds(assessed, needs, isPlain).map((group) => deniedItem(assessed, group))
}

export function deniedItem(assessed: Assessed, group: Grouped): Item<ConnectionDenied> {
  const item = itemOfGroup(assessed, group)
  const offers = sameServerOffers(assessed, item, (need) => itemOfGroup(assessed, alone(need)))
  return offers.length === 0 ? item : { ...item, furtherOffers: [...offers, ...(item.furtherOffers ?? [])] }
}

function itemOfGroup(assessed: Assessed, group: Grouped): Item<ConnectionDenied> {
  const { title, needs, widening, crowd } = group
  const traits = traitsOf(assessed, group)
  const needsOwnId = (need: Need): boolean =>
    isInDeniedNamespace(assessed, need) ||
    denialsAround(assessed, need).length > 0 ||
    isInDeletedSet(assessed, need) ||
    wasRemoved(assessed, need)
  const takenBy = group.needs.some(needsOwnId) ? undefined : bulkWordOf(group, traits)
  const item: Item<ConnectionDenied> = {
    ...idsOf(assessed, group, takenBy),
    kind: 'denied',
    section: sectionOf(traits, takenBy),
    title,
    situation: { kind: 'connection-denied' },
    facts: factsOf(assessed, group, traits),
    choices: [...allowChoices(assessed, group, traits), ...denyChoices(assessed, group, traits)],
    ...(traits.isForbidden && { withheld: ['allow'] }),
    takenBy,
    connections: needs,
    parts: [],
    adds: 'current',
    widening,
    ...(crowd && { crowd }),
    isDecidedByNeed: true,
  }
  const risks = risksOfEveryRule(traits)
  const risksOf = (wider: Widening): readonly Risk[] => [...risks, ...unusualAdmitted(assessed, needs, wider)]
  if (traits.canAllow && traits.isWide)
    return {
      ...item,
      ...(isRangeOfPublicNames(assessed.context, group) && {
        alternative: internetChoiceOf(item, risksOf(theInternet)),
      }),
      furtherOffers: [...recordedOffers(assessed, item, risks), ...everyAddressOffers(item, risks)],
    }
  if (traits.network)
    return { ...item, alternative: networkChoiceOf(item, traits.network, risksOf(traits.network.widening)) }
  return traits.isPinned ? { ...item, alternative: internetChoiceOf(item, risksOf(theInternet)) } : item
}

/**
 * Returns the ids of a denied item.
 * The key of a group stays the same while its members or its range change, so its choices get the id of their offer.
 */
function idsOf(
  assessed: Assessed,
  { key, home, needs, widening, crowd, isStandard }: Grouped,
  takenBy: Item['takenBy'],
): Pick<Item, 'id' | 'offerId' | 'connectionId'> {
  const [first] = needs
  const id = itemId('denied', home ?? assessed.namespace, key)
  // The rule for the nodes becomes one for their subnet when they start to change.
  const isOneConnection = key === first.key && first.source.key !== theNodes && first.target.key !== theNodes
  const keySaysAll = widening ? widening.peer?.kind === 'world' || widening.portSource === 'kernel' : isOneConnection
  if (keySaysAll || crowd !== undefined || isStandard || takenBy === 'usual') return { id }
  const offerId = idOfOffer(assessed, id, { connections: needs, widening })
  const isWiderThanConnection = key === first.key && first.uses.some(({ isPredicted }) => isPredicted)
  return isWiderThanConnection ? { id: offerId, connectionId: id } : { id, offerId }
}

/**
 * Returns the item as an offer to allow the internet on its port.
 * The id of a connection never allows more than was recorded, so the internet has an id of its own.
 */
export function internetChoiceOf(item: Item, risks: readonly Risk[] = []): Item {
  const effect = { kind: 'allow-internet', port: item.connections[0]?.port ?? 0 } as const
  return {
    ...item,
    ...withOnlyId(idOfInternetOffer(item.connectionId ?? item.id)),
    widening: theInternet,
    choices: item.choices.map((own) =>
      own.verb === 'allow' ? choice('allow', effect, [{ kind: 'data-can-leave' }, ...risks]) : own,
    ),
  }
}

/** What the facts, the choices and the section of an item depend on. */
type Traits = {
  readonly canAllow: boolean
  /** A guarantee has one of its connections. */
  readonly isForbidden: boolean
  /** Its rule names a range in place of the recorded peers or ports. */
  readonly isWide: boolean
  /** Its rule can only list the addresses that a server on the internet has had so far. */
  readonly isPinned: boolean
  /** Set if its rule can only list the addresses of a private server that can move. */
  readonly network: Network | undefined
  readonly isUnexplained: boolean
  /** A person must read it, because of a caution or a side effect. */
  readonly isDoubtful: boolean
  readonly blocked: readonly Blocked[]
  readonly irregularities: readonly Irregularity[]
  readonly cautions: readonly Caution[]
  readonly sideEffects: readonly Risk[]
}

function traitsOf(assessed: Assessed, group: Grouped): Traits {
  const { needs, widening, isScan = false, isStandard, beganWithScan } = group
  const inspected = isScan ? [] : needs
  const cautions = widening ? [] : distinctValues(inspected.flatMap((need) => cautionsOf(assessed, need)))
  const sideEffects = distinctValues(
    inspected.flatMap((need) =>
      widening ? sharedLabelRisks(assessed.inventory, selectedOwnersOf(assessed, need)) : sideEffectsOf(assessed, need),
    ),
  )
  const isForbidden = needs.some((need) => guaranteeAgainst(assessed, need))
  // A monitor whose targets are all blocked looks like a scan too.
  const canAllow =
    (!isScan || needs.every(hasOnlyFailed) || !needs.some(hasOnlyFailed)) &&
    needs.some((need) => canBeAllowed(assessed, need) || isUncertainAddress(assessed, need)) &&
    !isForbidden
  const isWide = widening !== undefined && !isStandard
  const units = isWide ? unitsOfRange(needs) : undefined
  const judged = units === undefined ? needs : [...units.keys()]
  const factsOfUnit = (need: Need): Need['facts'] => units?.get(need) ?? need.facts
  const found = judged.flatMap((need) => irregularityOf(assessed, need, factsOfUnit(need)) ?? [])
  // A poisoned release calls at each start too, so a start explains no call that began with a scan.
  const irregularities = found.map((one) =>
    beganWithScan && one.code === 'each-start' ? ({ code: 'new' } as const) : one,
  )
  const isOfBadStart = irregularities.some((one, at) => one !== found[at])
  return {
    canAllow,
    isForbidden,
    isWide,
    isPinned:
      canAllow && !isScan && !widening && needs.every((need) => isPinnedToPublicAddresses(assessed.context, need)),
    network: canAllow && !isScan && !widening ? networkFor(assessed, needs) : undefined,
    isUnexplained: isScan || isOfBadStart || judged.some((need) => isUnexplained(assessed, need, factsOfUnit(need))),
    isDoubtful: cautions.length + sideEffects.length > 0,
    blocked: needs.flatMap((need) => blockedOf(assessed.today, need) ?? []),
    irregularities,
    cautions,
    sideEffects: [
      ...sideEffects,
      ...nextRunRisks(assessed.inventory, namedOwners(assessed, inspected)),
      ...tunnelRisks(assessed.inventory, inspected),
    ],
  }
}

function namedOwners(assessed: Assessed, needs: readonly Need[]): readonly PodOwner[] {
  return [...new Set(needs.flatMap((need) => (need.bundle?.isStandard ? [] : selectedOwnersOf(assessed, need))))]
}

export function isPinnedToPublicAddresses(context: Context, need: Need): boolean {
  const { kind } = need.target
  if (kind !== 'public' && (kind !== 'name' || canAllowName(context, need.target.title))) return false
  // An address in a setting changes only with that setting.
  const addresses = kind === 'public' && isDeclared(need) ? [] : addressesOf(need)
  return addresses.length > 0 && !isPing(need) && addresses.every((address) => classifyAddress(address) === 'internet')
}

/** True for a range that was fitted to the recorded addresses of public names. Their provider can have other ranges. */
function isRangeOfPublicNames(context: Context, { needs, widening }: Pick<Grouped, 'needs' | 'widening'>): boolean {
  if (widening?.peer?.kind !== 'ranges' || widening.peer === theInternet.peer || widening.ports !== undefined)
    return false
  return needs.every((need) => need.target.kind === 'name' && isPinnedToPublicAddresses(context, need))
}

function bulkWordOf({ needs, isStandard }: Grouped, traits: Traits): Item['takenBy'] {
  if (!traits.canAllow || traits.isWide || traits.isDoubtful) return undefined
  if (!isStandard && (traits.blocked.length > 0 || needs.some((need) => mostlyFails([need])))) return undefined
  return traits.irregularities.length === 0 && !traits.isPinned ? 'usual' : 'all'
}

function sectionOf({ blocked, isUnexplained }: Traits, takenBy: Item['takenBy']): ReviewSection {
  if (blocked.length > 0) return 'blocked'
  if (takenBy === 'usual') return 'usual'
  return isUnexplained ? 'suspicious' : 'question'
}

/** A group of many needs states only the first few of their facts. */
const maxFactsOfNeeds = 5

function factsOf(assessed: Assessed, group: Grouped, traits: Traits): readonly Fact[] {
  const { needs, isScan, evidence } = group
  const facts: Fact[] = []
  if (isScan) facts.push(scanFact(needs))
  if (group.beganWithScan && traits.isUnexplained) facts.push({ kind: 'began-with-scan' })
  if (traits.blocked.length > 0) facts.push(blockedFact(traits.blocked), ...declaredFacts(needs))
  else {
    const quietDays =
      traits.irregularities.length === 0
        ? 0
        : countQuietDays(assessed, { ...needs[0], facts: needs.flatMap((need) => need.facts) })
    if (!isScan) facts.push(...traits.irregularities.flatMap((one) => factsOfIrregularity(one, quietDays)).slice(0, 1))
    facts.push(...evidenceFacts(needs))
  }
  facts.push(...specialPeerFacts(assessed, needs))
  const isUndeclared = assessed.context.hasObjects && needs.every(({ reasons }) => reasons.size === 0)
  if (traits.isUnexplained && !isScan && isUndeclared) facts.push({ kind: 'undeclared' })
  if (traits.isPinned && needs[0].target.kind === 'name') facts.push({ kind: 'no-name-rules' })
  if (traits.isPinned || traits.isWide || traits.network) facts.push(...addressFacts(assessed.clusterNeeds, needs))
  if (evidence !== undefined) facts.push({ kind: 'grouped', reason: evidence })
  facts.push(
    ...traits.cautions.slice(0, maxFactsOfNeeds),
    ...distinctValues(needs.flatMap((need) => obstacleFacts(assessed, need))).slice(0, maxFactsOfNeeds),
    ...(traits.canAllow
      ? selectorFacts(assessed.inventory, namedOwners(assessed, needs)).slice(0, maxFactsOfNeeds)
      : []),
    ...sharedSettingFacts(assessed, needs),
    ...otherEndFacts(assessed, needs),
    ...guaranteeFacts(assessed, needs),
    ...distinctValues(needs.flatMap((need) => denialFacts(assessed, need))),
    ...(traits.canAllow && traits.isWide ? offeredPatternFacts(assessed, needs, group.widening) : []),
  )
  if (isPing(needs[0]) && !traits.canAllow) facts.push({ kind: 'ping-unsupported' })
  return facts
}

function denialFacts(assessed: Assessed, need: Need): readonly Fact[] {
  return denialsAround(assessed, need).map((subject) => ({
    kind: 'inside-denial',
    denial: shownTitleOf(subject),
  }))
}

function scanFact(needs: readonly Need[]): Fact {
  const open = needs.filter((need) => !hasOnlyFailed(need))
  const servers = [...new Set([...open, ...needs])].map((need) => need.target.title + portTitle(need))
  return { kind: 'scan', openPorts: open.length, servers }
}

function factsOfIrregularity(irregularity: Irregularity, quietDays: number): readonly Fact[] {
  if (irregularity.code === 'only-declared') return []
  if (irregularity.code === 'inherited') return [{ kind: 'inherited', from: needTitle(irregularity.from) }]
  return [{ kind: 'unusual', why: irregularity.code, ...(irregularity.code === 'new' && { quietDays }) }]
}

function risksOfEveryRule({ isUnexplained, irregularities, blocked, sideEffects }: Traits): readonly Risk[] {
  const isExpected = blocked.length > 0 && blocked.every((one) => one.isExpected)
  // A poisoned release calls at each start too.
  const isDoubtful = isUnexplained || irregularities.some(({ code }) => code === 'each-start')
  return isDoubtful && !isExpected ? [{ kind: 'may-be-intruder' }, ...sideEffects] : sideEffects
}

function allowChoices(assessed: Assessed, { needs, widening }: Grouped, traits: Traits): readonly Choice[] {
  const { blocked } = traits
  const sideEffects = risksOfEveryRule(traits)
  if (!traits.canAllow || (widening?.ports !== undefined && !canAllowPortRanges(assessed.context))) return []
  // Any other blocked connection can be an intruder's.
  const isSuggested =
    blocked.length > 0 && !traits.isWide && !traits.isDoubtful && blocked.every(({ isExpected }) => isExpected)
  if (traits.isPinned) return [{ ...allowingAddresses(needs, sideEffects), isSuggested }]
  if (widening === undefined || (widening.peer === undefined && widening.ports === undefined)) {
    const others = widening ? [{ kind: 'admits-peers', peers: widening.text, includesPods: false } as const] : []
    const effect = { kind: 'allow-connections', count: needs.length, isBlocked: blocked.length > 0 } as const
    return [{ ...choice('allow', effect, [...sideEffects, ...others]), isSuggested }]
  }
  const risks = [
    ...sideEffects,
    ...privateClientRisks(assessed, widening),
    ...(widening === theInternet && needs.some(isGuessed) ? [{ kind: 'may-be-private' } as const] : []),
    ...(isRangeOfPublicNames(assessed.context, { needs, widening }) ? [{ kind: 'may-leave-range' } as const] : []),
    ...unusualAdmitted(assessed, needs, widening),
  ]
  return widening.peer === theInternet.peer && widening.ports === undefined
    ? [choice('allow', { kind: 'allow-internet', port: needs[0].port }, [{ kind: 'data-can-leave' }, ...risks])]
    : [{ ...choice('allow', { kind: 'allow-range', admits: widening.text }, risks), isSuggested }]
}

/** Returns an item about cluster DNS without its denial, for a namespace whose coming default deny allows DNS for every pod. */
export function withoutDnsDenial<Given extends Item>(item: Given): Given {
  const isOfDns = item.connections.length > 0 && item.connections.every(isClusterDns)
  return isOfDns ? { ...item, choices: item.choices.filter(({ verb }) => verb !== 'deny') } : item
}
