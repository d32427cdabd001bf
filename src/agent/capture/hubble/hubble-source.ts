/** The flow source for Cilium nodes: follows Hubble's JSON export file. */
import { readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { LRUCache } from 'lru-cache'
import { errorMessageOf } from '#base/failure'
import { canonicalIp } from '#base/ip'
import { isRecord, parseJsonOrUndefined } from '#base/json'
import { escapeControlCharacters } from '#base/text'
import { worldAddress } from '#flows/address'
import { directionOf, observedFlowsOf, whyNoConnection } from '#flows/file/hubble-row'
import type { RowReporter } from '#flows/file/row'
import { isHostName } from '#flows/flow-detail'
import { decodeHubbleEntry, type HubbleEndpoint, type HubbleEvent, isHubbleRow } from '#flows/hubble-event'
import { type Instant, microsPerSecond } from '#flows/instant'
import { connectionKey, provesArrival } from '#flows/join-hubble-events'
import type { ObservedFlow } from '#flows/observed-flow'
import type { CaptureClock } from '../capture-clock'
import type { CaptureHealth } from '../capture-health'
import type { FlowBatch, FlowObservation, FlowSource } from '../flow-source'
import { type FilePosition, followFile } from './follow-file'

type Options = {
  readonly path: string
  readonly spool: string | undefined
  readonly clock: CaptureClock
  readonly health: CaptureHealth
}

/** Hubble writes several events per connection. Within this time they count as one. */
const repeatMicros = 300 * microsPerSecond

export function openHubbleSource({ path, spool, clock, health }: Options): FlowSource {
  const { lost } = health
  const positionFile = spool === undefined ? undefined : join(spool, 'hubble-position.v1.json')
  const follower = followFile(path, readPosition(positionFile), () => lost.hubble_lost++)
  const counted = new LRUCache<string, Instant>({ max: 65_536 })
  const reading: RowReporter = { report: (code) => code === 'flows.not-a-flow' && lost.hubble_unreadable++ }
  const memory = createConnectionMemory()
  let committed: string | undefined

  function takeLine(line: string, batch: FlowBatch): void {
    const entry = parseJsonOrUndefined(line.trim())
    if (!isRecord(entry) || !isHubbleRow(entry)) {
      lost.hubble_unreadable += 1
      return
    }
    const decoded = decodeHubbleEntry(entry, reading)
    if (decoded?.kind === 'lost') lost.hubble_lost += decoded.count
    if (decoded?.kind !== 'event') return
    const { event } = decoded
    memory.note(event)
    if (event.isReply === true || whyNoConnection(event) !== undefined) return
    // An agent may report only the pods of its own node, so it must know which end was observed.
    if (event.time !== undefined && directionOf(event) !== undefined)
      for (const flow of observedFlowsOf(event, event.time, reading)) takeFlow(flow, event, batch)
    else if (event.point === undefined && (event.source.pod ?? event.destination.pod) !== null)
      lost.hubble_unreadable += 1
  }

  function takeFlow(flow: ObservedFlow, event: HubbleEvent, batch: FlowBatch): void {
    const key = [
      flow.direction,
      flow.protocol,
      flow.pod.name,
      flow.pod.address,
      flow.ownPort,
      flow.peerAddress,
      flow.peerPort,
      flow.decision,
    ].join()
    const named = key + (flow.detail?.dnsName ?? '')
    if (flow.lastSeen - (counted.get(named) ?? 0) < repeatMicros) return
    counted.set(key, flow.lastSeen).set(named, flow.lastSeen)
    const observation = observe(flow, { ...event, service: memory.serviceOf(event) }, clock.fromWall(flow.lastSeen))
    if (observation === undefined) lost.hubble_unreadable += 1
    else if (!memory.hold(event, observation)) batch.add(observation)
  }

  return {
    async collect(batch, isFinal) {
      try {
        follower.read((line) => takeLine(line, batch))
        memory.release(batch, clock.now(), isFinal)
        health.setProblem('source', undefined)
      } catch (error) {
        health.setProblem(
          'source',
          `cannot read --hubble-file: ${errorMessageOf(error)}; check that Hubble's file export is enabled`,
        )
      }
    },
    commit() {
      const position = JSON.stringify(follower.position())
      if (positionFile === undefined || position === committed) return
      try {
        writeFileSync(`${positionFile}.new`, position)
        renameSync(`${positionFile}.new`, positionFile)
        committed = position
      } catch {
        // Ignore the error: the spool reports the same disk problem, and the next commit retries.
      }
    },
    interfaceCount: () => 0,
    close: follower.close,
  }
}

/** Converts an event to an observation. Returns undefined if one of its fields would make the broker reject the whole report. */
function observe(flow: ObservedFlow, event: HubbleEvent, time: Instant): FlowObservation | undefined {
  const { direction, protocol } = flow
  const pod = namespacedName(flow.pod)
  const [address, peer] = [
    canonicalIp(flow.pod.address ?? ''),
    flow.peerAddress === worldAddress ? worldAddress : canonicalIp(flow.peerAddress ?? ''),
  ]
  if (pod === undefined || address === undefined || peer === undefined) return undefined
  if (!/^\w{1,16}$/.test(protocol) || time < 0 || time > 4e15) return undefined
  const decision = flow.decision === 'ALLOW' || flow.decision === 'AUDIT' ? flow.decision : 'DROP'
  const isDenied = /^POLICY_DEN(Y|IED)$/.test(event.dropReason ?? '')
  const dropped = isDenied ? 'denied' : 'unanswered'
  return {
    pod: { ...pod, address },
    direction,
    protocol,
    peer: (direction === 'INGRESS' ? proxiedIdentity(event.source) : undefined) ?? peer,
    decision,
    time,
    port: (direction === 'EGRESS' ? flow.peerPort : flow.ownPort) ?? undefined,
    failure: decision === 'DROP' ? dropped : undefined,
    rule: decision === 'ALLOW' ? undefined : denyingPolicy(event),
    service: namespacedName(event.service),
    backend: undefined,
    dnsName: flow.detail?.dnsName,
    connections: 1,
    openedAt: undefined,
    packets: undefined,
    bytes: undefined,
  }
}

/** Cilium's L7 proxy sends from a node address with the client's identity. The broker would resolve that address to the node. */
function proxiedIdentity({ pod, labels, identity = 0 }: HubbleEndpoint): string | undefined {
  const hasPodIdentity = labels.some((label) => label.startsWith('k8s:io.kubernetes.pod.namespace='))
  return pod === null && hasPodIdentity ? `identity-${identity}` : undefined
}

function namespacedName(
  given: HubbleEvent['service'],
): { readonly namespace: string; readonly name: string } | undefined {
  const [namespace, name] = [given?.namespace ?? '', given?.name ?? '']
  return isHostName(namespace) && /^[!-~]{1,253}$/.test(name) ? { namespace, name } : undefined
}

function denyingPolicy({ deniedBy }: HubbleEvent): string | undefined {
  if (deniedBy === undefined) return undefined
  const name = [deniedBy.namespace, deniedBy.name].filter((part) => part !== null).join('/')
  return escapeControlCharacters(`${deniedBy.kind ?? 'policy'} ${name}`).slice(0, 600)
}

function readPosition(file: string | undefined): FilePosition | undefined {
  try {
    const saved = file === undefined ? undefined : parseJsonOrUndefined(readFileSync(file, 'utf8').trim())
    if (!isRecord(saved) || typeof saved.inode !== 'number' || typeof saved.offset !== 'number') return undefined
    return { inode: saved.inode, offset: saved.offset }
  } catch {
    return undefined
  }
}

type ConnectionMemory = {
  readonly note: (event: HubbleEvent) => void
  /** The Service that the socket load balancer replaced with this destination. */
  readonly serviceOf: (event: HubbleEvent) => HubbleEvent['service']
  /** Keeps a forwarded SYN until its outcome is known, because the server's node may deny it. */
  readonly hold: (event: HubbleEvent, observation: FlowObservation) => boolean
  readonly release: (batch: FlowBatch, now: Instant, isFinal: boolean) => void
}

const answerTimeoutMicros = 5 * microsPerSecond
const maxHeld = 50_000

/** Links the Hubble events of one connection on a node, to learn which Service it used and whether it was answered. */
function createConnectionMemory(): ConnectionMemory {
  const bySocket = new LRUCache<string, NonNullable<HubbleEvent['service']>>({ max: 4096 })
  const byBackend = new LRUCache<string, NonNullable<HubbleEvent['service']>>({ max: 16_384, ttl: 30_000 })
  const held = new Map<string, { readonly observations: FlowObservation[]; isAnswered: boolean }>()
  /** The absence of a reply proves nothing until one reply has been seen, because a Hubble export can be filtered. */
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
      const observations = [observation, ...(held.get(connectionKey(event))?.observations ?? [])]
      held.set(connectionKey(event), { observations, isAnswered: false })
      return true
    },
    release(batch, now, isFinal) {
      for (const [key, { observations, isAnswered }] of held) {
        if (!isAnswered && !isFinal && observations.some(({ time }) => now - time < answerTimeoutMicros)) continue
        for (const observation of observations)
          batch.add(isAnswered ? observation : { ...observation, decision: 'DROP', failure: 'unanswered' })
        held.delete(key)
      }
    },
  }
}
