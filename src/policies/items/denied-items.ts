/** The items of the needs that are denied. */

import { printRef } from '#base/finding'
import { memoize } from '#base/memoize'
import { containsIp } from '#base/prefix'
import { joinWithLimit } from '#base/text'
import { policySupportOf } from '#diagnosis/context/platform/plugin-view'
import { classifyAddress } from '#flows/address'
import { podsByAddress } from '#network/policy/audit/pod-range'
import { isDeniedToday, leftOutAllowing } from '#policies/assessment/denied-today'
import { type Assessed, removableObstacles } from '#policies/assessment/namespace-view'
import { itemId } from '#policies/decisions/ids'
import { theInternet } from '#policies/needs/address-ranges'
import { mostlyFails } from '#policies/needs/count-use'
import { isDnsOfEveryone } from '#policies/needs/dns-needs'
import {
  addressesOf,
  forwardedClients,
  hasPassed,
  isGuessed,
  isPing,
  type Need,
  namespacesOf,
  needTitle,
  ownersOf,
  rulesOfUse,
  subjectOf,
} from '#policies/needs/need'
import { isGone } from '#policies/needs/obsolete-needs'
import { jobNameLabel } from '#policies/record/lasting-selectors'
import { type PodOwner, printOwner } from '#policies/record/pod-owners'
import { labelAdvice, selectionOf } from '#policies/record/select-pods'
import { blockedOf } from '#policies/standing/blocked'
import type { Obstacle } from '#policies/standing/judge-need'
import { calicoAdvice } from './calico-advice'
import { describeBlocked } from './describe-blocked'
import { type Grouped, groupNeeds } from './group-needs'
import type { Item } from './item'
import { canBeAllowed } from './listing'
import { describeUse, describeVolume, whyUnusual } from './usual'

export function deniedItems(assessed: Assessed, needs: readonly Need[]): readonly Item[] {
  const isPlain = memoize(
    (need: Need) =>
      blockedOf(assessed.today, need) === undefined &&
      cautionsOf(assessed, need).length === 0 &&
      whyUnusual(assessed, need) === undefined,
  )
  return groupNeeds(assessed, needs, isPlain).map((group) => deniedItem(assessed, group))
}

const namePolicies = (obstacles: readonly Obstacle[]): string =>
  joinWithLimit([...new Set(obstacles.flatMap(({ policies }) => policies.map(printRef)))], 3)

/** A reviewed namespace has an item of its own for its end. */
function describeOtherEnd(assessed: Assessed, needs: readonly Need[]): readonly string[] {
  const ends = needs.flatMap((need) => {
    const removable = removableObstacles(assessed, need)
    return assessed.verdictOf(need).obstacles.flatMap((obstacle) => {
      const namespace = subjectOf(need, obstacle.direction).owner?.namespace
      return removable.includes(obstacle) || assessed.judged.has(namespace ?? '') ? [] : { ...obstacle, namespace }
    })
  })
  // Without files, nothing shows which ends a decision can edit.
  if (ends.length === 0 || assessed.input.isApplied) return []
  const reviews = joinWithLimit([...new Set(ends.flatMap(({ namespace }) => (namespace ? `-n ${namespace}` : [])))], 3)
  return [`${namePolicies(ends)} denies it at the other end, so allow it there${reviews && ` too, with ${reviews}`}`]
}

