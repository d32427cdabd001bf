/** A packet with all fields known. For ICMP, `sourcePort` is the identifier and `port` is the type. */
import { isSameIp, printEndpoint, printIp } from '#base/ip'
import type { PacketProtocol } from '#objects/model/packet'
import type { FiveTuple, PathPacket } from '#objects/model/path'

export type TransitPacket = FiveTuple & {
  readonly icmpCode?: number
  /** The packet that an ICMP error quotes. */
  readonly about?: TransitPacket
}

export function isIcmp({ protocol }: Pick<TransitPacket, 'protocol'>): boolean {
  return protocol === 'ICMP' || protocol === 'ICMPv6'
}

export function packetProtocol({ protocol }: Pick<TransitPacket, 'protocol'>): PacketProtocol {
  const names = { TCP: 'tcp', UDP: 'udp', SCTP: 'sctp', ICMP: 'icmp', ICMPv6: 'icmpv6' } as const
  return names[protocol]
}

export function sourceText(packet: TransitPacket): string {
  const ip = printIp(packet.source)
  return isIcmp(packet) ? ip : printEndpoint(ip, packet.sourcePort)
}

export function destinationText(packet: TransitPacket): string {
  const ip = printIp(packet.destination)
  return isIcmp(packet) ? ip : printEndpoint(ip, packet.port)
}

export function toPathPacket(packet: TransitPacket): PathPacket {
  return {
    protocol: isIcmp(packet) && !expectsReply(packet) ? typeText(packet) : packet.protocol,
    ...(isIcmp(packet) &&
      !expectsReply(packet) && {
        icmp: { type: packet.port, ...(packet.icmpCode !== undefined && { code: packet.icmpCode }) },
      }),
    source: sourceText(packet),
    destination: destinationText(packet),
    ...(packet.about !== undefined && { about: describePacket(packet.about) }),
  }
}

function typeText({ protocol, port, icmpCode }: TransitPacket): string {
  return `${protocol} type ${port}${icmpCode === undefined ? '' : ` code ${icmpCode}`}`
}

/** Prints a packet such as `TCP 10.244.1.10:43210 → 10.244.1.20:8080`. */
export function describePacket(packet: TransitPacket): string {
  const what = isIcmp(packet) ? `${packet.protocol} id ${packet.sourcePort}` : packet.protocol
  return `${what} ${sourceText(packet)} → ${destinationText(packet)}`
}

/** The ICMP types whose quoted packet conntrack inspects (nf_conntrack_icmpv4_error, nf_conntrack_icmpv6_error). */
export function isIcmpError({ protocol, port }: Pick<TransitPacket, 'protocol' | 'port'>): boolean {
  return protocol === 'ICMP' ? [3, 4, 5, 11, 12].includes(port) : protocol === 'ICMPv6' && port < 128
}

/** Whether the packet can create a conntrack entry. For ICMP, only requests can (nf_conntrack_proto_icmp.c and _icmpv6.c). */
export function canCreateConntrackEntry(packet: TransitPacket): boolean {
  return !isIcmp(packet) || (packet.protocol === 'ICMP' ? [8, 13, 15, 17] : [128]).includes(packet.port)
}

/** The code of ICMP type 3 defaults to 4, fragmentation needed. */
export function icmpCodeOf({ protocol, port, icmpCode }: TransitPacket): number {
  return icmpCode ?? (protocol === 'ICMP' && port === 3 ? 4 : 0)
}

export function isSameSource(a: TransitPacket, b: TransitPacket): boolean {
  return isSameIp(a.source, b.source) && a.sourcePort === b.sourcePort
}

export function isSameDestination(a: TransitPacket, b: TransitPacket): boolean {
  return isSameIp(a.destination, b.destination) && a.port === b.port
}

/** Swaps the addresses and ports. An echo request becomes an echo reply. */
export function replyPacketOf(packet: TransitPacket): TransitPacket {
  const { protocol, source, sourcePort, destination, port } = packet
  const back = { protocol, source: destination, destination: source }
  if (!isIcmp(packet)) return { ...back, sourcePort: port, port: sourcePort }
  return { ...back, sourcePort, port: answerTypes[port] ?? port }
}

export function expectsReply(packet: TransitPacket): boolean {
  return !isIcmp(packet) || answerTypes[packet.port] !== undefined
}

/** Pairs of ICMP request and reply types (nf_conntrack_proto_icmp.c, nf_conntrack_proto_icmpv6.c). */
const answerTypes: Readonly<Record<number, number>> = { 8: 0, 0: 8, 13: 14, 14: 13, 128: 129, 129: 128 }
