/**
 * Each node's conntrack, NAT, affinity and reverse socket maps, which a path reads and updates. Mirrors
 * bpf/lib/conntrack.h and bpf/lib/nat.h, Cilium 1.16 to 1.19.
 */
import { getOrAdd } from '#base/get-or-add'
import { type Family, type Ip, printEndpoint, printIp } from '#base/ip'
import { compareText } from '#base/text'
import { printHex } from '#network/cilium/maps/struct-bytes'
import { type CiliumVersion, ciliumSupports } from '#objects/model/cilium-version'
import type { MapLookup, StateTableEntry } from '#objects/model/path'
import { type FlowPacket, isIcmp, isIcmpError, type NatAddress } from './packet'
import { ctKeyBytes, natKeyBytes } from './state-bytes'
import {
  type AffinityRow,
  type ConntrackTuple,
  type CtDirection,
  type CtRow,
  ctFlags,
  type NatRow,
  type SocketRow,
} from './state-rows'

export type CiliumNodeState = {
  readonly ct: Map<string, CtRow>
  readonly nat: Map<string, NatRow>
  readonly affinity: Map<string, AffinityRow>
  readonly sockets: Map<string, SocketRow>
  /** The kernel's masquerade entries, from the reply tuple to the original source. */
  readonly kernel: Map<string, NatAddress>
}

export type CiliumState = {
  readonly version: CiliumVersion
  readonly of: (node: string) => CiliumNodeState
  readonly rows: () => readonly StateTableEntry[]
  /** A snapshot that later writes do not affect. */
  readonly copy: () => CiliumState
}

export function createCiliumState(version: CiliumVersion, nodes = new Map<string, CiliumNodeState>()): CiliumState {
  return {
    version,
    of: (node) => {
      return getOrAdd(
        nodes,
        node,
        (): CiliumNodeState => ({
          ct: new Map(),
          nat: new Map(),
          affinity: new Map(),
          sockets: new Map(),
          kernel: new Map(),
        }),
      )
    },
    copy: () => createCiliumState(version, new Map([...nodes].map(([name, own]) => [name, copyNode(own)]))),
    rows: () =>
      [...nodes].sort(([a], [b]) => compareText(a, b)).flatMap(([node, state]) => rowsOf(node, state, version)),
  }
}

function copyNode({ ct, nat, affinity, sockets, kernel }: CiliumNodeState): CiliumNodeState {
  return {
    ct: new Map(ct),
    nat: new Map(nat),
    affinity: new Map(affinity),
    sockets: new Map(sockets),
    kernel: new Map(kernel),
  }
}

function rowsOf(
  node: string,
  { ct, nat, affinity, sockets, kernel }: CiliumNodeState,
  version: CiliumVersion,
): readonly StateTableEntry[] {
  const row = (table: string, text: string, key?: Uint8Array): StateTableEntry => ({
    node,
    table,
    row: text,
    ...(key !== undefined && { key: printHex(key) }),
    isNew: false,
  })
  return [
    ...[...ct.values()].map((one) => row(ctMapName(one), ctText(one), ctKeyBytes(one))),
    ...[...nat.values()].map((one) => row(natMapName(one.source.family), natText(one, version), natKeyBytes(one))),
    ...[...affinity.values()].map((one) => row(affinityMapName(one.client.family), affinityText(one))),
    ...[...sockets.values()].map((one) => row(socketMapName(one.family), socketText(one))),
    ...[...kernel].map(([key, { ip, port }]) =>
      row('nf_conntrack', `${key} back to ${printEndpoint(printIp(ip), port)}`),
    ),
  ]
}

export function ctMapName({
  protocol,
  source,
  isRelated = false,
}: ConntrackTuple & { readonly isRelated?: boolean }): string {
  const digit = source.family === 'ipv4' ? 4 : 6
  return protocol === 'TCP' && !isRelated ? `cilium_ct${digit}_global` : `cilium_ct_any${digit}_global`
}

export function natMapName(family: Family): string {
  return `cilium_snat_${family === 'ipv4' ? 'v4' : 'v6'}_external`
}

export function affinityMapName(family: Family): string {
  return `cilium_lb${family === 'ipv4' ? 4 : 6}_affinity`
}

export function socketMapName(family: Family): string {
  return `cilium_lb${family === 'ipv4' ? 4 : 6}_reverse_sk`
}

const flagNames: readonly (readonly [number, string])[] = [
  [ctFlags.rxClosing, 'RxClosing'],
  [ctFlags.txClosing, 'TxClosing'],
  [ctFlags.loopback, 'LBLoopback'],
  [ctFlags.seenNonSyn, 'SeenNonSyn'],
  [ctFlags.nodePort, 'NodePort'],
  [ctFlags.proxyRedirect, 'ProxyRedirect'],
  [ctFlags.dsr, 'DSR'],
  [ctFlags.fromL7, 'FromL7LB'],
  [ctFlags.fromTunnel, 'FromTunnel'],
]

