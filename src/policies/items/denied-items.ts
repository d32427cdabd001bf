/** The items of the needs that are denied or unknown, and of the workloads that were not seen. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { containsIp } from '#base/prefix'
import { joinWithLimit, pluralize } from '#base/text'
import { podsByAddress } from '#network/policy/audit/pod-range'
import { type Assessed, ownObstacles } from '#policies/assessment/assess-files'
import { isDeniedToday, leftOutAllowing } from '#policies/assessment/denied-today'
import {
  addNeed,
  forwardedClients,
  hasPassed,
  isGuessed,
  isPing,
  type Need,
  namedEnd,
  needTitle,
  ownersOf,
  portTitle,
  workloadEnd,
} from '#policies/needs/need'
import { jobNameLabel } from '#policies/record/lasting-selectors'
import { type PodOwner, printOwner } from '#policies/record/pod-owners'
import { labelAdvice, selectionOf } from '#policies/record/select-pods'
import type { Obstacle } from '#policies/standing/judge-need'
import { calicoAdvice } from './calico-advice'
import { type Grouped, groupNeeds } from './group-needs'
import { type Item, itemId } from './item'
import { describeUse, describeVolume, mostlyFails, whyUnusual } from './usual'
import { isDecided, isGone, isWanted, unknownId } from './wanted'

/** The needs with this standing that block READY. */
export function undecidedNeeds(assessed: Assessed, kind: 'denied' | 'unknown'): readonly Need[] {
  const { needs, standingOf, decisions } = assessed
  return [...needs.values()].filter(
    (need) =>
      standingOf(need).kind === kind &&
      isWanted(assessed, need) &&
      !isDecided(assessed, need) &&
      // A connection that never worked cannot break.
      (kind === 'denied' ||
        ((hasPassed(need) || need.reasons.size > 0) && !decisions.byId.has(unknownId(assessed, need)))),
  )
}

export function deniedAndUnseenItems(assessed: Assessed, unseen: ReadonlyMap<PodOwner, string>): readonly Item[] {
  const { namespace, decisions } = assessed
  const unseenId = ({ key }: PodOwner): string => itemId('unseen', namespace, key)
  // The declared connections of a workload that did not run are decided with it, and later ones on their own.
  const byUnseen = groupBy(undecidedNeeds(assessed, 'denied'), (need) =>
    need.facts.length > 0 || need.group?.widening || need.group?.isStandard || !canBeAllowed(assessed, need)
      ? undefined
      : ownersOf(need).find((owner) => unseen.has(owner) && !decisions.byId.has(unseenId(owner))),
  )
  const waiting = [...unseen].map(([owner, reason]): Item => {
    const declared = byUnseen.get(owner) ?? []
    const needs = declared.map((need) => `${needTitle(need)} is ${[...need.reasons][0]}`)
    if (needs.length > 3)
      needs.splice(3, needs.length, `it has ${pluralize(needs.length - 3, 'more declared connection')}`)
    const schedule = assessed.context.cluster.workloads.get(printOwner(owner))?.schedule
    const known = knownNeedsOf(assessed, owner)
    // Another workload with the same labels would be left open too.
    const isBlank =
      known.length === 0 && selectionOf(assessed.inventory, owner)?.others.every(({ running }) => running.size === 0)
    const cost =
      declared.length > 0
        ? [...needs, ...new Set(declared.flatMap((need) => sideEffectsOf(assessed, need)))]
        : [
            isBlank
              ? 'it declares nothing: --allow leaves it open until its first run, unless a policy of yours restricts it, and --deny cuts it off from everything but DNS'
              : known.some(({ source }) => source.owner === owner)
                ? 'the files allow what it declares, and cut off whatever else it calls'
                : 'it declares nothing, so the files cut off whatever it calls',
          ]
    return {
      id: unseenId(owner),
      kind: 'unseen',
      title: printOwner(owner),
      evidence: [reason, ...(schedule === undefined ? [] : [`its schedule is ${schedule}`]), ...cost],
      connections: isBlank ? openNeeds(owner) : declared,
      ...(isBlank && { leavesOpen: owner }),
      parts: [],
      adds: 'current',
    }
  })
  return [...deniedItems(assessed, byUnseen.get(undefined) ?? []), ...waiting, ...unknownItems(assessed)]
}

