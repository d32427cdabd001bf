/** Chooses the rules that allow an item. A rule names what lasts. */

import { groupBy } from '#base/group-by'
import { policySupportOf } from '#diagnosis/context/platform/plugin-view'
import type { Direction } from '#network/policy/rules/policy-rule'
import { matchesSelector } from '#objects/model/selector'
import { isPing, podsIn } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import { beforeAnyDecision } from '#policies/assessment/assess-cluster'
import {
  type Assessed,
  type EditScope,
  editableDirections,
  hasDefaultDeny,
  removableObstacles,
  viewOf,
} from '#policies/assessment/namespace-view'
import { targetOfView } from '#policies/assessment/target-of-view'
import { allowedLinesOfNeed } from '#policies/assessment/written-rules'
import { isDeniedByUser, wasRemoved } from '#policies/decisions/decided-needs'
import { idOfAccess } from '#policies/decisions/ids'
import { accessOfNeed } from '#policies/items/chosen-access'
import { removableLaterObstacles } from '#policies/items/codes/connection-unknown'
import { obstaclesOfNextRelease } from '#policies/items/codes/rule-fragile'
import { obstaclesOfNextMember } from '#policies/items/group-access'
import { isUnexplained } from '#policies/items/irregularity'
import type { Item } from '#policies/items/item'
import { isUnnamable } from '#policies/items/side-effects'
import { statedCallOf } from '#policies/needs/group-calls'
import {
  type End,
  type GroupEnds,
  isPrediction,
  keyOfNeed,
  type Need,
  rulesOfUse,
  workloadEnd,
} from '#policies/needs/need'
import type { LabeledPods } from '#policies/record/pod-groups'
import type { PodOwner } from '#policies/record/pod-owners'
import { hasRequiredLabels, selectorOfLabels } from '#policies/record/required-labels'
import { ownersMatching } from '#policies/record/select-pods'
import { rulesOfDeclaredEnd } from '#policies/rules/declared-rules'
import { accessPortOf } from '#policies/rules/draft-access'
import { type PeerRule, rulePeerOfOwner } from '#policies/rules/peer-rules'
import type { RulePeer } from '#policies/rules/rule-draft'
import type { Obstacle } from '#policies/standing/judge-need'
import { doubtsOfRanges } from '#policies/standing/judge-need'
import type { Permit } from '#policies/store/permits'
import { factsOfNeed } from './line-facts'
import { permitsOfGroupAlone, staysWithMember, withGroupsOfEnds } from './line-groups'
import type { Addition } from './permits-of-rules'
import { peersOfRules, permitsOfAddition, rejectUnchosen } from './permits-of-rules'
import { rulesOfUses } from './rules-of-uses'
import { selectTarget } from './workload-ends'

/** What allowing one need of an item stores at one end. `other` is the end that the rules name. */
export type ChosenRules = Pick<Addition, 'direction' | 'subjects'> & {
  readonly owner: PodOwner
  readonly item: Item
  readonly need: Need
  readonly other: End
  readonly permits: readonly Permit[]
}

type NeedAddition = Addition & Pick<ChosenRules, 'owner' | 'other'>

/**
 * Returns the rules that allow an item, for each end that needs one. They ignore the rules of other decisions.
 * Only an item that repairs the rules of a working connection depends on those. `allowed` has every need that the command allows.
 */
