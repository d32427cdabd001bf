/** The properties of an endpoint that policies match: addresses, node and namespace labels. */
import { type Family, familyOf, type Ip, parseIp, printIp } from '#base/ip'
import type { Cluster } from '#objects/model/cluster'
import { keyOf, type Labels } from '#objects/model/meta'
import { type ClusterNode, nodeIps } from '#objects/model/node'
import { isFromManifest, type Pod } from '#objects/model/pod'

export { namedPorts } from '#objects/model/pod'

import type { Endpoint, Locality } from './endpoint'

/** A terminated pod no longer owns its IP, which another pod may have reused. */
export function isTerminated({ phase }: Pod): boolean {
  return phase === 'Succeeded' || phase === 'Failed'
}

/** The primary family comes first. A host-network pod has the addresses of its node. */
export function addressesOf(cluster: Cluster, endpoint: Endpoint): readonly string[] {
  switch (endpoint.kind) {
    case 'pod':
      return podAddresses(cluster, endpoint.pod)
    case 'node':
      return nodeIps(endpoint.node)
    case 'address':
    case 'entity':
      return []
    default:
      return endpoint satisfies never
  }
}

function podAddresses(cluster: Cluster, pod: Pod): readonly string[] {
  if (pod.podIPs.length > 0 || !pod.hostNetwork) return pod.podIPs
  if (pod.hostIPs.length > 0) return pod.hostIPs
  const node = nodeOf(cluster, pod)
  return node === undefined ? [] : nodeIps(node)
}

/** Returns the first address if `family` is undefined. */
export function addressOf(cluster: Cluster, endpoint: Endpoint, family: Family | undefined): Ip | undefined {
  if (endpoint.kind === 'address') return endpoint.ip
  const texts = addressesOf(cluster, endpoint)
  const text = family === undefined ? texts[0] : texts.find((one) => familyOf(one) === family)
  return text === undefined ? undefined : parseIp(text)
}

/** Returns the IP families of an endpoint's addresses, or an empty list if no address is known. */
export function familiesOf(cluster: Cluster, endpoint: Endpoint): readonly Family[] {
  if (endpoint.kind === 'address') return [endpoint.ip.family]
  return [...new Set(addressesOf(cluster, endpoint).map(familyOf))]
}

/** The address of a pod from a manifest is assumed, so it shows no family. */
export function hasOnlyIpv6(pod: Pod): boolean {
  return !isFromManifest(pod) && pod.podIPs.length > 0 && pod.podIPs.every((ip) => familyOf(ip) === 'ipv6')
}

/** The IP families that both endpoints have, the preferred one first. An endpoint without known addresses may have any. */
export function commonFamilies(cluster: Cluster, source: Endpoint, target: Endpoint): readonly Family[] {
  const theirs = familiesOf(cluster, target)
  const ours = familiesOf(cluster, source)
  if (ours.length === 0) return theirs
  return theirs.length === 0 ? ours : ours.filter((family) => theirs.includes(family))
}

export function commonFamily(cluster: Cluster, source: Endpoint, target: Endpoint): Family | undefined {
  return commonFamilies(cluster, source, target)[0]
}

/** Whether both endpoints have addresses but no IP family in common. */
export function haveNoCommonFamily(cluster: Cluster, source: Endpoint, target: Endpoint): boolean {
  return familiesOf(cluster, source).length > 0 && commonFamilies(cluster, source, target).length === 0
}

export function nodeOf(cluster: Cluster, { nodeName }: Pod): ClusterNode | undefined {
  return nodeName === undefined ? undefined : cluster.nodes.get(nodeName)
}

/** Whether the endpoint is a node or a hostNetwork pod, which policies treat as its node. */
export function isOnHost(endpoint: Endpoint): boolean {
  return endpoint.kind === 'node' || (endpoint.kind === 'pod' && endpoint.pod.hostNetwork)
}

/** A node or a host-network pod as policies see it when it sends from another of its addresses. */
export function sendingFrom(endpoint: Endpoint, ip: Ip): Endpoint {
  const address = printIp(ip)
  if (endpoint.kind === 'pod') return { ...endpoint, pod: { ...endpoint.pod, podIPs: [address] } }
  if (endpoint.kind !== 'node') return endpoint
  return { kind: 'node', node: { ...endpoint.node, addresses: [{ type: 'InternalIP', address }] } }
}

export function namespaceLabelsOf(cluster: Cluster, endpoint: Endpoint): Labels {
  if (endpoint.kind === 'pod' && endpoint.namespaceLabels !== undefined) return endpoint.namespaceLabels
  const { namespace } =
    (endpoint.kind === 'pod' ? endpoint.pod.meta : endpoint.kind === 'address' && endpoint.service) || {}
  if (namespace === undefined) return {}
  return cluster.namespaces.get(namespace)?.meta.labels ?? { 'kubernetes.io/metadata.name': namespace }
}

/**
 * Whether the endpoints are a node and one of its own pods, whose traffic bypasses policy. Two pods on one node count as
 * `apart`.
 */
export function localityOf(source: Endpoint, target: Endpoint): Locality {
  if (isSamePod(source, target)) return 'same-pod'
  if (!isOnHost(source) && !isOnHost(target)) return 'apart'
  if (source.kind === 'address' || target.kind === 'address') return 'apart'
  const [one, other] = [nodeNameOf(source), nodeNameOf(target)]
  if (one === undefined || other === undefined) return 'perhaps-same-node'
  return one === other ? 'same-node' : 'apart'
}

export function isSamePod(source: Endpoint, target: Endpoint): boolean {
  return source.kind === 'pod' && target.kind === 'pod' && keyOf(source.pod.meta) === keyOf(target.pod.meta)
}

export function nodeNameOf(endpoint: Endpoint): string | undefined {
  if (endpoint.kind === 'node') return endpoint.node.meta.name
  return endpoint.kind === 'pod' ? endpoint.pod.nodeName : undefined
}
