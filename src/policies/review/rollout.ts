/** In which order the policies of a namespace can be applied without denying an allowed need in between. */

import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { CompiledPolicy, Direction } from '#network/policy/rules/policy-rule'
import { closedToday, enforcedToday } from '#policies/assessment/denied-today'
import { type Assessed, hasDefaultDeny } from '#policies/assessment/namespace-view'
import { allowingRules } from '#policies/items/rule-parts'
import { subjectOf, workloadEnd } from '#policies/needs/need'
import { accessChanges } from '#policies/plans/access-difference'
import type { PodOwner } from '#policies/record/pod-owners'
import { directions } from '#policies/standing/judge-need'

/**
 * Usually each workload's policy is complete, so the policies for every pod come `last`. With a baseline, no policy works alone.
 * It then comes `first` where the namespace is closed already, and otherwise all are applied `on-trial`.
 */
export type RolloutOrder = {
  readonly everyPod: 'last' | 'first' | 'on-trial'
  /** The workloads that the applied policies isolate, and that a trial of the namespace would open. */
  readonly protectedWorkloads: readonly string[]
}

export function rolloutOrderOf(assessed: Assessed): RolloutOrder {
  const { today, namespace, inventory } = assessed
  const depending = directions.filter((direction) => dependsOnBaseline(assessed, direction))
  const isOnTrial = assessed.trials.some(
    ({ subject }) => subject?.namespace === namespace && subject.workload === undefined,
  )
  if (depending.length === 0 || (isOnTrial && enforcedToday(assessed).length === 0))
    return { everyPod: 'last', protectedWorkloads: [] }
  const closed = closedToday(assessed)
  if (directions.every((one) => closed.includes(one) || !hasDefaultDeny(assessed, one)))
    return { everyPod: 'first', protectedWorkloads: [] }
  const isProtected = (owner: PodOwner): boolean =>
    owner.running.size > 0 &&
    directions.some((one) =>
      policiesSelecting(today.policyIndex, one, today.endpointOf(owner).of).policies.some(({ isolates }) => isolates),
    )
  const protectedWorkloads = (inventory.byLabel.get(namespace) ?? [])
    .filter(isProtected)
    .map((owner) => workloadEnd(owner).title)
  return { everyPod: 'on-trial', protectedWorkloads }
}

/** Whether a need has only a rule for every pod that is not applied yet, while another policy isolates its pod too. */
function dependsOnBaseline(assessed: Assessed, direction: Direction): boolean {
  const { policyIndex, newcomer, namespace, today } = assessed
  const general = policiesSelecting(policyIndex, direction, newcomer.of)
  if (general.rules.length === 0) return false
  const applied = policiesSelecting(today.policyIndex, direction, today.classify(newcomer).of).policies
  return assessed.needs.some((need) => {
    const { owner } = subjectOf(need, direction)
    if (owner?.namespace !== namespace || assessed.standingOf(need) !== 'allowed') return false
    const allowingUnder = (view: Assessed): ReadonlySet<CompiledPolicy> =>
      new Set(allowingRules(view, need, [direction]).flatMap(({ matched }) => matched.map(({ policy }) => policy)))
    const allowing = allowingUnder(assessed)
    if (allowing.size === 0 || [...allowing].some((policy) => !general.policies.includes(policy))) return false
    if (policiesSelecting(policyIndex, direction, assessed.endpointOf(owner).of).policies.length === allowing.size)
      return false
    return ![...allowingUnder({ ...assessed, ...today })].some((policy) => applied.includes(policy))
  })
}

/** Whether the files of a namespace that is closed already take no access away, so that its other items need not hold them up. */
export function isOnlyAddition(assessed: Assessed): boolean {
  const closed = closedToday(assessed)
  if (closed.length === 0 || directions.some((one) => hasDefaultDeny(assessed, one) !== closed.includes(one)))
    return false
  if (assessed.parsed.doubts.length > 0 || rolloutOrderOf(assessed).everyPod !== 'last') return false
  for (const { isOpened } of accessChanges({ ...assessed, ...assessed.todayWithoutTrials }, assessed))
    if (!isOpened) return false
  return true
}
