/** Parses the broker's flow rows, from `/api/v1/flows` or the kguardian-compatible routes. */

import { isRecord } from '#base/json'
import { apiServerName } from '../directory'
import type { Direction, PeerResolutionOutcome } from '../flow'
import { type FlowBackend, type FlowDetail, flowFailures, type MergedConnections } from '../flow-detail'
import type { PeerKind, RejectionReason } from '../ip-owner'
import type { ObservedFlow, ObservedPeer } from '../observed-flow'
import { detailOfProxyDenial, proxyDenialOf } from '../proxy-denial'
import {
  dnsDetail,
  instantField,
  type JsonRow,
  labelsField,
  listIn,
  objectField,
  portField,
  protocolOf,
  type RowReporter,
  reportMissingPort,
  stringField,
  workloadOf,
} from './row'

export function isBrokerRow(row: JsonRow): boolean {
  return isFlowRecord(row) || 'traffic_type' in row
}

function isFlowRecord(row: JsonRow): boolean {
  return objectField(row, 'pod') !== undefined && objectField(row, 'peer') !== undefined
}

/** Reports a finding and returns undefined when a required field is missing. */
export function readBrokerRow(row: JsonRow, reading: RowReporter): ObservedFlow | undefined {
  return isFlowRecord(row) ? readRecord(row, reading) : readTrafficRow(row, reading)
}

function readRecord(row: JsonRow, reading: RowReporter): ObservedFlow | undefined {
  const [pod, peer] = [objectField(row, 'pod') ?? {}, objectField(row, 'peer') ?? {}]
  const lastSeen = instantField(row, 'lastSeen')
  const firstSeen = instantField(row, 'firstSeen') ?? lastSeen
  const name = stringField(pod, 'name')
  const direction = directionOf(stringField(row, 'direction'))
  if (name === null) return lacks('the name of its pod', reading)
  if (direction === undefined) return lacks('its direction', reading)
  if (firstSeen === undefined || lastSeen === undefined) return lacks('its time', reading)
  const [ownWorkload, peerWorkload] = [objectField(pod, 'workload'), objectField(peer, 'workload')]
  return complete(
    {
      firstSeen,
      lastSeen,
      // An agent that restarts finds the same connections again, and the broker counts them once.
      hits: row.wasOpen === true && row.hits === 0 ? 0 : hitsIn(row),
      pod: {
        namespace: stringField(pod, 'namespace'),
        name,
        uid: stringField(pod, 'uid'),
        address: stringField(pod, 'address'),
        workload: workloadOf(stringField(ownWorkload, 'kind'), stringField(ownWorkload, 'name')),
        labels: labelsField(pod, 'labels'),
      },
      direction,
      protocol: protocolOf(stringField(row, 'protocol') ?? '', reading),
      ownPort: portField(pod, 'port', reading),
      peerAddress: stringField(peer, 'address'),
      peerPort: portField(peer, 'port', reading),
      decision: decisionIn(row, reading),
      peer: peerOf({
        kind: stringField(peer, 'kind'),
        namespace: stringField(peer, 'namespace'),
        name: stringField(peer, 'name'),
        uid: stringField(peer, 'uid'),
        workload: workloadOf(stringField(peerWorkload, 'kind'), stringField(peerWorkload, 'name')),
        labels: labelsField(peer, 'labels'),
      }),
      outcome: outcomeOf(objectField(peer, 'outcome')),
      // V8 adds each field behind a spread one by one, so the optional ones come last.
      ...(Array.isArray(row.days) && { days: row.days.filter((day) => typeof day === 'string') }),
      ...(typeof row.bytes === 'number' && row.bytes >= 0 && { bytes: row.bytes }),
      ...dailyBytesIn(row),
      ...sumIn(objectField(row, 'sum')),
      ...lastHandshakeIn(objectField(row, 'signals')),
      ...detailIn(row, reading),
      ...remotePeerIn(objectField(peer, 'remotePod')),
    },
    reading,
  )
}

/** The broker resolves only the pods of its own cluster. */
function remotePeerIn(pod: JsonRow | undefined): Pick<ObservedFlow, 'peer' | 'outcome'> | undefined {
  if (pod === undefined) return undefined
  const [cluster, namespace, name] = ['cluster', 'namespace', 'name'].map((field) => stringField(pod, field))
  if (!cluster || !namespace || !name) return undefined
  const owner = objectField(pod, 'workload')
  const workload = workloadOf(stringField(owner, 'kind'), stringField(owner, 'name'))
  const labels = labelsField(pod, 'labels')
  return { peer: { kind: 'pod', cluster, namespace, name, uid: null, workload, labels }, outcome: { kind: 'resolved' } }
}

