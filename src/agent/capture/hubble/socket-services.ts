/** Names the Service of a connection whose destination Cilium's socket load balancer replaced before the first packet. */
import { LRUCache } from 'lru-cache'
import type { HubbleEvent } from '#flows/hubble-event'

type Service = NonNullable<HubbleEvent['service']>

/** The returned function learns from socket events, and adds the Service to the packets that follow them. */
export function createServiceNamer(): (event: HubbleEvent) => HubbleEvent {
  const bySocket = new LRUCache<string, Service>({ max: 4096 })
  const byBackend = new LRUCache<string, Service>({ max: 16_384, ttl: 30_000 })
  const backendKey = ({ source, destination }: HubbleEvent): string =>
    `${source.address} ${destination.address} ${destination.port}`
  return (event) => {
    if (event.layer === 'socket') {
      const socket = `${event.node} ${event.socketCookie}`
      if (event.verdict === 'TRACED' && event.service) bySocket.set(socket, event.service)
      if (event.verdict === 'TRANSLATED') byBackend.set(backendKey(event), bySocket.get(socket))
      return event
    }
    if (event.service !== undefined || event.isReply === true || byBackend.size === 0) return event
    const service = byBackend.get(backendKey(event))
    return service === undefined ? event : { ...event, service }
  }
}
