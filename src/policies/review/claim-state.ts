/** How far a guarantee or a denial is true of the running cluster. */

import type { PolicyEnforcement } from '#diagnosis/context/platform/kind-support'
import type { EndpointPair } from '#network/policy/audit/denials'
import { evaluateEndpointPair } from '#network/policy/audit/evaluate-flow'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { enforcementOfClaim } from '#policies/assessment/enforced-policies'
import { judgeGuarantee, showsAppliedPolicies } from '#policies/assessment/judge-guarantees'
import { ownersByTitle } from '#policies/decisions/decided-needs'
import type { DecidedConnection, Decision } from '#policies/decisions/decisions'
import type { StatedPattern } from '#policies/decisions/stated-patterns'
import { evaluateUnrecorded } from '#policies/final/match-denial'
import { violatedItem } from '#policies/items/codes/guarantee-violated'
import type { Need } from '#policies/needs/need'
import type { Judging } from '#policies/standing/judging'

export type ClaimState = {
  /**
   * - `written`: the cluster lacks the policies, or the input has no cluster.
   * - `applied`: the cluster has them, and nothing is known to enforce them.
   * - `enforced`: the network plugin enforces them.
   * - `refuted`: an applied policy admits the connection, or the record shows that it got through.
   */
  readonly state: 'written' | 'applied' | 'enforced' | 'refuted'
  /** Whether the plugin enforces the policies on which it depends. It is absent unless the applied policies keep it. */
  readonly enforcement?: PolicyEnforcement
}

/** What a set of policies does to a forbidden connection. It is `open` if it needs no rule, because no policy isolates its ends. */
type PolicyEffect = 'denied' | 'admitted' | 'open' | 'unknown'

function stateOfClaim(assessment: ClusterAssessment, effectUnder: (policies: Judging) => PolicyEffect): ClaimState {
  if (!showsAppliedPolicies(assessment)) return { state: 'written' }
  const effect = effectUnder(assessment.today)
  if (effect === 'admitted') return { state: 'refuted' }
  if (effect !== 'denied') return { state: 'written' }
  const enforcement = enforcementOfClaim(assessment, (policies) => effectUnder(policies) === 'denied')
  return { state: enforcement.answer === 'yes' ? 'enforced' : 'applied', enforcement }
}

export function stateOfGuarantee(assessment: ClusterAssessment, guarantee: StatedPattern): ClaimState {
  return stateOfClaim(assessment, ({ policyIndex }) => {
    const verdict = judgeGuarantee(assessment, guarantee, [['applied', policyIndex]])
    if (verdict.kind !== 'violated') return verdict.kind === 'holds' ? 'denied' : 'unknown'
    return violatedItem(guarantee, verdict, assessment).situation.appliedRules.length > 0 ? 'admitted' : 'open'
  })
}

/** `needs` are the connections that the denial names. Without any, its ends are looked up in the objects. */
export function stateOfDenial(
  assessment: ClusterAssessment,
  { subject }: Decision,
  needs: readonly Need[],
): ClaimState {
  return stateOfClaim(assessment, ({ evaluator, usesOf, policyIndex }) => {
    if (needs.length === 0) {
      if (typeof subject === 'string') return 'unknown'
      const results = evaluateUnrecorded(evaluator, subject, assessment.inventory.mesh)
      if (results.includes('passes')) return hasClosedEnd(assessment, subject) ? 'admitted' : 'open'
      return results.length === 0 || results.includes('unknown') ? 'unknown' : 'denied'
    }
    const pairs = needs.flatMap((need) => usesOf(need).map(({ pair }) => pair))
    const passing = pairs.filter((pair) => evaluateEndpointPair(evaluator, pair) === undefined)
    if (passing.length > 0) return passing.some((pair) => isIsolated(policyIndex, pair)) ? 'admitted' : 'open'
    return pairs.every((pair) => evaluateEndpointPair(evaluator, pair)?.kind === 'denied') ? 'denied' : 'unknown'
  })
}

function isIsolated(policyIndex: PolicyIndex, { source, target }: EndpointPair): boolean {
  const selecting = [
    policiesSelecting(policyIndex, 'egress', source.of),
    policiesSelecting(policyIndex, 'ingress', target.of),
  ]
  return selecting.some(({ policies }) => policies.some(({ isolates }) => isolates))
}

function hasClosedEnd({ today, inventory }: ClusterAssessment, { source, target }: DecidedConnection): boolean {
  const isClosed = (title: string, direction: Direction): boolean =>
    (ownersByTitle(inventory).get(title) ?? []).some((owner) =>
      policiesSelecting(today.policyIndex, direction, today.endpointOf(owner).of).policies.some(
        ({ isolates }) => isolates,
      ),
    )
  return isClosed(source, 'egress') || isClosed(target, 'ingress')
}
