/** Lists the frontends of a Service port on a node. Mirrors pkg/k8s/watchers and pkg/loadbalancer, Cilium 1.16 to 1.19. */

import { type Family, familyOf, type Ip, isSameIp, parseIp, printIp } from '#base/ip'
import { containsIp, type Prefix, parsePrefix } from '#base/prefix'
import type { ServicePortPlan } from '#network/services/plan/service-plan'
import { precedesKubeProxy } from '#objects/model/address-rules'
import { ciliumSupports } from '#objects/model/cilium-version'
import type { DatapathSettings } from './datapath-settings'
import type { NodeContext } from './node-context'
import { nodeAddresses } from './render-lxc'
import type { FrontendType } from './service-flags'

export type FrontendAddress = {
  readonly type: FrontendType
  readonly ip: Ip
  readonly port: number
  /** The frontend is 0.0.0.0 or ::, a surrogate for all node addresses that no packet matches directly. */
  readonly isSurrogate: boolean
  readonly path: string
}

/** `service.cilium.io/type` limits the kinds of frontends. */
const typeAnnotation = 'service.cilium.io/type'

export function frontendsOf(
  plan: ServicePortPlan,
  nodeIps: readonly Ip[],
  settings: DatapathSettings,
): readonly FrontendAddress[] {
  const { service, servicePort, clusterIP, port, nodePort, externalIPs } = plan
  const index = service.ports.indexOf(servicePort)
  const isReserved =
    isInNodePortRange(settings, port) && ciliumSupports(settings.policy.version, 'nodePortRangeReserved')
  const at = (type: FrontendType, text: string, path: string): readonly FrontendAddress[] => {
    const ip = parseIp(text)
    if (ip === undefined || (isReserved && nodeIps.some((own) => isSameIp(own, ip)))) return []
    return [{ type, ip, port, isSurrogate: false, path }]
  }
  const cluster = at('ClusterIP', clusterIP, `spec.clusterIPs[${service.clusterIPs.indexOf(clusterIP)}]`)
  const external = externalIPs.flatMap((text) =>
    at('ExternalIPs', text, `spec.externalIPs[${service.externalIPs.indexOf(text)}]`),
  )
  const balancers = loadBalancerIps(plan, settings).flatMap((text) => {
    const place = service.loadBalancerIngress.findIndex(({ ip }) => ip === text)
    return at('LoadBalancer', text, `status.loadBalancer.ingress[${place}].ip`)
  })
  if (!settings.replacesKubeProxy) {
    const hasExternal = precedesKubeProxy(settings.policy.version)
    return wanted(plan, settings, hasExternal ? [...cluster, ...external, ...balancers] : cluster)
  }
  const nodePorts = (nodePort === 0 ? [] : [unspecifiedAddress(familyOf(clusterIP)), ...nodeIps]).map(
    (ip, place): FrontendAddress => ({
      type: 'NodePort',
      ip,
      port: nodePort,
      isSurrogate: place === 0,
      path: `spec.ports[${index}].nodePort`,
    }),
  )
  return wanted(plan, settings, [...cluster, ...nodePorts, ...external, ...balancers])
}

/** A release that does not read `ipMode` also creates frontends for `Proxy` addresses. */
function loadBalancerIps(
  { service, clusterIP, loadBalancerVIPs }: ServicePortPlan,
  { policy }: DatapathSettings,
): readonly string[] {
  if (ciliumSupports(policy.version, 'loadBalancerIpMode')) return loadBalancerVIPs
  return service.loadBalancerIngress.flatMap(({ ip }) => ip ?? []).filter((ip) => familyOf(ip) === familyOf(clusterIP))
}

function wanted(
  { service }: ServicePortPlan,
  { policy }: DatapathSettings,
  all: readonly FrontendAddress[],
): readonly FrontendAddress[] {
  if (!ciliumSupports(policy.version, 'serviceTypeAnnotation')) return all
  const limit = service.meta.annotations[typeAnnotation]
  if (limit !== 'ClusterIP' && limit !== 'NodePort' && limit !== 'LoadBalancer') return all
  return all.filter(({ type }) => type === limit || type === 'ExternalIPs')
}

export function isInNodePortRange({ nodePorts }: DatapathSettings, port: number): boolean {
  return port >= nodePorts.from && port <= nodePorts.to
}

export function unspecifiedAddress(family: Family): Ip {
  return { family, words: family === 'ipv4' ? [0] : [0, 0, 0, 0] }
}

/** The Node's InternalIPs and the caller's device addresses. An ExternalIP is excluded, because it can belong to a router. */
export function nodePortIps(context: NodeContext, family: Family): readonly Ip[] {
  const ranges = context.settings.nodePortAddresses.flatMap((text) => parsePrefix(text)?.prefix ?? [])
  const ofNode = nodeAddresses(context, context.node)
    .filter(({ type }) => type === 'InternalIP')
    .map(({ ip }) => ip)
  const ofDevices = [...context.devices.values()].flat().flatMap((text) => parseIp(text) ?? [])
  const all = new Map([...ofNode, ...ofDevices].map((ip) => [printIp(ip), ip]))
  return [...all.values()].filter((ip) => ip.family === family && isWanted(ip, ranges))
}

function isWanted(ip: Ip, ranges: readonly Prefix[]): boolean {
  return ranges.length === 0 || ranges.some((range) => containsIp(range, ip))
}
