/** Finds the denials and guarantees of the cluster's copies that an applied policy breaks. It needs no traffic. */

import type { ObjectRef } from '#base/finding'
import { printRef } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import type { EndpointPair } from '#network/policy/audit/denials'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { rulesAtPort } from '#network/policy/evaluate/port-match'
import { selectRules } from '#network/policy/evaluate/select-rules'
import type { CompiledPolicy } from '#network/policy/rules/policy-rule'
import type { Cluster } from '#objects/model/cluster'
import { editablePoliciesIn } from '#policies/access/access-of'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { isAdmissionAccepted } from '#policies/assessment/find-prohibition'
import { searchDeniedSet } from '#policies/assessment/judge-denied-sets'
import { judgeGuarantee, keyOfGuarantee } from '#policies/assessment/judge-guarantees'
import { patternsWith } from '#policies/decisions/stated-patterns'
import { evaluateUnrecordedPairs } from '#policies/final/match-denial'
import { isAcceptedAsApplied } from '#policies/items/admitted-sets'
import { describeExample, violatedItem } from '#policies/items/codes/guarantee-violated'
import { rulesOfExample } from '#policies/items/example-rules'
import { populationOf } from '#policies/reach/population'
import { copiesOf } from '#policies/store/copied-decisions'
import type { Denial } from '#policies/store/decisions'
import { titleOfDecision } from '#policies/store/decisions'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import { shownTitleOf } from '#policies/store/shown-title'
import { isSet } from '#policies/store/titled-ends'
import type { ForbiddenAccess } from '#wire/applied-record'

type BrokenDecision = Omit<ForbiddenAccess, 'namespaces'>

/** Each copy is tested with its own exceptions, so that no namespace weakens another's guarantee. Trials do not count. */
export function findForbiddenAccess(assessment: ClusterAssessment, cluster: Cluster): ForbiddenAccess[] {
  // A guarantee with a wildcard is in every copy, usually with the same exceptions.
  const tested = new Map<string, readonly BrokenDecision[]>()
  const found = [...copiesOf(cluster)].flatMap(([namespace, { decisions }]) => {
    const own = { ...assessment, decisions }
    const guarantees = patternsWith(own, 'deny').flatMap((guarantee) =>
      getOrAdd(tested, keyOfGuarantee(own, guarantee), () => [testGuarantee(own, guarantee) ?? []].flat()),
    )
    const denials = decisions.denials.flatMap(
      (denial) => (isSet(denial) ? testSet(own, denial, namespace) : testDenial(own, denial)) ?? [],
    )
    return [...guarantees, ...denials].map((admitted) => ({ admitted, namespace }))
  })
  return [...groupBy(found, ({ admitted }) => admitted.id).values()].map((same) => ({
    ...same[0].admitted,
    namespaces: same.map(({ namespace }) => namespace).sort(),
  }))
}

function testGuarantee(assessment: ClusterAssessment, guarantee: StatedPattern): BrokenDecision | undefined {
  const verdict = judgeGuarantee(assessment, guarantee, [['applied', assessment.todayWithoutTrials.policyIndex]])
  if (verdict.kind !== 'violated') return undefined
  // Only the item of files has the rules as parts.
  const { parts, situation } = violatedItem(guarantee, { ...verdict, state: 'files' }, assessment)
  const { client, server, ports } = situation.example
  return {
    id: guarantee.id,
    decision: guarantee.text,
    example: `${client} → ${server} on ${ports}`,
    policies: refsOf(parts),
  }
}

function testSet(assessment: ClusterAssessment, denial: Denial, namespace: string): BrokenDecision | undefined {
  const applied = { ...assessment, policyIndex: assessment.todayWithoutTrials.policyIndex }
  const found = searchDeniedSet(applied, denial)
  if (found?.kind !== 'allowed') return undefined
  const own = editablePoliciesIn(applied.policyIndex.cluster, namespace)
  if (isAcceptedAsApplied(assessment, own, { denial, example: found.example })) return undefined
  const policies = refsOf(rulesOfExample(populationOf(applied), found.example).ends.flatMap(({ parts }) => parts))
  // Without a rule, the direction is simply not closed yet.
  if (policies.length === 0) return undefined
  const { client, server, ports } = describeExample(found.example)
  return {
    id: denial.id,
    decision: shownTitleOf(denial),
    example: `${client} → ${server} on ${ports}`,
    policies,
  }
}

function testDenial(assessment: ClusterAssessment, denial: Denial): BrokenDecision | undefined {
  const { todayWithoutTrials: applied, inventory } = assessment
  const title = titleOfDecision({ subject: denial })
  if (isAdmissionAccepted(assessment, denial)) return undefined
  const pair = evaluateUnrecordedPairs(applied.evaluator, denial, inventory.mesh).find(
    ({ result }) => result === 'passes',
  )?.pair
  if (pair === undefined) return undefined
  const policies = admittingPoliciesOf(applied.policyIndex, pair)
  // Without a rule, the direction is simply not closed yet.
  return policies.length === 0 ? undefined : { id: denial.id, decision: title, example: title, policies }
}

export function admittingPoliciesOf(policyIndex: PolicyIndex, pair: EndpointPair): ObjectRef[] {
  const { source, target } = pair
  const rules = [
    selectRules(policyIndex, 'egress', { subject: source.of, peer: target.of, locality: 'apart' }),
    selectRules(policyIndex, 'ingress', { subject: target.of, peer: source.of, locality: 'apart' }),
  ].flatMap((selected) => rulesAtPort(selected, pair).filter(({ rule }) => rule.action === 'allow'))
  return refsOf(rules)
}

function refsOf(rules: readonly { readonly policy: CompiledPolicy }[]): ObjectRef[] {
  return [...new Map(rules.map(({ policy: { source } }) => [printRef(source.object), source.object])).values()]
}
