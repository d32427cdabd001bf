/**
 * Load balances external traffic: source ranges, backend selection, forwarding to remote backends and reverse NAT. Mirrors
 * bpf/lib/nodeport.h, Cilium 1.16 to 1.19.
 */

import { type Ip, printEndpoint, printIp } from '#base/ip'
import type { BackendRow, ServiceRow } from '#network/cilium/maps/lb-rows'
import { serviceFlags } from '#network/cilium/maps/service-flags'
import { ciliumSupports } from '#objects/model/cilium-version'
import type { PathLocation } from '#objects/model/path'
import { type NodeTables, worldIdentityOf } from '../node-tables'
import { type DsrInfo, isIcmp, isIcmpError, rewriteDestination, rewriteLocation } from '../packet'
import {
  addRewriteStep,
  addStep,
  endWithDrop,
  endWithUnknown,
  nodeStateOf,
  type OneWayOutcome,
  type PathBuilder,
} from '../path-builder'
import { ctFlags } from '../state-rows'
import { createConntrackEntry, lookUpConntrack, lookUpNat, natMapName } from '../state-tables'
import { replyThroughGateway } from './egress-gateway'
import { findService, findWildcardService, hasFlag } from './find-service'
import { reverseNatIcmpError } from './icmp-error'
import { translateSource } from './masquerade'
import { endPath, type NextProgram } from './next-program'
import { reverseNatFromBackend } from './reverse-nat'
import { routeReplyToClient } from './routes'
import { endWithNoBackend, selectBackend, sendToL7LoadBalancer } from './select-backend'
import { serviceText } from './socket-lb'

/** `local` means that the backend is on this node. Undefined means that no Service matches. */
export type NodePortResult =
  { readonly kind: 'local' } | { readonly kind: 'next'; readonly next: NextProgram } | undefined

export function balanceAtNodePort(draft: PathBuilder, node: NodeTables, at: PathLocation): NodePortResult {
  const { packet } = draft
  if (isIcmp(packet.protocol)) return undefined
  const { row, lookups } = findService(node, packet, false)
  if (row === undefined) {
    const wild = ciliumSupports(node.maps.settings.policy.version, 'wildcardFrontends')
      ? findWildcardService(node, packet)
      : { lookups: [] }
    const all = [...lookups, ...wild.lookups]
    if (wild.row !== undefined) {
      addStep(draft, at, ['found a wildcard frontend', 'the address is a Service IP, but no Service uses this port'], {
        lookups: all,
      })
      const sentence = 'no Service uses this port on this address'
      return next(endWithDrop(draft, at, 158, { sentence, ...blame(wild.row) }))
    }
    addStep(draft, at, ['looked for a Service', 'the destination is not a Service frontend'], { lookups })
    return undefined
  }
  addStep(draft, at, ['found the Service', serviceText(row.type, row.slots.length)], { lookups })
  const refused = checkRange(draft, node, at, row)
  if (refused !== undefined) return next(refused)
  if (!hasFlag(row, serviceFlags.routable)) {
    const sentence = 'the frontend is only for in-cluster clients'
    return next(endWithDrop(draft, at, 174, { sentence, ...blame(row) }))
  }
  if (hasFlag(row, serviceFlags.l7)) return next(sendToL7LoadBalancer(draft, at))
  return forward(draft, node, at, row)
}

function next(ending: OneWayOutcome): NodePortResult {
  return { kind: 'next', next: endPath(ending) }
}

function blame({ source }: ServiceRow) {
  return {
    ...(source.object !== undefined && { object: source.object }),
    ...(source.origin !== undefined && { origin: source.origin }),
  }
}

/** A matching source range allows the client, or denies it if the Service's range policy is Deny. */
function checkRange(
  draft: PathBuilder,
  node: NodeTables,
  at: PathLocation,
  row: ServiceRow,
): OneWayOutcome | undefined {
  if (!hasFlag(row, serviceFlags.sourceRange)) return undefined
  const { source } = draft.packet
  const found = node.sourceRange(row, source)
  const isDeny = hasFlag(row, serviceFlags.quarantined)
  const isFine = (found.row !== undefined) !== isDeny
  const what = found.row === undefined ? 'no source range contains the client' : 'a source range contains the client'
  addStep(draft, at, ['checked the source ranges', `${what}${isDeny ? ', and the ranges are a deny list' : ''}`], {
    lookups: [found.lookup],
  })
  if (isFine) return undefined
  const sentence = `${printIp(source)} is ${isDeny ? 'in a denied source range' : 'in none of the Service’s loadBalancerSourceRanges'}`
  return endWithDrop(draft, at, 177, { sentence, ...blame(row) })
}

