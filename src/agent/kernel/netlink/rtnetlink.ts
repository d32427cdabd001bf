/** Lists and watches the interfaces of the calling thread's network namespace through rtnetlink. */
import { closeSync } from 'node:fs'
import { Failure } from '#base/failure'
import { kernelFailure, requireSuccess } from '../bpf/bpf-sys'
import type { Native, NetlinkSocket } from '../native'
import { netlinkMessage } from './netlink-message'

export type NetworkInterface = {
  readonly index: number
  readonly name: string
  /** The driver, such as `veth` or `bridge`. Empty for a physical device. */
  readonly kind: string
  /** The index of its bridge or bond, or 0. */
  readonly master: number
  /** For a veth whose peer is in another network namespace: the ID of that namespace. */
  readonly peerNamespace: number | undefined
  /** `other` is a link type that the policy programs cannot parse. */
  readonly linkLayer: 'ethernet' | 'ip' | 'other'
  /** One of the kernel's `ARPHRD_` constants. */
  readonly hardwareType: number
  readonly isUp: boolean
}

export type LinkEvent =
  | { readonly kind: 'there' | 'gone'; readonly link: NetworkInterface }
  /** A filter or qdisc was removed, or another program added a filter, which may now run first. */
  | { readonly kind: 'unhooked'; readonly index: number }
  | { readonly kind: 'lost' }

const newLink = 16
const deleteLink = 17
const getLink = 18
const error = 2
const done = 3
const requestAndDump = 0x301
const deleteQdisc = 37
const newFilter = 44
const deleteFilter = 45
/** The handles of the enforcement and capture filters. */
export const ownFilterHandles = [0x7070, 0x7071]
/** RTMGRP_LINK and RTMGRP_TC. */
const watchedGroups = 1 | 8
const linkAttributes = { name: 3, master: 10, info: 18, peerNamespace: 37 } as const
const kindAttribute = 1
/** ARPHRD_ETHER and ARPHRD_LOOPBACK: a loopback device carries Ethernet headers too. */
const withEthernetHeader = [1, 772]
/** ARPHRD_PPP, RAWIP, TUNNEL, TUNNEL6, SIT, IPGRE, IP6GRE and NONE, which tun, WireGuard and netkit have. */
const withoutHeader = [512, 519, 768, 769, 776, 778, 823, 65534]
const emsgsize = 90
const enobufs = 105
/** NLM_F_DUMP_INTR. */
const dumpInterrupted = 0x10
/** A node that starts many pods at once can interrupt several dumps in a row. */
const maxDumpAttempts = 100

export function listInterfaces(native: Native): readonly NetworkInterface[] {
  return dumpTable(native, getLink, 0).map(parseLink)
}

/**
 * Sends an RTM_GET* dump request for one address family (0 for all) or with a given header, and returns the message bodies.
 * Throws unless it gets the whole table, because callers assume that a missing entry was deleted.
 */
export function dumpTable(native: Native, type: number, family: number | Buffer, isStrict = false): readonly Buffer[] {
  const header = typeof family === 'number' ? Buffer.alloc(16).fill(family, 0, 1) : family
  for (let attempt = 0; attempt < maxDumpAttempts; attempt++) {
    const socket = openSocket(native, 0)
    try {
      if (isStrict) requireSuccess(socket.checkStrictly(), 'enabling strict netlink checking')
      requireSuccess(socket.send(netlinkMessage(type, requestAndDump, [header])), 'requesting a network table')
      const bodies = receiveDump(socket)
      if (bodies !== undefined) return bodies
    } finally {
      closeSync(socket.fd)
    }
  }
  throw new Failure('kernel.in-use', `reading a network table failed: it was incomplete in ${maxDumpAttempts} attempts`)
}

/** Returns the message bodies, or undefined if the table changed during the dump or the dump has no end. */
function receiveDump(socket: NetlinkSocket): readonly Buffer[] | undefined {
  const step = 'reading a network table'
  const bodies: Buffer[] = []
  const buffer = Buffer.alloc(1 << 16)
  for (;;) {
    const length = requireSuccess(socket.receive(buffer), step)
    // The kernel queues each datagram before the previous call returns, so waiting would not help.
    if (length === 0) return undefined
    // recv(2) drops the part of a datagram that does not fit.
    if (length === buffer.length) throw kernelFailure(emsgsize, step)
    for (const { type, flags, body } of messagesOf(Buffer.from(buffer.subarray(0, length)))) {
      if ((flags & dumpInterrupted) !== 0) return undefined
      if (type === error) throw kernelFailure(-body.readInt32LE(), step)
      if (type === done) {
        // A dump that fails halfway has its errno in this message.
        requireSuccess(body.readInt32LE(), step)
        return bodies
      }
      bodies.push(body)
    }
  }
}

