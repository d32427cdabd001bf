/** Lists the established TCP connections of the node's conntrack table, a few thousand entries at a time. */
import { closeSync, readFileSync } from 'node:fs'
import { readIpText } from '#agent/capture-program/tuple'
import { undefinedOnError } from '#base/failure'
import { kernelFailure } from '../bpf/bpf-sys'
import type { Native } from '../native'
import {
  findAttribute,
  findNestedAttribute,
  netlinkErrorType,
  netlinkHeaderBytes,
  netlinkMessage,
} from '../netlink/netlink-message'
import type { AddressAndPort } from './conntrack'
import {
  attributesStart,
  dumpFlags,
  entryAttributes,
  getEntry,
  ipv4Fields,
  ipv6Fields,
  netlinkNetfilter,
  parseEntryTuple,
} from './conntrack-entry'

export type EstablishedEntry = {
  /** The source before SNAT. */
  readonly client: AddressAndPort
  /** The destination before DNAT. */
  readonly called: AddressAndPort
  /** The destination after DNAT. */
  readonly server: AddressAndPort
  /** The source after SNAT. */
  readonly clientAtServer: AddressAndPort
  /** The time since its last packet. The true value can be up to one second less. It is 0 if the entry does not show it. */
  readonly idleSeconds: number
  /** False if conntrack picked the connection up in its middle. `client` is then whichever end sent the next packet. */
  readonly hasHandshake: boolean
}

export type ConntrackDump = {
  /** Passes the established ones among about `count` further entries. Returns false at the end of the table. */
  readonly read: (count: number, take: (entry: EstablishedEntry) => void) => boolean
  readonly close: () => void
}

const netlinkDoneType = 3
const seenReply = 1 << 1
const tcpInfo = 1
const tcpAttributes = { state: 1, originalFlags: 4 } as const
const establishedState = 3
/** From linux/netfilter/nf_conntrack_tcp.h. `tcp_new` makes an entry without a handshake liberal, and it has no window scale. */
const tcpFlags = { windowScale: 0x01, beLiberal: 0x08 } as const
const kernelTimeoutSeconds = 5 * 86_400
/** The default of both nf_conntrack_tcp_timeout_max_retrans and nf_conntrack_tcp_timeout_unacknowledged. */
const stalledTimeoutSeconds = 300
const timeoutSetting = '/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_established'
const step = 'listing the conntrack table'

/** One request covers both IP families and all zones. The kernel prepares the next part only when this one is read. */
export function dumpConntrack(native: Native): ConntrackDump {
  const socket = native.netlinkSocket(0, netlinkNetfilter)
  if (typeof socket === 'number') throw kernelFailure(-socket, step)
  const sent = socket.send(netlinkMessage(getEntry, dumpFlags, [Buffer.alloc(4)]))
  if (sent < 0) {
    closeSync(socket.fd)
    throw kernelFailure(-sent, step)
  }
  const timeoutSeconds = Number(undefinedOnError(() => readFileSync(timeoutSetting, 'utf8'))) || kernelTimeoutSeconds
  const bytes = Buffer.alloc(32_768)
  const view = new DataView(bytes.buffer, bytes.byteOffset)
  return {
    read(count, take) {
      for (let seen = 0; seen < count;) {
        const length = socket.receive(bytes)
        if (length < 0) throw kernelFailure(-length, step)
        if (length === 0) return true
        for (let at = 0; at + netlinkHeaderBytes <= length; seen++) {
          const end = Math.min(length, at + Math.max(netlinkHeaderBytes, view.getUint32(at, true)))
          const type = view.getUint16(at + 4, true)
          if (type === netlinkDoneType || type === netlinkErrorType) {
            const result = view.getInt32(at + netlinkHeaderBytes, true)
            if (result < 0) throw kernelFailure(-result, step)
            return false
          }
          const entry = parseEstablished({ bytes, view, start: at, end }, timeoutSeconds)
          if (entry !== undefined) take(entry)
          at = (end + 3) & ~3
        }
      }
      return true
    },
    close: () => closeSync(socket.fd),
  }
}

type Message = { readonly bytes: Buffer; readonly view: DataView; readonly start: number; readonly end: number }

function parseEstablished({ bytes, view, start, end }: Message, timeoutSeconds: number): EstablishedEntry | undefined {
  const find = (type: number): number => findAttribute(bytes, start + attributesStart, end, type)
  const tcp = findNestedAttribute(bytes, find(entryAttributes.protocolInfo), tcpInfo)
  if (bytes[findNestedAttribute(bytes, tcp, tcpAttributes.state)] !== establishedState) return undefined
  // One stray ACK makes an entry that is established, and has never had a reply.
  const status = find(entryAttributes.status)
  if (status < 0 || (view.getUint32(status) & seenReply) === 0) return undefined
  const family = bytes[start + netlinkHeaderBytes] === ipv6Fields.family ? ipv6Fields : ipv4Fields
  const original = parseEntryTuple(bytes, find(entryAttributes.original), family)
  const reply = parseEntryTuple(bytes, find(entryAttributes.reply), family)
  if (original.source < 0 || reply.source < 0) return undefined
  const endpoint = (at: number, port: number): AddressAndPort => ({ address: readIpText(view, at, family.size), port })
  const timeout = find(entryAttributes.timeout)
  const remainingSeconds = timeout < 0 ? timeoutSeconds : view.getUint32(timeout)
  // kube-proxy lowers the setting, and an entry keeps its longer timeout until its next packet.
  const fullSeconds = remainingSeconds > timeoutSeconds ? kernelTimeoutSeconds : timeoutSeconds
  const flags = bytes[findNestedAttribute(bytes, tcp, tcpAttributes.originalFlags)] ?? 0
  return {
    client: endpoint(original.source, original.sourcePort),
    called: endpoint(original.destination, original.destinationPort),
    server: endpoint(reply.source, reply.sourcePort),
    clientAtServer: endpoint(reply.destination, reply.destinationPort),
    // A full window or unacknowledged data shortens the timeout, which then does not date the connection.
    idleSeconds: remainingSeconds <= stalledTimeoutSeconds ? 0 : Math.max(0, fullSeconds - remainingSeconds),
    hasHandshake: (flags & tcpFlags.beLiberal) === 0 || (flags & tcpFlags.windowScale) !== 0,
  }
}
