/** Detects martian packets, which the kernel's routing drops regardless of the rules. */
import { type Ip, printIp } from '#base/ip'
import type { Condition } from '../condition'
import { isBroadcast, isLocal, isMulticast, type NodeFacts } from '../node-facts'
import type { PacketFields } from '../trace-branch'

/** Mirrors ip_route_input_slow and fib_validate_source in net/ipv4/route.c. IPv6 accepts packets from the node's own addresses. */
export function whyMartian(
  facts: NodeFacts,
  { family, source, destination, inInterface }: PacketFields,
): string | undefined {
  if (family !== 'ipv4' || inInterface === 'lo') return undefined
  if (isOfZeroNet(destination)) return `martian packet: ${printIp(destination)} is not a valid destination`
  if (source === undefined) return undefined
  if (isLocal(facts, source) === true) {
    return `martian packet: ${printIp(source)} is an address of this node, and the packet came in from outside`
  }
  const isNobody = isMulticast(source) || isBroadcast(source) || (isOfZeroNet(source) && !isBroadcast(destination))
  return isNobody ? `martian packet: invalid source address ${printIp(source)}` : undefined
}

function isOfZeroNet({ words }: Ip): boolean {
  return (words[0] ?? 0) >>> 24 === 0
}

/** A packet from the network to 127.0.0.0/8 is a martian unless route_localnet is set. */
export function isLoopbackOfWire({ family, destination, inInterface }: PacketFields): boolean {
  return family === 'ipv4' && inInterface !== 'lo' && (destination.words[0] ?? 0) >>> 24 === 127
}

export const routeLocalnet: Condition = {
  key: 'route-localnet',
  subject: { kind: 'fact' },
  yes: 'the node accepts external packets for 127.0.0.0/8 (sysctl route_localnet)',
  no: 'the node drops external packets for 127.0.0.0/8 (sysctl route_localnet)',
  usual: false,
}
