/** Collects a Service port's endpoints from its slices, as kube-proxy does. */

import type { Finding } from '#base/finding'
import { addToGroup } from '#base/group-by'
import { type Family, familyOf, printEndpoint } from '#base/ip'
import { compareText } from '#base/text'
import {
  type EndpointPort,
  type EndpointSlice,
  headlessLabel,
  proxyNameLabel,
  serviceNameLabel,
} from '#objects/model/endpoint-slice'
import type { Service, ServicePort } from '#objects/model/service'
import { servicePlanFinding } from './findings'
import type { PlannedEndpoint } from './service-plan'

/** Groups the slices of one IP family by Service, omitting those that kube-proxy does not watch. */
export function indexSlices(
  slices: Iterable<EndpointSlice>,
  family: Family,
  findings: Finding[],
): ReadonlyMap<string, readonly EndpointSlice[]> {
  const addressType = family === 'ipv4' ? 'IPv4' : 'IPv6'
  const index = new Map<string, EndpointSlice[]>()
  for (const slice of slices) {
    const name = slice.meta.labels[serviceNameLabel]
    if (name === undefined || slice.addressType !== addressType) continue
    const key = `${slice.meta.namespace}/${name}`
    addToGroup(index, key, slice)
    notePorts(slice, findings)
  }
  return index
}

/** kube-proxy's informers exclude objects with these labels, regardless of their values. */
export function isIgnoredByProxy({ meta }: EndpointSlice | Service): boolean {
  return Object.hasOwn(meta.labels, proxyNameLabel) || Object.hasOwn(meta.labels, headlessLabel)
}

export type CollectOptions = {
  readonly family: Family
  readonly nodeName: string | undefined
  readonly findings: Finding[]
}

/**
 * Mirrors pkg/proxy/endpointslicecache.go (1.34). Ports match by name and protocol, and `serving` defaults to true. If
 * slices repeat an `ip:port`, the local endpoint wins.
 */
export function collectEndpoints(
  port: ServicePort,
  slices: readonly EndpointSlice[],
  options: CollectOptions,
): readonly PlannedEndpoint[] {
  const found: PlannedEndpoint[] = []
  for (const slice of slices) {
    for (const slicePort of slice.ports) {
      if (isPortOf(slicePort, port)) addEndpoints(found, slice, { number: slicePort.port ?? 0, ...options })
    }
  }
  return withoutDoubles(found.sort((a, b) => compareText(a.text, b.text)))
}

function isPortOf(slicePort: EndpointPort, port: ServicePort): boolean {
  return (
    slicePort.name === port.name &&
    slicePort.protocol === port.protocol &&
    slicePort.port !== undefined &&
    slicePort.port !== 0
  )
}

function addEndpoints(
  found: PlannedEndpoint[],
  slice: EndpointSlice,
  { family, nodeName, number, findings }: CollectOptions & { readonly number: number },
): void {
  for (const endpoint of slice.endpoints) {
    const [ip] = endpoint.addresses
    if (ip === undefined) continue
    if (familyOf(ip) !== family) {
      const message = `${ip} is not of the slice's address type ${slice.addressType}`
      findings.push(servicePlanFinding(slice.meta, 'services.endpoint-of-other-family', { message, path: 'endpoints' }))
      continue
    }
    const { ready = true, serving = true, terminating = false } = endpoint.conditions
    found.push({
      text: printEndpoint(ip, number),
      ip,
      port: number,
      isLocal: nodeName !== undefined && endpoint.nodeName === nodeName,
      isReady: ready,
      isServing: serving,
      isTerminating: terminating,
      endpoint,
    })
  }
}

/** Keeps the first of equal addresses, unless a later one is local. */
function withoutDoubles(sorted: readonly PlannedEndpoint[]): readonly PlannedEndpoint[] {
  if (sorted.every((endpoint, at) => at === 0 || sorted[at - 1]?.text !== endpoint.text)) return sorted
  const kept = new Map<string, PlannedEndpoint>()
  for (const endpoint of sorted) if (endpoint.isLocal || !kept.has(endpoint.text)) kept.set(endpoint.text, endpoint)
  return [...kept.values()]
}

function notePorts(slice: EndpointSlice, findings: Finding[]): void {
  for (const { name, port } of slice.ports) {
    if (name !== undefined && port !== undefined && port !== 0) continue
    const message = name === undefined ? 'a port has no name' : `port "${name}" has no number`
    findings.push(servicePlanFinding(slice.meta, 'services.slice-port-without-number', { message, path: 'ports' }))
  }
}
