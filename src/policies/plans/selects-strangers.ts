/** Tells a policy for one workload from one that only happens to select no other workload today. */

import { podAuditEndpoint } from '#network/policy/audit/flow-endpoints'
import type { CompiledPolicy } from '#network/policy/rules/policy-rule'
import { matchesSelector } from '#objects/model/selector'
import { requirementsIn } from '#policies/reach/grants'
import { demandOf, requirementsOfSelector } from '#policies/reach/pod-requirements'
import type { PodOwner } from '#policies/record/pod-owners'
import { selectionOf } from '#policies/record/select-pods'
import type { Judging } from '#policies/standing/judging'

/** True if the policy selects a pod that differs from the workload in one label, and that the workload's selector excludes. */
export function selectsStrangers(
  { policyIndex, inventory, endpointOf }: Judging,
  { subject }: CompiledPolicy,
  owner: PodOwner,
): boolean {
  const selector = selectionOf(inventory, owner)?.selector
  if (selector === undefined) return false
  const pod = endpointOf(owner)
  return [...requirementsOfSelector(selector), ...requirementsIn([demandOf(subject)])]
    .flatMap(({ key, values }) => {
      const others = Object.fromEntries(Object.entries(pod.of.labels).filter(([own]) => own !== key))
      return [others, ...[...values, 'another-value'].map((value) => ({ ...others, [key]: value }))]
    })
    .filter((labels) => !matchesSelector(selector, labels))
    .some((labels) => policyIndex.semantics.matchSubject(subject, podAuditEndpoint(policyIndex, pod, labels).of))
}
