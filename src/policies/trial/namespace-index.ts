/** A policy index for the pods of one namespace. Under Cilium, the cluster's index tries every policy on every pod. */
import { memoize } from '#base/memoize'
import { type PolicyIndex, preparePolicies } from '#network/policy/evaluate/prepare-policies'

const indexesOf = memoize((_whole: PolicyIndex) => new Map<string, PolicyIndex>())

export function namespaceIndex(whole: PolicyIndex, namespace: string): PolicyIndex {
  const known = indexesOf(whole).get(namespace)
  if (known !== undefined) return known
  const policies = whole.policies.filter(({ source }) => (source.object.namespace ?? namespace) === namespace)
  const index = preparePolicies(whole.cluster, { semantics: { ...whole.semantics, compile: () => policies } })
  indexesOf(whole).set(namespace, index)
  return index
}
