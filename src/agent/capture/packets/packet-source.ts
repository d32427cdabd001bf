/** The BPF flow source: joins packet activity, conntrack, DNS responses, ICMP errors and TrafficPolicy denials. */

import { parseIcmpError } from '#agent/capture-program/parse-icmp-error'
import { tupleProtocol } from '#agent/capture-program/tuple'
import { type Conntrack, openConntrack } from '#agent/kernel/capture/conntrack'
import { dumpConntrack } from '#agent/kernel/capture/dump-conntrack'
import { openPacketTap, type PacketSample } from '#agent/kernel/capture/packet-tap'
import { errorMessageOf } from '#base/failure'
import type { DenialEvent } from '#enforce/bpf/traffic-policy/parse-denial-event'
import type { OpenConnectionsState } from '#flows/agent-coverage'
import { microsPerSecond } from '#flows/instant'
import type { FlowSource } from '../flow-source'
import type { SocketReader } from '../pods/socket-reader'
import { type Connection, connectionOutcomes, directionOf, isEcho } from './connection'
import { createConnectionTable } from './connection-table'
import { createBypassDetector } from './detect-bypass'
import type { DnsCounter } from './dns-counter'
import { createDnsNames } from './dns-names'
import { readOpenConnections } from './open-connections'
import { type PodInterfaceOptions, watchPodInterfaces } from './pod-interfaces'
import { type AnsweredCounts, createConnectionReporter } from './report-connections'

export type DenialSource = {
  readonly readDenials: (take: (denial: DenialEvent, rule: string) => void) => void
  readonly lostDenials: () => number
}

export type PacketSourceOptions = PodInterfaceOptions & {
  readonly mapEntries: number
  readonly denials: DenialSource | undefined
  readonly dns?: DnsCounter
  readonly sockets: SocketReader
  /** Whether the pods of the node have been listed. */
  readonly hasAllPods: () => boolean
}

const expiryIntervalMicros = 2 * microsPerSecond
/** conntrack deletes the entry of a reset connection at once, so a few lookups can miss on any node. */
const minUntracked = 5

