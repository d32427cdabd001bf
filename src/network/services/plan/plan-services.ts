/** Derives the Service plan of one node and IP family from Services and slices, as kube-proxy does. */

import type { Finding, Parsed } from '#base/finding'
import { type Family, familyOf } from '#base/ip'
import { isAddressInCidrs } from '#base/prefix'
import { sortServices } from '#network/services/endpointslices/build-endpoint-slices'
import type { Cluster } from '#objects/model/cluster'
import { type EndpointSlice, proxyNameLabel } from '#objects/model/endpoint-slice'
import { refOf } from '#objects/model/meta'
import { nodeIps } from '#objects/model/node'
import { isHeadless, type Service, type ServicePort } from '#objects/model/service'
import { chooseEndpoints, ignoresHints } from './choose-endpoints'
import { collectEndpoints, indexSlices, isIgnoredByProxy } from './collect-endpoints'
import { servicePlanFinding } from './findings'
import { localTraffic } from './local-traffic'
import { nodePortAddresses } from './node-port-addresses'
import {
  reportExposureProblems,
  reportIgnoredSlices,
  reportSkippedService,
  reportUnmatchedPorts,
  uniquePorts,
} from './note-services'
import { defaultProxySettings, type ProxySettings } from './proxy-settings'
import type {
  PlannedEndpoint,
  ProxyNode,
  ServicePlan,
  ServicePortPlan,
  SkippedService,
  SkipReason,
} from './service-plan'

export type PlanOptions = {
  readonly family: Family
  /** If absent, no endpoint is local. */
  readonly node?: ProxyNode
  readonly settings?: Partial<ProxySettings>
}

type Planner = {
  readonly family: Family
  readonly node: ProxyNode
  readonly settings: ProxySettings
  readonly slices: ReadonlyMap<string, readonly EndpointSlice[]>
  readonly findings: Finding[]
}

export const emptyProxyNode: ProxyNode = { ips: [], labels: {}, podCIDRs: [] }

/** A node name without a Node object still determines which endpoints are local. */
export function proxyNodeOf(cluster: Cluster, name: string): ProxyNode {
  const node = cluster.nodes.get(name)
  if (node === undefined) return { ...emptyProxyNode, name }
  return { name, ips: nodeIps(node), labels: node.meta.labels, podCIDRs: node.podCIDRs }
}

export function planServices(
  cluster: Cluster,
  slices: Iterable<EndpointSlice>,
  options: PlanOptions,
): Parsed<ServicePlan> {
  const { family, node = emptyProxyNode } = options
  const settings = { ...defaultProxySettings, ...options.settings }
  const findings: Finding[] = []
  const visible = reportIgnoredSlices(slices, { services: cluster.services, family, findings })
  const planner: Planner = { family, node, settings, slices: indexSlices(visible, family, findings), findings }
  const ports: ServicePortPlan[] = []
  const skipped: SkippedService[] = []
  let endpointCount = 0
  for (const service of sortServices(cluster.services.values())) {
    const clusterIP = clusterIpOf(service, family)
    const why = skipReasonOf(service, clusterIP)
    if (clusterIP === undefined || why !== undefined) {
      const reason = why ?? 'no-cluster-ip-in-family'
      skipped.push({ service: refOf(service.meta), why: reason })
      reportSkippedService(service, reason, findings)
      continue
    }
    reportExposureProblems(service, findings)
    for (const plan of planService(service, clusterIP, planner)) {
      ports.push(plan)
      endpointCount += plan.endpoints.length
    }
  }
  noteMissingNode(ports, planner)
  noteNodePorts(ports, planner)
  const local = localTraffic(settings, { family, podCIDRs: node.podCIDRs })
  const plan = { family, node, settings, ports, skipped, endpointCount }
  return { value: local === undefined ? plan : { ...plan, localTraffic: local }, findings }
}

