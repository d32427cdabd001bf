/** Whether a pattern has a recorded connection, under any name of either end. It shares no code with the search of possible pods. */

import { matchesGlob } from '#base/glob'
import { type Ip, parseIp, printIp } from '#base/ip'
import { hasPort } from '#base/port-range'
import { addressBitsOf, containsIp } from '#base/prefix'
import { classifyAddress } from '#flows/address'
import { dnsPort, isLinkLocal } from '#flows/identify-peer'
import type { Workload } from '#flows/ip-owner'
import type { EndpointPair } from '#network/policy/audit/denials'
import type { FlowEvaluator } from '#network/policy/audit/evaluate-flow'
import type { AuditEndpoint } from '#network/policy/audit/flow-endpoints'
import { addressesOf } from '#network/policy/evaluate/endpoint-facts'
import { isPods, type Pattern, type PatternEnd, type PodsEnd } from '#policies/patterns/pattern'

export type Naming = {
  readonly evaluator: FlowEvaluator
  /** The DNS names that any client has resolved to each address. */
  readonly namesByAddress: ReadonlyMap<string, ReadonlySet<string>>
  /** The further names by which the user knows a pod's workload, such as that of a job without the suffix of its run. */
  readonly aliasesOf: (end: AuditEndpoint) => readonly Workload[]
}

export function matchesPattern(naming: Naming, pattern: Pattern, pair: EndpointPair): boolean {
  return (
    matchesPort(pattern, pair) &&
    matchesEnd(naming, pattern.client, pair.source) &&
    matchesEnd(naming, pattern.server, pair.target) &&
    (!isLookupInCluster(naming, pair) || namesClusterDns(pattern))
  )
}

const apiServicePort = 443

function matchesPort({ ports, server }: Pattern, { protocol, port }: EndpointPair): boolean {
  if (ports === undefined) return true
  if ((ports.protocol ?? protocol) !== protocol) return false
  if (ports.ranges === 'any') return true
  // Clients call the API server on the port of its Service, and policies see the port behind that.
  return ports.ranges.some(
    (range) =>
      hasPort(range, port) ||
      (server.kind === 'api-server' && range.from === apiServicePort && range.to === apiServicePort),
  )
}

function matchesEnd(naming: Naming, wanted: PatternEnd, end: AuditEndpoint): boolean {
  if (isPods(wanted)) return matchesPod(naming, wanted, end)
  const { endpoint } = end
  switch (wanted.kind) {
    case 'name':
      return dnsNamesOf(naming, end).some((name) => matchesGlob(wanted.name, name))
    case 'range':
      return ipsOf(naming, end).some((ip) => containsIp(wanted.prefix, ip))
    case 'nodes':
      return end.isOnHost
    case 'api-server':
      return isApiServer(naming, end)
    case 'internet':
      if (endpoint.kind === 'entity') return endpoint.name === 'world'
      return endpoint.kind === 'address' && classifyAddress(printIp(endpoint.ip)) === 'internet'
    default:
      return wanted satisfies never
  }
}

/**
 * True if the endpoint is one of the wanted pods.
 * The name of a workload stands for its own pods, and not for another's that have the same labels.
 */
function matchesPod({ aliasesOf }: Naming, wanted: PodsEnd, end: AuditEndpoint): boolean {
  const { endpoint, isOnHost, workload } = end
  if (endpoint.kind !== 'pod' || isOnHost || endpoint.pod.remoteCluster !== undefined) return false
  const { namespace, name, labels } = endpoint.pod.meta
  if (!matchesGlob(wanted.namespace, namespace)) return false
  if (wanted.kind === 'labels')
    return Object.entries(wanted.labels).every(([key, value]) =>
      value === '*' ? Object.hasOwn(labels, key) : labels[key] === value,
    )
  // The name of a pod does not stand for the pods that it has created.
  const own = workload?.kind === 'Pod' ? [] : [workload ?? { kind: 'Pod', name }]
  return [...own, ...aliasesOf(end)].some(
    (one) => one.name === wanted.name && [undefined, one.kind.toLowerCase()].includes(wanted.workloadKind),
  )
}

/** The name that the client asked for, or else every name of the address. Many names share the addresses of a CDN. */
function dnsNamesOf({ namesByAddress }: Naming, { endpoint }: AuditEndpoint): readonly string[] {
  if (endpoint.kind !== 'address') return []
  return endpoint.dnsName === undefined ? [...(namesByAddress.get(printIp(endpoint.ip)) ?? [])] : [endpoint.dnsName]
}

function ipsOf(naming: Naming, end: AuditEndpoint): readonly Ip[] {
  const { index, policyIndex } = naming.evaluator
  if (end.endpoint.kind === 'address') return [end.endpoint.ip]
  const addresses = isApiServer(naming, end)
    ? [...index.apiServers.keys()]
    : addressesOf(policyIndex.cluster, end.endpoint)
  return addresses.flatMap((address) => parseIp(address) ?? [])
}

function isApiServer({ evaluator }: Naming, { endpoint }: AuditEndpoint): boolean {
  if (endpoint.kind === 'entity') return endpoint.name === 'kube-apiserver'
  return endpoint.kind === 'address' && evaluator.index.apiServers.has(printIp(endpoint.ip))
}

/** OpenShift's DNS pods listen on 5353. */
const dnsPorts: readonly number[] = [dnsPort, 5353]

function isLookupInCluster({ evaluator }: Naming, { target: { endpoint, via }, port }: EndpointPair): boolean {
  if (!dnsPorts.includes(port)) return false
  if (endpoint.kind !== 'address' || via !== undefined) return true
  const { resolver, heldAddresses = [] } = evaluator.policyIndex.semantics.view ?? {}
  const address = printIp(endpoint.ip)
  return isLinkLocal(address) || [...(resolver?.addresses ?? []), ...heldAddresses].includes(address)
}

/** Whether a pattern names one server, or the port of DNS by itself. Cluster DNS is part of no other. */
function namesClusterDns({ server, ports }: Pattern): boolean {
  const ranges = ports === undefined || ports.ranges === 'any' ? [] : ports.ranges
  if (ranges.some(({ from, to }) => from === to && dnsPorts.includes(from))) return true
  if (server.kind === 'range') return server.prefix.length === addressBitsOf(server.prefix.ip.family)
  if (server.kind === 'labels') return Object.values(server.labels).some((value) => value !== '*')
  return server.kind === 'workload'
}
