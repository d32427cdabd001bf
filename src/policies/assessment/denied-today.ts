/** Evaluates a need under the policies that the cluster has now, which the files can differ from. */

import { printRef } from '#base/finding'
import { memoize } from '#base/memoize'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { createFlowEvaluator, evaluateEndpointPair } from '#network/policy/audit/evaluate-flow'
import type { AuditEndpoint } from '#network/policy/audit/flow-endpoints'
import { evaluateDirection } from '#network/policy/evaluate/evaluate-direction'
import { classOf } from '#network/policy/evaluate/prepare-policies'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Need } from '#policies/needs/need'
import { directions, hopOf } from '#policies/standing/judge-need'
import type { Assessed, Assessment } from './assess-files'

export function isDeniedToday(assessment: Assessment, { uses }: Need): boolean {
  const { evaluator, today } = appliedOf(assessment)
  if (evaluator.policyIndex.policies.length === 0) return false
  return uses.every(({ pair }) => {
    const ends = { source: today(pair.source), target: today(pair.target) }
    return evaluateEndpointPair(evaluator, { ...pair, ...ends })?.kind === 'denied'
  })
}

/** Whether the cluster closes the namespace, or the files show an earlier decision. */
export function wasStarted(assessment: Assessment): boolean {
  const { evaluator, today } = appliedOf(assessment)
  const { newcomer, decisions, parsed, namespace } = assessment
  const own = [...parsed.cluster.networkPolicies.values(), ...parsed.cluster.ciliumPolicies.values()]
  return (
    decisions.directions.length > 0 ||
    own.some(
      ({ meta }) => meta.namespace === namespace && meta.labels['app.kubernetes.io/managed-by'] === 'portolan',
    ) ||
    directions.some((one) =>
      policiesSelecting(evaluator.policyIndex, one, today(newcomer).of).policies.some(({ isolates }) => isolates),
    )
  )
}

/** The applied policies that decide a need, and that the deployment may prune or change. */
export function leftOutAllowing(assessment: Assessed, need: Need): readonly string[] {
  const { evaluator, today } = appliedOf(assessment)
  if (evaluator.policyIndex.policies.length === 0) return []
  const { obstacles } = assessment.standingOf(need)
  const allowingIn = (some: readonly Direction[]): readonly string[] =>
    need.uses.flatMap(({ pair }) =>
      some.flatMap((direction) => {
        const ends = { ...pair, source: today(pair.source), target: today(pair.target) }
        const { rules } = evaluateDirection(
          evaluator.policyIndex,
          direction,
          hopOf(evaluator.policyIndex, need, ends, direction),
        )
        return rules.map(({ policy }) => printRef(policy.source.object))
      }),
    )
  const allowing = allowingIn(directions)
  const edited = isDeniedToday(assessment, need)
    ? []
    : allowingIn(directions.filter((one) => obstacles.some(({ direction }) => direction === one))).filter((one) =>
        assessment.parsed.manifests.has(one),
      )
  const denying = obstacles.flatMap(({ policies }) => {
    const names = policies.map(printRef)
    return names.every((name) => assessment.leftOut.some(({ policy }) => policy === name)) ? names : []
  })
  const pruned = assessment.leftOut.flatMap(({ policy, isPruned }) =>
    allowing.includes(policy) || denying.includes(policy)
      ? `the applied ${policy} ${denying.includes(policy) ? 'denies' : 'allows'} it, but ${isPruned ? 'the files no longer have that' : 'is not in the files, and its owner is unknown or was not rendered'}`
      : [],
  )
  return [...pruned, ...edited.map((policy) => `the applied ${policy} allows it, but its file does not`)]
}

const appliedOf = memoize(({ applied, inventory, ends }: Assessment) => {
  const { base } = preparedPoliciesOf(applied)
  const today = memoize((end: AuditEndpoint): AuditEndpoint => ({ ...end, of: classOf(base, end.endpoint) }))
  return { evaluator: createFlowEvaluator(base, inventory.index, ends), today }
})
