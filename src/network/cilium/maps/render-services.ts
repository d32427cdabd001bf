/**
 * Renders a node's load balancer maps: services, backends, reverse NAT, Maglev tables, affinity and source ranges. Mirrors
 * pkg/loadbalancer and pkg/maps/lbmap, Cilium 1.16 to 1.19.
 */

import { type Family, type Ip, printIp } from '#base/ip'
import { type Prefix, parsePrefix } from '#base/prefix'
import { planServices, proxyNodeOf } from '#network/services/plan/plan-services'
import type { ServicePlan, ServicePortPlan } from '#network/services/plan/service-plan'
import { ciliumSupports } from '#objects/model/cilium-version'
import type { EndpointSlice } from '#objects/model/endpoint-slice'
import { locationOf } from '#objects/model/meta'
import { mapsFinding } from './findings'
import { type FrontendAddress, frontendsOf, nodePortIps } from './frontends'
import { hostPortFrontends } from './host-ports'
import { type BackendRow, createLoadBalancerMaps, type LoadBalancerMaps, type ServiceRow } from './lb-rows'
import { localRedirects } from './local-redirects'
import { type EntrySource, entrySourceOf } from './map-source'
import type { NodeContext } from './node-context'
import { nodeAddresses } from './render-lxc'
import {
  type BackendWeights,
  backendsOf,
  backendWeightsOf,
  localBackends,
  type PortBackend,
  splitMultiAddressEndpoints,
  topologyAwareBackends,
  usableBackends,
} from './service-backends'
import { type FrontendType, flagsOfFrontend, serviceFlags } from './service-flags'
import {
  allowsWildcardFrontend,
  deniesSourceRanges,
  isExposedOnNode,
  loadBalancingAlgorithmOf,
  sharedFrontendFlags,
} from './service-options'

export type SourceRangeRow = { readonly revNat: number; readonly prefix: Prefix; readonly source: EntrySource }

export type LbMaps = {
  readonly services: readonly ServiceRow[]
  readonly backends: readonly BackendRow[]
  readonly sourceRanges: readonly SourceRangeRow[]
}

export function renderServices(context: NodeContext): LbMaps {
  const lb = createLoadBalancerMaps(context)
  const redirected = addRedirects(context, lb)
  const nodeIps = { ipv4: nodePortIps(context, 'ipv4'), ipv6: nodePortIps(context, 'ipv6') }
  const slices = context.slices.map(splitMultiAddressEndpoints)
  const weights = backendWeightsOf(slices, context.settings)
  const plans = portPlans(context, slices).filter(({ service }) => isExposedOnNode(context, service))
  for (const plan of plans) addPort(context, lb, { plan, redirected, nodeIps, weights })
  for (const one of hostPortFrontends(context, lb)) lb.addFrontend(one)
  if (context.settings.hasWildcardFrontends) addWildcards(context, lb, plans)
  return { services: lb.services, backends: [...lb.backends.values()], sourceRanges: lb.sourceRanges }
}

/** The IP families of one Service are adjacent, so that its IDs are too. */
function portPlans(context: NodeContext, slices: readonly EndpointSlice[]): readonly ServicePortPlan[] {
  const node = proxyNodeOf(context.cluster, context.node)
  const plans = context.settings.families.map((family): ServicePlan => {
    const { value, findings } = planServices(context.cluster, slices, { family, node })
    context.findings.push(...findings.filter(({ code }) => /^services\.(?:slice-port|endpoint-of)/.test(code)))
    return value
  })
  const [first, second] = plans
  if (first === undefined || second === undefined) return first?.ports ?? []
  const later = new Map<string, ServicePortPlan>(second.ports.map((port) => [port.name, port]))
  const paired = first.ports.flatMap((port) => {
    const other = later.get(port.name)
    later.delete(port.name)
    return other === undefined ? [port] : [port, other]
  })
  return [...paired, ...later.values()]
}

type PortFacts = {
  readonly weights: BackendWeights
  readonly plan: ServicePortPlan
  readonly redirected: ReadonlySet<string>
  readonly nodeIps: Readonly<Record<Family, readonly Ip[]>>
}

