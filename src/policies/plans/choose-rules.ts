/** Chooses the rules that allow an item. A rule names what lasts. */

import { groupBy } from '#base/group-by'
import { policySupportOf } from '#diagnosis/context/platform/plugin-view'
import type { Direction } from '#network/policy/rules/policy-rule'
import { matchesSelector } from '#objects/model/selector'
import { accessIn } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import { admitsDenial, isLeftOutOfRange } from '#policies/assessment/group-rules'
import {
  type Assessed,
  type EditScope,
  editableDirections,
  hasDefaultDeny,
  removableObstacles,
  viewOf,
} from '#policies/assessment/namespace-view'
import { idOfNeed } from '#policies/decisions/ids'
import { linesOfNeed } from '#policies/items/chosen-access'
import { removableLaterObstacles } from '#policies/items/codes/connection-unknown'
import { obstaclesOfNextRelease } from '#policies/items/codes/rule-fragile'
import { obstaclesOfNextMember } from '#policies/items/group-access'
import type { Item } from '#policies/items/item'
import { beyondFiles } from '#policies/items/rule-ends'
import { allowingRules } from '#policies/items/rule-parts'
import { isUnnamable } from '#policies/items/side-effects'
import {
  type End,
  type GroupEnds,
  homeOf,
  isPing,
  isPrediction,
  keyOfNeed,
  type Need,
  needTitle,
  ownersOf,
  rulesOfUse,
  workloadEnd,
} from '#policies/needs/need'
import type { LabeledPods } from '#policies/record/pod-groups'
import type { PodOwner } from '#policies/record/pod-owners'
import type { PolicyKind } from '#policies/record/policy-name'
import { hasRequiredLabels, selectorOfLabels } from '#policies/record/required-labels'
import { ownersMatching } from '#policies/record/select-pods'
import { rulesOfDeclaredEnd } from '#policies/rules/declared-rules'
import { type PeerRule, rulePeerOfOwner } from '#policies/rules/peer-rules'
import type { RuleDraftAddition, RulePeer } from '#policies/rules/rule-draft'
import type { Obstacle } from '#policies/standing/judge-need'
import type { ChosenRules } from './check-plan'
import { exceptDenied, type RunDecisions, withoutDeniedPorts } from './except-denied'
import { describeUse, noteOfDecision } from './rule-comments'
import { rulesOfUses } from './rules-of-uses'
import { selectTarget } from './write-rules'

/** Returns the rules that allow an item, for each end that needs one. */
export function chooseRules(
  assessed: Assessed,
  item: Item,
  run: RunDecisions,
  decided: Pick<AccessLine, 'by' | 'reason'>,
): readonly ChosenRules[] {
  const note = noteOfDecision(decided)
  const { hasCiliumPolicies, hasNameRules, namePolicyKind } = policySupportOf(assessed.context)
  const inventory = { ...assessed.inventory, view: assessed.policyIndex.semantics.view }
  const ofItem =
    item.widening && `${item.title}: ${describeUse(item.connections)[0]} [review ${item.connectionId ?? item.id}]`
  // A group or a pattern of the same command is written first, and can admit all that was recorded of the item.
  const isOvertaken =
    item.kind === 'denied' && item.connections.every((need) => assessed.verdictOf(need).kind === 'allowed')
  return [...item.connections, ...declinedPortsOf(assessed, item)].flatMap((need) => {
    const groups = isDeniedToMember(need, run) ? {} : assessed.namedGroupsOf(need)
    const obstacles = [
      ...obstaclesOf(assessed, item, need, groups),
      ...(isOvertaken ? obstaclesOfUnrecordedPeers(assessed, item, need, groups) : []),
    ]
    const comments = [ofItem ?? `${needTitle(need)}: ${describeUse([need]).join('; ')} [review ${idOfNeed(need)}]`].map(
      (comment) => [comment, note].filter(Boolean).join(' '),
    )
    const chosen = linesOfNeed(assessed, need, { ...item, groups }).map((line) => ({ ...line, ...decided }))
    if (item.adds === 'later' && !need.isForEnrollment)
      return rulesForNextPods(assessed, item, need, comments).map((rules) => ({ ...rules, chosen }))
    return [...groupBy(obstacles, ({ direction }) => direction)].flatMap(([direction, same]) => {
      const [own, other] = direction === 'ingress' ? [need.target, need.source] : [need.source, need.target]
      if (own.owner === undefined) return []
      const widening = item.widening?.side && need[item.widening.side] === own ? undefined : item.widening
      const uses = same.flatMap(({ use, lookups }) => (lookups ? [] : use))
      const lookups = same.flatMap((one) => one.lookups ?? [])
      const [ownGroup, peers] =
        direction === 'ingress' ? [groups.target, groups.source] : [groups.source, groups.target]
      const service =
        item.adds === 'current' && need.target.owner ? serviceSelector(assessed, need, run.allowed) : undefined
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
        widePeer: widening && exceptDenied(widening, need, direction === 'ingress' ? 'source' : 'target', run),
        widePorts: item.widening?.ports && withoutDeniedPorts(item.widening.ports, { need, groups }, run),
        isPortOnly: isUnnamable(assessed, need),
      }
      const rules = (kind: PolicyKind): readonly RuleDraftAddition[] =>
        rulesOfUses(inventory, wanted, kind).map((rule) => ({ ...rule, comments, time: need.lastSeen, isOwn: true }))
      const isPlatform =
        other.kind === 'moving' || other.kind === 'name' || (other.kind === 'guess' && widening?.side === undefined)
      const isRange = wanted.widePorts !== undefined && inventory.view?.mayIgnoreEndPort === true
      const needsCilium =
        hasCiliumPolicies &&
        (isPlatform || isRange || isPing(need) || lookups.length > 0 || uses.some(({ pair }) => pair.target.isOnHost))
      return { owner: own.owner, direction, needsCilium, lookups, rules, item, other, subjects, chosen }
    })
  })
}