export function openPacketSource(options: PacketSourceOptions): FlowSource {
  const { native, clock, health, denials, dns } = options
  const tap = openPacketTap(native, options.mapEntries)
  const interfaces = watchPodInterfaces({ ...options, tap })
  const table = createConnectionTable(health)
  const bypass = createBypassDetector()
  const isBypassed = (): boolean => interfaces.isBypassed() || bypass.isBypassed()
  const names = createDnsNames()
  const open = readOpenConnections({
    ...options,
    dump: () => dumpConntrack(native),
    captured: table.get,
    findInterfaces: interfaces.indexesOf,
    warn: (message) => health.log.warn(message),
  })
  const answered: AnsweredCounts = { tracked: 0, untracked: 0 }
  /** An eBPF datapath keeps its connections in its own table. In every mode of Cilium, some connections skip conntrack. */
  const stateOfOpenConnections = (): OpenConnectionsState => {
    if (isBypassed() || answered.untracked > answered.tracked + minUntracked) return 'missing'
    return open.state() === 'read' && interfaces.hasCilium() ? 'missing' : open.state()
  }
  const report = createConnectionReporter(options.pods, names, health, {
    isBypassed,
    addresses: options.nodeAddresses,
    sockets: options.sockets,
    dumpedAt: open.startedAt,
    answered,
  })
  const earlierLostDenials = denials?.lostDenials() ?? 0
  let conntrack: Conntrack | undefined
  let unmatched: readonly PacketSample[] = []
  let expiredAt = 0

  function lookUpNewConnections(): void {
    // Repeat failed conntrack lookups, because the entry appears once a firewall allows the connection.
    const fresh = [...table.active].filter(
      ({ tuple, conntrack: known, reported }) =>
        (known === undefined || (known === 'absent' && reported?.decision !== 'ALLOW')) &&
        !isEcho(tupleProtocol(tuple)),
    )
    if (fresh.length === 0) return
    let cause = 'the kernel rejected the lookups; the nf_conntrack_netlink module is required'
    try {
      conntrack ??= openConntrack(native)
    } catch (error) {
      cause = errorMessageOf(error)
    }
    const results = conntrack?.lookUp(fresh.map(({ tuple }) => tuple)) ?? []
    let failed = 0
    for (const [index, connection] of fresh.entries()) {
      connection.conntrack = results[index] ?? 'failed'
      if (connection.conntrack === 'failed') failed += 1
    }
    health.lost.conntrack_failed += failed
    health.setProblem('conntrack', failed === fresh.length ? `flows have no Service backends: ${cause}` : undefined)
  }

  /** Returns false if the sample's connection is not in the table. */
  function applySample({ tuple, payload, isFromPod, micros }: PacketSample): boolean {
    const protocol = tupleProtocol(tuple)
    const error = isEcho(protocol) ? parseIcmpError(protocol, payload, isFromPod) : undefined
    const connection = table.get(error?.tuple ?? tuple)
    if (connection === undefined) return false
    const time = clock.fromMonotonic(micros)
    if (error !== undefined) table.addIcmpError(connection, connectionOutcomes[error.failure], time)
    else if (directionOf(connection) === 'EGRESS') {
      if (!isEcho(protocol)) dns?.addResponse(connection, payload, time)
      names.learn(connection, payload, time)
    }
    return true
  }

  function countLosses(): void {
    const { map, ring } = tap.overflows()
    health.lost.map_full = map
    health.lost.ring_full = ring
    health.lost.denials_dropped = Math.max(0, (denials?.lostDenials() ?? 0) - earlierLostDenials)
  }

  return {
    async collect(batch, isFinal) {
      const now = clock.now()
      // Count lost events first, so that a failing connection is not reported as recovered when only its error event was
      // lost.
      countLosses()
      await tap.drain((activity) =>
        table.addActivity(activity, interfaces.get(activity.interfaceIndex), clock.fromMonotonic(activity.micros)),
      )
      denials?.readDenials((denial, rule) =>
        table.addDenial(denial, rule, clock.fromMonotonic(Number(denial.nanoseconds / 1000n))),
      )
      interfaces.refreshWhenDue()
      lookUpNewConnections()
      // A packet sample can arrive before its connection is read from the BPF map, so retry unmatched samples once.
      for (const sample of unmatched) applySample(sample)
      unmatched = tap.readSamples().filter((sample) => !applySample(sample))
      const pass = { batch, now, isFinal }
      const active = [...table.active].sort(reportOrder)
      table.active.clear()
      for (const connection of active) bypass.note(connection)
      for (const connection of active) {
        if (report(connection, pass)) dns?.addReported(connection)
        else table.active.add(connection)
      }
      dns?.flush(now, batch)
      open.collect(batch, clock.now())
      if (now - expiredAt > expiryIntervalMicros) {
        table.expire(now)
        expiredAt = now
      }
      countLosses()
    },
    refresh: interfaces.refresh,
    coverage: () => ({
      hook: tap.attachment,
      uncaptured: interfaces.uncaptured(),
      repliesBypassHook: isBypassed(),
      signals: !isBypassed(),
      exchanges: !isBypassed(),
      openConnections: stateOfOpenConnections(),
    }),
    interfaceCount: interfaces.count,
    close() {
      interfaces.close()
      open.close()
      conntrack?.close()
      tap.close()
    },
  }
}

/**
 * Sorts older interfaces first, because interfaces that share an IP are matched to pods in creation order. Then sorts
 * known failures first, because they decide the outcome of other datagrams to the same port.
 */
function reportOrder(left: Connection, right: Connection): number {
  return (left.link?.createdAt ?? 0) - (right.link?.createdAt ?? 0) || failureRank(right) - failureRank(left)
}

function failureRank({ icmpError, denial }: Connection): number {
  return icmpError === undefined && denial === undefined ? 0 : 1
}
