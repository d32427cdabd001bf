/** The netlink format of a conntrack entry, from linux/netfilter/nfnetlink_conntrack.h. */
import { findNestedAttribute, netlinkHeaderBytes } from '../netlink/netlink-message'

export const netlinkNetfilter = 12
export const getEntry = 0x101
export const dumpFlags = 0x300
export const attributesStart = netlinkHeaderBytes + 4
export const entryAttributes = { original: 1, reply: 2, status: 3, protocolInfo: 4, timeout: 7, zone: 18 } as const
export const tupleAttributes = { addresses: 1, transport: 2 } as const
export const transportAttributes = { protocol: 1, sourcePort: 2, destinationPort: 3 } as const

/** `source` and `destination` are the types of the address attributes. */
export type FamilyFields = Readonly<Record<'family' | 'size' | 'source' | 'destination', number>>

export const ipv4Fields: FamilyFields = { family: 2, size: 4, source: 1, destination: 2 }
export const ipv6Fields: FamilyFields = { family: 10, size: 16, source: 3, destination: 4 }

/** One direction of an entry. The addresses are offsets into the response. */
export type EntryTuple = Readonly<Record<'source' | 'destination' | 'sourcePort' | 'destinationPort', number>>

export function parseEntryTuple(bytes: Buffer, parent: number, family: FamilyFields): EntryTuple {
  const addresses = findNestedAttribute(bytes, parent, tupleAttributes.addresses)
  const transport = findNestedAttribute(bytes, parent, tupleAttributes.transport)
  return {
    source: findNestedAttribute(bytes, addresses, family.source),
    destination: findNestedAttribute(bytes, addresses, family.destination),
    sourcePort: portAt(bytes, findNestedAttribute(bytes, transport, transportAttributes.sourcePort)),
    destinationPort: portAt(bytes, findNestedAttribute(bytes, transport, transportAttributes.destinationPort)),
  }
}

/** Conntrack has no ports for a protocol that it does not know. */
function portAt(bytes: Buffer, at: number): number {
  return at < 0 ? 0 : ((bytes[at] ?? 0) << 8) | (bytes[at + 1] ?? 0)
}