/** Reads the optional flow details that policy generation and audits use. */
function detailIn(row: JsonRow, reading: RowReporter): Pick<ObservedFlow, 'detail'> {
  const merged = mergedIn(objectField(row, 'merged'))
  const peer = objectField(row, 'peer')
  const name: Pick<ObservedFlow, 'detail'> =
    peer?.isApiServer === true ? { detail: { isApiServer: true } } : dnsDetail(peer?.dnsName)
  const named = merged ? { detail: { ...name.detail, merged } } : name
  const [node, backend] = [stringField(row, 'node'), objectField(row, 'backend')]
  if (node === null) {
    // Nothing else shows which address the API server had.
    const isToApiServer = backend !== undefined && `${peer?.namespace}/${peer?.name}` === apiServerName
    return isToApiServer ? { detail: { ...named.detail, backend: backendOf(backend, reading) } } : named
  }
  const failure = flowFailures.find((one) => one === row.failure)
  const [lookup, rule] = [stringField(row, 'lookup'), stringField(row, 'rule')]
  const denial = proxyDenialOf({ ...(failure && { failure }), ...(lookup && { lookup }), ...(rule && { rule }) })
  const common: FlowDetail = {
    node,
    ...named.detail,
    ...(failure && { failure }),
    ...(denial && detailOfProxyDenial(denial)),
    ...(row.wasOpen === true && { wasOpen: true }),
  }
  return { detail: backend === undefined ? common : { ...common, backend: backendOf(backend, reading) } }
}

function backendOf(backend: JsonRow, reading: RowReporter): FlowBackend {
  const owner = objectField(backend, 'workload')
  return {
    address: stringField(backend, 'address') ?? '',
    port: portField(backend, 'port', reading) ?? 0,
    namespace: stringField(backend, 'namespace'),
    name: stringField(backend, 'name'),
    workload: workloadOf(stringField(owner, 'kind'), stringField(owner, 'name')),
  }
}

function dailyBytesIn(row: JsonRow): Pick<ObservedFlow, 'dailyBytes'> | undefined {
  const byDate = objectField(row, 'dailyBytes')
  if (byDate === undefined) return undefined
  const counted = Object.entries(byDate).flatMap(([date, bytes]) =>
    typeof bytes === 'number' && bytes > 0 ? [[date, bytes] as const] : [],
  )
  return { dailyBytes: Object.fromEntries(counted) }
}

function sumIn(sum: JsonRow | undefined): Pick<ObservedFlow, 'sum'> | undefined {
  const id = stringField(sum, 'id')
  if (id === null) return undefined
  const pods = listIn(sum, 'pods')
    .filter(isRecord)
    .flatMap((pod) => {
      const name = stringField(pod, 'name')
      const [firstSeen, lastSeen] = [instantField(pod, 'firstSeen'), instantField(pod, 'lastSeen')]
      if (name === null || firstSeen === undefined || lastSeen === undefined) return []
      return { name, uid: stringField(pod, 'uid'), address: stringField(pod, 'address'), firstSeen, lastSeen }
    })
  return { sum: { id, pods } }
}

function mergedIn(row: JsonRow | undefined): MergedConnections | undefined {
  if (row === undefined) return undefined
  const range = stringField(row, 'range')
  return {
    count: hitsIn({ hits: row.count }),
    ports: [row.ports].flat().filter((port) => typeof port === 'number'),
    ...(range !== null && { range }),
    hasOtherEnds: row.hasOtherEnds === true,
    hasOtherNames: row.hasOtherNames === true,
  }
}

/** Accepts a quoted number, because JSON exporters quote 64-bit integers. */
function hitsIn({ hits }: JsonRow): number {
  const count = typeof hits === 'string' && /^\s*\d+\s*$/.test(hits) ? Number(hits) : hits
  return Number.isSafeInteger(count) && Number(count) >= 1 ? Math.min(Number(count), maxHits) : 1
}

const maxHits = 1_000_000_000_000