function forward(draft: PathBuilder, node: NodeTables, at: PathLocation, row: ServiceRow): NodePortResult {
  const frontend = { ip: draft.packet.destination, port: draft.packet.port }
  const backend = selectBackend(draft, node, at, { service: row, place: 'nic' })
  if (backend === undefined) return next(endWithNoBackend(draft, at, row))
  if (draft.packet.protocol === 'SCTP' && backend.port !== draft.packet.port) {
    return next(
      endWithDrop(draft, at, 154, {
        sentence: 'SCTP ports are not rewritten: the target port must equal the port',
        ...blame(row),
      }),
    )
  }
  const isLocal = node.lxc(backend.ip).row !== undefined
  if (!isLocal && hasFlag(row, serviceFlags.hostPort)) {
    return next(endWithDrop(draft, at, 134, { sentence: 'a hostPort backend must be on the same node', ...blame(row) }))
  }
  if (isLocal && row.type !== 'HostPort' && hasFlag(row, serviceFlags.loopback)) {
    const sentence = 'Cilium passes the packet unchanged to a proxy on the node (service.cilium.io/proxy-delegation)'
    return next(endWithUnknown(draft, at, 'cilium.l7-load-balancer', sentence))
  }
  const isDsr = !isLocal && usesDsr(draft, row)
  const written = rewriteDestination(draft.packet, backend, rewriteLocation(at))
  addRewriteStep(draft, at, ['rewrote the destination', `policy at the backend sees port ${backend.port}`], written)
  if (!isDsr) trackNodePort(draft, node, row)
  if (isLocal) return { kind: 'local' }
  return {
    kind: 'next',
    next: isDsr ? sendDirect(draft, node, at, { backend, frontend }) : sendTranslated(draft, node, at, backend),
  }
}

function usesDsr({ net, packet }: PathBuilder, row: ServiceRow): boolean {
  if (net.settings.hasModeAnnotation) return hasFlag(row, serviceFlags.dsr)
  if (net.settings.lbMode === 'snat') return false
  return net.settings.lbMode === 'dsr' || packet.protocol === 'TCP'
}

/** Creates an OUT conntrack entry from the client to the backend. */
function trackNodePort(draft: PathBuilder, node: NodeTables, { revNat }: ServiceRow): void {
  const state = nodeStateOf(draft, node)
  if (lookUpConntrack(state, draft.packet, 'egress').result !== 'NEW') return
  createConntrackEntry(state, draft.packet, {
    direction: 'OUT',
    flags: ctFlags.nodePort,
    revNat,
    sourceIdentity: worldIdentityOf(node, draft.packet.source),
  })
}

/** SNATs to the router address for the tunnel, and otherwise to the node address. */
function sendTranslated(draft: PathBuilder, node: NodeTables, at: PathLocation, { ip }: BackendRow): NextProgram {
  const { net } = draft
  const { row, lookup } = node.ipcache(ip)
  const tunnel = net.settings.isTunnel ? row?.tunnel : undefined
  const place = { ...at, program: 'tail_nodeport_nat_egress' }
  const own = tunnel === undefined ? net.internalIp(node.name, ip.family) : net.router(node.name, ip.family)
  if (own === undefined)
    return endPath(endWithUnknown(draft, place, 'cilium.no-node-address', `${node.name} has no address for SNAT`))
  const what = tunnel === undefined ? 'the node’s own address' : 'the router’s address'
  const ended = translateSource(draft, node, place, {
    ip: own,
    needsCt: false,
    why: `the backend is on another node: replies return through ${what}`,
    lookups: [lookup],
  })
  if (ended !== undefined) return endPath(ended)
  if (at.hook !== 'xdp') draft.packet = { ...draft.packet, mark: 0x300 }
  const identity = worldIdentityOf(node, ip)
  if (tunnel === undefined)
    return {
      kind: 'leave',
      node,
      identity,
      isTranslated: true,
      isXdp: at.hook === 'xdp',
      why: 'to the backend’s node, using the node’s routes (FIB lookup)',
    }
  const { device = '', hook } = at
  return {
    kind: 'encapsulate',
    node,
    at: { device, hook, program: 'tail_nodeport_nat_egress' },
    to: tunnel,
    identity,
    why: 'the backend is behind the tunnel',
    lookups: [lookup],
  }
}

type Direct = { readonly backend: BackendRow; readonly frontend: { readonly ip: Ip; readonly port: number } }

