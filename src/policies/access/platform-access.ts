/** The access that a platform needs besides what a person chooses: cluster DNS, lookups, cluster IPs and tunnel addresses. */

import { printIp } from '#base/ip'
import { tunnelAddressesOf } from '#diagnosis/context/platform/node-source'
import type { DirectoryIndex, KnownService } from '#flows/directory'
import { dnsPort } from '#flows/identify-peer'
import type { Labels } from '#flows/ip-owner'
import { backendPortNumbers, backendsOf, endpointsAtServicePort, targetPortOf } from '#flows/service-backends'
import { stableLabels } from '#flows/stable-labels'
import { dnsServiceKeys } from '#network/dns/cluster-nameservers'
import { nodeNameserver } from '#network/dns/own-nameservers'
import type { PluginView } from '#network/policy/evaluate/plugin-view'
import type { Cluster } from '#objects/model/cluster'
import type { Protocol } from '#objects/model/service'
import { releaseKeys } from '#policies/record/label-meanings'
import {
  type AccessEnd,
  type AccessPort,
  type AccessSet,
  accessPort,
  entityEnd,
  nodeEntities,
  podsIn,
  rangeEnds,
  selectAll,
} from './access'
import { distinctEnds } from './access-text'

export type PlatformFacts = {
  readonly index: DirectoryIndex
  readonly view: PluginView | undefined
  /** Whether the policy engine can select on a label key. */
  readonly isSeen: (key: string) => boolean
}

const dnsProtocols = ['UDP', 'TCP'] as const
const dnsPorts = dnsProtocols.map((protocol) => accessPort(protocol, dnsPort))
const usualDnsPods = podsIn('kube-system', { ...selectAll, matchLabels: { 'k8s-app': 'kube-dns' } })

/** Cluster DNS, if neither the objects nor a `platform` line show it. */
export const usualDns: Pick<AccessSet, 'servers' | 'ports'> = { servers: [usualDnsPods], ports: dnsPorts }

/** Returns the queries of these clients to cluster DNS, and to a cache of it on their node. */
export function clusterDnsAccess(platform: PlatformFacts, clients: readonly AccessEnd[]): AccessSet {
  const { resolver, heldAddresses = [], redirect } = platform.view ?? {}
  const onNode = rangeEnds([...(resolver?.addresses ?? []), ...heldAddresses])
  const cache = redirect?.pod.meta
  const servers = [
    usualDnsPods,
    ...onNode,
    ...(onNode.length === 0 ? [] : nodeEntities),
    ...(cache === undefined ? [] : podsWithLabels(platform, cache.namespace, cache.labels, releaseKeys)),
  ]
  const services = dnsServiceKeys.flatMap((key) => platform.index.servicesByName.get(key) ?? [])
  return queriesTo(platform, clients, servers, services)
}

/** Returns the queries to the server that a pod's `dnsPolicy` gives it. A rule for a name needs them for its lookup. */
export function nameserverAccess(
  platform: PlatformFacts,
  clients: readonly AccessEnd[],
  nameserver: string,
): AccessSet {
  const services = platform.index.services.filter(({ addresses }) => addresses.includes(nameserver))
  const servers = nameserver === nodeNameserver ? ['world', 'host'].map(entityEnd) : rangeEnds([nameserver])
  return queriesTo(platform, clients, servers, services)
}

function queriesTo(
  platform: PlatformFacts,
  clients: readonly AccessEnd[],
  servers: readonly AccessEnd[],
  services: readonly KnownService[],
): AccessSet {
  const ofServices = services.flatMap((service) => [
    ...endsBehind(platform, service),
    ...clusterIpsOf(platform, service),
  ])
  const targetPorts = services.flatMap((service) =>
    dnsProtocols.flatMap((protocol) => portsBehind(platform, service, { protocol, port: dnsPort })),
  )
  return {
    clients,
    servers: distinctEnds([...servers, ...ofServices]),
    ports: [...dnsPorts, ...targetPorts],
    direction: 'egress',
  }
}

/** Returns the addresses of a Service, if the plugin evaluates egress before DNAT. */
export function clusterIpsOf(
  { view }: PlatformFacts,
  { addresses }: Pick<KnownService, 'addresses'>,
): readonly AccessEnd[] {
  return view?.seesClusterIps ? rangeEnds(addresses) : []
}

/** Returns what a Service leads to: the pods of its selector, those on the host network, or its listed endpoints. */
export function endsBehind(
  platform: PlatformFacts,
  { namespace, selector, endpoints }: KnownService,
): readonly AccessEnd[] {
  if (selector === null) return rangeEnds(endpoints.map(({ address }) => address))
  const onHosts = backendsOf(platform.index, namespace, selector).filter(({ isHostNetwork }) => isHostNetwork)
  return [
    ...podsWithLabels(platform, namespace, selector),
    ...rangeEnds(onHosts.flatMap(({ addresses }) => addresses)),
    ...(onHosts.length === 0 ? [] : nodeEntities),
  ]
}

/** Returns the target port of a Service's port, by its name and by the numbers that the backends give it. */
export function portsBehind(
  { index }: PlatformFacts,
  service: KnownService,
  called: { readonly protocol: Protocol; readonly port: number },
): readonly AccessPort[] {
  const { namespace, selector } = service
  const target = targetPortOf(service, called) ?? called.port
  const numbers =
    selector === null
      ? endpointsAtServicePort(service, called).map(({ port }) => port)
      : backendsOf(index, namespace, selector).flatMap((pod) => backendPortNumbers(pod, called.protocol, target))
  return [...new Set([target, ...numbers])].map((port) => accessPort(called.protocol, port))
}

/** Returns the pods with these labels, as far as a policy can select them. Without any such label, it returns none. */
export function podsWithLabels(
  platform: Pick<PlatformFacts, 'isSeen'>,
  namespace: string,
  labels: Labels,
  ignoredKeys: ReadonlySet<string> = new Set(),
): readonly AccessEnd[] {
  const entries = Object.entries(labels).filter(([key]) => isSelectableKey(platform, key) && !ignoredKeys.has(key))
  return entries.length === 0 ? [] : [podsIn(namespace, { ...selectAll, matchLabels: Object.fromEntries(entries) })]
}

/** False for a label that the engine ignores, and for one that Kubernetes changes with each revision or pod. */
export function isSelectableKey({ isSeen }: Pick<PlatformFacts, 'isSeen'>, key: string): boolean {
  return isSeen(key) && key in stableLabels({ [key]: '' })
}

/** Returns the addresses from which these nodes reach the pods of other nodes. */
export function tunnelEndsOf(cluster: Cluster, nodeNames: readonly string[]): readonly AccessEnd[] {
  const nodes = [...new Set(nodeNames)].flatMap((name) => cluster.nodes.get(name) ?? [])
  return rangeEnds(nodes.flatMap((node) => tunnelAddressesOf(cluster, node)).map(printIp))
}
