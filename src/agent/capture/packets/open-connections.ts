/** Turns the connections that were open before the agent started into flows. An idle one sends no packet to capture. */
import { ipProtocols } from '#agent/capture-program/capture-maps'
import { type PackedTuple, packTuple } from '#agent/capture-program/tuple'
import type { AddressAndPort } from '#agent/kernel/capture/conntrack'
import type { ConntrackDump, EstablishedEntry } from '#agent/kernel/capture/dump-conntrack'
import { Failure } from '#base/failure'
import { type Ip, parseIp } from '#base/ip'
import type { OpenConnectionsState } from '#flows/agent-coverage'
import type { Direction } from '#flows/flow'
import { type Instant, microsPerSecond } from '#flows/instant'
import type { FlowBatch, FlowObservation } from '../flow-source'
import type { PodIpClaim, PodTable } from '../pods/pod-table'
import type { SocketReader } from '../pods/socket-reader'
import { type Connection, wasOpenBeforeCapture, withNodeAsClient } from './connection'

export type OpenConnections = {
  /** Adds the next part of the conntrack table to the batch, once the node's pods are known. */
  readonly collect: (batch: FlowBatch, now: Instant) => void
  /** When the reading began. A connection whose first captured packet is later has been counted. */
  readonly startedAt: () => Instant | undefined
  readonly state: () => OpenConnectionsState
  readonly close: () => void
}

export type OpenConnectionSources = {
  readonly dump: () => ConntrackDump
  readonly pods: Pick<PodTable, 'running'>
  readonly hasAllPods: () => boolean
  readonly captured: (tuple: PackedTuple) => Connection | undefined
  /** The index of each pod's interface, if it is known. */
  readonly findInterfaces: (claims: readonly PodIpClaim[]) => ReadonlyMap<PodIpClaim, number | undefined>
  readonly sockets: Pick<SocketReader, 'isOpen' | 'listeningPorts'>
  readonly nodeAddresses: () => readonly string[]
  readonly warn: (message: string) => void
}

/** Each entry can become two flows, so this bounds the memory of one report. */
const entriesPerCycle = 2500
const workloadTimeoutMicros = 10 * microsPerSecond
/** A pod's start time and an entry's timeout both have whole seconds, so events this close have no known order. */
const roundingMicros = 2 * microsPerSecond

/** One end of an entry, as the packets of its pod have it. */
type EntryEnd = { readonly direction: Direction; readonly local: AddressAndPort; readonly remote: AddressAndPort }

export function readOpenConnections(sources: OpenConnectionSources): OpenConnections {
  const { pods, sockets } = sources
  let state: OpenConnectionsState = 'reading'
  let dump: ConntrackDump | undefined
  let listedAt: Instant | undefined
  let startedAt: Instant | undefined
  let links: ReadonlyMap<PodIpClaim, number | undefined> = new Map()
  const listeners = new Map<string, readonly number[] | undefined>()

  function close(): void {
    listeners.clear()
    dump?.close()
    dump = undefined
  }

  function arePodsKnown(now: Instant): boolean {
    if (!sources.hasAllPods()) return false
    listedAt ??= now
    return now - listedAt > workloadTimeoutMicros || pods.running().every(({ pod }) => pod.workload() !== undefined)
  }

  /** One scan of all ports costs as much as a hundred lookups, and a pod can have thousands of connections. */
  function isListening(link: number, { address, port }: AddressAndPort): boolean | undefined {
    if (!listeners.has(address)) listeners.set(address, sockets.listeningPorts(link, address))
    return listeners.get(address)?.includes(port)
  }

  function observeEnd(claim: PodIpClaim, entry: EstablishedEntry, end: EntryEnd, now: Instant): FlowObservation[] {
    const { pod } = claim
    const earliest = now - entry.idleSeconds * microsPerSecond
    const latest = Math.min(now, earliest + microsPerSecond)
    if (latest < pod.startTime) return []
    const tuple = packTuple(ipProtocols.tcp, endpointOf(end.local), endpointOf(end.remote))
    const captured = sources.captured(tuple)
    if (captured !== undefined && !wasOpenBeforeCapture(captured)) return []
    const link = links.get(claim)
    const isNearStart = pod.startTime >= earliest - roundingMicros
    if (isNearStart && link !== undefined && sockets.isOpen(link, tuple) === false) return []
    const isTranslated = entry.called.address !== entry.server.address || entry.called.port !== entry.server.port
    // NAT happens only in the direction in which a connection was opened.
    const isServer = entry.hasHandshake || isTranslated || link === undefined ? undefined : isListening(link, end.local)
    const direction = isServer === undefined ? end.direction : isServer ? 'INGRESS' : 'EGRESS'
    const flow: FlowObservation = {
      pod: { namespace: pod.namespace, name: pod.name, uid: pod.uid, address: end.local.address },
      direction,
      protocol: 'TCP',
      peer: (end.direction === 'EGRESS' ? entry.called : entry.client).address,
      port: (direction === 'EGRESS' ? end.remote : end.local).port,
      decision: 'ALLOW',
      failure: undefined,
      rule: undefined,
      service: isTranslated ? entry.called : undefined,
      backend: isTranslated ? entry.server : undefined,
      dnsName: undefined,
      time: now,
      // Capture counts a connection that has sent a packet before the reading began.
      connections: captured !== undefined && captured.startedAt <= (startedAt ?? now) ? 0 : 1,
      openedAt: undefined,
      packets: 0,
      bytes: 0,
      wasOpen: true,
      // The broker cannot ask a socket, so it drops the flow of a peer that started near the last packet.
      // That peer reports the connection itself, and so it must not be dropped at both ends.
      idleSince: Math.round(isNearStart ? latest : earliest - roundingMicros),
    }
    return [withNodeAsClient(flow, sources.nodeAddresses)]
  }

  function readPart(open: ConntrackDump, batch: FlowBatch, now: Instant): boolean {
    const claims = new Map(pods.running().flatMap((claim) => claim.pod.addresses.map((one) => [one, claim] as const)))
    links = sources.findInterfaces(pods.running())
    const add = (entry: EstablishedEntry, end: EntryEnd): void => {
      const claim = claims.get(end.local.address)
      if (claim !== undefined) for (const flow of observeEnd(claim, entry, end, now)) batch.add(flow)
    }
    return open.read(entriesPerCycle, (entry) => {
      add(entry, { direction: 'EGRESS', local: entry.client, remote: entry.called })
      add(entry, { direction: 'INGRESS', local: entry.server, remote: entry.clientAtServer })
    })
  }

  return {
    collect(batch, now) {
      if (state !== 'reading' || (dump === undefined && !arePodsKnown(now))) return
      try {
        dump ??= sources.dump()
        startedAt ??= now
        if (readPart(dump, batch, now)) return
        state = 'read'
      } catch (error) {
        if (!(error instanceof Failure)) throw error
        sources.warn(`idle connections that are older than the agent are missing: ${error.message}`)
        state = 'missing'
      }
      close()
    },
    startedAt: () => startedAt,
    state: () => state,
    close,
  }
}

function endpointOf({ address, port }: AddressAndPort): { readonly ip: Ip; readonly port: number } {
  return { ip: parseIp(address) as Ip, port }
}
