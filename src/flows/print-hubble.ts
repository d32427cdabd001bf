/** Converts a computed path to the events that Hubble would report: policy verdicts, trace points and the drop. */

import { parseEndpoint, printIp } from '#base/ip'
import { withoutUndefined } from '#base/without-undefined'
import type { OneWayPath, PacketPath, PathPacket, PathStep } from '#objects/model/path'
import { hubbleDropName } from './hubble-drop-names'
import { icmpSummary } from './icmp-summary'

/** The owner of an address, in the form of flow.proto's Endpoint. */
export type HubbleEndpointJson = {
  readonly ID?: number
  readonly identity?: number
  readonly cluster_name?: string
  readonly namespace?: string
  readonly labels?: readonly string[]
  readonly pod_name?: string
  readonly workloads?: readonly { readonly name: string; readonly kind: string }[]
}

export type HubbleNaming = {
  /** `node` is the observing node, and is absent outside the cluster. */
  readonly describe: (address: string, node: string | undefined) => HubbleEndpointJson
  /** The time in RFC 3339 format. */
  readonly time: string
}

export type HubbleRow = {
  readonly flow: Readonly<Record<string, unknown>>
  readonly node_name?: string
  readonly time: string
}

/** Returns request events, then reply events. Zero values are omitted, as in protobuf JSON. */
export function hubbleRows({ request, reply }: PacketPath, naming: HubbleNaming): readonly HubbleRow[] {
  return [
    ...legRows(request, { naming, isReply: false }),
    ...(reply === undefined ? [] : legRows(reply, { naming, isReply: true })),
  ]
}

export function printHubbleRows(rows: readonly HubbleRow[]): string {
  return rows.map((row) => `${JSON.stringify(row)}\n`).join('')
}

type Setting = { readonly naming: HubbleNaming; readonly isReply: boolean }

type Seen = {
  readonly verdict: string
  readonly event: { readonly type: number; readonly sub_type?: number }
  readonly direction: 'INGRESS' | 'EGRESS' | 'TRAFFIC_DIRECTION_UNKNOWN'
  readonly point?: string
  readonly type?: 'SOCK'
  readonly more?: Readonly<Record<string, unknown>>
}

function legRows(leg: OneWayPath, setting: Setting): readonly HubbleRow[] {
  return leg.steps.flatMap((step, at) => {
    const isLast = at === leg.steps.length - 1
    const seen = [
      ...policySeen(leg, step, leg.steps[at + 1]),
      ...traceSeen(step, setting.isReply),
      ...(isLast ? dropSeen(leg, step) : []),
    ]
    return seen.map((one) => rowOf(step, one, setting))
  })
}

/** The trace event subtypes from pkg/monitor/api. */
const points: Readonly<Record<string, number>> = {
  TO_ENDPOINT: 0,
  TO_PROXY: 1,
  TO_HOST: 2,
  TO_STACK: 3,
  TO_OVERLAY: 4,
  FROM_ENDPOINT: 5,
  FROM_PROXY: 6,
  FROM_HOST: 7,
  FROM_STACK: 8,
  FROM_OVERLAY: 9,
  FROM_NETWORK: 10,
  TO_NETWORK: 11,
}

function traceSeen(step: PathStep, isReply: boolean): readonly Seen[] {
  const isSocket = step.at.hook.startsWith('cgroup/')
  if (isSocket && (step.changes ?? []).length > 0) {
    const more = { sock_xlate_point: 'SOCK_XLATE_POINT_POST_DIRECTION_FWD' }
    return [{ verdict: 'TRANSLATED', event: { type: 7 }, direction: 'EGRESS', type: 'SOCK', more }]
  }
  const point = pointOf(step)
  if (point === undefined) return []
  const sub = points[point] ?? 0
  return [
    {
      verdict: point === 'TO_PROXY' ? 'REDIRECTED' : 'FORWARDED',
      event: { type: 4, ...(sub !== 0 && { sub_type: sub }) },
      direction: directionAt(step, point, isReply),
      point,
      ...(point === 'TO_PROXY' && { more: proxyPort(step) }),
    },
  ]
}