/** Prints a tuple such as `TCP OUT 10.244.1.10:43210 -> 10.244.1.20:8080 service`. */
export function tupleText(tuple: ConntrackTuple & { readonly direction: CtDirection }): string {
  const { protocol, direction, source, sourcePort, destination, port } = tuple
  return `${protocol} ${direction} ${printEndpoint(printIp(source), sourcePort)} -> ${printEndpoint(printIp(destination), port)}`
}

function ctKey(row: CtRow): string {
  const tuple = tupleText(row)
  return `${row.isService ? tuple.replace(` ${row.direction} `, ' SVC ') : tuple}${row.isRelated ? ' related' : ''}`
}

/** Omits the lifetime and counters, which the model does not compute. */
function ctText(row: CtRow): string {
  const names = flagNames.filter(([flag]) => (row.flags & flag) !== 0).map(([, name]) => `${name} `)
  const parts = [
    ctKey(row),
    `Flags=0x${row.flags.toString(16).padStart(4, '0')} [ ${names.join('')}]`,
    `RevNAT=${row.revNat}`,
    `SourceSecurityID=${row.sourceIdentity}`,
    ...(row.backendId === undefined ? [] : [`BackendID=${row.backendId}`]),
    ...(row.nat === undefined ? [] : [`NatAddr=${printEndpoint(printIp(row.nat.ip), row.nat.port)}`]),
  ]
  return parts.join(' ')
}

function natText(row: NatRow, version: CiliumVersion): string {
  const need = ciliumSupports(version, 'natNeedsCtField') ? 'NeedsCT' : 'HostLocal'
  const what = row.direction === 'OUT' ? 'XLATE_SRC' : 'XLATE_DST'
  return `${tupleText(row)} ${what} ${printEndpoint(printIp(row.to.ip), row.to.port)} ${need}=${row.needsCt ? 1 : 0}`
}

function affinityText({ client, isSocket, revNat, backendId }: AffinityRow): string {
  return `${isSocket ? 'netns of ' : ''}${printIp(client)} RevNAT=${revNat} BackendID=${backendId}`
}

function socketText({ backend, frontend, revNat }: SocketRow): string {
  return `${backend} -> ${frontend} RevNAT=${revNat}`
}

export type CtResult = 'NEW' | 'ESTABLISHED' | 'REPLY' | 'RELATED'

export type CtLookup = { readonly result: CtResult; readonly row?: CtRow; readonly lookups: readonly MapLookup[] }

/** Looks up the reverse tuple first. A SYN on a closing entry starts a new connection. */
export function lookUpConntrack(
  { ct }: CiliumNodeState,
  packet: FlowPacket,
  direction: 'egress' | 'ingress',
): CtLookup {
  const isRelated = isIcmpError(packet)
  const own: CtDirection = direction === 'egress' ? 'OUT' : 'IN'
  const other: CtDirection = direction === 'egress' ? 'IN' : 'OUT'
  const forward = tupleOf(packet, isRelated)
  const backward = swapTuple(forward)
  // A connection's related entry has no ports, but keeps the direction flag.
  const related = { isRelated, isService: false }
  const reverse = ct.get(ctKey(blankRow(backward, other, related)))
  const request = [lookupOf({ ...backward, direction: other }, related, reverse)]
  if (reverse !== undefined) return { result: isRelated ? 'RELATED' : 'REPLY', row: reverse, lookups: request }
  const row = ct.get(ctKey(blankRow(forward, own, related)))
  const lookups = [...request, lookupOf({ ...forward, direction: own }, related, row)]
  if (row === undefined || isClosing(row)) return { result: 'NEW', lookups }
  return { result: isRelated ? 'RELATED' : 'ESTABLISHED', row, lookups }
}

/** Whether an outgoing packet is a reply to an incoming connection, or an error about one (ct_is_reply4). */
export function isReply({ ct }: CiliumNodeState, packet: FlowPacket): boolean {
  const isRelated = isIcmpError(packet)
  const came = swapTuple(tupleOf(packet, isRelated))
  return ct.has(ctKey(blankRow(came, 'IN', { isRelated, isService: false })))
}

function isClosing({ flags }: CtRow): boolean {
  return (flags & (ctFlags.rxClosing | ctFlags.txClosing)) !== 0
}

function tupleOf({ protocol, source, sourcePort, destination, port }: FlowPacket, isBare: boolean): ConntrackTuple {
  return { protocol, source, destination, sourcePort: isBare ? 0 : sourcePort, port: isBare ? 0 : port }
}

function swapTuple({ protocol, source, sourcePort, destination, port }: ConntrackTuple): ConntrackTuple {
  return { protocol, source: destination, sourcePort: port, destination: source, port: sourcePort }
}