/** Sends a netlink message, and throws if that fails. The caller must read the table again to see whether it had an effect. */
export function sendMessage(native: Native, type: number, flags: number, body: Buffer): void {
  const socket = openSocket(native, 0)
  try {
    requireSuccess(socket.send(netlinkMessage(type, flags, [body])), 'sending a netlink request')
  } finally {
    closeSync(socket.fd)
  }
}

/** Calls `take` for each change. After a `lost` event, the caller must list the interfaces again. */
export function watchLinks(native: Native, take: (event: LinkEvent) => void): { readonly close: () => void } {
  const socket = openSocket(native, watchedGroups)
  const buffer = Buffer.alloc(1 << 16)
  const poll = native.poll(socket.fd, () => {
    for (;;) {
      const length = socket.receive(buffer)
      if (length === 0) return
      if (length === -enobufs) take({ kind: 'lost' })
      else if (length < 0) return
      for (const { type, body } of messagesOf(buffer.subarray(0, Math.max(0, length)))) {
        if (type === newLink) take({ kind: 'there', link: parseLink(body) })
        if (type === deleteLink) take({ kind: 'gone', link: parseLink(body) })
        // In both message types, the interface index follows the family in the header.
        const isForeignFilter = type === newFilter && !ownFilterHandles.includes(body.readUInt32LE(8))
        if (isForeignFilter || type === deleteQdisc || type === deleteFilter)
          take({ kind: 'unhooked', index: body.readInt32LE(4) })
      }
    }
  })
  return {
    close() {
      poll.close()
      closeSync(socket.fd)
    },
  }
}

function openSocket(native: Native, groups: number): NetlinkSocket {
  const socket = native.netlinkSocket(groups)
  if (typeof socket === 'number') throw kernelFailure(-socket, 'opening a socket for network interfaces')
  return socket
}

function* messagesOf(
  bytes: Buffer,
): Generator<{ readonly type: number; readonly flags: number; readonly body: Buffer }> {
  for (let at = 0; at + 16 <= bytes.length;) {
    const length = bytes.readUInt32LE(at)
    if (length < 16) return
    yield {
      type: bytes.readUInt16LE(at + 4),
      flags: bytes.readUInt16LE(at + 6),
      body: bytes.subarray(at + 16, at + length),
    }
    at += (length + 3) & ~3
  }
}

/** Attribute payloads by type, without the nested and byte order flags. */
export function parseAttributes(bytes: Buffer): ReadonlyMap<number, Buffer> {
  const attributes = new Map<number, Buffer>()
  for (let at = 0; at + 4 <= bytes.length;) {
    const length = bytes.readUInt16LE(at)
    if (length < 4) break
    attributes.set(bytes.readUInt16LE(at + 2) & 0x3fff, bytes.subarray(at + 4, at + length))
    at += (length + 3) & ~3
  }
  return attributes
}

function parseLink(body: Buffer): NetworkInterface {
  const attributes = parseAttributes(body.subarray(16))
  const text = (bytes: Buffer | undefined): string => bytes?.toString().replace(/\0.*$/s, '') ?? ''
  const info = attributes.get(linkAttributes.info)
  const hardwareType = body.readUInt16LE(2)
  return {
    index: body.readInt32LE(4),
    name: text(attributes.get(linkAttributes.name)),
    kind: text(info && parseAttributes(info).get(kindAttribute)),
    master: attributes.get(linkAttributes.master)?.readInt32LE() ?? 0,
    peerNamespace: attributes.get(linkAttributes.peerNamespace)?.readInt32LE(),
    linkLayer: linkLayerOf(hardwareType),
    hardwareType,
    isUp: (body.readUInt32LE(8) & 1) !== 0,
  }
}

export function linkLayerOf(hardwareType: number): NetworkInterface['linkLayer'] {
  if (withEthernetHeader.includes(hardwareType)) return 'ethernet'
  return withoutHeader.includes(hardwareType) ? 'ip' : 'other'
}
