/** Routes whose backend accepts connections only from its own namespace, where no ingress controller runs. */
import { selectedPods } from '#analysis/service/cluster-index'
import type { Finding } from '#base/finding'
import type { Cluster } from '#model/cluster'
import { keyOf, refOf } from '#model/meta'
import type { NetworkPolicy, NetworkPolicyPeer } from '#model/network-policy'
import type { Pod } from '#model/pod'
import { matchesSelector } from '#model/selector'
import { queryFinding } from '../findings'

const controller = /ingress|gateway|traefik|envoy|contour|haproxy|kong/

export function blockedBackends(cluster: Cluster): readonly Finding[] {
  // Policies of other kinds can allow what the NetworkPolicies do not.
  if (cluster.ciliumPolicies.size + cluster.tierPolicies.size + cluster.gaps.size > 0) return []
  return [...cluster.routes.values()].flatMap(({ meta, backends, isMesh }) =>
    backends.flatMap((backend) => {
      const service = isMesh === true ? undefined : cluster.services.get(keyOf(backend))
      const causes = service === undefined ? [] : selectedPods(cluster, service).map((pod) => denialOf(cluster, pod))
      const [cause] = causes
      if (cause === undefined || causes.includes(undefined)) return []
      return queryFinding('check.backend-blocked', {
        object: refOf(meta),
        origin: meta.origin,
        path: backend.path,
        message: `no ingress controller can reach backend Service ${keyOf(backend)}: ${cause}`,
        hint: 'allow the namespace of the controller with a namespaceSelector on kubernetes.io/metadata.name',
      })
    }),
  )
}

function denialOf(cluster: Cluster, { meta, hostNetwork }: Pod): string | undefined {
  const applies = (policy: NetworkPolicy): boolean =>
    policy.meta.namespace === meta.namespace &&
    policy.policyTypes.includes('Ingress') &&
    matchesSelector(policy.podSelector, meta.labels)
  const policies = [...cluster.networkPolicies.values()].filter(applies)
  const [first] = policies
  if (first === undefined || hostNetwork) return undefined
  const mayAllow = (peer: NetworkPolicyPeer): boolean => {
    if (peer.kind === 'ipBlock') return true
    const { namespaceSelector: selector, podSelector } = peer
    if (selector === undefined) {
      return [...cluster.pods.values()].some(
        (pod) =>
          pod.meta.namespace === meta.namespace &&
          controller.test(pod.meta.name) &&
          (podSelector === undefined || matchesSelector(podSelector, pod.meta.labels)),
      )
    }
    const namespaces = [...cluster.namespaces.values()].map((one) => one.meta)
    if (namespaces.some(({ labels }) => matchesSelector(selector, labels))) return true
    // The selector names a Namespace of the input by a label that the Namespace lacks.
    const values = Object.values(selector.matchLabels)
    return !namespaces.some(({ name, assumed }) => values.includes(name) && !assumed.includes('*'))
  }
  const isOpen = policies.some(({ ingress }) => ingress.some(({ peers }) => peers.length === 0 || peers.some(mayAllow)))
  return isOpen
    ? undefined
    : `NetworkPolicy ${keyOf(first.meta)} isolates its pods, and no rule allows another namespace`
}
