/** Where a record is from, and whether it is that of a cluster. */

import type { KnownPod, KnownService } from './directory'

export type RecordOrigin = {
  readonly kind: 'broker' | 'saved'
  /** The broker's URL or Service, or the directory of a saved record. */
  readonly name: string
  readonly pods: readonly Pick<KnownPod, 'namespace' | 'name' | 'uid' | 'isDead'>[]
  /** Empty for a broker. A saved record can be older than every pod of its cluster, and its Services last longer. */
  readonly services: readonly Pick<KnownService, 'uid'>[]
}

type ClusterObject = { readonly namespace: string; readonly uid?: string | undefined }

/**
 * Returns the running pods of the record if it has no object in common with the cluster, and otherwise none.
 * One shared UID proves that both are the same cluster. The objects can be those of only some namespaces, so only
 * the namespaces with pods on both sides are compared.
 */
export function foreignPodsOf(
  { pods, services }: RecordOrigin,
  cluster: { readonly pods: readonly ClusterObject[]; readonly services: readonly ClusterObject[] },
): RecordOrigin['pods'] {
  const uids = new Set([...cluster.pods, ...cluster.services].flatMap(({ uid }) => uid ?? []))
  if ([...pods, ...services].some(({ uid }) => uid !== null && uids.has(uid))) return []
  const namespaces = new Set(cluster.pods.flatMap(({ namespace, uid }) => (uid === undefined ? [] : namespace)))
  return pods.filter(({ namespace, uid, isDead }) => uid !== null && !isDead && namespaces.has(namespace))
}