function addPort(context: NodeContext, lb: LoadBalancerMaps, { plan, redirected, nodeIps, weights }: PortFacts): void {
  const { settings } = context
  const backends = backendsOf(plan, settings, weights)
  const modeFlags = sharedFrontendFlags(context, plan)
  const family = plan.clusterIP.includes(':') ? 'ipv6' : 'ipv4'
  if ((modeFlags & serviceFlags.l7) === 0) reportEmpty(context, plan, usableBackends(backends))
  for (const backend of backends) lb.backendOf(backend, plan.servicePort.protocol)
  for (const frontend of frontendsOf(plan, nodeIps[family], settings)) {
    const protocol = lb.protocolOf(plan.servicePort.protocol)
    if (redirected.has(`${printIp(frontend.ip)} ${frontend.port} ${protocol}`)) continue
    for (const scope of scopesOf(plan, frontend))
      addScope(context, lb, { plan, frontend, backends, scope, modeFlags, weights })
  }
}

type Scope = 'external' | 'internal'

/** A frontend has two scopes if internal and external traffic use different backends. A ClusterIP has only one. */
function scopesOf(plan: ServicePortPlan, { type }: FrontendAddress): readonly Scope[] {
  const { isExternalLocal, isInternalLocal } = plan
  return isExternalLocal !== isInternalLocal && type !== 'ClusterIP' ? ['external', 'internal'] : ['external']
}

type ScopeFacts = {
  readonly plan: ServicePortPlan
  readonly frontend: FrontendAddress
  readonly backends: readonly PortBackend[]
  readonly scope: Scope
  readonly modeFlags: number
  readonly weights: BackendWeights
}

function addScope(
  context: NodeContext,
  lb: LoadBalancerMaps,
  { plan, frontend, backends, scope, modeFlags, weights }: ScopeFacts,
): void {
  const { settings } = context
  const { type, ip, port, isSurrogate, path } = frontend
  const { isExternalLocal, isInternalLocal } = plan
  const isLocalOnly = type === 'ClusterIP' || scope === 'internal' ? isInternalLocal : isExternalLocal
  const ranges = rangesOf(context, plan, type)
  const { meta } = plan.service
  const { protocol } = plan.servicePort
  const eligible = isLocalOnly ? localBackends(backends) : topologyAwareBackends(backends, plan, context)
  const usable = usableBackends(eligible)
  const inactive = eligible.filter((one) => one.state === 'terminating' && !usable.includes(one))
  const row = lb.addFrontend({
    type,
    ip,
    port,
    protocol,
    scope,
    isSurrogate,
    flags:
      modeFlags |
      flagsOfFrontend({
        type,
        isExternalLocal,
        isInternalLocal,
        hasAffinity: settings.hasAffinity && plan.affinitySeconds !== undefined,
        isRoutable: !isSurrogate && (type !== 'ClusterIP' || settings.hasExternalClusterIp),
        hasSourceRanges: ranges.length > 0,
        deniesSources: deniesSourceRanges(context, plan.service),
      }),
    ...(settings.hasAffinity && plan.affinitySeconds !== undefined && { affinitySeconds: plan.affinitySeconds }),
    algorithm: loadBalancingAlgorithmOf(context, plan.service),
    slots: usable.map((one) => lb.backendOf(one, protocol)),
    ...(weights.size > 0 && { weights: usable.map(({ endpoint }) => weights.get(endpoint.endpoint)) }),
    inactiveSlots: inactive.map((one) => lb.backendOf(one, protocol)),
    source: entrySourceOf('services', meta, { path }),
  })
  for (const { prefix, path: at } of ranges) {
    // A source range of the other IP family adds no entry, but still enables the source range check.
    if (prefix.ip.family !== ip.family) continue
    lb.sourceRanges.push({ revNat: row.revNat, prefix, source: entrySourceOf('services', meta, { path: at }) })
  }
}

