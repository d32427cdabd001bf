/** A packet in Cilium's datapath, and the rewriting of its addresses, ports and checksums. */
import { type Ip, printEndpoint, printIp } from '#base/ip'
import type { HeaderChange, IcmpInnerPacket, PathPacket, PathProtocol } from '#objects/model/path'

/** An encapsulation header. `identity` is the security identity that it carries. */
export type TunnelHeader = {
  readonly kind: 'VXLAN' | 'Geneve' | 'IPIP' | 'WireGuard' | 'ESP'
  readonly source: Ip
  readonly destination: Ip
  readonly port?: number
  readonly identity?: number
}

/** The Service frontend, carried to the backend for direct server return (DSR). */
export type DsrInfo = { readonly ip: Ip; readonly port: number; readonly carrier: 'option' | 'geneve' | 'ipip' }

export type FlowPacket = {
  readonly protocol: PathProtocol
  readonly source: Ip
  readonly destination: Ip
  /** For ICMP, the identifier of an echo request, or 0 in a reply. */
  readonly sourcePort: number
  /** For ICMP, the identifier of an echo reply, or 0 in a request. */
  readonly port: number
  readonly icmpType?: number
  readonly icmpCode?: number
  readonly mark?: number
  /** Tunnel headers, with the outermost last. */
  readonly wrappings: readonly TunnelHeader[]
  readonly dsr?: DsrInfo
  /** The packet that an ICMP error quotes. */
  readonly about?: IcmpInnerPacket
}

export function isIcmp(protocol: PathProtocol): boolean {
  return protocol === 'ICMP' || protocol === 'ICMPv6'
}

/** Whether the packet is an ICMP or ICMPv6 error. */
export function isIcmpError({ protocol, icmpType }: FlowPacket): boolean {
  if (!isIcmp(protocol)) return false
  return protocol === 'ICMP' ? [3, 11, 12].includes(icmpType ?? 8) : (icmpType ?? 128) < 128
}

/** The code of ICMP type 3 defaults to 4, fragmentation needed. */
export function icmpCodeOf({ protocol, icmpType, icmpCode }: FlowPacket): number {
  return icmpCode ?? (protocol === 'ICMP' && icmpType === 3 ? 4 : 0)
}

export function reversePacket({ source, destination, sourcePort, port, protocol, icmpType }: FlowPacket): FlowPacket {
  const answer = icmpType === undefined ? {} : { icmpType: answerType(icmpType) }
  return {
    protocol,
    source: destination,
    destination: source,
    sourcePort: port,
    port: sourcePort,
    wrappings: [],
    ...answer,
  }
}

/** Among ICMP messages, only echoes get a reply. */
export function expectsReply({ icmpType }: FlowPacket): boolean {
  return icmpType === undefined || [0, 8, 128, 129].includes(icmpType)
}

function answerType(type: number): number {
  return type === 8 ? 0 : type === 128 ? 129 : type
}

export function addressText({ protocol }: Pick<FlowPacket, 'protocol'>, ip: Ip, port: number): string {
  return isIcmp(protocol) ? printIp(ip) : printEndpoint(printIp(ip), port)
}

/** Returns the source, such as `10.244.1.10:43210`, or only the address for ICMP. */
export function sourceText(packet: FlowPacket): string {
  return addressText(packet, packet.source, packet.sourcePort)
}

export function destinationText(packet: FlowPacket): string {
  return addressText(packet, packet.destination, packet.port)
}

export function toPathPacket(packet: FlowPacket): PathPacket {
  const { sourcePort, port, mark, wrappings, dsr } = packet
  const inner = wrappings[0]?.identity
  const outer = wrappings.map(({ kind, source, destination, port: outerPort }) => {
    const to = outerPort === undefined ? printIp(destination) : printEndpoint(printIp(destination), outerPort)
    return `${kind} ${printIp(source)} → ${to}`
  })
  const option = dsr === undefined ? [] : [`${dsrNames[dsr.carrier]} ${printEndpoint(printIp(dsr.ip), dsr.port)}`]
  const carried = [...option, ...outer]
  return {
    protocol: icmpText(packet, sourcePort + port),
    ...(packet.icmpType !== undefined && {
      icmp: { type: packet.icmpType, ...(packet.icmpCode !== undefined && { code: packet.icmpCode }) },
    }),
    source: sourceText(packet),
    destination: destinationText(packet),
    ...(packet.about !== undefined && { about: quotedPacketText(packet.about) }),
    ...(mark !== undefined && { mark: `0x${mark.toString(16)}` }),
    ...(inner !== undefined && { identity: inner }),
    ...(carried.length > 0 && { wrappedIn: carried.join(' in ') }),
  }
}

/** Describes an ICMP message. Only echoes have an identifier. */
function icmpText(packet: FlowPacket, id: number): string {
  const { protocol, icmpType, icmpCode } = packet
  if (icmpType === undefined) return protocol
  const what = `${protocol} type ${icmpType}${icmpCode === undefined ? '' : ` code ${icmpCode}`}`
  return expectsReply(packet) ? `${what} id ${id}` : what
}

