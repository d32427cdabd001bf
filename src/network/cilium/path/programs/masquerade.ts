/**
 * Decides whether to masquerade a packet, and chooses the port. Mirrors snat_v4_needs_masquerade and snat_v4_new_mapping
 * in bpf/lib/nat.h, Cilium 1.16 to 1.19.
 */
import { type Ip, isSameIp, printIp } from '#base/ip'
import { containsIp, printPrefix } from '#base/prefix'
import { isInCluster } from '#network/cilium/identities/numbers'
import { podRanges } from '#network/cilium/maps/render-ipcache'
import { hostEndpointFlag } from '#network/cilium/maps/render-lxc'
import { ciliumSupports } from '#objects/model/cilium-version'
import type { MapLookup, PathLocation } from '#objects/model/path'
import { isUnspecified, type NodeTables } from '../node-tables'
import { type FlowPacket, isIcmp, rewriteLocation, rewriteSource } from '../packet'
import { addRewriteStep, endWithDrop, nodeStateOf, type OneWayOutcome, type PathBuilder } from '../path-builder'
import { isReply, lookUpNat, putNatEntry } from '../state-tables'
import { isRemoteNode } from './find-service'

export type MasqueradeDecision =
  | { readonly kind: 'no'; readonly why: string; readonly lookups: readonly MapLookup[] }
  | ({ readonly kind: 'snat' } & SourceTranslation)
  | { readonly kind: 'unknown'; readonly why: string; readonly lookups: readonly MapLookup[] }
  | { readonly kind: 'no-address'; readonly why: string; readonly lookups: readonly MapLookup[] }

/** The first matching check decides. An egress gateway takes precedence over the exclusions. */
export function decideMasquerade(draft: PathBuilder, node: NodeTables): MasqueradeDecision {
  const { packet, net } = draft
  const { source, destination } = packet
  const { family } = source
  const own = net.internalIp(node.name, family)
  const no = (why: string, lookups: readonly MapLookup[] = []): MasqueradeDecision => ({ kind: 'no', why, lookups })
  if (!net.path.masquerades[family]) return no(`enable-${family}-masquerade is off`)
  const local = node.lxc(source)
  const isEndpoint = local.row !== undefined && (local.row.flags & hostEndpointFlag) === 0
  if (own !== undefined && isSameIp(source, own)) {
    if (packet.sourcePort < 32768 && !isIcmp(packet.protocol))
      return no('the source is the node’s own address, with a port outside the SNAT range', [local.lookup])
    const why = 'the source is the node’s own address: its port is reserved so that SNAT does not reuse it'
    return { kind: 'snat', ip: own, needsCt: true, why, lookups: [local.lookup] }
  }
  if (isEndpoint && isReply(nodeStateOf(draft, node), packet))
    return no('it is a reply from an endpoint', [local.lookup])
  const gateway = egressAddress(draft, node)
  if (gateway !== undefined) return gateway
  return byDestination(draft, node, {
    own,
    isEndpoint,
    lookup: local.lookup,
    isHost: local.row !== undefined && !isEndpoint,
    destination,
  })
}

type Facts = {
  readonly own: Ip | undefined
  readonly isEndpoint: boolean
  readonly isHost: boolean
  readonly lookup: MapLookup
  readonly destination: Ip
}

function byDestination({ net }: PathBuilder, node: NodeTables, facts: Facts): MasqueradeDecision {
  const { own, isEndpoint, isHost, lookup, destination } = facts
  const no = (why: string, lookups: readonly MapLookup[] = []): MasqueradeDecision => ({ kind: 'no', why, lookups })
  const excluded = excludedRange(net, node, destination)
  if (excluded !== undefined) return no(excluded)
  if (isHost) return no('the source is the host', [lookup])
  if (net.settings.hasIpMasqAgent) {
    const { row, lookup: request } = node.ipMasq(destination)
    if (row !== undefined)
      return no(`ip-masq-agent does not masquerade traffic to ${printPrefix(row.prefix)}`, [request])
  }
  const { row: there, lookup: cache } = node.ipcache(destination)
  if (there !== undefined && isRemoteNode(there.identity)) {
    if (!net.settings.isTunnel) return no('the destination is a node, which can route to pod IPs', [cache])
    if ((there.flags & 1) !== 0) return no('the destination is a node that is reached without the tunnel', [cache])
  }
  if (!isEndpoint) return no('the source is not a local endpoint', [lookup])
  if (own === undefined) return no('the node has no address of this family', [lookup])
  return {
    kind: 'snat',
    ip: own,
    needsCt: false,
    why: `endpoint traffic is masqueraded to ${printIp(own)}`,
    lookups: [lookup],
  }
}

/** The native routing CIDR, or else the node's pod CIDR. With ip-masq-agent, there is no such default. */
function excludedRange(net: PathBuilder['net'], node: NodeTables, destination: Ip): string | undefined {
  const { family } = destination
  const declared = net.path.nativeRanges[family]
  if (declared !== undefined) {
    const key = `${family}-native-routing-cidr`
    return containsIp(declared, destination) ? `the destination is in ${key} ${printPrefix(declared)}` : undefined
  }
  if (net.settings.hasIpMasqAgent) return undefined
  const own = podRanges(net).find(({ name, prefix }) => name === node.name && containsIp(prefix, destination))
  return own === undefined ? undefined : `the destination is in the node’s own pod CIDR ${printPrefix(own.prefix)}`
}