export function chooseRules(
  assessed: Assessed,
  item: Item,
  allowed: ReadonlySet<Need>,
  decided: Pick<AccessLine, 'by' | 'reason'>,
): readonly ChosenRules[] {
  const { assessment, namespace } = assessed
  const view = item.adds === 'current' ? viewOf(beforeAnyDecision(assessment), namespace) : assessed
  const needs = [
    ...item.connections,
    ...declinedPortsOf(view, item),
    ...(decided.by === 'id' ? removedFromRanges(assessed, item) : []),
  ]
  return [...groupBy(needs, (need) => idOfAccess(need, item.widening))].flatMap(([id, ofLine]) => {
    const [first] = ofLine
    const isGrouped = statedCallOf(first) !== undefined
    // A group that is stated after its flows have left the record must not widen an unexplained call.
    const isForMember = isGrouped
      ? staysWithMember(assessment, id, ofLine)
      : decided.by === 'id' && ofLine.some((need) => isUnexplained(assessed, need))
    const facts = {
      ...factsOfNeed(assessment, first, item.widening),
      ...decided,
      ...(isForMember && { scope: 'member' as const }),
    }
    return ofLine.flatMap((need) => {
      const groups = isForMember ? {} : assessed.namedGroupsOf(need)
      const rulesFor = (named: GroupEnds): readonly ChosenRules[] =>
        additionsOfNeed(view, item, need, { groups: named, allowed }).map((addition) => {
          const permits = permitsOfAddition(viewOf(view.assessment, addition.owner.namespace), addition, facts)
          return { ...addition, item, need, permits }
        })
      const own = rulesFor({})
      const ofGroup = Object.keys(groups).length === 0 ? [] : rulesFor(groups)
      const all = [...own, ...ofGroup].flatMap(({ permits }) => permits)
      if (all.length > 0) rejectUnchosen(assessment, all, accessOfNeed(view, need, { ...item, groups }))
      const ofMember = own.map((rules) => ({
        ...rules,
        permits: rules.permits.map((one) => withGroupsOfEnds(assessment, one)),
      }))
      const given = ofMember.flatMap(({ permits }) => permits)
      return [
        ...ofMember,
        ...ofGroup.map((rules) => ({ ...rules, permits: permitsOfGroupAlone(rules.permits, given, groups) })),
      ]
    })
  })
}

type AdditionSetting = { readonly groups: GroupEnds; readonly allowed: ReadonlySet<Need> }

function additionsOfNeed(
  assessed: Assessed,
  item: Item,
  need: Need,
  { groups, allowed }: AdditionSetting,
): readonly NeedAddition[] {
  if (item.adds === 'later' && !need.isForEnrollment) return rulesForNextPods(assessed, need)
  const { hasCiliumPolicies, hasNameRules, namePolicyKind } = policySupportOf(assessed.context)
  const inventory = { ...assessed.inventory, view: assessed.policyIndex.semantics.view }
  const obstacles = obstaclesOf(assessed, item, need, groups)
  return [...groupBy(obstacles, ({ direction }) => direction)].flatMap(([direction, same]) => {
    const [own, other] = direction === 'ingress' ? [need.target, need.source] : [need.source, need.target]
    if (own.owner === undefined) return []
    const widening = item.widening?.side && need[item.widening.side] === own ? undefined : item.widening
    const uses = same.flatMap(({ use, lookups }) => (lookups ? [] : use))
    const lookups = same.flatMap((one) => one.lookups ?? [])
    const [ownGroup, peers] = direction === 'ingress' ? [groups.target, groups.source] : [groups.source, groups.target]
    const service = item.adds === 'current' && need.target.owner ? serviceSelector(assessed, need, allowed) : undefined
    const subjects = subjectsOf(
      assessed,
      own.owner,
      direction,
      ownGroup ?? (direction === 'ingress' ? backendsBeyond(assessed, own.owner, service) : undefined),
    )
    const named = peers
      ? peerOfSet(peers)
      : other.owner && ((direction === 'egress' && service) || ownerPeer(assessed, other.owner))
    const wanted = {
      ...{ need, direction, uses, named, hasNameRules },
      namesGroup: peers !== undefined,
      namePolicyKind: isPing(need) ? undefined : namePolicyKind,
      widePeer: widening?.peer,
      widePorts: item.widening?.ports && [item.widening.ports],
      isPortOnly: isUnnamable(assessed, need),
    }

    const isPlatform =
      other.kind === 'moving' || other.kind === 'name' || (other.kind === 'guess' && widening?.side === undefined)
    const isRange = wanted.widePorts !== undefined && inventory.view?.mayIgnoreEndPort === true
    const needsCilium =
      hasCiliumPolicies &&
      (isPlatform || isRange || isPing(need) || lookups.length > 0 || uses.some(({ pair }) => pair.target.isOnHost))
    const home = viewOf(assessed.assessment, own.owner.namespace)
    const kind = needsCilium ? 'ciliumnetworkpolicy' : targetOfView(home).kind
    const allowedPeers = peersOfRules(home, rulesOfUses(inventory, wanted, kind), { direction, kind })
    return { owner: own.owner, peerOwner: other.owner, direction, lookups, peers: allowedPeers, other, subjects }
  })
}