function readTrafficRow(row: JsonRow, reading: RowReporter): ObservedFlow | undefined {
  const time = instantField(row, 'time_stamp')
  const name = stringField(row, 'pod_name')
  const direction = directionOf(stringField(row, 'traffic_type'))
  if (name === null) return lacks('pod_name', reading)
  if (direction === undefined) return lacks('a traffic_type of INGRESS or EGRESS', reading)
  if (time === undefined) return lacks('a valid time_stamp', reading)
  const peer = peerOf({
    kind: stringField(row, 'peer_kind'),
    namespace: stringField(row, 'peer_namespace'),
    name: stringField(row, 'peer_name'),
    uid: stringField(row, 'peer_uid'),
    workload: workloadOf(stringField(row, 'peer_workload_kind'), stringField(row, 'peer_workload_name')),
    labels: null,
  })
  return complete(
    {
      firstSeen: time,
      lastSeen: time,
      hits: 1,
      pod: {
        namespace: stringField(row, 'pod_namespace'),
        name,
        uid: stringField(row, 'pod_uid'),
        address: stringField(row, 'pod_ip'),
        workload: null,
        labels: null,
      },
      direction,
      protocol: protocolOf(stringField(row, 'ip_protocol') ?? '', reading),
      ownPort: portField(row, 'pod_port', reading),
      peerAddress: stringField(row, 'traffic_in_out_ip'),
      peerPort: portField(row, 'traffic_in_out_port', reading),
      decision: decisionIn(row, reading),
      peer,
      outcome: peer === null ? null : { kind: 'resolved' },
    },
    reading,
  )
}

const decisions: readonly string[] = ['ALLOW', 'DROP', 'AUDIT']

/** An unknown decision is reported and kept, but never produces a rule. */
function decisionIn(row: JsonRow, reading: RowReporter): string {
  const decision = stringField(row, 'decision')?.trim().toUpperCase() ?? 'ALLOW'
  if (decisions.includes(decision)) return decision
  reading.report('flows.unknown-decision', `the decision ${JSON.stringify(row.decision)} is neither ALLOW nor DROP`)
  return decision
}

function complete(flow: ObservedFlow, reading: RowReporter): ObservedFlow {
  reportMissingPort(flow.direction === 'INGRESS' ? flow.ownPort : flow.peerPort, flow.protocol, reading)
  return flow
}

function lacks(what: string, reading: RowReporter): undefined {
  reading.report('flows.not-a-flow', `the row lacks ${what} and is skipped`)
  return undefined
}

function directionOf(text: string | null): Direction | undefined {
  const direction = text?.trim().toUpperCase()
  return direction === 'INGRESS' || direction === 'EGRESS' ? direction : undefined
}

const kinds: readonly string[] = ['pod', 'node', 'service'] satisfies readonly PeerKind[]

type PeerTexts = Pick<ObservedPeer, 'uid' | 'workload' | 'labels'> & {
  readonly kind: string | null
  readonly namespace: string | null
  readonly name: string | null
}

/** Returns a complete peer or null. An unknown peer kind gives null. */
function peerOf({ kind, namespace, name, uid, workload, labels }: PeerTexts): ObservedPeer | null {
  if (kind === null || !kinds.includes(kind)) return null
  return { kind: kind as PeerKind, namespace: namespace ?? '', name: name ?? '', uid, workload, labels }
}

const reasons: readonly string[] = ['started-after', 'start-unknown', 'ended-before', 'end-unknown']

function outcomeOf(row: JsonRow | undefined): PeerResolutionOutcome | null {
  const kind = stringField(row, 'kind')
  if (kind === 'resolved' || kind === 'never-held') return { kind }
  if (kind !== 'rejected') return null
  const [reason, nearest] = [stringField(row, 'reason') ?? '', objectField(row, 'nearest')]
  const nearestKind = stringField(nearest, 'kind') ?? 'pod'
  return {
    kind,
    reason: (reasons.includes(reason) ? reason : 'start-unknown') as RejectionReason,
    nearest: {
      kind: (kinds.includes(nearestKind) ? nearestKind : 'pod') as PeerKind,
      namespace: stringField(nearest, 'namespace') ?? '',
      name: stringField(nearest, 'name') ?? '',
    },
  }
}

/** Of the signals, a review needs only the one that tells a new connection from one that has stayed open. */
function lastHandshakeIn(signals: ReturnType<typeof objectField>): Pick<ObservedFlow, 'signals'> | undefined {
  return typeof signals?.openedAt === 'number' ? { signals: { openedAt: signals.openedAt } } : undefined
}
