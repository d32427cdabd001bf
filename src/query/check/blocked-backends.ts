/** Finds routes whose backend port network policy denies to every namespace in which an ingress controller can run. */

import { allRoutes } from '#analysis/service/check-routes'
import { selectedPods } from '#analysis/service/cluster-index'
import type { Finding } from '#base/finding'
import type { Cluster } from '#model/cluster'
import { keyOf, refOf } from '#model/meta'
import type { NetworkPolicy, NetworkPolicyPeer, NetworkPolicyPort } from '#model/network-policy'
import type { Pod } from '#model/pod'
import { matchesSelector } from '#model/selector'
import type { ServicePort } from '#model/service'
import { backendPort } from '#services/plan/route-backends'
import { resolvePort } from './dependencies'
import { queryFinding } from './findings'
import { wrongNamespaceLabel } from './peer-mistakes'

const controller = /ingress|gateway|traefik|envoy|contour|haproxy|kong/

export function blockedBackendFindings(cluster: Cluster): readonly Finding[] {
  // Policies of other kinds can allow what the NetworkPolicies do not.
  if (
    cluster.ciliumPolicies.size +
      cluster.calicoPolicies.size +
      cluster.tierPolicies.size +
      [...cluster.gaps.values()].filter(({ isOptional }) => !isOptional).length >
    0
  )
    return []
  return [...allRoutes(cluster).values()].flatMap((route) =>
    route.backends.flatMap((backend) => {
      const { meta, project, parents = [] } = route
      const isMesh = route.isMesh === true || (project === 'Istio' && parents.length === 0)
      const service =
        isMesh || (project !== undefined && backend.port === undefined)
          ? undefined
          : cluster.services.get(keyOf(backend))
      const port = service && backendPort(route, backend, service)
      if (service === undefined || port === undefined) return []
      const causes = selectedPods(cluster, service).map((pod) => denialOf(cluster, pod, port))
      const [cause] = causes
      if (cause === undefined || causes.includes(undefined)) return []
      return queryFinding('check.backend-blocked', {
        object: refOf(meta),
        origin: meta.origin,
        path: backend.path,
        message: `no ingress controller can reach backend Service ${keyOf(backend)}: ${cause}`,
        hint: 'allow the container port from the namespace of the controller, selected by kubernetes.io/metadata.name',
      })
    }),
  )
}

function denialOf(cluster: Cluster, pod: Pod, { targetPort, protocol }: ServicePort): string | undefined {
  const { meta, hostNetwork } = pod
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
    return wrongNamespaceLabel(cluster, selector) === undefined
  }
  const number = resolvePort(pod, targetPort)
  if (number === undefined) return undefined
  const covers = ({ port, endPort, protocol: own }: NetworkPolicyPort): boolean => {
    const from = port === undefined ? number : resolvePort(pod, port)
    return own === protocol && from !== undefined && from <= number && number <= (endPort ?? from)
  }
  const isOpen = policies.some(({ ingress }) =>
    ingress.some(
      ({ peers, ports }) => (ports.length === 0 || ports.some(covers)) && (peers.length === 0 || peers.some(mayAllow)),
    ),
  )
  return isOpen
    ? undefined
    : `NetworkPolicy ${keyOf(first.meta)} isolates its pods, and no rule allows another namespace on port ${number}/${protocol}`
}