function peerOfSet({ namespace, labels }: LabeledPods): RulePeer {
  const { matchLabels, matchExpressions } = selectorOfLabels(labels)
  return { kind: 'pods', namespace, labels: matchLabels, expressions: matchExpressions }
}

/** Returns the pods of the owner's namespace that get a rule in its place. A policy for them would isolate any that is still open. */
function subjectsOf(
  { assessment }: Assessed,
  { namespace }: PodOwner,
  direction: Direction,
  set: LabeledPods | undefined,
): LabeledPods | undefined {
  return set && hasDefaultDeny(viewOf(assessment, namespace), direction) ? { namespace, labels: set.labels } : undefined
}

/** Returns the pods of a Service's selector, if it can select one that the server's own selector does not. */
function backendsBeyond(assessed: Assessed, server: PodOwner, service: RulePeer | undefined): LabeledPods | undefined {
  if (service?.kind !== 'pods') return undefined
  return hasRequiredLabels(selectTarget(assessed, server).selector.matchLabels, service.labels) ? undefined : service
}

/** Returns the predicted ports of the item's range that the user declined earlier. They can lack a rule at an end that admits the recorded ones. */
function declinedPortsOf(
  { clusterNeeds }: Pick<Assessed, 'clusterNeeds'>,
  { widening, connections }: Item,
): readonly Need[] {
  if (widening?.ports === undefined || connections.some(isPrediction)) return []
  const rangeOf = ({ bundle, source, target }: Need): string => `${bundle?.key} ${source.key} ${target.key}`
  const ranges = new Set(connections.map(rangeOf))
  return [...clusterNeeds.all.values()].filter((need) => isPrediction(need) && ranges.has(rangeOf(need)))
}

/** Returns the connections that `--remove` has taken out of the item's ranges. To allow a range again gives it all of them. */
function removedFromRanges(assessed: Assessed, { widening, connections }: Item): readonly Need[] {
  if (widening === undefined || assessed.decisions.removed.size === 0) return []
  const ranges = new Set(connections.map((need) => idOfAccess(need, widening)))
  return assessed.needs.filter(
    (need) =>
      !connections.includes(need) &&
      ranges.has(idOfAccess(need, widening)) &&
      wasRemoved(assessed, need) &&
      !isDeniedByUser(assessed, need),
  )
}

/**
 * Returns the uses and directions of a need that get a new rule.
 * Nothing denies a need that only gets a rule that lasts, so the ends of its present rules stand in.
 */