/**
 * Mirrors decodeTrafficDirection in pkg/hubble/parser/threefour. The direction is known only where a program reports its
 * conntrack result, and is reversed for replies.
 */
function directionAt({ at }: PathStep, point: string, isReply: boolean): Seen['direction'] {
  if (!isReasonKnown(point)) return 'TRAFFIC_DIRECTION_UNKNOWN'
  const isReceiver = point === 'TO_ENDPOINT' || at.program === 'cil_lxc_policy'
  if (!isReceiver && at.program !== undefined && at.program !== 'cil_from_container') return 'TRAFFIC_DIRECTION_UNKNOWN'
  return isReceiver !== isReply ? 'INGRESS' : 'EGRESS'
}

function isReasonKnown(point: string | undefined): boolean {
  return point?.startsWith('TO_') === true
}

/** A connection's first packet gets a policy verdict event at each end that evaluates policy. */
function policySeen(leg: OneWayPath, step: PathStep, next: PathStep | undefined): readonly Seen[] {
  const direction = policyDirection(step)
  if (direction === undefined) return []
  const isRefused = step.policy?.decision === 'denied' || step.policy?.decision === 'unknown'
  const drop = isRefused ? leg.drop : undefined
  const isDenied = drop !== undefined || (isRefused && leg.verdict.kind === 'denied')
  if (isRefused && !isDenied) return []
  const isRedirected = next !== undefined && pointOf(next) === 'TO_PROXY'
  const verdict = isDenied
    ? 'DROPPED'
    : isRedirected
      ? 'REDIRECTED'
      : step.policy?.decision === 'audit'
        ? 'AUDIT'
        : 'FORWARDED'
  const number = drop?.number ?? 133
  return [
    {
      verdict,
      event: { type: 5 },
      direction,
      more: {
        policy_match_type: isDenied && number === 133 ? undefined : matchType(step),
        ...(isDenied && { drop_reason: number, drop_reason_desc: hubbleDropName(number) }),
        ...(isRedirected && proxyPort(next)),
      },
    },
  ]
}

/**
 * The match type of the deciding entry, numbered as in bpf/lib/policy.h. The longer match wins, then the one with a
 * specific identity.
 */
function matchType({ lookups = [] }: PathStep): number | undefined {
  const rows = lookups.flatMap(({ map, value }) => {
    const [, identity, port] = (/_policy_/.test(map) && /^(?:Ingress|Egress): (\d+) (\S+) /.exec(value ?? '')) || []
    if (identity === undefined || port === undefined) return []
    return [{ hasIdentity: identity !== '0', length: /^\d/.test(port) ? 2 : port === 'ANY' ? 0 : 1 }]
  })
  const [first, second] = rows
  const row = first !== undefined && second !== undefined && second.length > first.length ? second : first
  if (row === undefined) return undefined
  const [any = 0, protocol = 0, exact = 0] = row.hasIdentity ? [1, 5, 2] : [4, 6, 3]
  return row.length === 2 ? exact : row.length === 1 ? protocol : any
}

/** Hubble reports a rejection as a drop too. A policy drop on a kube-proxy node has no drop code of its own. */
function dropSeen({ verdict, drop, steps }: OneWayPath, step: PathStep): readonly Seen[] {
  if (verdict.kind === 'allowed' || verdict.kind === 'unknown') return []
  const number = drop?.number ?? (verdict.kind === 'denied' ? 133 : undefined)
  const request = steps.findLast((one) => policyDirection(one) !== undefined)
  const direction =
    (request === undefined ? undefined : policyDirection(request)) ??
    (step.at.program === 'cil_from_container' ? 'EGRESS' : 'TRAFFIC_DIRECTION_UNKNOWN')
  return [
    {
      verdict: 'DROPPED',
      event: { type: 1, ...(number !== undefined && { sub_type: number }) },
      direction,
      more: number === undefined ? {} : { drop_reason: number, drop_reason_desc: hubbleDropName(number) },
    },
  ]
}

