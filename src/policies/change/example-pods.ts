/** Invents a pod that a policy selects, so that the policy can be judged although the input lacks its pods. */

import { type AuditEndpoint, resolvedPod } from '#network/policy/audit/flow-endpoints'
import type { CompiledPolicy } from '#network/policy/rules/policy-rule'
import { podWithoutLabels } from '#policies/assessment/namespace-view'
import { accountTrait, demandOf, namespaceTrait } from '#policies/reach/pod-requirements'
import type { Judging } from '#policies/standing/judging'

/** Returns the labels of such a pod, without checking that the policy selects any pod of a namespace. */
function exampleLabelsOf({ subject }: CompiledPolicy): Readonly<Record<string, string>> {
  const demand = demandOf(subject)
  if (typeof demand === 'string') return {}
  const ofPod = demand.filter(({ key }) => !key.startsWith(namespaceTrait) && key !== accountTrait)
  return Object.fromEntries(
    ofPod.flatMap(({ key, operator, values }) => {
      if (operator === 'Exists') return [[key, 'any']]
      return operator === 'In' ? [[key, values[0] ?? '']] : []
    }),
  )
}

export function examplePodOf(
  { policyIndex, inventory }: Judging,
  namespace: string,
  policy: CompiledPolicy,
): AuditEndpoint {
  return resolvedPod(policyIndex, inventory.index, { ...podWithoutLabels(namespace), labels: exampleLabelsOf(policy) })
}

export function maySelectIn(judging: Judging, namespace: string, policy: CompiledPolicy): boolean {
  return judging.policyIndex.semantics.matchSubject(policy.subject, examplePodOf(judging, namespace, policy).of)
}
