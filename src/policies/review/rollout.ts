/** In which order the policies of a namespace can be applied without denying an allowed need in between. */

import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { CompiledPolicy, Direction } from '#network/policy/rules/policy-rule'
import { directions } from '#policies/access/access'
import { closedToday, enforcedToday } from '#policies/assessment/denied-today'
import { type Assessed, hasDefaultDeny } from '#policies/assessment/namespace-view'
import { allowingRulesByPair, rulesThatCount } from '#policies/items/rule-parts'
import { type Need, subjectOf, workloadEnd } from '#policies/needs/need'
import { accessChanges } from '#policies/plans/access-difference'
import type { PodOwner } from '#policies/record/pod-owners'
import type { Judging } from '#policies/standing/judging'

/**
 * Usually each workload's policy is complete, so the policies for every pod come `last`. With a baseline, no policy works alone.
 * It then comes `first` where the namespace is closed already, and otherwise all are applied `on-trial`.
 * So are policies of which one would isolate a pod before another one allows one of its connections.
 */
export type RolloutOrder = {
  readonly everyPod: 'last' | 'first' | 'on-trial'
  /** Whether the files add a default deny that the cluster lacks, and no trial of the namespace covers that yet. */
  readonly isClosing: boolean
  /** The workloads that the applied policies isolate, and that a trial of the namespace would open. */
  readonly protectedWorkloads: readonly string[]
}

export function rolloutOrderOf(assessed: Assessed): RolloutOrder {
  const { namespace, trials } = assessed
  const isOnTrial =
    trials.some(({ subject }) => subject?.namespace === namespace && subject.workload === undefined) &&
    enforcedToday(assessed).length === 0
  if (isOnTrial) return { everyPod: 'last', isClosing: false, protectedWorkloads: [] }
  const closed = closedToday(assessed)
  const isClosing = directions.some((one) => !closed.includes(one) && hasDefaultDeny(assessed, one))
  const hasBaseline = directions.some((direction) => dependsOnBaseline(assessed, direction))
  const needsTrial = isClosing && (hasBaseline || directions.some((direction) => canIsolateEarly(assessed, direction)))
  return {
    everyPod: needsTrial ? 'on-trial' : hasBaseline ? 'first' : 'last',
    isClosing,
    protectedWorkloads: isClosing ? protectedWorkloadsOf(assessed) : [],
  }
}

function protectedWorkloadsOf({
  today,
  inventory,
  namespace,
}: Pick<Assessed, 'today' | 'inventory' | 'namespace'>): readonly string[] {
  const isProtected = (owner: PodOwner): boolean =>
    owner.running.size > 0 &&
    directions.some((one) =>
      policiesSelecting(today.policyIndex, one, today.endpointOf(owner).of).policies.some(({ isolates }) => isolates),
    )
  return (inventory.byLabel.get(namespace) ?? []).filter(isProtected).map((owner) => workloadEnd(owner).title)
}

/**
 * Whether the first policy that isolates a pod can be one that lacks a rule for one of its connections.
 * A policy for names has no DNS rule, for example, and a handwritten policy has only some of the pod's rules.
 */
function canIsolateEarly(assessed: Assessed, direction: Direction): boolean {
  const { unlabeledPod, namespace, today, policyIndex } = assessed
  const general = policiesSelecting(policyIndex, direction, unlabeledPod.of).policies
  const isolating = (view: Judging, owner: PodOwner): readonly CompiledPolicy[] =>
    policiesSelecting(view.policyIndex, direction, view.endpointOf(owner).of).policies.filter(
      ({ isolates }) => isolates,
    )
  return assessed.needs.some((need) => {
    const { owner } = subjectOf(need, direction)
    if (owner?.namespace !== namespace || owner.running.size === 0) return false
    const all = isolating(assessed, owner)
    const own = all.filter((policy) => !general.includes(policy))
    const candidates = own.length > 0 ? own : all
    if (all.length < 2 || isolating(today, owner).length > 0 || assessed.standingOf(need) !== 'allowed') return false
    return allowingPoliciesByPair(assessed, need, direction).some((allowing) =>
      candidates.some((policy) => !allowing.includes(policy)),
    )
  })
}

/** Whether a connection has only a rule for every pod that is not applied yet, while another policy isolates its pod too. */
function dependsOnBaseline(assessed: Assessed, direction: Direction): boolean {
  const { policyIndex, unlabeledPod, namespace, today } = assessed
  const general = policiesSelecting(policyIndex, direction, unlabeledPod.of)
  if (general.rules.length === 0) return false
  const applied = policiesSelecting(today.policyIndex, direction, today.classify(unlabeledPod).of).policies
  return assessed.needs.some((need) => {
    const { owner } = subjectOf(need, direction)
    if (owner?.namespace !== namespace || assessed.standingOf(need) !== 'allowed') return false
    const dependent = allowingPoliciesByPair(assessed, need, direction).filter((allowing) =>
      allowing.every((policy) => general.policies.includes(policy)),
    )
    if (dependent.length === 0) return false
    const allowingToday = allowingPoliciesByPair({ ...assessed, ...today }, need, direction).flat()
    if (allowingToday.some((policy) => applied.includes(policy))) return false
    // The applied default deny isolates the pod as soon as its own policy has given up the rule.
    if (allowingToday.length > 0 && applied.some(({ isolates }) => isolates)) return true
    const selecting = policiesSelecting(policyIndex, direction, assessed.endpointOf(owner).of).policies
    return dependent.some((allowing) => selecting.length > allowing.length)
  })
}

/** For each pair of endpoints of a need that has a rule, the policies that allow it. */
function allowingPoliciesByPair(
  view: Judging & Pick<Assessed, 'verdictOf'>,
  need: Need,
  direction: Direction,
): readonly (readonly CompiledPolicy[])[] {
  return allowingRulesByPair(view, need, direction)
    .filter((matched) => matched.length > 0)
    .map((matched) => [...new Set(rulesThatCount(need, matched).map(({ policy }) => policy))])
}

/** Whether the files of a namespace that is closed already take no access away, so that its other items need not hold them up. */
export function isOnlyAddition(assessed: Assessed): boolean {
  const closed = closedToday(assessed)
  if (closed.length === 0 || directions.some((one) => hasDefaultDeny(assessed, one) !== closed.includes(one)))
    return false
  return keepsAllAccess(assessed)
}

/** Whether applying the files of a namespace in the usual order takes no access away. */
export function keepsAllAccess(assessed: Assessed): boolean {
  if (assessed.parsed.doubts.length > 0 || rolloutOrderOf(assessed).everyPod !== 'last') return false
  for (const { isOpened } of accessChanges({ ...assessed, ...assessed.todayWithoutTrials }, assessed))
    if (!isOpened) return false
  return true
}
