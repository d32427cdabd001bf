/** Keeps the review of one namespace from being READY while deploying its files would close others. */

import { compareAccess } from '#policies/apply/compare-access'
import { reviewedPoliciesOf } from '#policies/assessment/assess-cluster'
import { nameOfPolicy, policiesOf, policyKinds, unappliedPolicies } from '#policies/files/deployed-state'
import { unjudgedItems } from '#policies/items/codes/namespaces-unjudged'
import { parseInput } from '#policies/store/workspace'
import type { Outcome } from './close-namespaces'
import type { ReportSetting } from './report-namespace'

/** `policy apply -n` refuses the same files, by the same comparison. */
export function withOtherNamespaces(
  outcome: Outcome,
  namespace: string,
  { applied: { cluster, hasObjects } }: Pick<ReportSetting, 'applied'>,
): Outcome {
  const input = outcome.edited.workspace.get(namespace)
  if (input === undefined || !hasObjects) return outcome
  const files = parseInput(namespace, input)
  const policies = unappliedPolicies(cluster, files, '')
  if (policies.length === 0) return outcome
  const joined = policyKinds.map((kind) => {
    const coming = [...policiesOf(files.cluster, kind)].filter(([, policy]) => policies.includes(nameOfPolicy(policy)))
    return [kind, new Map([...policiesOf(cluster, kind), ...coming])]
  })
  const { context } = outcome.assessment
  const before = reviewedPoliciesOf({ ...context, cluster })
  const after = reviewedPoliciesOf({ ...context, cluster: { ...cluster, ...Object.fromEntries(joined) } })
  const { closingNamespaces } = compareAccess(cluster, [before, after], new Set(policies), [], [])
  const others = closingNamespaces.filter((name) => name !== namespace)
  return { ...outcome, items: [...outcome.items, ...unjudgedItems(namespace, policies, others)] }
}