/**
 * The Service's ClusterIP of one family. `ipFamilies` and `clusterIPs` correspond by index (GetClusterIPByFamily in
 * pkg/proxy/util, 1.34).
 */
function clusterIpOf({ ipFamilies, clusterIPs }: Service, family: Family): string | undefined {
  if (ipFamilies.length > 0) return clusterIPs[ipFamilies.indexOf(family)]
  const [first] = clusterIPs
  return first !== undefined && first !== 'None' && familyOf(first) === family ? first : undefined
}

function skipReasonOf(service: Service, clusterIP: string | undefined): SkipReason | undefined {
  if (isIgnoredByProxy(service))
    return Object.hasOwn(service.meta.labels, proxyNameLabel) ? 'other-proxy' : 'headless-label'
  if (service.type === 'ExternalName') return 'external-name'
  if (isHeadless(service)) return 'headless'
  if (service.clusterIPs.length === 0) return 'no-cluster-ip'
  return clusterIP === undefined ? 'no-cluster-ip-in-family' : undefined
}

function planService(service: Service, clusterIP: string, planner: Planner): readonly ServicePortPlan[] {
  const { family, node, findings } = planner
  const slices = planner.slices.get(`${service.meta.namespace}/${service.meta.name}`) ?? []
  reportUnmatchedPorts(service, slices, findings)
  const isFamily = (ip: string): boolean => familyOf(ip) === family
  const ranges = service.loadBalancerSourceRanges.filter(isFamily)
  const isOpen = planner.settings.omitsOpenFirewall && ranges.some((cidr) => cidr.endsWith('/0'))
  const loadBalancerSourceRanges = isOpen ? [] : ranges
  const shared = {
    service,
    clusterIP,
    externalIPs: planner.settings.ignoresExternalIPs === true ? [] : service.externalIPs.filter(isFamily),
    loadBalancerVIPs: service.loadBalancerIngress.flatMap(({ ip, ipMode }) =>
      ip !== undefined && ipMode === 'VIP' && isFamily(ip) ? [ip] : [],
    ),
    loadBalancerSourceRanges,
    allowsNode: isAddressInCidrs(node.ips.find(isFamily) ?? '', loadBalancerSourceRanges),
    healthCheckNodePort: hasHealthCheck(service) ? service.healthCheckNodePort : 0,
    isInternalLocal: service.internalTrafficPolicy === 'Local',
    isExternalLocal: isExternalLocal(service),
    ...(service.affinitySeconds !== undefined && { affinitySeconds: service.affinitySeconds }),
  }
  return uniquePorts(service, findings).map((port) => {
    const endpoints = collectEndpoints(port, slices, { family, nodeName: node.name, findings })
    return planPort(shared, port, { endpoints, planner })
  })
}

type SharedFields = Pick<
  ServicePortPlan,
  | 'service'
  | 'clusterIP'
  | 'externalIPs'
  | 'loadBalancerVIPs'
  | 'loadBalancerSourceRanges'
  | 'allowsNode'
  | 'healthCheckNodePort'
  | 'isInternalLocal'
  | 'isExternalLocal'
> & { readonly affinitySeconds?: number }

