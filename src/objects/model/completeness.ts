/** How much of a cluster the input shows, per kind and namespace. */
import { memoize } from '#base/memoize'
import type { Cluster } from './cluster'
import { gapMayHideKinds } from './gap'
import type { Meta } from './meta'

/**
 * - `complete`: the objects come from an API server, so an absent object does not exist.
 * - `partial`: the input is a set of manifests, so an absent object can come from elsewhere.
 * - `unread`: a coverage gap can hide objects of the kind.
 */
export type Completeness = 'complete' | 'partial' | 'unread'

/** Whether the input shows all objects of a kind. Omit `namespace` for a cluster-scoped kind, or for all namespaces. */
export function completenessOf(cluster: Cluster, kind: string, namespace?: string): Completeness {
  for (const gap of cluster.gaps.values()) if (gapMayHideKinds(gap, [kind], namespace)) return 'unread'
  const exported = exportedNamespaces(cluster).get(kind)
  // An export that includes kube-system is assumed to cover all namespaces.
  const coversAll = exported?.has('') || (exported?.has('kube-system') && !isOfSomeNamespaces(cluster))
  return coversAll || exported?.has(namespace ?? '') ? 'complete' : 'partial'
}

/**
 * Without --all-namespaces, `kubectl cluster-info dump` lists only kube-system and the current namespace. A must-gather
 * lists only the namespaces of the platform.
 */
export function isOfSomeNamespaces(cluster: Cluster): boolean {
  const [service] = cluster.services.values()
  if (/namespaces[/\\][^/\\]+[/\\]core[/\\]services\.yaml$/.test(service?.meta.origin.file ?? '')) return true
  if (![...cluster.gaps.values()].some(({ reason, kind }) => reason === 'not-listed' && kind === 'Namespace'))
    return false
  const exported = exportedNamespaces(cluster)
  return new Set(['Pod', 'Service'].flatMap((kind) => [...(exported.get(kind) ?? [])])).size <= 2
}

type Exported = ReadonlyMap<string, ReadonlySet<string>>

/** The namespaces that were exported from a cluster. Their objects have UIDs, which only an API server assigns. */
const exportedNamespaces = memoize((cluster: Cluster): Exported => {
  const { skippedKinds: _kinds, gaps: _gaps, podCreators: _creators, ...maps } = cluster
  const exported = new Map<string, Set<string>>()
  const add = ({ kind, namespace, uid, assumed }: Meta): void => {
    if (uid !== undefined && !assumed.includes('*'))
      exported.set(kind, (exported.get(kind) ?? new Set()).add(namespace))
  }
  for (const map of Object.values(maps)) for (const { meta } of map.values()) add(meta)
  return exported
})
