/** Looks up connections in conntrack by netlink. Lookups, unlike events, cannot overflow and need no sysctl. */
import { closeSync } from 'node:fs'
import { captureKeyLayout } from '#agent/capture-program/capture-maps'
import { type PackedTuple, readIpText, tupleByte, tuplePort, tupleProtocol } from '#agent/capture-program/tuple'
import { kernelFailure } from '../bpf/bpf-sys'
import type { Native } from '../native'
import {
  findAttribute,
  findNestedAttribute,
  netlinkAttribute,
  netlinkErrorType,
  netlinkMessage,
} from '../netlink/netlink-message'
import {
  attributesStart,
  dumpFlags,
  type EntryTuple,
  entryAttributes,
  type FamilyFields,
  getEntry,
  ipv4Fields,
  ipv6Fields,
  netlinkNetfilter,
  parseEntryTuple,
  transportAttributes,
  tupleAttributes,
} from './conntrack-entry'

export type AddressAndPort = { readonly address: string; readonly port: number }

export type ConntrackEntry = {
  readonly isOpenedByPod: boolean
  /** The client's address before SNAT, for a connection to the pod. */
  readonly client: string | undefined
  /** The destination before and after DNAT. */
  readonly dnat: { readonly service: AddressAndPort; readonly backend: AddressAndPort } | undefined
}

export type ConntrackResult = ConntrackEntry | 'absent' | 'failed'

export type Conntrack = {
  /** One result per tuple, in order. A pod's packets match either the original or the reply direction of an entry. */
  readonly lookUp: (tuples: readonly PackedTuple[]) => readonly ConntrackResult[]
  readonly close: () => void
}

const zoneBytes = 8
const zoneRefreshMs = 10_000
const enoent = 2
/** The responses to one batch must fit the socket's default receive buffer. */
const batchSize = 32
const responseBytes = 4096

const ipv4 = describeFamily(ipv4Fields)
const ipv6 = describeFamily(ipv6Fields)

type Lookups = {
  readonly tuples: readonly PackedTuple[]
  readonly results: ConntrackResult[]
  /** Maps a pair of source and destination ports to the index of a tuple that has them. */
  readonly byPorts: ReadonlyMap<number, number>
}

export function openConntrack(native: Native): Conntrack {
  const socket = native.netlinkSocket(0, netlinkNetfilter)
  if (typeof socket === 'number') throw kernelFailure(-socket, 'opening a conntrack netlink socket')
  const requests = Buffer.alloc(batchSize * (ipv6.template.length + zoneBytes))
  const slots = Array.from({ length: batchSize }, () => {
    const response = Buffer.alloc(responseBytes)
    return { response, view: new DataView(response.buffer, response.byteOffset) }
  })
  const receiveBatch = socket.batchReceiver(slots.map(({ response }) => response))

  const receive = (lookups: Lookups, expected: number): void => {
    // The kernel has answered by the time that send returns. ENOBUFS is reported once, before the responses that fit the
    // buffer.
    for (let [received, tries] = [0, 0]; received < expected && tries < 3; tries++) {
      const count = receiveBatch()
      if (count === 0) return
      for (let at = 0; at < count; at++) takeResponse(lookups, slots[at] as ResponseSlot)
      received += Math.max(0, count)
    }
  }

  const send = (lookups: Lookups, wanted: ConntrackResult, zone: number): void => {
    const { tuples, results } = lookups
    for (let next = 0; next < tuples.length;) {
      const first = next
      let [end, count] = [0, 0]
      for (; count < batchSize && next < tuples.length; next++) {
        if (results[next] !== wanted) continue
        const start = end
        end = writeRequest(requests, end, tuples[next] as PackedTuple, next)
        if (zone !== 0) {
          end += netlinkAttribute(entryAttributes.zone, Buffer.from([zone >> 8, zone & 255])).copy(requests, end)
          requests.writeUInt32LE(end - start, start)
        }
        count++
      }
      if (end === 0) break
      if (socket.send(requests.subarray(0, end)) >= 0) receive(lookups, count)
      else for (let at = first; at < next; at++) if (results[at] === wanted) results[at] = 'failed'
    }
  }
  let zones: readonly number[] = []
  let zonesDueAt = 0

  return {
    lookUp(tuples) {
      const results = tuples.map((): ConntrackResult => 'failed')
      const byPorts = new Map<number, number>()
      tuples.forEach((tuple, index) => {
        byPorts.set(portPair(tuplePort(tuple, 'local'), tuplePort(tuple, 'remote')), index)
      })
      const lookups = { tuples, results, byPorts }
      send(lookups, 'failed', 0)
      if (!results.includes('absent')) return results
      if (performance.now() > zonesDueAt) {
        zones = readZones(native) ?? zones
        zonesDueAt = performance.now() + zoneRefreshMs
      }
      for (const zone of zones) send(lookups, 'absent', zone)
      return results
    },
    close: () => closeSync(socket.fd),
  }
}

