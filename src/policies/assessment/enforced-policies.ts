/** Separates the applied policies that have an effect from those that the cluster only stores. */

import { getOrAdd } from '#base/get-or-add'
import { memoize } from '#base/memoize'
import { omitPolicies } from '#diagnosis/context/platform/enforcement'
import type { PolicyEnforcement } from '#diagnosis/context/platform/kind-support'
import { enforcementOf, judgedPoliciesOf } from '#diagnosis/context/platform/policy-enforcement'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import type { Cluster } from '#objects/model/cluster'
import type { Judging } from '#policies/standing/judging'
import { createJudging } from '#policies/standing/judging'
import type { Ledger } from '#policies/standing/ledger'
import type { ClusterAssessment } from './assess-cluster'

export type AppliedPolicies = Pick<ClusterAssessment, 'context' | 'today'>

type Subset = Judging & Pick<Ledger, 'laterPodsOf'>

/** The applied policies, without those that the cluster is known to ignore. */
export function effectiveToday(applied: AppliedPolicies): Subset {
  return appliedWithout(applied, ['no'])
}

/**
 * Returns whether the cluster enforces the policies on which a claim depends. The claim must be true of the applied policies.
 * `holdsUnder` tests it again without the policies that are ignored, and then also without those that may be.
 */
export function enforcementOfClaim(
  applied: AppliedPolicies,
  holdsUnder: (policies: Judging) => boolean,
  namespace?: string,
): PolicyEnforcement {
  const { cluster } = applied.today.policyIndex
  // Several answers can be alike, and that of the claim's own namespace has the best reason.
  const own = namespace === undefined ? [] : [enforcementOf(cluster, { kind: 'NetworkPolicy', namespace })]
  const all = distinctAnswersOf(cluster)
  const answers = [...own.filter((one) => all.includes(one)), ...all]
  const [ignored, doubtful, enforced] = (['no', 'unknown', 'yes'] as const).map((wanted) =>
    answers.find(({ answer }) => answer === wanted),
  )
  if (ignored && !((doubtful ?? enforced) && holdsUnder(effectiveToday(applied)))) return ignored
  if (doubtful && !(enforced && holdsUnder(appliedWithout(applied, ['no', 'unknown'])))) return doubtful
  if (enforced === undefined) return enforcementOf(cluster, { kind: 'NetworkPolicy' })
  if (own.includes(enforced)) return enforced
  // The claim can depend on any of the enforced kinds.
  const reasons = new Set(all.flatMap(({ answer, reason }) => (answer === 'yes' ? reason : [])))
  return { ...enforced, reason: [...reasons].join(', and ') }
}

const distinctAnswersOf = memoize((cluster: Cluster) => [
  ...new Set(judgedPoliciesOf(cluster).map(({ enforcement }) => enforcement)),
])

const knownSubsets = memoize((_today: Judging) => new Map<string, Subset>())

function appliedWithout({ context, today }: AppliedPolicies, answers: readonly PolicyEnforcement['answer'][]): Subset {
  return getOrAdd(knownSubsets(today), answers.join(), () => {
    const { cluster } = today.policyIndex
    const omitted = judgedPoliciesOf(cluster).filter(({ enforcement }) => answers.includes(enforcement.answer))
    if (omitted.length === 0) return today
    const { base } = preparedPoliciesOf({ ...context, cluster: omitPolicies(cluster, omitted) })
    return { ...createJudging({ ...today, ends: today.evaluator.ends }, base), laterPodsOf: () => [] }
  })
}
