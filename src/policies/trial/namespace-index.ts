/** A policy index for the pods of one namespace. Under Cilium, the cluster's index tries every policy on every pod. */
import { getOrAdd } from '#base/get-or-add'
import { memoize } from '#base/memoize'
import { type PolicyIndex, preparePolicies } from '#network/policy/evaluate/prepare-policies'

const indexesOf = memoize((_whole: PolicyIndex) => new Map<string, PolicyIndex>())

export function namespaceIndex(whole: PolicyIndex, namespace: string): PolicyIndex {
  return getOrAdd(indexesOf(whole), namespace, () => {
    const policies = whole.policies.filter(({ source }) => (source.object.namespace ?? namespace) === namespace)
    return preparePolicies(whole.cluster, { semantics: { ...whole.semantics, compile: () => policies } })
  })
}