type ResponseSlot = { readonly response: Buffer; readonly view: DataView }

function takeResponse({ tuples, results, byPorts }: Lookups, { response, view }: ResponseSlot): void {
  const index = view.getUint32(8, true)
  const tuple = tuples[index]
  if (tuple === undefined) return
  const entry = parseResponse(response, view, familyOf(tuple))
  if (typeof entry === 'string') {
    results[index] = entry
    return
  }
  const isOpenedByPod = matches(response, entry.original, tuple)
  results[index] = seenFromPod(entry, isOpenedByPod)
  // If both pods are on this node, the same conntrack entry also serves the other pod's lookup.
  const opposite = isOpenedByPod ? entry.reply : entry.original
  const otherIndex = byPorts.get(portPair(opposite.sourcePort, opposite.destinationPort)) ?? index
  const other = tuples[otherIndex] ?? tuple
  const isSameKind = tupleProtocol(other) === tupleProtocol(tuple) && familyOf(other) === familyOf(tuple)
  if (otherIndex !== index && isSameKind && matches(response, opposite, other))
    results[otherIndex] = seenFromPod(entry, !isOpenedByPod)
}

/**
 * Returns up to 16 conntrack zones other than 0, from a sample of the table, or undefined if the request fails. A full dump
 * would stall the agent on a busy node.
 */
function readZones(native: Native): readonly number[] | undefined {
  const socket = native.netlinkSocket(0, netlinkNetfilter)
  if (typeof socket === 'number') return undefined
  const [zones, bytes] = [new Set<number>(), Buffer.alloc(32_768)]
  const isSent = socket.send(netlinkMessage(getEntry, dumpFlags, [Buffer.alloc(4)])) >= 0
  for (let count = 0, length = 1; count < 16 && length > 0; count++) {
    length = socket.receive(bytes)
    for (let at = 0; at + attributesStart < length; at += Math.max(16, bytes.readUInt32LE(at))) {
      const found = findAttribute(bytes, at + attributesStart, at + bytes.readUInt32LE(at), entryAttributes.zone)
      if (found >= 0) zones.add(bytes.readUInt16BE(found))
    }
  }
  closeSync(socket.fd)
  return isSent ? [...zones].slice(0, 16) : undefined
}

type Family = FamilyFields & {
  readonly template: Buffer
  /** The byte offsets for copying a tuple into the request template. */
  readonly copies: readonly { readonly from: number; readonly to: number }[]
}