function rangesOf(
  { settings }: NodeContext,
  { service }: ServicePortPlan,
  type: FrontendType,
): readonly { readonly prefix: Prefix; readonly path: string }[] {
  const isGuarded =
    type === 'LoadBalancer' ||
    (type === 'ExternalIPs' && ciliumSupports(settings.policy.version, 'externalIpSourceRanges'))
  if (!settings.checksSourceRanges || !(isGuarded || settings.checksRangesOfAllTypes)) return []
  return service.loadBalancerSourceRanges.flatMap((text, index) => {
    const prefix = parsePrefix(text)?.prefix
    const path = `spec.loadBalancerSourceRanges[${index}]`
    return prefix === undefined ? [] : [{ prefix, path }]
  })
}

function reportEmpty(
  { findings }: NodeContext,
  { service, servicePort }: ServicePortPlan,
  backends: readonly PortBackend[],
): void {
  if (backends.length > 0) return
  findings.push(
    mapsFinding('maps.no-backends', {
      message: `port ${servicePort.port}/${servicePort.protocol} has no backends: packets are rejected or dropped with reason 158`,
      ...locationOf(service.meta),
      path: `spec.ports[${service.ports.indexOf(servicePort)}]`,
    }),
  )
}

/** A local redirect policy replaces the Service's frontend. */
function addRedirects(context: NodeContext, lb: LoadBalancerMaps): ReadonlySet<string> {
  const taken = new Set<string>()
  for (const { policy, ip, port, protocol, backends } of localRedirects(context)) {
    if (!context.settings.families.includes(ip.family)) continue
    const slots = backends.map((one) =>
      lb.addBackend({
        ip: one.ip,
        port: one.port,
        protocol,
        state: 'active',
        source: entrySourceOf('redirects', one.pod.meta, { path: one.path }),
      }),
    )
    const path =
      policy.frontend.kind === 'service'
        ? 'spec.redirectFrontend.serviceMatcher'
        : 'spec.redirectFrontend.addressMatcher'
    lb.addFrontend({
      type: 'LocalRedirect',
      ip,
      port,
      protocol,
      scope: 'external',
      isSurrogate: false,
      flags: serviceFlags.localRedirect | serviceFlags.routable,
      algorithm: 0,
      slots,
      skipsBackends: policy.skipsBackends === true,
      source: entrySourceOf('redirects', policy.meta, { path }),
    })
    // A policy that matches by address cannot override a Service's frontend.
    if (policy.frontend.kind === 'service') taken.add(`${printIp(ip)} ${port} ${lb.protocolOf(protocol)}`)
  }
  return taken
}

/** A wildcard frontend drops traffic to the unused ports of a Service IP. The node's own addresses never get one. */
function addWildcards(context: NodeContext, lb: LoadBalancerMaps, plans: readonly ServicePortPlan[]): void {
  const managed = plans.filter(({ service }) => allowsWildcardFrontend(context, service))
  const pending = new Set(managed.flatMap(({ clusterIP, loadBalancerVIPs }) => [clusterIP, ...loadBalancerVIPs]))
  for (const { ip } of nodeAddresses(context, context.node)) pending.delete(printIp(ip))
  for (const address of [...context.devices.values()].flat()) pending.delete(address)
  for (const { type, ip, source } of [...lb.services]) {
    // A redirected ClusterIP keeps its wildcard frontend.
    const own = type === 'LocalRedirect' ? 'ClusterIP' : type
    if ((own === 'LoadBalancer' || own === 'ClusterIP') && pending.delete(printIp(ip)))
      lb.services.push(wildcard(own, ip, source))
  }
}

function wildcard(type: FrontendType, ip: Ip, source: EntrySource): ServiceRow {
  const flags = type === 'LoadBalancer' ? serviceFlags.loadBalancer : 0
  const note = 'unused ports of this Service IP'
  const plain = {
    scope: 'external',
    port: 0,
    protocol: 0,
    revNat: 0,
    algorithm: 0,
    slots: [],
    isSurrogate: false,
  } as const
  return { type, ip, flags, ...plain, isWildcard: true, source: { ...source, note } }
}
