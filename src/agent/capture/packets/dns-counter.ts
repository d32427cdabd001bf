/** Counts the DNS responses that pods receive, by workload and by server. */
import { LRUCache } from 'lru-cache'
import { ipProtocols } from '#agent/capture-program/capture-maps'
import { tupleAddress, tuplePort, tupleProtocol } from '#agent/capture-program/tuple'
import { isHostName } from '#flows/flow-detail'
import { type Instant, microsPerSecond } from '#flows/instant'
import {
  addDnsCountsByKey,
  type DnsCounts,
  type DnsReport,
  emptyDnsCounts,
  latencyBoundsMs,
  mergeDnsReports,
  type ServerDns,
  serverFailureCodes,
  timeoutResponseCode,
  type WorkloadDns,
} from '#objects/model/dns-counts'
import type { FlowBatch } from '../flow-source'
import type { PodIpClaim } from '../pods/pod-table'
import type { Connection } from './connection'
import { createUnresolvedNames, type DnsResult } from './unresolved-names'

export type DnsCounter = {
  /** `segment` starts at the UDP or TCP header. */
  readonly addResponse: (connection: Connection, segment: Buffer, time: Instant) => void
  /** Counts a reported connection if it is a query that got no response. */
  readonly addReported: (connection: Connection) => void
  /** Counts the responses whose pod is known by now, and reports the names that do not resolve. */
  readonly flush: (now: Instant, batch: FlowBatch) => void
  /** The DNS response counts of the last five minutes. */
  readonly recent: (now: Instant) => DnsReport
  /** The DNS response counts since the agent started. */
  readonly totals: () => readonly WorkloadDns[]
}

type Response = DnsResult & { readonly latencyMs: number | undefined }
type Minute = { readonly workloads: Map<string, WorkloadDns>; readonly servers: Map<string, ServerDns> }

const codeNames = ['NOERROR', 'FORMERR', 'SERVFAIL', 'NXDOMAIN', 'NOTIMP', 'REFUSED']
const keptMinutes = 5
const minuteMicros = 60 * microsPerSecond
const limits = { keys: 500, wastedNames: 50, missedNames: 64, pending: 20_000 } as const
const headerBytes = 12