/** True if the same command denies the call to another member, whom a rule for the group would admit. */
function isDeniedToMember(need: Need, { denied, deciding }: RunDecisions): boolean {
  const { groupCall } = need
  if (groupCall === undefined) return false
  return need.group?.widening?.ports === undefined
    ? admitsDenial(deciding, groupCall, denied)
    : isLeftOutOfRange(deciding, need, denied)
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
  const rangeOf = ({ group, source, target }: Need): string => `${group?.key} ${source.key} ${target.key}`
  const ranges = new Set(connections.map(rangeOf))
  return [...clusterNeeds.all.values()].filter((need) => isPrediction(need) && ranges.has(rangeOf(need)))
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
  // An earlier decision of the same command can have written a rule for a name, which may or may not have this address.
  const isUncertain =
    kind === 'denied' && need.target.owner === undefined && assessed.verdictOf(need).kind === 'unknown'
  if (adds !== 'lasting' && !isUncertain) {
    return [...removableObstacles(assessed, need), ...obstaclesOfNextMember(assessed, need, groups)].filter(
      ({ use }) => widening !== undefined || !use.isPredicted,
    )
  }
  const uses = assessed
    .usesOf(need)
    .filter(({ isProbe, isPredicted }) => !isProbe && (adds === 'lasting' || widening !== undefined || !isPredicted))
  return (
    isUncertain ? editableDirections(assessed, need) : [...new Set(parts.map(({ policy }) => policy.direction))]
  ).flatMap((direction) => uses.map((use) => ({ direction, policies: [], isByRule: false, use })))
}

/** Returns the uses of an allowed need whose rules lack some of the addresses that the user has chosen for it. */
function obstaclesOfUnrecordedPeers(
  assessed: Assessed,
  item: Item,
  need: Need,
  groups: GroupEnds,
): readonly Obstacle[] {
  if (item.widening?.peer === undefined || ownersOf(need).length !== 1) return []
  const chosen = linesOfNeed(assessed, need, { ...item, groups }).flatMap(accessIn)
  const isLacking = (direction: Direction): boolean => {
    const access = chosen.map((one) => ({ ...one, direction }))
    return beyondFiles(viewOf(assessed.assessment, homeOf(need)), access).length > 0
  }
  const uses = assessed.usesOf(need).filter(({ isProbe }) => !isProbe)
  // A direction without a rule is open, and a new rule would isolate the pod.
  return allowingRules(assessed, need, editableDirections(assessed, need))
    .filter(({ direction, matched }) => matched.length > 0 && isLacking(direction))
    .flatMap(({ direction }) => uses.map((use) => ({ direction, policies: [], isByRule: false, use })))
}

/** Allows each pair of old and new pods that is denied, at the port and the backend to which the Service will lead. */
function rulesForNextPods(
  assessed: EditScope & Pick<Assessed, 'inventory' | 'laterObstaclesOf' | 'revisions'>,
  item: Item,
  need: Need,
  comments: readonly string[],
): readonly Omit<ChosenRules, 'chosen'>[] {
  return removableLaterObstacles(assessed, need).flatMap(({ direction, selectors, use: { pair } }) => {
    const [near, far] = direction === 'ingress' ? (['target', 'source'] as const) : (['source', 'target'] as const)
    const owner = assessed.revisions.ownerOf(pair[near])
    const other = assessed.revisions.ownerOf(pair[far])
    if (owner === undefined || other === undefined) return []
    const { matchLabels: labels, matchExpressions: expressions } =
      selectors[far] ?? selectTarget(assessed, other).selector
    const rule: RuleDraftAddition = {
      peer: { kind: 'pods', namespace: other.namespace, labels, expressions },
      ports: [{ protocol: pair.protocol, port: pair.port }],
      comments,
      time: need.lastSeen,
      isOwn: true,
    }
    return {
      owner,
      selector: selectors[near],
      direction,
      needsCilium: false,
      rules: () => [rule],
      item,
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
  assessed: Pick<Assessed, 'clusterNeeds' | 'inventory' | 'usesOf' | 'verdictOf'>,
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
  const isReachable = (owner: NonNullable<End['owner']>): boolean => {
    const other = assessed.clusterNeeds.all.get(keyOfNeed({ ...need, target: workloadEnd(owner) }))
    return (
      owner.running.size === 0 ||
      (other !== undefined && (allowed.has(other) || assessed.verdictOf(other).kind === 'allowed'))
    )
  }
  const isExact =
    assessed.usesOf(need).every(({ pair }) => matchesSelector(selector, pair.target.of.labels)) &&
    ownersMatching(assessed.inventory, namespace, selector).every(isReachable)
  return isExact ? rule.peer : undefined
}
