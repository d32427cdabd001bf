/**
 * Parses conntrack and NAT entries from `cilium-dbg bpf ct|nat list` (text or JSON) or from a saved path. Mirrors
 * pkg/maps/ctmap and pkg/maps/nat, Cilium 1.16 to 1.19.
 */

import type { Finding } from '#base/finding'
import { type Ip, parseEndpoint, parseIp } from '#base/ip'
import { isRecord, parseJsonOrUndefined } from '#base/json'
import { pluralize } from '#base/text'
import type { RawRow } from '#network/cilium/maps/parse/decode-raw'
import { parseRawJson, parseRawText } from '#network/cilium/maps/parse/raw-rows'
import type { PathProtocol } from '#objects/model/path'
import { pathFinding } from './findings'
import { readCtBytes, readNatBytes, stateMapOf } from './state-bytes'
import type { CtRow, NatRow } from './state-rows'
import { affinityKey, type CiliumNodeState, type CiliumState, putConntrackEntry, putNatEntry } from './state-tables'

export type CiliumStateDump = { readonly node?: string; readonly file: string; readonly text: string }

/** Entries that name no node belong to the node `usual`. */
export function readCiliumState(
  state: CiliumState,
  texts: readonly CiliumStateDump[],
  usual: string,
): readonly Finding[] {
  return texts.flatMap(({ node, file, text }) =>
    readText(state, { node: node ?? usual, isReported: node !== undefined, file, text }),
  )
}

type QueryInput = { readonly node: string; readonly isReported: boolean; readonly file: string; readonly text: string }

