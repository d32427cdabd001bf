/** Finds the Service ports that a change removes. Clients lose them even though network policy still allows the connection. */

import type { Finding } from '#base/finding'
import { joinWithLimit } from '#base/text'
import type { Cluster } from '#model/cluster'
import { refOf } from '#model/meta'
import { isHeadless, type Service } from '#model/service'
import { queryFinding } from './findings'

export function deletedServiceFinding({ meta }: Service): Finding {
  return queryFinding('change.service-port-removed', {
    object: refOf(meta),
    origin: meta.origin,
    message: 'the Service is deleted or renamed, so clients could no longer connect to it',
    hint: 'move the clients first, or keep the Service',
  })
}

/** `moved` are the Services that are now defined elsewhere. */
export function removedPortFindings(before: Cluster, after: Cluster, moved?: ReadonlySet<string>): readonly Finding[] {
  return [...before.services].flatMap(([key, old]) => {
    const service = after.services.get(key)
    if (service === undefined) return moved?.has(key) ? [] : deletedServiceFinding(old)
    if (isHeadless(old) && isProxied(service)) {
      return queryFinding('change.service-port-removed', {
        object: refOf(service.meta),
        origin: service.meta.origin,
        path: 'spec.clusterIP',
        message: 'the Service is no longer headless, so clients could no longer discover its pods through its name',
        hint: 'keep clusterIP: None, and add a second Service for a virtual IP',
      })
    }
    if (!isProxied(old) || !isProxied(service)) return []
    const kept = portsOf(service)
    const removed = portsOf(old).filter((port) => !kept.includes(port))
    if (isExposed(old) && !isExposed(service)) removed.push(`its ${old.type} addresses`)
    for (const { nodePort, protocol } of isExposed(service) && !old.meta.assumed.some(isNodePortPath)
      ? old.ports
      : []) {
      const isKept = service.ports.some((port) => port.nodePort === nodePort && port.protocol === protocol)
      // An omitted nodePort keeps its value when the manifest is applied.
      if (nodePort !== 0 && !isKept && !service.meta.assumed.some(isNodePortPath))
        removed.push(`node port ${nodePort}/${protocol}`)
    }
    if (removed.length === 0) return []
    const { namespace, name, origin } = service.meta
    return queryFinding('change.service-port-removed', {
      object: { kind: 'Service', namespace, name },
      origin,
      message: `clients could no longer connect to ${joinWithLimit(removed)}`,
      hint: 'move the clients first, or keep the old ports and type',
    })
  })
}

/** Clients of other Services connect directly, whichever ports the Service lists. */
function isProxied(service: Service): boolean {
  return service.type !== 'ExternalName' && !isHeadless(service)
}

function isNodePortPath(path: string): boolean {
  return path.endsWith('nodePort')
}

function isExposed({ type }: Service): boolean {
  return type === 'NodePort' || type === 'LoadBalancer'
}

function portsOf({ ports }: Service): readonly string[] {
  return ports.map(({ port, protocol }) => `port ${port}/${protocol}`)
}