type Kind = Pick<CtRow, 'isRelated' | 'isService'>

function blankRow(tuple: ConntrackTuple, direction: CtDirection, kind: Kind): CtRow {
  return { ...tuple, ...kind, direction, flags: 0, revNat: 0, sourceIdentity: 0 }
}

function lookupOf(
  tuple: ConntrackTuple & { readonly direction: CtDirection },
  kind: Kind,
  row: CtRow | undefined,
): MapLookup {
  const key = ctKey(blankRow(tuple, tuple.direction, kind))
  const map = ctMapName({ ...tuple, isRelated: kind.isRelated })
  return row === undefined ? { map, key } : { map, key, value: ctText(row).slice(ctKey(row).length + 1) }
}

/** Service entries are looked up only in the forward direction. */
export function lookUpService({ ct }: CiliumNodeState, packet: FlowPacket): { row?: CtRow; lookup: MapLookup } {
  const kind = { isRelated: false, isService: true }
  const tuple = tupleOf(packet, false)
  const row = ct.get(ctKey(blankRow(tuple, 'OUT', kind)))
  const lookup = lookupOf({ ...tuple, direction: 'OUT' }, kind, row)
  return row === undefined ? { lookup } : { row, lookup }
}

export type NewConntrackEntry = {
  readonly direction: CtDirection
  readonly isService?: boolean
  readonly flags?: number
  readonly revNat?: number
  readonly sourceIdentity: number
  readonly backendId?: number
  readonly nat?: NatAddress
}

/** Also creates a related entry, so that ICMP errors find the connection. */
export function createConntrackEntry({ ct }: CiliumNodeState, packet: FlowPacket, created: NewConntrackEntry): CtRow {
  const { isService = false, flags = 0, revNat = 0, ...rest } = created
  const isRelated = isIcmpError(packet)
  const row: CtRow = { ...tupleOf(packet, isRelated), isService, isRelated, flags, revNat, ...rest }
  ct.set(ctKey(row), row)
  if (!isService && !isIcmp(packet.protocol)) {
    const protocol = packet.source.family === 'ipv4' ? 'ICMP' : 'ICMPv6'
    const twin: CtRow = { ...row, protocol, sourcePort: 0, port: 0, isRelated: true }
    ct.set(ctKey(twin), twin)
  }
  return row
}

export function putConntrackEntry({ ct }: CiliumNodeState, row: CtRow): void {
  ct.set(ctKey(row), row)
}

export function natKey(row: ConntrackTuple & { readonly direction: CtDirection }): string {
  return tupleText(row)
}

export function putNatEntry({ nat }: CiliumNodeState, row: NatRow): void {
  nat.set(natKey(row), row)
}

export type NatLookupResult = { readonly row?: NatRow; readonly lookup: MapLookup }

export function lookUpNat({ nat }: CiliumNodeState, packet: FlowPacket, direction: CtDirection): NatLookupResult {
  const tuple = { ...tupleOf(packet, false), direction }
  const row = nat.get(natKey(tuple))
  const map = natMapName(packet.source.family)
  const key = natKey(tuple)
  if (row === undefined) return { lookup: { map, key } }
  const what = direction === 'OUT' ? 'XLATE_SRC' : 'XLATE_DST'
  return { row, lookup: { map, key, value: `${what} ${printEndpoint(printIp(row.to.ip), row.to.port)}` } }
}

export function affinityKey(client: Ip, revNat: number, isSocket: boolean): string {
  return `${isSocket ? 'netns ' : ''}${printIp(client)} ${revNat}`
}

/** The OUT entry that NodePort handling created for the connection to the backend. */
export function nodePortRow({ ct }: CiliumNodeState, packet: FlowPacket): CtRow | undefined {
  const row = ct.get(ctKey(blankRow(tupleOf(packet, false), 'OUT', { isRelated: false, isService: false })))
  return row !== undefined && (row.flags & (ctFlags.nodePort | ctFlags.dsr)) !== 0 ? row : undefined
}

export function describeConntrackEntry({ result }: CtLookup): string {
  switch (result) {
    case 'NEW':
      return 'no conntrack entry matches in either direction'
    case 'ESTABLISHED':
      return 'the connection is known; policy still applies, so a policy change can end it'
    case 'REPLY':
      return 'it is a reply on a known connection: policy is skipped'
    case 'RELATED':
      return 'it is an error about a known connection: policy is skipped'
    default:
      return result satisfies never
  }
}

/** The key of a reply: `tcp 8.8.8.8:443 -> 192.168.1.10:43210`. */
export function kernelConntrackKey({ protocol, source, sourcePort, destination, port }: FlowPacket): string {
  return `${protocol.toLowerCase()} ${printEndpoint(printIp(source), sourcePort)} -> ${printEndpoint(printIp(destination), port)}`
}