export function deniedItem(assessed: Assessed, { key, title, needs, widening, isScan, ...group }: Grouped): Item {
  const distinct = (textsOf: (need: Need) => readonly string[]): readonly string[] =>
    [...new Set(needs.flatMap(textsOf))].slice(0, 5)
  const cautions = isScan ? [] : distinct((need) => (widening ? twinsOf(assessed, need) : cautionsOf(assessed, need)))
  const unusual = distinct((need) => [whyUnusual(assessed, need) ?? []].flat())
  // A monitor whose targets are all blocked looks like a scan too.
  const canAllow =
    (!isScan || needs.every((need) => !hasPassed(need))) && needs.some((need) => canBeAllowed(assessed, need))
  const isWide = widening !== undefined && !group.isStandard
  const blocked = needs.flatMap((need) => blockedOf(assessed.today, need) ?? [])
  const isBlocked = blocked.length > 0
  const isRoutine =
    canAllow &&
    (!isBlocked || group.isStandard === true) &&
    !isWide &&
    cautions.length === 0 &&
    (group.isStandard === true || !needs.some((need) => mostlyFails([need])))
  const isPinned =
    canAllow && !isScan && widening === undefined && needs.every((need) => isPinnedToPublicAddresses(assessed, need))
  const isUsual = isRoutine && unusual.length === 0 && !isPinned
  const traffic = [
    ...(isScan || isWide || mostlyFails(needs) ? [] : unusual.filter((why) => why !== 'only declared').slice(0, 1)),
    ...describeUse(needs),
    ...(isUsual ? [] : describeVolume(needs)),
  ]
  const evidence = [
    ...(group.evidence === undefined ? [] : [group.evidence]),
    ...(isBlocked ? [...describeBlocked(blocked), ...distinct(({ reasons }) => [...reasons]).slice(0, 3)] : traffic),
    ...cautions,
    ...distinct((need) =>
      assessed
        .verdictOf(need)
        .obstacles.flatMap(({ lookups = [] }) => lookups.map((name) => `the DNS proxy refuses the lookup of ${name}`)),
    ),
    ...distinct((need) => [...leftOutAllowing(assessed, need), ...calicoAdvice(assessed, need)]),
    ...(widening === undefined || !canAllow
      ? []
      : [`its rule admits ${widening.text}`, ...alsoAdmitted(assessed, needs, widening)]),
    ...distinct((need) =>
      ownersOf(need).flatMap((owner) => (isGone(assessed, owner) ? `${owner.name} no longer exists` : [])),
    ),
    ...describeOtherEnd(assessed, needs),
    ...(isPing(needs[0]) && !canAllow ? ['no rule can allow a ping, so it will fail'] : []),
  ]
  const item: Item = {
    id: itemId('denied', group.home ?? assessed.namespace, key),
    formerIds: namespacesOf(needs[0]).map((namespace) => itemId('denied', namespace, key)),
    kind: 'denied',
    title,
    evidence,
    connections: needs,
    parts: [],
    adds: 'current',
    widening,
    verbs: [...(canAllow ? (['allow'] as const) : []), ...(isDnsOfEveryone(needs) ? [] : (['deny'] as const))],
    ...(group.crowd && { crowd: group.crowd }),
    isDecidedByNeed: true,
    isScan: isScan === true,
    isBlocked,
    isExpected: isBlocked && canAllow && !isWide && cautions.length === 0 && blocked.every((one) => one.isExpected),
    isRoutine,
    isUsual,
  }
  return isPinned ? withInternet(assessed, item, needs) : item
}

/** Whether its rule can only list the addresses that a server on the internet has had so far. */
function isPinnedToPublicAddresses({ context }: Assessed, need: Need): boolean {
  const { kind } = need.target
  if (kind !== 'public' && (kind !== 'name' || policySupportOf(context).hasNameRules)) return false
  // An address in a setting changes only with that setting.
  const addresses = kind === 'public' && need.reasons.size > 0 ? [] : addressesOf(need)
  return addresses.length > 0 && !isPing(need) && addresses.every((address) => classifyAddress(address) === 'internet')
}

/** The id of a connection never allows more than was recorded, so the internet has an id of its own. */
export function internetChoiceOf(item: Item): Item {
  return { ...item, id: itemId('denied', '', `internet ${item.id}`), formerIds: [], widening: theInternet }
}

function withInternet(assessed: Assessed, item: Item, needs: Grouped['needs']): Item {
  const alternative = internetChoiceOf(item)
  const count = new Set(needs.flatMap(addressesOf)).size
  const choices = [
    `--allow ${alternative.id} allows the internet on that port, which lasts, and lets an intruder send data anywhere`,
    ...alsoAdmitted(assessed, needs, theInternet),
    `--allow ${item.id} allows the ${count === 1 ? 'recorded address' : `${count} recorded addresses`}, and the call fails when the server moves`,
  ]
  return { ...item, alternative, evidence: [...item.evidence, ...choices] }
}

/** The other needs on the same port that a rule for a range or the internet would admit. */
function alsoAdmitted(
  assessed: Assessed,
  needs: Grouped['needs'],
  widening: NonNullable<Item['widening']>,
): readonly string[] {
  const [{ source, port, protocol }] = needs
  const owners = new Set<PodOwner | undefined>(needs.flatMap(ownersOf))
  const others = assessed.needs.filter(
    (need) =>
      need.port === port &&
      need.protocol === protocol &&
      owners.has(source.owner ? need.source.owner : need.target.owner) &&
      !needs.includes(need) &&
      (need.group === undefined || need.group !== needs[0].group) &&
      need.facts.length > 0 &&
      isInWidening(widening, need, source.owner ? 'target' : 'source') &&
      whyUnusual(assessed, need) !== undefined,
  )
  return others.length === 0 ? [] : [`it would also admit the unusual ${joinWithLimit(others.map(needTitle), 5)}`]
}