export function quotedPacketText({ protocol, source, sourcePort, destination, port }: IcmpInnerPacket): string {
  const what = isIcmp(protocol) ? `${protocol} id ${sourcePort}` : protocol
  return `${what} ${addressText({ protocol }, source, sourcePort)} → ${addressText({ protocol }, destination, port)}`
}

const dsrNames = { option: 'IP option', geneve: 'Geneve option', ipip: 'IPIP to' } as const

/** The hook determines which BPF helpers rewrite the packet. */
export type RewriteLocation = 'tc' | 'xdp' | 'cgroup'

export function rewriteLocation({ hook }: { readonly hook: string }): RewriteLocation {
  return hook === 'xdp' ? 'xdp' : 'tc'
}

export type PacketRewrite = {
  readonly packet: FlowPacket
  readonly changes: readonly HeaderChange[]
}

export type NatAddress = { readonly ip: Ip; readonly port: number }

export function rewriteDestination(packet: FlowPacket, to: NatAddress, place: RewriteLocation): PacketRewrite {
  const next = { ...packet, destination: to.ip, port: to.port }
  return { packet: next, changes: changesBetween(packet, next, { end: 'destination', place }) }
}

export function rewriteSource(packet: FlowPacket, to: NatAddress, place: RewriteLocation): PacketRewrite {
  const next = { ...packet, source: to.ip, sourcePort: to.port }
  return { packet: next, changes: changesBetween(packet, next, { end: 'source', place }) }
}

type Edit = { readonly end: 'source' | 'destination'; readonly place: RewriteLocation }

const helpers: Readonly<Record<RewriteLocation, Readonly<Record<'store' | 'ip' | 'l4', string>>>> = {
  tc: { store: 'bpf_skb_store_bytes', ip: 'bpf_l3_csum_replace', l4: 'bpf_l4_csum_replace' },
  xdp: { store: 'written to the frame', ip: 'bpf_csum_diff', l4: 'bpf_csum_diff' },
  cgroup: { store: 'written to the socket address', ip: '', l4: '' },
}

function changesBetween(before: FlowPacket, after: FlowPacket, { end, place }: Edit): readonly HeaderChange[] {
  const by = helpers[place]
  const [fromIp, toIp] = end === 'source' ? [before.source, after.source] : [before.destination, after.destination]
  const ofPort = end === 'source' ? 'sourcePort' : 'port'
  const [fromPort, toPort] = [before[ofPort], after[ofPort]]
  const isMoved = printIp(fromIp) !== printIp(toIp)
  if (!isMoved && fromPort === toPort) return []
  const changes: HeaderChange[] = []
  if (isMoved) changes.push({ field: `${end} address`, before: printIp(fromIp), after: printIp(toIp), by: by.store })
  if (fromPort !== toPort) {
    const field = isIcmp(before.protocol) ? 'ICMP identifier' : `${end} port`
    changes.push({ field, before: String(fromPort), after: String(toPort), by: by.store })
  }
  if (place === 'cgroup') return changes
  return [...changes, ...checksums({ before, fromIp, toIp, isMoved, fromPort, toPort }, by)]
}

type Sums = {
  readonly before: FlowPacket
  readonly fromIp: Ip
  readonly toIp: Ip
  readonly isMoved: boolean
  readonly fromPort: number
  readonly toPort: number
}

/** Updates checksums incrementally (RFC 1624). ICMP has no pseudo-header, and SCTP's CRC does not cover addresses. */
function checksums(
  { before: { protocol }, fromIp, toIp, isMoved, fromPort, toPort }: Sums,
  by: Readonly<Record<'ip' | 'l4', string>>,
): readonly HeaderChange[] {
  const ofAddress = isMoved ? difference(wordsOf(fromIp), wordsOf(toIp)) : 0
  const ofPort = difference([fromPort], [toPort])
  const adjusted = (field: string, by: string, sum: number): HeaderChange => ({
    field,
    before: 'sum',
    after: `sum ${sum === 0 ? '+ 0' : `+ 0x${sum.toString(16).padStart(4, '0')}`}`,
    by,
  })
  const changes: HeaderChange[] = []
  if (isMoved && fromIp.family === 'ipv4') changes.push(adjusted('IPv4 checksum', by.ip, ofAddress))
  if (protocol === 'SCTP') return changes
  const sum = protocol === 'ICMP' ? ofPort : fold(ofAddress + ofPort)
  if (protocol !== 'ICMP' || fromPort !== toPort) changes.push(adjusted(`${protocol} checksum`, by.l4, sum))
  return changes
}

function wordsOf({ words }: Ip): readonly number[] {
  return words.flatMap((word) => [word >>> 16, word & 0xffff])
}

/** The change in a one's complement checksum when the words `to` replace the words `from`. */
function difference(from: readonly number[], to: readonly number[]): number {
  return fold(from.reduce((sum, word) => sum + word, 0) + to.reduce((sum, word) => sum + (~word & 0xffff), 0))
}

function fold(sum: number): number {
  let folded = sum
  while (folded > 0xffff) folded = (folded & 0xffff) + Math.floor(folded / 0x10000)
  return folded === 0xffff ? 0 : folded
}
