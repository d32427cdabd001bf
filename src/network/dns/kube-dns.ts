/** Where kube-dns answers differently from CoreDNS. Mirrors pkg/dns/dns.go of kubernetes/dns. */

import { memoize } from '#base/memoize'
import type { Cluster } from '#objects/model/cluster'
import { keyOf } from '#objects/model/meta'
import { dnsLocations } from '#objects/model/platforms'
import type { Service } from '#objects/model/service'
import type { KubernetesOptions } from './plugins/kubernetes-options'

export const kubeDnsOptions: Partial<KubernetesOptions> = { namesOnlyHeadlessPods: true, pods: 'insecure' }

/** During a migration both servers run, and the Corefile then counts. */
export const runsKubeDns = memoize(
  ({ configMaps, pods }: Cluster): boolean =>
    !dnsLocations.some(({ configMap }) => configMaps.has(configMap)) &&
    [...pods.values()].some(({ containers }) => containers.some(({ component }) => component?.name === 'kube-dns')),
)

export function whyKubeDnsLacksPods({ meta }: Service): string {
  return `Service ${keyOf(meta)} has a ClusterIP, and kube-dns has names for pods only under a headless Service`
}
