/** The cluster-wide policy of the line `namespace *`, which closes every namespace that is not exempt. */

import { type ObjectRef, printRef } from '#base/finding'
import { memoize } from '#base/memoize'
import { shellCommand } from '#base/shell-command'
import type { Cluster } from './cluster'
import { refOf } from './meta'

/** An overlay can change the name of the policy, so this label identifies it. */
export const clusterDefaultLabel = 'portolan.dev/closes-new-namespaces'

/** The kind of the policy in each API that can have it. */
export const clusterDefaultKinds = {
  'cilium.io/v2': 'CiliumClusterwideNetworkPolicy',
  'crd.projectcalico.org/v1': 'GlobalNetworkPolicy',
  'projectcalico.org/v3': 'GlobalNetworkPolicy',
} as const

export type ClusterDefaultApi = keyof typeof clusterDefaultKinds

export const clusterDefaultApis = Object.keys(clusterDefaultKinds) as readonly ClusterDefaultApi[]

/** Returns the names of those policies, as a reference prints them. Any team can put the label on a policy of its own namespace. */
export const clusterDefaultsOf = memoize(
  ({ ciliumPolicies, calicoPolicies }: Cluster): ReadonlySet<string> =>
    new Set(
      [...ciliumPolicies.values(), ...calicoPolicies.values()].flatMap(({ meta }) =>
        meta.namespace === '' && clusterDefaultLabel in meta.labels ? printRef(refOf(meta)) : [],
      ),
    ),
)

export function isClusterDefault(cluster: Cluster, policy: ObjectRef): boolean {
  return !policy.namespace && clusterDefaultsOf(cluster).has(printRef(policy))
}

/** True if these are the policies that isolate a pod, and only `namespace *` does. */
export function isOnlyClusterDefault(cluster: Cluster, policies: readonly ObjectRef[]): boolean {
  return policies.length > 0 && policies.every((policy) => isClusterDefault(cluster, policy))
}

/** Tells the team of a namespace why its calls fail. */
export function describeClosedByDefault(namespace: string): string {
  return `${namespace} has no lines of its own, so the line "namespace *" closes it`
}

export function printClosingCommand(namespace: string): string {
  return shellCommand`portolan policy compile --close ${namespace}`
}
