/** Flows as `hubble observe -o json` prints them (flow/flow.proto of Cilium 1.18), with or without the wrapping `{"flow": …}`. */

import type { PeerOutcome } from '../flow'
import { podLabels, podOfIdentity } from '../identity-labels'
import type { Workload } from '../ip-owner'
import type { ObservedFlow, ObservedPeer, PeerEntity } from '../observed-flow'
import { hasBadVerdict, knownVerdict, replyOf } from '../recorded-flow-hubble'
import {
  dnsDetail,
  instantIn,
  lacks,
  portIn,
  protocolOf,
  type Row,
  type RowReading,
  reportMissingPort,
  rowIn,
  skipRow,
  textIn,
} from './row'

const otherEntries = ['lost_events', 'node_status', 'agent_event', 'debug_event']

export function isHubbleRow(row: Row): boolean {
  if (rowIn(row, 'flow') !== undefined || otherEntries.some((name) => name in row)) return true
  return 'verdict' in row && (rowIn(row, 'source') !== undefined || rowIn(row, 'IP') !== undefined)
}

type End = {
  readonly row: Row | undefined
  readonly address: string | null
  readonly port: number | null
  readonly namespace: string | null
  readonly name: string | null
  readonly labels: readonly string[]
}

/** Only what a pod sent or received first tells of a connection: replies and parts of requests are passed over. */
export function readHubbleRow(entry: Row, reading: RowReading): ObservedFlow | undefined {
  const flow = rowIn(entry, 'flow') ?? entry
  const time = instantIn(flow, 'time') ?? instantIn(entry, 'time')
  const decision = decisions[textIn(flow, 'verdict') ?? '']
  const direction = directionOf(flow)
  if (flow === entry && !('verdict' in flow)) return skipRow(reading)
  if (hasBadVerdict(flow)) return lacks(knownVerdict, reading)
  if (replyOf(flow).isReply === true || flow.Type === 'L7' || flow.Type === 'SOCK' || decision === undefined)
    return skipRow(reading)
  if (time === undefined) return lacks('its time', reading)
  if (direction === undefined) return skipRow(reading)
  const [protocol, ports] = layer4(flow)
  const source = endOf(flow, { side: 'source', port: portIn(ports, 'source_port', reading) })
  const target = endOf(flow, { side: 'destination', port: portIn(ports, 'destination_port', reading) })
  const [own, peer] = direction === 'EGRESS' ? [source, target] : [target, source]
  // Policies hold for pods, and so does what is generated of flows.
  if (own.name === null) return skipRow(reading)
  const observed: ObservedFlow = {
    firstSeen: time,
    lastSeen: time,
    hits: 1,
    pod: {
      namespace: own.namespace,
      name: own.name,
      uid: textIn(own.row, 'pod_uid'),
      address: own.address,
      workload: workloadIn(own.row),
      labels: podLabels(own.labels),
    },
    direction,
    protocol: protocolOf(protocol, reading),
    ownPort: own.port,
    peerAddress: peer.address,
    peerPort: peer.port,
    decision,
    ...peerOf(peer),
    ...(direction === 'EGRESS' && Array.isArray(flow.destination_names) && dnsDetail(flow.destination_names[0])),
  }
  reportMissingPort(direction === 'INGRESS' ? own.port : peer.port, observed.protocol, reading)
  return observed
}

/** Verdicts of the datapath. What only traces a packet decides nothing. */
const decisions: Readonly<Record<string, string>> = {
  FORWARDED: 'ALLOW',
  REDIRECTED: 'ALLOW',
  AUDIT: 'AUDIT',
  DROPPED: 'DROP',
  ERROR: 'DROP',
}

/**
 * The direction at the pod where the flow was observed. A trace event can carry the direction of the other end, but only
 * endpoints on the observing node have an `ID`.
 */
function directionOf(flow: Row): 'INGRESS' | 'EGRESS' | undefined {
  const text = textIn(flow, 'traffic_direction')
  if (text !== 'INGRESS' && text !== 'EGRESS') return undefined
  const [isSourceLocal, isTargetLocal] = ['source', 'destination'].map((side) => Number(rowIn(flow, side)?.ID) > 0)
  if (textIn(flow, 'trace_observation_point') === null || isSourceLocal === isTargetLocal) return text
  return isSourceLocal ? 'EGRESS' : 'INGRESS'
}

function layer4(flow: Row): readonly [string, Row] {
  const l4 = rowIn(flow, 'l4') ?? {}
  const [name = 'none'] = Object.keys(l4)
  return [name.toUpperCase() === 'ICMPV4' ? 'ICMP' : name, rowIn(l4, name) ?? {}]
}

type Side = { readonly side: 'source' | 'destination'; readonly port: number | null }

function endOf(flow: Row, { side, port }: Side): End {
  const row = rowIn(flow, side)
  const listed = Array.isArray(row?.labels) ? row.labels : []
  return {
    row,
    address: textIn(rowIn(flow, 'IP'), side),
    port,
    namespace: textIn(row, 'namespace'),
    name: textIn(row, 'pod_name'),
    labels: listed.filter((label): label is string => typeof label === 'string'),
  }
}

function workloadIn(row: Row | undefined): Workload | null {
  const [first] = Array.isArray(row?.workloads) ? row.workloads : []
  const workload = typeof first === 'object' && first !== null ? (first as Row) : undefined
  const [kind, name] = [textIn(workload, 'kind'), textIn(workload, 'name')]
  return kind === null || name === null ? null : { kind, name }
}

const neverHeld: PeerOutcome = { kind: 'never-held' }
const resolved: PeerOutcome = { kind: 'resolved' }

/** Only what Cilium calls the world is known to be nobody's here. */
function peerOf(end: End): { readonly peer: ObservedPeer | null; readonly outcome: PeerOutcome | null } {
  const entity = entityOf(end.labels)
  const uid = textIn(end.row, 'pod_uid')
  const workload = workloadIn(end.row)
  const [namespace, name] = [end.namespace ?? '', end.name ?? '']
  if (entity !== undefined) {
    return { peer: { kind: 'node', namespace, name, uid, workload, labels: null, entity }, outcome: resolved }
  }
  if (end.name === null) {
    const pod = podOfIdentity(end.labels)
    if (pod !== undefined) {
      const identity = `identity-${Number(end.row?.identity ?? 0)}`
      return { peer: { kind: 'pod', ...pod, name: identity, isUnnamed: true, uid, workload }, outcome: resolved }
    }
    const isWorld = end.labels.some((label) => label.startsWith('reserved:world'))
    return { peer: null, outcome: isWorld ? neverHeld : null }
  }
  return { peer: { kind: 'pod', namespace, name, uid, workload, labels: podLabels(end.labels) }, outcome: resolved }
}

function entityOf(labels: readonly string[]): PeerEntity | undefined {
  const names: readonly PeerEntity[] = ['kube-apiserver', 'host', 'remote-node']
  return names.find((name) => labels.includes(`reserved:${name}`))
}
