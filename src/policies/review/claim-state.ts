/** How far a guarantee or a denial is true of the running cluster. */

import type { PolicyEnforcement } from '#diagnosis/context/platform/kind-support'
import type { Breach } from '#flows/breach'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { enforcementOfClaim } from '#policies/assessment/enforced-policies'
import { openBreachesOf } from '#policies/assessment/find-breaches'
import { searchDeniedSet } from '#policies/assessment/judge-denied-sets'
import { judgeGuarantee, showsAppliedPolicies } from '#policies/assessment/judge-guarantees'
import { setDenialWithId } from '#policies/decisions/denied-sets'
import { guaranteeAgainst } from '#policies/decisions/stated-patterns'
import { evaluateUnrecordedPairs } from '#policies/final/match-denial'
import { resultOf } from '#policies/final/replay-record'
import { violatedItem } from '#policies/items/codes/guarantee-violated'
import type { Need, Side } from '#policies/needs/need'
import { findBypass } from '#policies/reach/find-bypass'
import type { Member } from '#policies/reach/population'
import type { Judging } from '#policies/standing/judging'
import type { Decision } from '#policies/store/decisions'
import type { StatedPattern } from '#policies/store/pattern-decisions'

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

export type GuaranteeState = ClaimState & {
  /** Set if a setting of the platform lets such connections pass every policy. `enforcement` names the setting. */
  readonly isBypassed?: true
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

export function stateOfGuarantee(assessment: ClusterAssessment, guarantee: StatedPattern): GuaranteeState {
  if (breachesOfGuarantee(assessment, guarantee).length > 0) return { state: 'refuted' }
  const claim = stateOfClaim(assessment, ({ policyIndex }) => {
    const verdict = judgeGuarantee(assessment, guarantee, [['applied', policyIndex]])
    if (verdict.kind !== 'violated') return verdict.kind === 'holds' ? 'denied' : 'unknown'
    if (verdict.example.way !== undefined) return 'admitted'
    return violatedItem(guarantee, verdict, assessment).situation.appliedRules.length > 0 ? 'admitted' : 'open'
  })
  if (claim.enforcement === undefined || claim.enforcement.answer === 'no') return claim
  const bypass = findBypass(assessment.today.policyIndex.cluster, guarantee.pattern)
  if (bypass !== undefined) return { state: 'applied', isBypassed: true, enforcement: bypass }
  return claim
}

export function breachesOfGuarantee(assessment: ClusterAssessment, guarantee: StatedPattern): readonly Breach[] {
  return openBreachesOf(assessment).flatMap(({ need, breach }) =>
    need && isForbiddenBy(assessment, guarantee, need) ? breach : [],
  )
}

export function isForbiddenBy(assessment: ClusterAssessment, guarantee: StatedPattern, need: Need): boolean {
  const { decisions, inventory, policyIndex } = assessment
  const patterns = decisions.patterns.filter(({ verb, id }) => verb !== 'deny' || id === guarantee.id)
  return guaranteeAgainst({ inventory, policyIndex, decisions: { ...decisions, patterns } }, need) !== undefined
}

/** `needs` are the connections that the denial names. Without any, its ends are looked up in the objects. */
export function stateOfDenial(
  assessment: ClusterAssessment,
  { id, subject }: Decision,
  needs: readonly Need[],
): ClaimState {
  if (openBreachesOf(assessment).some(({ need }) => need && needs.includes(need))) return { state: 'refuted' }
  const set = setDenialWithId(assessment.decisions, id)
  return stateOfClaim(assessment, ({ evaluator, usesOf, policyIndex }) => {
    const found = set && searchDeniedSet({ ...assessment, policyIndex }, set)
    if (found?.kind === 'allowed') {
      const { client, server } = found.example
      return isIsolated(policyIndex, { source: client, target: server }) ? 'admitted' : 'open'
    }
    if (found !== undefined) return found.kind === 'none' ? 'denied' : 'unknown'
    const tested =
      needs.length > 0 || typeof subject === 'string'
        ? needs.flatMap(usesOf).map(({ pair }) => ({ pair, result: resultOf(evaluator, pair) }))
        : evaluateUnrecordedPairs(evaluator, subject, assessment.inventory.mesh)
    const passing = tested.filter(({ result }) => result === 'passes')
    if (passing.length > 0) return passing.some(({ pair }) => isIsolated(policyIndex, pair)) ? 'admitted' : 'open'
    return tested.length > 0 && tested.every(({ result }) => result === 'fails') ? 'denied' : 'unknown'
  })
}

function isIsolated(policyIndex: PolicyIndex, { source, target }: Readonly<Record<Side, Pick<Member, 'of'>>>): boolean {
  const selecting = [
    policiesSelecting(policyIndex, 'egress', source.of),
    policiesSelecting(policyIndex, 'ingress', target.of),
  ]
  return selecting.some(({ policies }) => policies.some(({ isolates }) => isolates))
}