export function createDnsCounter(): DnsCounter {
  const minutes = new Map<number, Minute>()
  const totals = new LRUCache<string, WorkloadDns>({ max: limits.keys })
  /** The names for which each pod recently got NXDOMAIN. */
  const missed = new WeakMap<PodIpClaim, string[]>()
  const unresolved = createUnresolvedNames()
  /** The pods that serve DNS. They forward the failed lookups of their clients. */
  const forwarders = new WeakSet<PodIpClaim>()
  /** When each server last failed. */
  const lastFailures = new LRUCache<string, Instant>({ max: limits.keys })
  let pending: Response[] = []

  function count(
    { connection, code, name, latencyMs }: Response,
    owner: PodIpClaim,
    minute: Minute,
    now: Instant,
  ): void {
    const { namespace } = owner.pod
    const workload = owner.pod.workload() ?? { kind: 'Pod', name: owner.pod.name }
    const key = `${namespace}/${workload.kind}/${workload.name}`
    const create = (): WorkloadDns => ({
      namespace,
      kind: workload.kind,
      name: workload.name,
      wasted: {},
      ...emptyDnsCounts(),
    })
    const { conntrack, tuple } = connection
    const address = (typeof conntrack === 'object' && conntrack.dnat?.backend.address) || tupleAddress(tuple, 'remote')
    const recent = entryOf(minute.workloads, key, create)
    if (!totals.has(key)) totals.set(key, create())
    // A query that the client's node dropped says nothing about the server.
    const server = connection.isDroppedOnNode
      ? undefined
      : entryOf(minute.servers, address, () => ({ address, ...emptyDnsCounts() }))
    if (server !== undefined && serverFailureCodes.includes(code)) lastFailures.set(address, now)
    for (const counts of [recent, totals.get(key), server])
      if (counts !== undefined) addResponse(counts, code, latencyMs)
    const names = missed.get(owner) ?? []
    if (code === 'NXDOMAIN') {
      if (names.push(name) > limits.missedNames) names.shift()
      missed.set(owner, names)
    }
    if (code !== 'NOERROR' || names.length === 0) return
    // A resolver tries the name with each search domain appended before it tries the name itself.
    const prefix = `${name}.`
    const others = names.filter((one) => !one.startsWith(prefix))
    if (others.length === names.length) return
    missed.set(owner, others)
    if (
      recent !== undefined &&
      isHostName(name) &&
      (Object.hasOwn(recent.wasted, name) || Object.keys(recent.wasted).length < limits.wastedNames)
    )
      addDnsCountsByKey(recent.wasted, { [name]: names.length - others.length })
  }

  const add = (response: Response): void => void (pending.length < limits.pending && pending.push(response))
  const minuteOf = (now: Instant): number => Math.floor(now / minuteMicros)
  return {
    addResponse(connection, segment, time) {
      const start = tupleProtocol(connection.tuple) === ipProtocols.tcp ? ((segment[12] ?? 0) >> 4) * 4 + 2 : 8
      const isResponse = segment.length > start + headerBytes && ((segment[start + 2] ?? 0) & 0x80) !== 0
      if (!isResponse || segment.readUInt16BE(start + 4) !== 1) return
      // The latency is known only for the first response on a socket, because queries are not captured.
      const latencyMs = connection.hasDnsResult ? undefined : Math.max(0, time - connection.startedAt) / 1000
      connection.hasDnsResult = true
      const code = codeNames[(segment[start + 3] ?? 0) & 0xf] ?? 'OTHER'
      const name = questionName(segment, start + headerBytes)
      const typeAt = start + headerBytes + name.length + 2
      add({ connection, code, name, type: ((segment[typeAt] ?? 0) << 8) | (segment[typeAt + 1] ?? 0), latencyMs })
    },
    addReported(connection) {
      const { reported, tuple, isFirstFromPod, hasDnsResult, owner } = connection
      if (owner !== undefined && !isFirstFromPod && tuplePort(tuple, 'local') === 53) forwarders.add(owner)
      if (reported?.failure === undefined || reported.failure === 'denied' || hasDnsResult) return
      if (!isFirstFromPod || tuplePort(tuple, 'remote') !== 53) return
      connection.hasDnsResult = true
      add({ connection, code: timeoutResponseCode, name: '', type: 0, latencyMs: undefined })
    },
    flush(now, batch) {
      unresolved.report(batch, now)
      if (pending.length === 0) return
      const minute = minutes.get(minuteOf(now)) ?? { workloads: new Map(), servers: new Map() }
      minutes.set(minuteOf(now), minute)
      for (const old of minutes.keys()) if (old <= minuteOf(now) - keptMinutes) minutes.delete(old)
      pending = pending.filter((response) => {
        const { owner, reported, startedAt } = response.connection
        if (owner !== undefined) {
          count(response, owner, minute, now)
          if (!forwarders.has(owner)) unresolved.add(response, owner, now)
        }
        return owner === undefined && reported === undefined && now - startedAt < minuteMicros
      })
    },
    recent(now) {
      const current = [...minutes].filter(([minute]) => minute > minuteOf(now) - keptMinutes)
      const reports = current.map(([, { workloads, servers }]) => ({
        seconds: 60,
        workloads: [...workloads.values()],
        servers: [...servers.values()],
      }))
      const { workloads, servers } = mergeDnsReports(reports)
      const withAge = (server: ServerDns): ServerDns => {
        const last = lastFailures.get(server.address)
        return last === undefined
          ? server
          : { ...server, secondsSinceFailure: Math.round((now - last) / microsPerSecond) }
      }
      return { seconds: keptMinutes * 60, workloads, servers: servers.map(withAge) }
    },
    totals: () => [...totals.values()],
  }
}

function entryOf<Value>(map: Map<string, Value>, key: string, create: () => Value): Value | undefined {
  if (!map.has(key) && map.size < limits.keys) map.set(key, create())
  return map.get(key)
}

function addResponse({ codes, latency }: DnsCounts, code: string, latencyMs: number | undefined): void {
  codes[code] = (codes[code] ?? 0) + 1
  if (latencyMs === undefined) return
  const found = latencyBoundsMs.findIndex((bound) => latencyMs <= bound)
  const bucket = found < 0 ? latencyBoundsMs.length : found
  latency[bucket] = (latency[bucket] ?? 0) + 1
}

/** Reads the queried name, which DNS never compresses. */
function questionName(segment: Buffer, start: number): string {
  let end = start
  while (end < segment.length && segment[end] !== 0 && end - start < 255) end += 1 + (segment[end] ?? 0)
  const bytes = Buffer.from(segment.subarray(start, end))
  for (let at = 0; at < bytes.length;) {
    const length = bytes[at] ?? 0
    bytes[at] = 0x2e
    at += 1 + length
  }
  return bytes.toString('latin1', 1).toLowerCase()
}