/** Mirrors pkg/proxy/serviceport.go (1.34). */
function planPort(
  shared: SharedFields,
  servicePort: ServicePort,
  { endpoints, planner }: { readonly endpoints: readonly PlannedEndpoint[]; readonly planner: Planner },
): ServicePortPlan {
  const { isInternalLocal, isExternalLocal, externalIPs, loadBalancerVIPs, service } = shared
  const { nodePort } = servicePort
  const isExternallyAccessible = nodePort !== 0 || loadBalancerVIPs.length > 0 || externalIPs.length > 0
  const usesClusterEndpoints = !isInternalLocal || isExternallyAccessible
  const usesLocalEndpoints = isInternalLocal || (isExternalLocal && isExternallyAccessible)
  const chosen = chooseEndpoints(endpoints, {
    usesClusterEndpoints,
    usesLocalEndpoints,
    node: planner.node,
    hasNodeHints: planner.settings.preferSameTrafficDistribution,
  })
  if (usesClusterEndpoints && ignoresHints(endpoints, chosen.topologyMode))
    noteHints(shared.service, servicePort, planner)
  const hasLocal = chosen.local.length > 0
  // Listed field by field, because V8 would store a large spread object in slow dictionary mode.
  const plan: ServicePortPlan = {
    service,
    clusterIP: shared.clusterIP,
    externalIPs,
    loadBalancerVIPs,
    loadBalancerSourceRanges: shared.loadBalancerSourceRanges,
    allowsNode: shared.allowsNode,
    healthCheckNodePort: shared.healthCheckNodePort,
    isInternalLocal,
    isExternalLocal,
    name: servicePortName(service, servicePort),
    servicePort,
    protocol: protocols[servicePort.protocol],
    port: servicePort.port,
    nodePort,
    isExternallyAccessible,
    usesClusterEndpoints,
    usesLocalEndpoints,
    endpoints,
    chosen,
    hasInternal: chosen.hasAny && (!isInternalLocal || hasLocal),
    hasExternal: chosen.hasAny && (!isExternalLocal || hasLocal),
  }
  return shared.affinitySeconds === undefined ? plan : { ...plan, affinitySeconds: shared.affinitySeconds }
}

const protocols = { TCP: 'tcp', UDP: 'udp', SCTP: 'sctp' } as const

/** `namespace/name`, and `:port` when the port has a name. */
export function servicePortName({ meta }: Service, { name }: ServicePort): string {
  return name === '' ? `${meta.namespace}/${meta.name}` : `${meta.namespace}/${meta.name}:${name}`
}

/**
 * `externalTrafficPolicy: Local` applies only to a Service that is reachable from outside (ExternalPolicyLocal in
 * pkg/api/v1/service, 1.34).
 */
function isExternalLocal({ externalTrafficPolicy, type, externalIPs }: Service): boolean {
  return externalTrafficPolicy === 'Local' && (type !== 'ClusterIP' || externalIPs.length > 0)
}

function hasHealthCheck({ type, externalTrafficPolicy }: Service): boolean {
  return type === 'LoadBalancer' && externalTrafficPolicy === 'Local'
}

function noteHints(service: Service, port: ServicePort, { node, findings }: Planner): void {
  if (node.name === undefined) return
  const message =
    `topology hints of port ${port.port}/${port.protocol} are ignored on ${node.name}: ` +
    "a ready endpoint has none, or none is for this node's zone"
  findings.push(
    servicePlanFinding(service.meta, 'services.hints-ignored', { message, path: 'spec.trafficDistribution' }),
  )
}

function noteMissingNode(ports: readonly ServicePortPlan[], { node, findings }: Planner): void {
  if (node.name !== undefined) return
  const first = ports.find(({ usesLocalEndpoints }) => usesLocalEndpoints)
  if (first === undefined) return
  const message = 'no node is specified, so Services with a Local traffic policy have no local endpoints'
  findings.push(
    servicePlanFinding(first.service.meta, 'services.no-node', { message, hint: 'specify the node with --node' }),
  )
}

function noteNodePorts(ports: readonly ServicePortPlan[], { family, node, settings, findings }: Planner): void {
  const first = ports.find(({ nodePort }) => nodePort !== 0)
  if (first === undefined || node.ips.length === 0) return
  const addresses = nodePortAddresses(settings, { family, ips: node.ips }, 'all')
  if (addresses.kind === 'all' || addresses.ips.length > 0) return
  const message =
    `nodePortAddresses (${settings.nodePortAddresses.join(', ')}) matches none of the node's known addresses: ` +
    'all NodePorts on this node are unreachable'
  findings.push(servicePlanFinding(first.service.meta, 'services.node-port-addresses-unmatched', { message }))
}
