/** The ports that a pattern has at one of its servers. Cluster DNS and the API server are special. */

import { printIp } from '#base/ip'
import { hasPort } from '#base/port-range'
import { dnsPort } from '#flows/identify-peer'
import { dnsServiceKeys } from '#network/dns/cluster-nameservers'
import type { PortRanges } from '#network/policy/evaluate/connection-set'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { labelsMatchSelector } from '#objects/model/meta'
import { anyValue } from '#policies/record/required-labels'
import type { PodInventory } from '#policies/record/select-pods'
import type { Pattern, PatternEnd } from './pattern'
import { portsOfPattern, singlePort, subtractPorts, unitePorts } from './port-sets'

type PortSources = { readonly inventory: PodInventory; readonly policyIndex: PolicyIndex }

export const dnsNumbers: readonly number[] = [dnsPort, 5353]
const dnsPorts = ['UDP', 'TCP'].flatMap((protocol) => dnsNumbers.map((port) => singlePort(protocol, port)))

export const portsOfDns: PortRanges = dnsPorts.reduce(unitePorts)

/** The ports of a pattern at one of its servers. Cluster DNS is part of a pattern only if the pattern names it, or its port. */
export function portsAtServer(sources: PortSources, pattern: Pattern, server: Endpoint): PortRanges {
  const ports = portsOfPattern(pattern)
  if (pattern.server.kind === 'api-server') return withApiServerPorts(sources.inventory, ports)
  return leavesOutDns(pattern) && isClusterDns(sources, server) ? subtractPorts(ports, portsOfDns) : ports
}

/** True if the pattern names neither one server nor the port of DNS. */
export function leavesOutDns(pattern: Pattern): boolean {
  if (isSingular(pattern.server)) return false
  const ranges = [...portsOfPattern(pattern).values()].flat()
  return !ranges.some(({ from, to }) => dnsNumbers.includes(from) || dnsNumbers.includes(to))
}

function isSingular(end: PatternEnd): boolean {
  if (end.kind === 'labels') return Object.values(end.labels).some((value) => value !== anyValue)
  return end.kind === 'workload' || (end.kind === 'range' && [32, 128].includes(end.prefix.length))
}

/** Replaces 443, on which clients call the API server, with the ports behind its Service, which policies see. */
export function withApiServerPorts({ index }: PodInventory, ports: PortRanges): PortRanges {
  const behind = [...index.apiServers.values()].flat()
  if (behind.length === 0 || !ports.get('TCP')?.some((range) => range.from === range.to && hasPort(range, 443)))
    return ports
  const own = behind.map(({ protocol, port }) => singlePort(protocol, port))
  return own.reduce(unitePorts, subtractPorts(ports, singlePort('TCP', 443)))
}

/** The values of the label `k8s-app` that cluster DNS has in kube-system. */
export const dnsApps: readonly string[] = ['kube-dns', 'coredns', 'node-local-dns']

export function isClusterDns({ inventory, policyIndex }: PortSources, endpoint: Endpoint): boolean {
  const { resolver, heldAddresses = [] } = policyIndex.semantics.view ?? {}
  const resolvers = [...(resolver?.addresses ?? []), ...heldAddresses]
  if (endpoint.kind === 'address') return resolvers.includes(printIp(endpoint.ip))
  if (endpoint.kind !== 'pod') return resolvers.length > 0
  const { namespace, labels } = endpoint.pod.meta
  if (namespace === 'kube-system' && dnsApps.includes(labels['k8s-app'] ?? '')) return true
  return dnsServiceKeys
    .flatMap((key) => inventory.index.servicesByName.get(key) ?? [])
    .some((one) => one.namespace === namespace && one.selector !== null && labelsMatchSelector(one.selector, labels))
}
