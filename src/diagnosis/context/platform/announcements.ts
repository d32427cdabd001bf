/** Which objects announce the address of a LoadBalancer Service, and from which nodes. */

import { memoize } from '#base/memoize'
import type { Cluster } from '#objects/model/cluster'
import { selectedPods } from '#objects/model/cluster-index'
import type { Labels } from '#objects/model/meta'
import { type PlatformObjectOf, platformObjectsOf } from '#objects/model/platform-object'
import { type LabelSelector, matchesSelector } from '#objects/model/selector'
import type { Service } from '#objects/model/service'
import { agentsOf, isOlderThan, realNodesOf } from './agents'

export type Announcement = PlatformObjectOf<'announcement'>

/** Those of any provider and any pool. */
export function announcementsOfService(cluster: Cluster, { meta }: Service): readonly Announcement[] {
  // Cilium adds these two labels before it matches a Service.
  const labels = {
    ...meta.labels,
    'io.kubernetes.service.namespace': meta.namespace,
    'io.kubernetes.service.name': meta.name,
  }
  return announcementsIn(cluster).filter(({ services }) => matchesAny(services, labels))
}

const announcementsIn = memoize((cluster: Cluster) => platformObjectsOf(cluster, 'announcement'))

/** An empty list of selectors matches everything. */
export function matchesAny(selectors: readonly LabelSelector[], labels: Labels): boolean {
  return selectors.length === 0 || selectors.some((selector) => matchesSelector(selector, labels))
}

/**
 * Returns the nodes that can announce the address on layer 2, and that would drop its packets for lack of a pod.
 * Before 1.20.2 (pull request 46399), Cilium elects the announcing node without regard to endpoints.
 */
export function announcersWithoutPod(
  cluster: Cluster,
  service: Service,
  announcements = announcementsOfService(cluster, service),
): readonly string[] {
  const [agent] = agentsOf(cluster, 'cilium')
  if (service.externalTrafficPolicy !== 'Local' || agent === undefined || !isOlderThan(agent, 1, 20, 2)) return []
  if (announcements.some(({ meta }) => meta.kind !== 'CiliumL2AnnouncementPolicy')) return []
  const served = new Set(selectedPods(cluster, service).flatMap(({ isReady, nodeName }) => (isReady ? [nodeName] : [])))
  return (served.size === 0 ? [] : realNodesOf(cluster))
    .filter(({ meta, isReady }) => isReady && !served.has(meta.name))
    .filter(({ meta }) => announcements.some(({ nodes }) => matchesAny(nodes, meta.labels)))
    .map(({ meta }) => meta.name)
}
