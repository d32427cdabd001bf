/** Assigns node ports, and the health check port of a LoadBalancer with externalTrafficPolicy Local. */

import { type ClusterDraft, markAssumed } from '#objects/manifests/draft'
import { manifestFinding } from '#objects/manifests/findings'
import { hashText } from '#objects/manifests/hash-text'
import type { ParsedService } from '#objects/manifests/kinds/service'
import { keyOf, locationOf, refOf } from '#objects/model/meta'
import type { ServicePort } from '#objects/model/service'

/** Owning Services keyed by `port/protocol`. A health check port is TCP. */
type IpOwners = Map<string, string>

/** The API server's default range. Its first ports are reserved for manual assignment, so they are used last. */
const range = { first: 30000, size: 2768, byHand: 86 }

/** Maps each node port to its Service, and reports duplicates. */
export function collectUsedNodePorts(draft: ClusterDraft): IpOwners {
  const holders: IpOwners = new Map()
  for (const [key, service] of draft.services) {
    for (const { nodePort, protocol } of service.ports) hold(draft, holders, { key, place: `${nodePort}/${protocol}` })
    hold(draft, holders, { key, place: `${service.healthCheckNodePort}/TCP` })
  }
  return holders
}

/** Returns true if any port was assumed. */
export function assumeNodePorts(
  draft: ClusterDraft,
  { service, allocatesNodePorts }: ParsedService,
  holders: IpOwners,
): boolean {
  const before = service.meta
  if (allocatesNodePorts && service.ports.some(({ nodePort }) => nodePort === 0)) {
    const ports: ServicePort[] = [...service.ports]
    for (const [index, port] of ports.entries()) {
      if (port.nodePort !== 0) continue
      const nodePort =
        siblingPort(port, ports) ?? choosePort(`${keyOf(service.meta)}:${port.name}`, port.protocol, holders)
      if (nodePort === undefined) reportFull(draft, service.meta)
      else {
        holders.set(`${nodePort}/${port.protocol}`, keyOf(service.meta))
        ports[index] = { ...port, nodePort }
        markAssumed(service, `spec.ports[${index}].nodePort`)
      }
    }
    service.ports = ports
  }
  const needsHealthCheck = service.type === 'LoadBalancer' && service.externalTrafficPolicy === 'Local'
  if (needsHealthCheck && service.healthCheckNodePort === 0) fillHealthCheck(draft, service, holders)
  return service.meta !== before
}

function fillHealthCheck(draft: ClusterDraft, service: ParsedService['service'], holders: IpOwners): void {
  const port = choosePort(`${keyOf(service.meta)} health check`, 'TCP', holders)
  if (port === undefined) {
    reportFull(draft, service.meta)
    return
  }
  holders.set(`${port}/TCP`, keyOf(service.meta))
  service.healthCheckNodePort = port
  markAssumed(service, 'spec.healthCheckNodePort')
}

/** The API server gives the same node port to a port that uses several protocols. */
function siblingPort(port: ServicePort, ports: readonly ServicePort[]): number | undefined {
  const isSibling = (other: ServicePort): boolean =>
    other.port === port.port && other.protocol !== port.protocol && other.nodePort !== 0
  return ports.find(isSibling)?.nodePort
}

function choosePort(key: string, protocol: string, holders: IpOwners): number | undefined {
  const start = range.byHand + (hashText(key) % (range.size - range.byHand))
  for (let step = 0; step < range.size; step++) {
    const port = range.first + ((start + step) % range.size)
    if (!holders.has(`${port}/${protocol}`)) return port
  }
  return undefined
}

function hold(
  draft: ClusterDraft,
  holders: IpOwners,
  { key, place }: { readonly key: string; readonly place: string },
): void {
  if (place.startsWith('0/')) return
  const holder = holders.get(place)
  holders.set(place, holder ?? key)
  const service = draft.services.get(key)
  if (holder === undefined || service === undefined) return
  draft.findings.push(
    manifestFinding('service.node-port-taken', {
      message: `the node port ${place} is also used by Service ${holder}`,
      object: refOf(service.meta),
      path: 'spec.ports',
      origin: service.meta.origin,
      hint: 'change one of them, or omit nodePort',
    }),
  )
}

function reportFull(draft: ClusterDraft, meta: ParsedService['service']['meta']): void {
  const message = `no node port is left in ${range.first}-${range.first + range.size - 1}`
  draft.findings.push(manifestFinding('service.range-full', { message, ...locationOf(meta) }))
}