/** Direct server return: the packet carries the frontend, so that the backend can reply to the client. */
function sendDirect(
  draft: PathBuilder,
  node: NodeTables,
  at: PathLocation,
  { backend, frontend }: Direct,
): NextProgram {
  const { net } = draft
  const { dispatch } = net.path
  const place = { ...at, program: 'tail_nodeport_dsr' }
  if (net.settings.isTunnel && !(dispatch === 'geneve' && net.settings.tunnelProtocol === 'geneve')) {
    const sentence = `the agent does not start with DSR dispatch ${dispatch} and a ${net.settings.tunnelProtocol} tunnel`
    return endPath(endWithUnknown(draft, place, 'cilium.bad-mode', sentence))
  }
  const identity = worldIdentityOf(node, backend.ip)
  const what = printEndpoint(printIp(frontend.ip), frontend.port)
  const dsr: DsrInfo = { ...frontend, carrier: dispatch === 'opt' ? 'option' : dispatch }
  draft.packet = { ...draft.packet, dsr }
  if (dispatch === 'geneve') {
    const { row, lookup } = node.ipcache(backend.ip)
    const to = row?.tunnel ?? backend.ip
    addStep(draft, place, ['added a Geneve option', `it carries the frontend address ${what}`], { lookups: [lookup] })
    const { device = '', hook } = at
    return {
      kind: 'encapsulate',
      node,
      at: { device, hook, program: 'tail_nodeport_dsr' },
      to,
      identity,
      why: 'the option travels in Geneve',
      lookups: [],
    }
  }
  const how =
    dispatch === 'ipip'
      ? (['wrapped in IPIP', `the outer header is for the backend, the inner one keeps ${what}`] as const)
      : (['added an IP option', optionText(draft, what)] as const)
  addStep(draft, place, how)
  if (at.hook !== 'xdp') draft.packet = { ...draft.packet, mark: 0x300 }
  return {
    kind: 'leave',
    node,
    identity,
    isTranslated: true,
    isXdp: at.hook === 'xdp',
    why: 'to the backend’s node with the client’s address (FIB lookup)',
  }
}

/** IPv6 uses an extension header. For TCP, only the first packet has the option. */
function optionText({ packet }: PathBuilder, what: string): string {
  const option =
    packet.source.family === 'ipv4' ? 'option 0x9a of 8 bytes' : 'destination option 0x1b in a header of 24 bytes'
  return `${option} carries the frontend address ${what}${packet.protocol === 'TCP' ? ', only on the SYN' : ''}`
}

/** On the backend's node, stores the DSR frontend in the conntrack entry. */
export function recordDsrConnection(draft: PathBuilder, node: NodeTables, at: PathLocation): boolean {
  const { dsr, ...packet } = draft.packet
  if (dsr === undefined) return false
  draft.packet = packet
  const nat = { ip: dsr.ip, port: dsr.port }
  createConntrackEntry(nodeStateOf(draft, node), packet, {
    direction: 'OUT',
    flags: ctFlags.dsr,
    revNat: 0,
    sourceIdentity: worldIdentityOf(node, dsr.ip),
    nat,
  })
  const where = ciliumSupports(node.maps.settings.policy.version, 'dsrInConntrack')
    ? 'in the conntrack entry'
    : `in ${natMapName(dsr.ip.family)}`
  addStep(draft, at, [
    'saved the frontend address',
    `${printEndpoint(printIp(nat.ip), nat.port)} is kept ${where} for the reply`,
  ])
  return true
}

/** Reverses the SNAT of a reply to a connection that this node translated. Returns undefined if the packet continues unchanged. */
export function reverseSourceNat(draft: PathBuilder, node: NodeTables, at: PathLocation): NextProgram | undefined {
  const { packet } = draft
  const place = { ...at, program: 'tail_nodeport_nat_ingress' }
  if (!isIcmp(packet.protocol) && packet.port < 32768) {
    addStep(draft, place, ['skipped reverse NAT', `port ${packet.port} is below 32768, outside the SNAT range`])
    return undefined
  }
  if (isIcmpError(packet)) {
    const found = reverseNatIcmpError(draft, node, place)
    if (found === undefined) return undefined
    return found === 'translated'
      ? afterReverse(draft, node, { ...at, program: 'tail_nodeport_rev_dnat' })
      : endPath(found)
  }
  const { row, lookup } = lookUpNat(nodeStateOf(draft, node), packet, 'IN')
  if (row === undefined) {
    addStep(draft, place, ['reverse NAT lookup', 'no NAT entry: the packet is unchanged'], { lookups: [lookup] })
    return undefined
  }
  const written = rewriteDestination(packet, row.to, rewriteLocation(at))
  const isOwn = written.changes.length === 0
  const why = isOwn ? 'it is a reply to the node itself, so it is unchanged' : 'it is a reply on a NAT connection'
  addRewriteStep(draft, place, [isOwn ? 'reverse NAT lookup' : 'applied reverse SNAT', why], {
    packet: isOwn || at.hook === 'xdp' ? written.packet : { ...written.packet, mark: 0x300 },
    changes: written.changes,
    lookups: [lookup],
  })
  if (isOwn) return undefined
  return afterReverse(draft, node, { ...at, program: 'tail_nodeport_rev_dnat' })
}

/** Forwards to a NodePort client, to a pod behind an egress gateway, or to a local pod. */
function afterReverse(draft: PathBuilder, node: NodeTables, at: PathLocation): NextProgram | undefined {
  if (reverseNatFromBackend(draft, node, at)) return routeReplyToClient(draft, node, at)
  return replyThroughGateway(draft, node, at)
}