export function knownNeedsOf({ needs }: Assessed, owner: PodOwner): readonly Need[] {
  return [...needs.values()].filter((need) => ownersOf(need).includes(owner) && !need.group?.isStandard)
}

/** What a workload that is left open may do. The ledger does not have these. */
function openNeeds(owner: PodOwner): readonly Need[] {
  const [own, at] = [workloadEnd(owner), { protocol: 'TCP', port: 0 }]
  return [
    addNeed(new Map(), { ...at, source: namedEnd('any client', 'guess'), target: own }),
    addNeed(new Map(), { ...at, source: own, target: namedEnd('any server', 'guess') }),
  ]
}

export function deniedItems(assessed: Assessed, needs: readonly Need[]): readonly Item[] {
  const isPlain = memoize(
    (need: Need) => cautionsOf(assessed, need).length === 0 && whyUnusual(assessed, need) === undefined,
  )
  return groupNeeds(assessed, needs, isPlain).map((group) => deniedItem(assessed, group))
}

/** Whether a rule of this namespace would help. Only Cilium has rules for pings. */
function canBeAllowed(assessed: Assessed, need: Need): boolean {
  const isSupported = !isPing(need) || assessed.policyIndex.semantics.hasEntities
  return isSupported && ownObstacles(assessed, need, assessed.standingOf(need)).length > 0
}

const namePolicies = (obstacles: readonly Obstacle[]): string =>
  joinWithLimit([...new Set(obstacles.flatMap(({ policies }) => policies.map(printRef)))], 3)

export function deniedItem(assessed: Assessed, { key, title, needs, widening, isScan, ...group }: Grouped): Item {
  const distinct = (textsOf: (need: Need) => readonly string[]): readonly string[] =>
    [...new Set(needs.flatMap(textsOf))].slice(0, 5)
  const cautions = isScan ? [] : distinct((need) => (widening ? twinsOf(assessed, need) : cautionsOf(assessed, need)))
  const unusual = distinct((need) => [whyUnusual(assessed, need) ?? []].flat())
  const elsewhere = needs.flatMap((need) => {
    const standing = assessed.standingOf(need)
    const own = ownObstacles(assessed, need, standing)
    return standing.obstacles.filter((one) => !own.includes(one))
  })
  const canAllow = !isScan && needs.some((need) => canBeAllowed(assessed, need))
  const isWide = widening !== undefined && !group.isStandard
  const isRoutine =
    canAllow &&
    !isWide &&
    cautions.length === 0 &&
    (group.isStandard === true || !needs.some((need) => mostlyFails([need])))
  const isUsual = isRoutine && unusual.length === 0
  const evidence = [
    ...(group.evidence === undefined ? [] : [group.evidence]),
    ...(isScan || isWide || mostlyFails(needs) ? [] : unusual.filter((why) => why !== 'only declared').slice(0, 1)),
    ...describeUse(needs),
    ...(isUsual ? [] : describeVolume(needs)),
    ...cautions,
    ...(needs.every((need) => !hasPassed(need) && isDeniedToday(assessed, need))
      ? ['the applied policies block it: --allow restores it, and --deny keeps it blocked']
      : []),
    ...distinct((need) =>
      assessed
        .standingOf(need)
        .obstacles.flatMap(({ lookups = [] }) => lookups.map((name) => `the DNS proxy refuses the lookup of ${name}`)),
    ),
    ...distinct((need) => [...leftOutAllowing(assessed, need), ...calicoAdvice(assessed, need)]),
    ...(widening === undefined || !canAllow
      ? []
      : [`its rule admits ${widening.text}`, ...alsoAdmitted(assessed, needs, widening)]),
    ...distinct((need) =>
      ownersOf(need).flatMap((owner) => (isGone(assessed, owner) ? `${owner.name} no longer exists` : [])),
    ),
    ...(elsewhere.length === 0 ? [] : [`${namePolicies(elsewhere)} denies it at the other end, so allow it there`]),
    ...(isPing(needs[0]) && !canAllow ? ['no rule can allow a ping, so it will fail'] : []),
  ]
  return {
    id: itemId('denied', assessed.namespace, key),
    kind: 'denied',
    title,
    evidence,
    connections: needs,
    parts: [],
    adds: 'current',
    widening,
    verbs: canAllow ? ['allow', 'deny'] : ['deny'],
    isDecidedByNeed: true,
    isRoutine,
    isUsual,
  }
}