function readText(state: CiliumState, { node, isReported, file, text }: QueryInput): readonly Finding[] {
  const findings: Finding[] = []
  const parsed = /^\s*[[{]/.test(text) ? parseJsonOrUndefined(text) : undefined
  const raw = parsed === undefined ? parseRawText(file, text)?.rows : parseRawJson(file, parsed)
  const rows: readonly JsonRow[] =
    raw?.map((row) => ({ node, row })) ??
    (parsed === undefined ? text.split('\n').map((line) => ({ node, row: line })) : rowsOfJson(parsed, node))
  let bad = 0
  let good = 0
  let isUsual = false
  for (const row of rows) {
    if (typeof row.row === 'string' && row.row.trim() === '') continue
    const own = row.isOwn === true
    const of = state.of(row.node)
    const isRead =
      typeof row.row === 'string'
        ? readLine(of, row.row)
        : isRawRow(row.row)
          ? readBytes(of, file, row.row)
          : readRecord(of, row.row)
    if (isRead) good++
    if (!isRead) bad++
    else if (!own && !isReported) isUsual = true
  }
  if (bad > 0) {
    const message = `${pluralize(bad, 'entry', 'entries')} cannot be parsed, and ${bad === 1 ? 'is' : 'are'} skipped`
    findings.push(pathFinding(good === 0 ? 'path.state-foreign' : 'path.state-unread', { message, origin: { file } }))
  }
  if (isUsual) {
    const message = `the file names no node, so its entries are assumed to be from ${node}`
    findings.push(pathFinding('path.state-node', { message, origin: { file }, hint: `use --state NODE=${file}` }))
  }
  return findings
}

function isRawRow(row: unknown): row is RawRow {
  return isRecord(row) && row.key instanceof Uint8Array
}

/** Reads an entry in bpftool's raw format. */
function readBytes(state: CiliumNodeState, file: string, row: RawRow): boolean {
  const kind = stateMapOf(file, row)
  const ct = kind === 'ct' ? readCtBytes(row) : undefined
  const nat = kind === 'nat' ? readNatBytes(row) : undefined
  if (ct !== undefined) putConntrackEntry(state, ct)
  if (nat !== undefined) putNatEntry(state, nat)
  return (ct ?? nat) !== undefined
}

type JsonRow = { readonly node: string; readonly row: unknown; readonly isOwn?: boolean }

/** Accepts a list of keys and values, or a saved path with its state. */
function rowsOfJson(parsed: unknown, node: string): readonly JsonRow[] {
  if (Array.isArray(parsed)) return parsed.map((row: unknown) => ({ node, row }))
  const after = isRecord(parsed) ? parsed.after : undefined
  if (!Array.isArray(after)) return [{ node, row: parsed }]
  return after.map((one: unknown): JsonRow => {
    if (!isRecord(one) || typeof one.row !== 'string' || typeof one.node !== 'string') return { node, row: one }
    return { node: one.node, row: one.row, isOwn: true }
  })
}

const protocols: Readonly<Record<string, PathProtocol>> = {
  TCP: 'TCP',
  UDP: 'UDP',
  SCTP: 'SCTP',
  ICMP: 'ICMP',
  ICMPv6: 'ICMPv6',
  ICMPV6: 'ICMPv6',
}

type Tuple = Pick<CtRow, 'protocol' | 'direction' | 'source' | 'sourcePort' | 'destination' | 'port'>

/** Parses a line such as `TCP OUT 10.244.1.10:43210 -> 10.244.1.20:8080 …`. */
function readLine(state: CiliumNodeState, line: string): boolean {
  const text = line.trim()
  const [, name = '', kind, from = '', to = '', rest = ''] =
    /^(\S+) (OUT|IN|SVC) (\S+) -> (\S+)\s*(.*)$/.exec(text) ?? []
  const protocol = protocols[name]
  const direction = kind === 'SVC' ? 'OUT' : kind
  const [source, destination] = [endpointOf(from), endpointOf(to)]
  if (protocol === undefined || (direction !== 'OUT' && direction !== 'IN')) return readOther(state, text)
  if (source === undefined || destination === undefined) return false
  const tuple = {
    protocol,
    direction,
    source: source.ip,
    sourcePort: source.port,
    destination: destination.ip,
    port: destination.port,
  } as const
  const [, target] = /XLATE_(?:SRC|DST) (\S+)/.exec(rest) ?? []
  if (target !== undefined) return readNat(state, tuple, { target, rest })
  // A truncated line could be mistaken for another connection.
  if (!rest.includes('Flags=0x')) return false
  putConntrackEntry(state, ctOf(tuple, rest, kind === 'SVC'))
  return true
}

function endpointOf(text: string): { readonly ip: Ip; readonly port: number } | undefined {
  const endpoint = parseEndpoint(text)
  if (endpoint?.port !== undefined) return { ip: endpoint.ip, port: endpoint.port }
  // Before 1.18, dumps print IPv6 addresses without brackets.
  const [, ip = '', port = ''] = /^(.*):(\d+)$/.exec(text) ?? []
  const bare = parseIp(ip)
  return bare === undefined ? undefined : { ip: bare, port: Number(port) }
}

function readNat(
  state: CiliumNodeState,
  tuple: Tuple,
  { target, rest }: { readonly target: string; readonly rest: string },
): boolean {
  const to = endpointOf(target)
  if (to === undefined) return false
  const row: NatRow = { ...tuple, to, needsCt: /(?:NeedsCT|HostLocal)=1/.test(rest) }
  putNatEntry(state, row)
  return true
}

function ctOf(tuple: Tuple, rest: string, isSvc: boolean): CtRow {
  const number = (name: string): number => Number(new RegExp(`${name}=(\\d+)`).exec(rest)?.[1] ?? 0)
  const nat = endpointOf(/NatAddr=(\S+)/.exec(rest)?.[1] ?? '')
  // Cilium before 1.16 and saved paths write `OUT … service`.
  const isService = isSvc || /(?:^|\s)service\s/.test(` ${rest} `)
  return {
    ...tuple,
    isService,
    isRelated: /(?:^|\s)related\s/.test(` ${rest} `),
    flags: Number.parseInt(/Flags=0x([0-9a-fA-F]+)/.exec(rest)?.[1] ?? '0', 16),
    revNat: number('RevNAT'),
    sourceIdentity: number('SourceSecurityID'),
    ...(isService && { backendId: number('BackendID') }),
    ...(nat !== undefined && { nat }),
  }
}

/** Reads the affinity, socket and kernel conntrack entries of a saved path. */
function readOther(state: CiliumNodeState, text: string): boolean {
  const affinity = /^(netns of )?(\S+) RevNAT=(\d+) BackendID=(\d+)$/.exec(text)
  const client = affinity === null ? undefined : parseIp(affinity[2] ?? '')
  if (affinity !== null && client !== undefined) {
    const isSocket = affinity[1] !== undefined
    const [revNat, backendId] = [Number(affinity[3]), Number(affinity[4])]
    state.affinity.set(affinityKey(client, revNat, isSocket), { client, isSocket, revNat, backendId })
    return true
  }
  const kernel = /^(\S+ \S+ -> \S+) back to (\S+)$/.exec(text)
  const back = endpointOf(kernel?.[2] ?? '')
  if (kernel !== null && back !== undefined) {
    state.kernel.set(kernel[1] ?? '', back)
    return true
  }
  const socket = /^(\S+) -> (\S+) RevNAT=(\d+)$/.exec(text)
  const backend = endpointOf(socket?.[1] ?? '')
  if (socket === null || backend === undefined) return false
  const [own = '', frontend = ''] = [socket[1], socket[2]]
  state.sockets.set(`${own} ${frontend}`, {
    backend: own,
    frontend,
    family: backend.ip.family,
    revNat: Number(socket[3]),
  })
  return true
}

const names: Readonly<Record<number, PathProtocol>> = { 6: 'TCP', 17: 'UDP', 132: 'SCTP', 1: 'ICMP', 58: 'ICMPv6' }

/** JSON dumps are raw: ports and RevNAT are in network byte order, and conntrack addresses are swapped (cilium/cilium#5848). */
function readRecord(state: CiliumNodeState, row: unknown): boolean {
  const key = isRecord(row) ? unwrap(row.Key) : undefined
  const value = isRecord(row) ? unwrap(row.Value) : undefined
  if (key === undefined || value === undefined) return false
  const protocol = names[numberOf(key.NextHeader)]
  const flags = numberOf(key.Flags)
  const [daddr, saddr] = [ipOf(key.DestAddr), ipOf(key.SourceAddr)]
  if (protocol === undefined || daddr === undefined || saddr === undefined) return false
  const direction = (flags & 1) === 0 ? 'OUT' : 'IN'
  const ports = { sourcePort: swapped(numberOf(key.SourcePort)), port: swapped(numberOf(key.DestPort)) }
  const to = ipOf(value.Addr)
  if (to !== undefined && value.Port !== undefined) {
    const tuple = { protocol, direction, source: saddr, destination: daddr, ...ports } as const
    putNatEntry(state, {
      ...tuple,
      to: { ip: to, port: swapped(numberOf(value.Port)) },
      needsCt: numberOf(value.NeedsCT ?? value.HostLocal) === 1,
    })
    return true
  }
  const isService = (flags & 4) !== 0
  putConntrackEntry(state, {
    protocol,
    direction,
    source: daddr,
    destination: saddr,
    ...ports,
    isService,
    isRelated: (flags & 2) !== 0,
    flags: numberOf(value.Flags),
    revNat: swapped(numberOf(value.RevNAT)),
    sourceIdentity: numberOf(value.SourceSecurityID),
    ...(isService && { backendId: backendOf(value) }),
  })
  return true
}

function backendOf({ BackendID, Union0 }: Readonly<Record<string, unknown>>): number {
  return numberOf(Array.isArray(Union0) ? Union0[1] : BackendID)
}

/** The keys of global maps are nested under the name of their tuple type. */
function unwrap(value: unknown): Readonly<Record<string, unknown>> | undefined {
  if (!isRecord(value)) return undefined
  const inner = value.TupleKey4Global ?? value.TupleKey6Global ?? value.TupleKey4 ?? value.TupleKey6
  return isRecord(inner) ? (unwrap(inner) ?? inner) : value
}

function numberOf(value: unknown): number {
  return typeof value === 'number' ? value : Number(value ?? 0) || 0
}

function swapped(value: number): number {
  return ((value & 0xff) << 8) | ((value >>> 8) & 0xff)
}

/** Accepts an address as text, a list of bytes or base64. */
function ipOf(raw: unknown): Ip | undefined {
  if (typeof raw === 'string' && !/^[A-Za-z0-9+/]{6}==$|^[A-Za-z0-9+/]{22}==$/.test(raw)) return parseIp(raw)
  const value = typeof raw === 'string' ? bytesOf(raw) : raw
  if (!Array.isArray(value) || !value.every((byte) => typeof byte === 'number')) return undefined
  const bytes = value as readonly number[]
  if (bytes.length !== 4 && bytes.length !== 16) return undefined
  const words = Array.from({ length: bytes.length / 4 }, (_, word) =>
    [0, 1, 2, 3].reduce((sum, index) => sum * 256 + (bytes[word * 4 + index] ?? 0), 0),
  )
  return { family: bytes.length === 4 ? 'ipv4' : 'ipv6', words }
}

const digits = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/'

function bytesOf(base64: string): readonly number[] {
  const bits = [...base64.replaceAll('=', '')].map((digit) => digits.indexOf(digit))
  const count = Math.floor((bits.length * 6) / 8)
  return Array.from({ length: count }, (_, index) => {
    const at = Math.floor((index * 8) / 6)
    const shift = (index * 8) % 6
    const pair = ((bits[at] ?? 0) << 6) | (bits[at + 1] ?? 0)
    return (pair >>> (4 - shift)) & 0xff
  })
}