function obstaclesOf(
  assessed: Assessed,
  { kind, adds, parts, widening }: Item,
  need: Need,
  groups: GroupEnds,
): readonly Obstacle[] {
  if (adds === 'next') return obstaclesOfNextRelease(assessed, need)
  // A handwritten rule for a name may or may not have this address.
  const isUncertain =
    kind === 'denied' && need.target.owner === undefined && assessed.verdictOf(need).kind === 'unknown'
  if (adds !== 'lasting' && !isUncertain) {
    const verdict = assessed.verdictOf(need)
    const obstacles = [...verdict.obstacles, ...(verdict.kind === 'denied' ? doubtsOfRanges(assessed, need) : [])]
    return [
      ...removableObstacles(assessed, need, { ...verdict, obstacles }),
      ...obstaclesOfNextMember(assessed, need, groups),
    ].filter(({ use }) => widening !== undefined || !use.isPredicted)
  }
  const uses = assessed
    .usesOf(need)
    .filter(({ isProbe, isPredicted }) => !isProbe && (adds === 'lasting' || widening !== undefined || !isPredicted))
  return (
    isUncertain ? editableDirections(assessed, need) : [...new Set(parts.map(({ policy }) => policy.direction))]
  ).flatMap((direction) => uses.map((use) => ({ direction, policies: [], isByRule: false, use })))
}

/** Allows each pair of old and new pods that is denied, at the port and the backend to which the Service will lead. */
function rulesForNextPods(
  assessed: EditScope & Pick<Assessed, 'inventory' | 'laterObstaclesOf' | 'revisions'>,
  need: Need,
): readonly NeedAddition[] {
  return removableLaterObstacles(assessed, need).flatMap(({ direction, selectors, use: { pair } }) => {
    const [near, far] = direction === 'ingress' ? (['target', 'source'] as const) : (['source', 'target'] as const)
    const owner = assessed.revisions.ownerOf(pair[near])
    const other = assessed.revisions.ownerOf(pair[far])
    if (owner === undefined || other === undefined) return []
    const { matchLabels, matchExpressions } = selectors[far] ?? selectTarget(assessed, other).selector
    const ends = [podsIn(other.namespace, { matchLabels, matchExpressions })]
    return {
      owner,
      selector: selectors[near],
      direction,
      peers: [{ ends, ports: [accessPortOf(pair)] }],
      peerOwner: other,
      other: workloadEnd(other),
    }
  })
}

function ownerPeer(assessed: Pick<Assessed, 'inventory'>, owner: NonNullable<End['owner']>): RulePeer | undefined {
  selectTarget(assessed, owner)
  return rulePeerOfOwner(assessed.inventory, owner)?.peer
}

/**
 * Returns the selector of the called Service as the peer of a rule.
 * A Service's selector includes its next canary. It is no choice if it selects a workload that the client may not reach.
 */
function serviceSelector(
  assessed: Pick<Assessed, 'clusterNeeds' | 'decisions' | 'inventory' | 'usesOf' | 'verdictOf' | 'workspace'>,
  need: Need,
  allowed: ReadonlySet<Need>,
): RulePeer | undefined {
  const called = need.uses.filter(({ fact }) => fact === undefined || fact.peer.identity.kind === 'service')
  const at = need.uses[0]?.pair
  const [rule, second]: readonly Partial<PeerRule>[] =
    need.service && at
      ? rulesOfDeclaredEnd(assessed.inventory, need.service, at)
      : rulesOfUse(assessed.inventory, called[0])
  if (rule?.peer?.kind !== 'pods' || rule.selection !== undefined || second !== undefined) return undefined
  const { namespace, labels } = rule.peer
  const selector = { matchLabels: labels, matchExpressions: [] }
  const isAllowedForGood = (other: Need): boolean =>
    allowedLinesOfNeed(assessed, other).some(({ verb, scope }) => verb === 'allow' && scope !== 'group')
  const isReachable = (owner: NonNullable<End['owner']>): boolean => {
    const other = assessed.clusterNeeds.all.get(keyOfNeed({ ...need, target: workloadEnd(owner) }))
    return (
      owner.running.size === 0 ||
      (other !== undefined &&
        (allowed.has(other) || isAllowedForGood(other) || assessed.verdictOf(other).kind === 'allowed'))
    )
  }
  const isExact =
    assessed.usesOf(need).every(({ pair }) => matchesSelector(selector, pair.target.of.labels)) &&
    ownersMatching(assessed.inventory, namespace, selector).every(isReachable)
  return isExact ? rule.peer : undefined
}