function isInWidening(
  { peer }: NonNullable<Item['widening']>,
  { uses, ...ends }: Need,
  side: 'source' | 'target',
): boolean {
  if (peer?.kind !== 'ranges') return peer?.kind === 'world' && ends[side].kind === 'public'
  return uses.some(
    ({
      pair: {
        [side]: { endpoint },
      },
    }) =>
      peer.blocks.some(
        ({ cidr, except }) =>
          endpoint.kind === 'address' &&
          containsIp(cidr, endpoint.ip) &&
          !except.some((one) => containsIp(one, endpoint.ip)),
      ),
  )
}

function twinsOf({ inventory }: Assessed, need: Need): readonly string[] {
  return ownersOf(need).flatMap((owner) => {
    const { others = [], selector } = (owner.labelSets.size > 0 && selectionOf(inventory, owner)) || {}
    if (selector?.matchExpressions.some(({ key }) => key === jobNameLabel))
      return `${owner.name} has no labels, so its rule admits every job without them${others.map((one) => `, also ${one.name}`).join('')}`
    const twins = others.filter(({ running }) => running.size > 0).map(printOwner)
    return twins.length === 0
      ? []
      : `${joinWithLimit(twins, 3)} has the labels of ${owner.name}, so its rule gives them the same access`
  })
}

/** Under Cilium without its own policies, as on GKE, no peer of a rule matches a node. */
export function isUnnamable({ policyIndex }: Assessed, { uses }: Need): boolean {
  return (
    policyIndex.semantics.view?.lacksEntityRules === true &&
    uses.some(({ pair, fact }) => fact && (pair.source.isOnHost || pair.target.isOnHost))
  )
}

/** What the rule of a need would admit besides the need. */
export function sideEffectsOf(assessed: Assessed, need: Need): readonly string[] {
  const { source, target } = need
  const { hasEntities, view } = assessed.policyIndex.semantics
  // Only a Cilium policy can name all nodes.
  const admitted = (title: string): string => {
    if (title === 'any node' && (!hasEntities || view?.lacksEntityRules)) return 'everyone'
    const peer = rulesOfUse(assessed.inventory, need.uses[0])[0]?.peer
    const pods = peer?.kind === 'ranges' ? podsByAddress(assessed.policyIndex, assessed.inventory.index) : []
    const hasPods =
      peer?.kind === 'ranges' && pods.some(({ ip }) => ip && peer.blocks.some(({ cidr }) => containsIp(cidr, ip)))
    return hasPods ? `${title}, which includes the pods of the cluster` : title
  }
  return [
    ...twinsOf(assessed, need),
    ...(source.title === forwardedClients
      ? ['their addresses are unknown, so its rule admits every external client']
      : []),
    ...(isUnnamable(assessed, need)
      ? ['no rule can name the nodes on this platform, so its rule admits everyone on that port']
      : []),
    ...(isGuessed(need) ? ['no address of the name is known, so its rule admits every address on that port'] : []),
    ...[source, target].flatMap(({ kind, title }) =>
      kind === 'guess' && !need.group?.isStandard ? `its rule admits ${admitted(title)}` : [],
    ),
  ]
}

/** The reasons why only its id allows a need. */
function cautionsOf(assessed: Assessed, need: Need): readonly string[] {
  const byRule = removableObstacles(assessed, need).filter(({ isByRule }) => isByRule)
  const isStandard = need.group?.isStandard === true
  return [
    ...sideEffectsOf(assessed, need),
    ...ownersOf(need).flatMap((owner) => [
      owner.kind === 'Pod' && !isStandard && `${owner.name} is a pod without an owner`,
      (owner.labelSets.size === 0 || selectionOf(assessed.inventory, owner) === undefined) &&
        `no label selects ${printOwner(owner)}: ${labelAdvice(owner)}`,
    ]),
    [need.source.kind, need.target.kind].includes('unattributed') && 'the owner of the address is unknown',
    byRule.length > 0 && `a rule of ${namePolicies(byRule)} denies it`,
    !isStandard &&
      need.facts.length > 0 &&
      hasPassed(need) &&
      isDeniedToday(assessed, need) &&
      blockedOf(assessed.today, need) === undefined &&
      'the applied policies deny it too, so if it still succeeds, the network plugin does not enforce them',
  ].filter((text) => text !== false)
}
