/** Looks up connections in conntrack by netlink. Lookups, unlike events, cannot overflow and need no sysctl. */
import { closeSync } from 'node:fs'
import { printIp } from '#base/ip'
import { keyLayout } from '#compile/capture/capture-maps'
import { readIp, type Tuple, tupleByte, tuplePort } from '#compile/capture/tuple'
import { kernelFailure } from '../bpf-sys'
import type { Native } from '../native'
import {
  findAttribute,
  findNested,
  netlinkAttribute,
  netlinkError,
  netlinkHeaderBytes,
  netlinkMessage,
} from '../netlink-message'

export type AddressAndPort = { readonly address: string; readonly port: number }

export type ConntrackEntry = {
  readonly isOpenedByPod: boolean
  /** The client's address before SNAT, for a connection to the pod. */
  readonly client?: string
  /** The destination before and after DNAT. */
  readonly dnat?: { readonly service: AddressAndPort; readonly backend: AddressAndPort }
}

export type ConntrackResult = ConntrackEntry | 'absent' | 'failed'

export type Conntrack = {
  /** One result per tuple, in order. A pod's packets match either the original or the reply direction of an entry. */
  readonly lookUp: (tuples: readonly Tuple[]) => readonly ConntrackResult[]
  readonly close: () => void
}

/** From linux/netfilter/nfnetlink_conntrack.h. */
const netlinkNetfilter = 12
const getEntry = 0x101
const entryAttributes = { original: 1, reply: 2, status: 3 } as const
const tupleAttributes = { addresses: 1, transport: 2 } as const
const transportAttributes = { protocol: 1, sourcePort: 2, destinationPort: 3 } as const
const statusBits = { snat: 0x10, dnat: 0x20 } as const
const attributesStart = netlinkHeaderBytes + 4
const enoent = 2
/** The responses to one batch must fit the socket's default receive buffer. */
const batchSize = 32

const ipv4 = describeFamily({ family: 2, size: 4, source: 1, destination: 2 })
const ipv6 = describeFamily({ family: 10, size: 16, source: 3, destination: 4 })
const untranslated = { egress: { isOpenedByPod: true }, ingress: { isOpenedByPod: false } } as const

export function openConntrack(native: Native): Conntrack {
  const socket = native.netlinkSocket(0, netlinkNetfilter)
  if (typeof socket === 'number') throw kernelFailure(-socket, 'opening a conntrack netlink socket')
  const requests = Buffer.alloc(batchSize * ipv6.template.length)
  const response = Buffer.alloc(8192)
  const view = new DataView(response.buffer, response.byteOffset)
  return {
    lookUp(tuples) {
      const results = tuples.map((): ConntrackResult => 'failed')
      for (let first = 0; first < tuples.length; first += batchSize) {
        let end = 0
        for (const [index, tuple] of tuples.slice(first, first + batchSize).entries()) {
          end = writeRequest(requests, end, tuple, first + index)
        }
        // The kernel answers within the send call. ENOBUFS is reported once, ahead of the responses that fit.
        socket.send(requests.subarray(0, end))
        for (let count = 0; count <= batchSize + 1; count++) {
          const length = socket.receive(response)
          if (length === 0) break
          const index = response.readUInt32LE(8)
          const tuple = tuples[index]
          if (length > 0 && tuple !== undefined) results[index] = parseResponse(response, view, tuple)
        }
      }
      return results
    },
    close: () => closeSync(socket.fd),
  }
}

type FamilyFields = Readonly<Record<'family' | 'size' | 'source' | 'destination', number>>
type Family = FamilyFields & {
  readonly template: Buffer
  /** Where each byte of a tuple goes in the template. */
  readonly copies: readonly { readonly from: number; readonly to: number }[]
}

function describeFamily(fields: FamilyFields): Family {
  const { addresses, transport } = tupleAttributes
  const parts = [
    { group: addresses, type: fields.source, size: fields.size, from: keyLayout.local },
    { group: addresses, type: fields.destination, size: fields.size, from: keyLayout.remote },
    { group: transport, type: transportAttributes.protocol, size: 1, from: keyLayout.protocol },
    { group: transport, type: transportAttributes.sourcePort, size: 2, from: keyLayout.localPort },
    { group: transport, type: transportAttributes.destinationPort, size: 2, from: keyLayout.remotePort },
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
    const to = findNested(template, findNested(template, attributesStart + 4, group), type)
    return Array.from({ length: size }, (_, byte) => ({ from: from + byte, to: to + byte }))
  })
  return { ...fields, template, copies }
}

function familyOf(tuple: Tuple): Family {
  return tupleByte(tuple, keyLayout.family) === 4 ? ipv4 : ipv6
}

function writeRequest(requests: Buffer, at: number, tuple: Tuple, sequence: number): number {
  const { template, copies } = familyOf(tuple)
  requests.set(template, at)
  requests.writeUInt32LE(sequence, at + 8)
  for (const { from, to } of copies) requests[at + to] = tupleByte(tuple, from)
  return at + template.length
}

function parseResponse(bytes: Buffer, view: DataView, tuple: Tuple): ConntrackResult {
  if (bytes.readUInt16LE(4) === netlinkError) return bytes.readInt32LE(16) === -enoent ? 'absent' : 'failed'
  const family = familyOf(tuple)
  const attribute = (type: number): number => findAttribute(bytes, attributesStart, bytes.readUInt32LE(0), type)
  const original = attribute(entryAttributes.original)
  const addressAt = (parent: number, type: number): number =>
    findNested(bytes, findNested(bytes, parent, tupleAttributes.addresses), type)
  const address = (parent: number, type: number): string => printIp(readIp(view, addressAt(parent, type), family.size))
  const port = (parent: number, type: number): number => {
    const at = findNested(bytes, findNested(bytes, parent, tupleAttributes.transport), type)
    // A protocol without a conntrack helper has no ports.
    return at < 0 ? 0 : bytes.readUInt16BE(at)
  }
  const source = addressAt(original, family.source)
  const statusAt = attribute(entryAttributes.status)
  if (source < 0 || statusAt < 0) return 'failed'
  let isOpenedByPod = port(original, transportAttributes.sourcePort) === tuplePort(tuple, 'local')
  for (let byte = 0; byte < family.size; byte++)
    isOpenedByPod &&= bytes[source + byte] === tupleByte(tuple, keyLayout.local + byte)
  const status = bytes.readUInt32BE(statusAt)
  let entry: ConntrackEntry = isOpenedByPod ? untranslated.egress : untranslated.ingress
  if (!isOpenedByPod && status & statusBits.snat) entry = { isOpenedByPod, client: address(original, family.source) }
  if ((status & statusBits.dnat) === 0) return entry
  const reply = attribute(entryAttributes.reply)
  const service = {
    address: address(original, family.destination),
    port: port(original, transportAttributes.destinationPort),
  }
  const backend = { address: address(reply, family.source), port: port(reply, transportAttributes.sourcePort) }
  const dnat = { service, backend }
  return entry.client === undefined ? { isOpenedByPod, dnat } : { isOpenedByPod, client: entry.client, dnat }
}