function describeFamily(fields: FamilyFields): Family {
  const { addresses, transport } = tupleAttributes
  const parts = [
    { group: addresses, type: fields.source, size: fields.size, from: captureKeyLayout.local },
    { group: addresses, type: fields.destination, size: fields.size, from: captureKeyLayout.remote },
    { group: transport, type: transportAttributes.protocol, size: 1, from: captureKeyLayout.protocol },
    { group: transport, type: transportAttributes.sourcePort, size: 2, from: captureKeyLayout.localPort },
    { group: transport, type: transportAttributes.destinationPort, size: 2, from: captureKeyLayout.remotePort },
  ]
  const groups = [addresses, transport].map((group) => {
    const members = parts.filter((part) => part.group === group)
    return netlinkAttribute(
      group,
      members.map(({ type, size }) => netlinkAttribute(type, Buffer.alloc(size))),
    )
  })
  const template = netlinkMessage(getEntry, 0, [
    Buffer.from([fields.family, 0, 0, 0]),
    netlinkAttribute(entryAttributes.original, groups),
  ])
  const copies = parts.flatMap(({ group, type, size, from }) => {
    const to = findNestedAttribute(template, findNestedAttribute(template, attributesStart + 4, group), type)
    return Array.from({ length: size }, (_, byte) => ({ from: from + byte, to: to + byte }))
  })
  return { ...fields, template, copies }
}

function familyOf(tuple: PackedTuple): Family {
  return tupleByte(tuple, captureKeyLayout.family) === 4 ? ipv4 : ipv6
}

function writeRequest(requests: Buffer, at: number, tuple: PackedTuple, sequence: number): number {
  const { template, copies } = familyOf(tuple)
  requests.set(template, at)
  requests.writeUInt32LE(sequence, at + 8)
  for (const { from, to } of copies) requests[at + to] = tupleByte(tuple, from)
  return at + template.length
}

function portPair(source: number, destination: number): number {
  return (source << 16) | destination
}

type ParsedEntry = {
  readonly original: EntryTuple
  readonly reply: EntryTuple
  readonly client: string | undefined
  readonly dnat: ConntrackEntry['dnat']
}

function parseResponse(bytes: Buffer, view: DataView, family: Family): ParsedEntry | 'absent' | 'failed' {
  if (view.getUint16(4, true) === netlinkErrorType) return view.getInt32(16, true) === -enoent ? 'absent' : 'failed'
  const end = Math.min(view.getUint32(0, true), bytes.length)
  const original = parseEntryTuple(bytes, findAttribute(bytes, attributesStart, end, entryAttributes.original), family)
  const reply = parseEntryTuple(bytes, findAttribute(bytes, attributesStart, end, entryAttributes.reply), family)
  if (original.source < 0 || reply.source < 0) return 'failed'
  const { size } = family
  // Detect NAT by comparing the two tuples, because IPVS does not set conntrack's NAT status bits.
  const isSnat = differs(view, original.source, reply.destination, size)
  const client = isSnat ? readIpText(view, original.source, size) : undefined
  if (!differs(view, original.destination, reply.source, size) && original.destinationPort === reply.sourcePort)
    return { original, reply, client, dnat: undefined }
  const service = { address: readIpText(view, original.destination, size), port: original.destinationPort }
  const backend = { address: readIpText(view, reply.source, size), port: reply.sourcePort }
  return { original, reply, client, dnat: { service, backend } }
}

function differs(view: DataView, one: number, other: number, size: number): boolean {
  for (let at = 0; at < size; at += 4) if (view.getInt32(one + at) !== view.getInt32(other + at)) return true
  return false
}

/** Whether this direction of a conntrack entry has the same addresses and ports as the pod's packets. */
function matches(bytes: Buffer, direction: EntryTuple, tuple: PackedTuple): boolean {
  for (let byte = 0; byte < familyOf(tuple).size; byte++) {
    if (bytes[direction.source + byte] !== tupleByte(tuple, captureKeyLayout.local + byte)) return false
    if (bytes[direction.destination + byte] !== tupleByte(tuple, captureKeyLayout.remote + byte)) return false
  }
  return direction.sourcePort === tuplePort(tuple, 'local') && direction.destinationPort === tuplePort(tuple, 'remote')
}

function seenFromPod({ client, dnat }: ParsedEntry, isOpenedByPod: boolean): ConntrackEntry {
  return { isOpenedByPod, client: isOpenedByPod ? undefined : client, dnat }
}