/** The other needs on the same port that a rule for a range or the internet would admit. */
function alsoAdmitted(
  assessed: Assessed,
  needs: Grouped['needs'],
  widening: NonNullable<Item['widening']>,
): readonly string[] {
  const [{ source, port, protocol }] = needs
  const owners = new Set<PodOwner | undefined>(needs.flatMap(ownersOf))
  const others = [...assessed.needs.values()].filter(
    (need) =>
      need.port === port &&
      need.protocol === protocol &&
      owners.has(source.owner ? need.source.owner : need.target.owner) &&
      need.group !== needs[0].group &&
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

/** What the rule of a need would admit besides the need. */
export function sideEffectsOf(assessed: Assessed, need: Need): readonly string[] {
  const { source, target } = need
  const { hasEntities, view } = assessed.policyIndex.semantics
  // Only a Cilium policy can name all nodes.
  const admitted = (title: string): string => {
    if (title === 'any node' && (!hasEntities || view?.lacksEntityRules)) return 'everyone'
    const peer = need.uses[0]?.rules()[0]?.peer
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
    ...(isGuessed(need) ? ['no address of the name is known, so its rule admits every address on that port'] : []),
    ...[source, target].flatMap(({ kind, title }) =>
      kind === 'guess' && !need.group?.isStandard ? `its rule admits ${admitted(title)}` : [],
    ),
  ]
}

/** The reasons why only its id allows a need. */
function cautionsOf(assessed: Assessed, need: Need): readonly string[] {
  const byRule = ownObstacles(assessed, need, assessed.standingOf(need)).filter(({ isByRule }) => isByRule)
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
      'the applied policies deny it too',
  ].filter((text) => text !== false)
}

/** One item for each reason why needs cannot be evaluated. */
function unknownItems(assessed: Assessed): readonly Item[] {
  const byReason = groupBy(undecidedNeeds(assessed, 'unknown'), (need) => assessed.standingOf(need).why ?? '')
  return [...byReason].map(([why, needs]) => unknownItem(assessed, needs, why))
}

export function unknownItem(assessed: Assessed, needs: Grouped['needs'], why: string): Item {
  const [first, second] = needs
  const servers = [...new Set(needs.map((need) => need.target.title + portTitle(need)))]
  const canAllow = needs.every((need) => canBeAllowed(assessed, need))
  return {
    id: second === undefined ? unknownId(assessed, first) : itemId('unseen', assessed.namespace, why),
    kind: 'unseen',
    title:
      needs.length > 3 && servers.length < needs.length
        ? `${needs.length} connections to ${joinWithLimit(servers, 5)}`
        : joinWithLimit(needs.map(needTitle), 3),
    evidence: [
      why,
      ...describeUse(needs),
      canAllow ? '--allow adds a rule that is certain to match' : '--allow accepts that the files may cut it off',
    ],
    connections: needs,
    parts: [],
    ...(canAllow && { adds: 'current' }),
    isDecidedByNeed: true,
  }
}