function rowOf(step: PathStep, seen: Seen, { naming, isReply }: Setting): HubbleRow {
  const { packet, at } = step
  const [source, destination] = [packet.source, packet.destination].map(endOf)
  const { describe, time } = naming
  const flow = {
    time,
    verdict: seen.verdict,
    IP: {
      source: source?.ip,
      destination: destination?.ip,
      ipVersion: packet.source.includes('[') || /^[^.]*:[^.]*$/.test(source?.ip ?? '') ? 'IPv6' : 'IPv4',
    },
    l4: layer4(step, isReply),
    source: describe(source?.ip ?? '', at.node),
    destination: describe(destination?.ip ?? '', at.node),
    Type: seen.type ?? 'L3_L4',
    node_name: at.node,
    event_type: seen.event,
    traffic_direction: seen.direction,
    trace_observation_point: seen.point,
    // `is_reply` is unknown for drops and before the conntrack lookup.
    ...((seen.event.type === 5 || isReasonKnown(seen.point)) && { is_reply: isReply }),
    ...seen.more,
    Summary: summaryOf(packet, isReply),
  }
  return { flow: withoutUndefined(flow), ...(at.node !== undefined && { node_name: at.node }), time }
}

function endOf(text: string): { readonly ip: string; readonly port?: number } | undefined {
  const end = parseEndpoint(text)
  return end === undefined ? undefined : { ip: printIp(end.ip), ...(end.port !== undefined && { port: end.port }) }
}

type Icmp = { readonly name: 'ICMPv4' | 'ICMPv6'; readonly type: number; readonly code: number }

/** An ICMP message of type 3 without a code is assumed to be "fragmentation needed". */
function icmpOf({ protocol: text, icmp }: PathPacket, isReply: boolean): Icmp {
  const [protocol = ''] = text.split(' ')
  const type = icmp?.type ?? echoType(protocol, isReply)
  const code = icmp?.code ?? (protocol === 'ICMP' && type === 3 ? 4 : 0)
  return { name: protocol === 'ICMP' ? 'ICMPv4' : 'ICMPv6', type, code }
}

function layer4({ packet }: PathStep, isReply: boolean): Readonly<Record<string, unknown>> {
  const [protocol = ''] = packet.protocol.split(' ')
  if (protocol.startsWith('ICMP')) {
    const { name, type, code } = icmpOf(packet, isReply)
    return { [name]: { ...(type !== 0 && { type }), ...(code !== 0 && { code }) } }
  }
  const ports = {
    source_port: endOf(packet.source)?.port,
    destination_port: endOf(packet.destination)?.port,
  }
  if (protocol !== 'TCP') return { [protocol]: ports }
  return { TCP: { ...ports, flags: isReply ? { SYN: true, ACK: true } : { SYN: true } } }
}

function echoType(protocol: string, isReply: boolean): number {
  if (protocol === 'ICMP') return isReply ? 0 : 8
  return isReply ? 129 : 128
}

function summaryOf(packet: PathPacket, isReply: boolean): string {
  const { protocol } = packet
  if (protocol === 'TCP') return isReply ? 'TCP Flags: SYN, ACK' : 'TCP Flags: SYN'
  if (!protocol.startsWith('ICMP')) return protocol
  const { name, ...kind } = icmpOf(packet, isReply)
  return icmpSummary(name, kind)
}

function pointOf({ point }: PathStep): string | undefined {
  return point?.replace('-', '_').toUpperCase()
}

function policyDirection({ policy }: PathStep): 'INGRESS' | 'EGRESS' | undefined {
  return policy && (policy.direction === 'ingress' ? 'INGRESS' : 'EGRESS')
}

function proxyPort(step: PathStep): Readonly<Record<string, unknown>> {
  return step.proxyPort === undefined ? {} : { proxy_port: step.proxyPort }
}
