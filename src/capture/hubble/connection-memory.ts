/** What earlier and later Hubble events of a node add to a connection: its Service, and whether it was answered. */
import { LRUCache } from 'lru-cache'
import type { HubbleEvent } from '#flows/hubble-event'
import { type Instant, microsPerSecond } from '#flows/instant'
import { connectionKey, provesArrival } from '#flows/join-hubble-events'
import type { FlowBatch, Observation } from '../flow-source'

export type ConnectionMemory = {
  readonly note: (event: HubbleEvent) => void
  /** The Service that the socket load balancer replaced with this destination. */
  readonly serviceOf: (event: HubbleEvent) => HubbleEvent['service']
  /** Keeps a forwarded SYN until its outcome is known, because the server's node may deny it. */
  readonly hold: (event: HubbleEvent, observation: Observation) => boolean
  readonly release: (batch: FlowBatch, now: Instant, isFinal: boolean) => void
}

const answerTimeoutMicros = 5 * microsPerSecond
const maxHeld = 50_000

export function createConnectionMemory(): ConnectionMemory {
  const bySocket = new LRUCache<string, NonNullable<HubbleEvent['service']>>({ max: 4096 })
  const byBackend = new LRUCache<string, NonNullable<HubbleEvent['service']>>({ max: 16_384, ttl: 30_000 })
  const held = new Map<string, { readonly observation: Observation; isAnswered: boolean }>()
  /** An export can be filtered, and then the absence of a reply proves nothing. */
  let hasReplies = false
  const backendKey = ({ source, destination }: HubbleEvent): string =>
    `${source.address} ${destination.address} ${destination.port}`
  return {
    note(event) {
      const { layer, verdict, socketCookie = '', service } = event
      if (layer === 'socket' && verdict === 'TRACED' && service) bySocket.set(socketCookie, service)
      if (layer === 'socket' && verdict === 'TRANSLATED') byBackend.set(backendKey(event), bySocket.get(socketCookie))
      if (layer !== 'packet' || verdict !== 'FORWARDED' || !provesArrival(event)) return
      hasReplies ||= event.isReply === true && event.protocol === 'TCP'
      const waiting = held.get(connectionKey(event))
      if (waiting !== undefined) waiting.isAnswered = true
    },
    serviceOf: (event) => event.service ?? byBackend.get(backendKey(event)),
    hold(event, observation) {
      const isSent = observation.direction === 'EGRESS' && observation.decision === 'ALLOW'
      if (!hasReplies || !isSent || event.isSyn !== true || held.size >= maxHeld) return false
      held.set(connectionKey(event), { observation, isAnswered: false })
      return true
    },
    release(batch, now, isFinal) {
      for (const [key, { observation, isAnswered }] of held) {
        if (!isAnswered && !isFinal && now - observation.time < answerTimeoutMicros) continue
        batch.add(isAnswered ? observation : { ...observation, decision: 'DROP', failure: 'unanswered' })
        held.delete(key)
      }
    },
  }
}
