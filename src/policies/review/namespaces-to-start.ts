/** The namespaces that `--start` names. */

import { didYouMean } from '#base/closest-name'
import { QueryError } from '#diagnosis/context/query-error'
import type { Evidence } from '#policies/assessment/collect-evidence'

/** Closing one of these can take the cluster itself down, so only its own name starts it. */
const platformNamespace =
  /^(?:kube|openshift|gke|gmp|aks|cattle|calico|tigera|cilium)-|^(?:openshift|cilium|local-path-storage|amazon-(?:cloudwatch|guardduty))$/

export function namespacesToStart({ namespaces, inventory }: Evidence, names: readonly string[]): ReadonlySet<string> {
  const unknown = names.find((name) => name !== 'all' && !namespaces.has(name))
  if (unknown !== undefined)
    throw new QueryError(
      'usage.not-found',
      `--start ${unknown}: neither the flows nor the objects have a workload in that namespace${didYouMean(unknown, [...namespaces]) ?? ''}`,
    )
  const isOrdinary = (name: string): boolean =>
    !platformNamespace.test(name) && !inventory.byLabel.has(`${name} app.kubernetes.io/name=portolan`)
  return new Set([...namespaces].filter((name) => names.includes(name) || (names.includes('all') && isOrdinary(name))))
}
