/** Selects the backends of a Service port. Mirrors pkg/k8s/endpoints.go and pkg/loadbalancer, Cilium 1.16 to 1.20. */
import type { PlannedEndpoint, ServicePortPlan } from '#compile/services/service-plan'
import { supports } from '#model/cilium-version'
import type { EndpointSlice } from '#model/endpoint-slice'
import type { Service } from '#model/service'
import type { DatapathSettings } from './datapath-settings'

export type BackendState = 'active' | 'terminating'

export type PortBackend = { readonly endpoint: PlannedEndpoint; readonly state: BackendState }

/** A terminating endpoint stays in the maps so that its connections survive. */
export function backendsOf(plan: ServicePortPlan, { policy }: DatapathSettings): readonly PortBackend[] {
  const readyWins = supports(policy.version, 'readyTerminatingIsActive')
  return plan.endpoints.flatMap((endpoint): readonly PortBackend[] => {
    if (endpoint.isReady && (readyWins || !endpoint.isTerminating)) return [{ endpoint, state: 'active' }]
    return endpoint.isTerminating ? [{ endpoint, state: 'terminating' }] : []
  })
}

/** Zone hints apply only to a Service that requests topology-aware routing. */
export function inZone(
  backends: readonly PortBackend[],
  { chosen, service }: ServicePortPlan,
  settings: DatapathSettings,
): readonly PortBackend[] {
  if (!settings.hasServiceTopology || chosen.topologyMode !== 'PreferSameZone' || !requestsTopology(service))
    return backends
  const hinted = new Set(chosen.cluster)
  return backends.filter(({ endpoint, state }) => state === 'terminating' || hinted.has(endpoint))
}

function requestsTopology({ meta: { annotations }, trafficDistribution }: Service): boolean {
  const mode =
    annotations['service.kubernetes.io/topology-aware-hints'] ?? annotations['service.kubernetes.io/topology-mode']
  return trafficDistribution !== undefined || !['', 'disabled', 'Disabled'].includes(mode ?? '')
}

/** New connections go to the active backends or, if there are none, to terminating ones that still serve. */
export function usableBackends(backends: readonly PortBackend[]): readonly PortBackend[] {
  const active = backends.filter(({ state }) => state === 'active')
  return active.length > 0 ? active : backends.filter(({ endpoint }) => endpoint.isServing)
}

/** Cilium uses every address of an endpoint, where kube-proxy uses only the first. */
export function splitAddresses(slice: EndpointSlice): EndpointSlice {
  if (slice.endpoints.every(({ addresses }) => addresses.length <= 1)) return slice
  const endpoints = slice.endpoints.flatMap((one) => one.addresses.map((address) => ({ ...one, addresses: [address] })))
  return { ...slice, endpoints }
}