/** The egress IP to use if this node is the packet's gateway. */
function egressAddress({ packet, net }: PathBuilder, node: NodeTables): MasqueradeDecision | undefined {
  const { source, destination } = packet
  if (!net.settings.hasEgressGateway) return undefined
  const { row, lookup } = node.egress(source, destination)
  if (row === undefined || net.nodeOfAddress(row.gatewayIp) !== node.name) return undefined
  const there = node.ipcache(destination)
  if (there.row !== undefined && isInCluster(there.row.identity)) return undefined
  const lookups = [there.lookup, lookup]
  if (isUnspecified(row.egressIp) && row.isEgressUnknown)
    return { kind: 'unknown', why: `the input does not show the egress IP of ${node.name}`, lookups }
  if (isUnspecified(row.egressIp)) {
    return { kind: 'no-address', why: 'the gateway does not have the policy’s egress IP', lookups }
  }
  const why = `the egress IP is ${printIp(row.egressIp)}`
  return { kind: 'snat', ip: row.egressIp, needsCt: false, why, lookups }
}

export type SourceTranslation = {
  readonly ip: Ip
  readonly needsCt: boolean
  readonly why: string
  readonly lookups: readonly MapLookup[]
}

const lowestPort = 32768
const highestPort = 65535
const tries = 32

/** Reuses an existing NAT entry. Otherwise keeps the source port if its reverse key is free. */
export function translateSource(
  draft: PathBuilder,
  node: NodeTables,
  at: PathLocation,
  { ip, needsCt, why, lookups }: SourceTranslation,
): OneWayOutcome | undefined {
  const state = nodeStateOf(draft, node)
  const { packet } = draft
  const there = lookUpNat(state, packet, 'OUT')
  if (there.row !== undefined) {
    const written = rewriteSource(packet, there.row.to, rewriteLocation(at))
    addRewriteStep(draft, at, ['translated the source', `${why}; the connection already has a NAT entry`], {
      ...written,
      lookups: [...lookups, there.lookup],
    })
    return undefined
  }
  const found = freePort(draft, node, ip)
  if (found.port === undefined) {
    const sentence = `no port of ${printIp(ip)} is free for ${printIp(packet.destination)} after ${tries} tries: all connections to one destination share ${highestPort - lowestPort + 1} ports`
    return endWithDrop(draft, at, 167, { sentence })
  }
  const to = { ip, port: found.port }
  const translated = rewriteSource(packet, to, rewriteLocation(at))
  const tuple = {
    protocol: packet.protocol,
    source: packet.source,
    sourcePort: packet.sourcePort,
    destination: packet.destination,
    port: packet.port,
  }
  putNatEntry(state, { ...tuple, direction: 'OUT', to, needsCt })
  const back = {
    protocol: packet.protocol,
    source: packet.destination,
    sourcePort: packet.port,
    destination: ip,
    port: found.port,
  }
  putNatEntry(state, { ...back, direction: 'IN', to: { ip: packet.source, port: packet.sourcePort }, needsCt })
  addRewriteStep(draft, at, ['translated the source', `${why}; ${found.why}`], {
    ...translated,
    lookups: [...lookups, there.lookup, ...found.lookups],
  })
  return undefined
}

type PortChoice = { readonly port?: number; readonly why: string; readonly lookups: readonly MapLookup[] }

/** Where the datapath picks a random port, this maps the original port into the range instead. */
function freePort(draft: PathBuilder, node: NodeTables, ip: Ip): PortChoice {
  const { packet } = draft
  const state = nodeStateOf(draft, node)
  const lookups: MapLookup[] = []
  const isOpen = isIcmp(packet.protocol)
  const kept = isOpen || (packet.sourcePort >= lowestPort && packet.sourcePort <= highestPort)
  let port = kept ? packet.sourcePort : mapPort(draft, packet.sourcePort)
  for (let attempt = 0; attempt < tries; attempt++) {
    const { row, lookup } = lookUpNat(state, reverseOf(packet, ip, port), 'IN')
    lookups.push(lookup)
    if (row === undefined) return { port, why: whyPort({ attempt, kept, port, packet }), lookups: lookups.slice(-2) }
    port = isOpen ? (port + 1) % 65536 : mapPort(draft, (port + 1) % 65536)
  }
  return { why: '', lookups }
}

function reverseOf(packet: FlowPacket, ip: Ip, port: number): FlowPacket {
  return { ...packet, source: packet.destination, sourcePort: packet.port, destination: ip, port }
}

/** Maps a value into the SNAT port range: by remainder up to 1.16, and proportionally since. */
function mapPort({ net }: PathBuilder, value: number): number {
  if (ciliumSupports(net.settings.policy.version, 'proportionalSnatPorts')) {
    return lowestPort + Math.floor((value * (highestPort - lowestPort + 1)) / 65536)
  }
  return (value % (highestPort - lowestPort)) + lowestPort
}

type Drawn = { readonly attempt: number; readonly kept: boolean; readonly port: number; readonly packet: FlowPacket }

function whyPort({ attempt, kept, port, packet }: Drawn): string {
  if (attempt === 0 && kept) return `${isIcmp(packet.protocol) ? 'identifier' : 'port'} ${port} is kept`
  if (attempt === 0)
    return `port ${packet.sourcePort} is below ${lowestPort}, so a random port is chosen, shown here as ${port}`
  const why = kept ? `port ${packet.sourcePort} is taken` : 'the first random port is taken'
  return `${why}: after ${attempt === 1 ? 'one more try' : `${attempt} more tries`}, starting at a random port, a free one is found (shown here as ${port})`
}
