/** Traces a packet through the netfilter hooks, tables and routing decisions in kernel order. */
import { type Ip, isSameIp, printIp } from '#base/ip'
import { longestMatch } from '#base/prefix'
import type { Condition } from '../condition'
import { destinationIsLocal } from '../matches/address'
import { isBroadcast, isLocal, isMulticast, type NodeTraceFacts } from '../node-facts'
import { type HopEvent, type PacketFields, type TraceBranch, withAssumedCondition, withHop } from '../trace-branch'
import type { BaseChainTraceContext, HookedChain } from './hook-entries'
import type { Hook } from './match-context'

/** `delivered` says where an accepted packet went. */
export type TraceOutcome = {
  readonly path: TraceBranch
  readonly kind: 'delivered' | 'dropped' | 'rejected' | 'unknown'
  readonly delivered?: 'forwarded' | 'local' | 'sent'
}

export type HookTrace = BaseChainTraceContext & {
  /** The tables and base chains on all hooks, in the kernel's order. */
  readonly entries: readonly HookedChain[]
  /** Synthetic rules that model IPVS. Empty unless the packet is for a virtual server. */
  readonly ipvs: readonly HookedChain[]
  /** The outgoing interface that the user specified. It overrides the one inferred from the rules. */
  readonly outInterface: string | undefined
}

export function traceHooks(trace: HookTrace, start: TraceBranch): readonly TraceOutcome[] {
  return start.fields.way === 'wire' ? traceFromWire(trace, start) : traceFromProcess(trace, start)
}

function traceFromWire(trace: HookTrace, start: TraceBranch): readonly TraceOutcome[] {
  const taken = traceEntries(trace, 'INGRESS', [start])
  const arrived = traceEntries(trace, 'PREROUTING', taken.live)
  const outcomes = [...taken.ended, ...arrived.ended]
  for (const path of arrived.live) {
    for (const routed of route(trace, path)) {
      if (routed.kind === 'martian') outcomes.push({ path: routed.path, kind: 'dropped' })
      else if (routed.kind === 'local') outcomes.push(...traceInput(trace, routed.path))
      else {
        const forwarded = traceEntries(trace, 'FORWARD', [routed.path])
        outcomes.push(...forwarded.ended, ...finish(traceEntries(trace, 'POSTROUTING', forwarded.live), 'forwarded'))
      }
    }
  }
  return outcomes
}

/**
 * Traces a locally sent packet. All OUTPUT chains see the interface of the original destination, and rerouting follows
 * (nf_nat_ipv4_local_fn in nf_nat_proto.c). A packet for a local address re-enters through `lo` and keeps its translation.
 */
function traceFromProcess(trace: HookTrace, start: TraceBranch): readonly TraceOutcome[] {
  const first = setOut(trace, start, isDestinationUnchanged(trace, start))
  if (trace.ipvs.length === 0) return traceOut(trace, start, traceEntries(trace, 'OUTPUT', [first]), 'sent')
  return traceIpvs(
    trace,
    start,
    traceEntries(trace, 'OUTPUT', [first], ({ priority }) => priority < ipvsPriority.output),
  )
}

/** ip_vs_core.c: IPVS runs just after destination NAT in OUTPUT, and just before source NAT in INPUT. */
const ipvsPriority = { output: -98, input: 99 }

function traceInput(trace: HookTrace, path: TraceBranch): readonly TraceOutcome[] {
  if (trace.ipvs.length === 0 || path.fields.isDnat) return finish(traceEntries(trace, 'INPUT', [path]), 'local')
  return traceIpvs(
    trace,
    path,
    traceEntries(trace, 'INPUT', [path], ({ priority }) => priority < ipvsPriority.input),
  )
}

/** IPVS sends the translated packet through OUTPUT and POSTROUTING, so FORWARD never sees it (ip_vs_xmit.c). */
function traceIpvs(trace: HookTrace, start: TraceBranch, arrived: TracedBranches): readonly TraceOutcome[] {
  const balanced = traceEntries({ ...trace, entries: trace.ipvs }, 'OUTPUT', arrived.live)
  const routed = balanced.live.map((path) =>
    setOut(trace, { ...path, fields: { ...path.fields, inInterface: '' } }, isDestinationUnchanged(trace, path)),
  )
  const sent = traceEntries(trace, 'OUTPUT', routed, withoutNat)
  return [
    ...arrived.ended,
    ...balanced.ended,
    ...traceOut(trace, start, sent, start.fields.way === 'wire' ? 'forwarded' : 'sent'),
  ]
}

function traceOut(
  trace: HookTrace,
  start: TraceBranch,
  sent: TracedBranches,
  delivered: 'sent' | 'forwarded',
): readonly TraceOutcome[] {
  const outcomes = [...sent.ended]
  for (const path of sent.live) {
    const isLoop = isDestinationUnchanged(trace, path)
    const isRerouted = !isSameIp(path.fields.destination, start.fields.destination)
    const routed = { ...path, fields: { ...path.fields, isRerouted } }
    const left = traceEntries(trace, 'POSTROUTING', [setOut(trace, routed, isLoop)])
    if (!isLoop) {
      outcomes.push(...finish(left, delivered))
      continue
    }
    const looped = left.live.map((one) => ({ ...one, fields: { ...one.fields, inInterface: 'lo' } }))
    const back = traceEntries(trace, 'PREROUTING', looped, withoutNat)
    const inside = traceEntries(trace, 'INPUT', back.live, withoutNat)
    outcomes.push(...left.ended, ...back.ended, ...finish(inside, 'local'))
  }
  return outcomes
}

function isDestinationUnchanged(trace: HookTrace, path: TraceBranch): boolean {
  return path.fields.isRedirected || isLocal(trace.facts, path.fields.destination) === true
}

type TracedBranches = { readonly live: readonly TraceBranch[]; readonly ended: readonly TraceOutcome[] }

function finish(traced: TracedBranches, delivered: 'forwarded' | 'local' | 'sent'): readonly TraceOutcome[] {
  return [...traced.ended, ...traced.live.map((path): TraceOutcome => ({ path, kind: 'delivered', delivered }))]
}

const withoutNat = (entry: HookedChain): boolean => !entry.isNat

function traceEntries(
  trace: HookTrace,
  hook: Hook,
  starts: readonly TraceBranch[],
  isWanted: (entry: HookedChain) => boolean = () => true,
): TracedBranches {
  const ended: TraceOutcome[] = []
  let live: readonly TraceBranch[] = starts
  for (const group of groupNat(trace.entries.filter((entry) => entry.hook === hook && isWanted(entry)))) {
    const next: TraceBranch[] = []
    for (const path of live) {
      for (const traced of traceGroup(trace, group, path)) {
        if (traced.end === undefined || traced.end.kind === 'accept') next.push({ ...traced, end: undefined })
        else ended.push({ path: traced, kind: kindOf(traced.end.kind) })
      }
    }
    live = next
  }
  return { live, ended }
}

/** Groups adjacent nat chains, because the first one that translates ends NAT for all of them. */
function groupNat(entries: readonly HookedChain[]): readonly (readonly HookedChain[])[] {
  const groups: HookedChain[][] = []
  for (const entry of entries) {
    const last = groups.at(-1)
    if (entry.isNat && last?.[0]?.isNat === true) last.push(entry)
    else groups.push([entry])
  }
  return groups
}

function kindOf(end: 'drop' | 'reject' | 'unknown'): 'dropped' | 'rejected' | 'unknown' {
  if (end === 'drop') return 'dropped'
  return end === 'reject' ? 'rejected' : 'unknown'
}

function traceGroup(trace: HookTrace, group: readonly HookedChain[], start: TraceBranch): readonly TraceBranch[] {
  let paths: readonly TraceBranch[] = [start]
  for (const entry of group) {
    paths = paths.flatMap((path) => {
      const isOver = path.end !== undefined && path.end.kind !== 'accept'
      if (isOver || (entry.isNat && isTranslated(path, start))) return [path]
      if (entry.isNat && !isNatConsulted(path.fields)) return [withHop(path, natNote(entry, path.fields))]
      return entry.walk(trace, { ...path, end: undefined })
    })
  }
  return paths
}

function isTranslated(path: TraceBranch, before: TraceBranch): boolean {
  return path.fields.isDnat !== before.fields.isDnat || path.fields.isSnat !== before.fields.isSnat
}

/** NAT rules see only NEW packets, and RELATED packets other than ICMP errors (nf_nat_core.c). */
function isNatConsulted(fields: PacketFields): boolean {
  const isIcmp = fields.protocol === 'icmp' || fields.protocol === 'icmpv6'
  return fields.state === 'NEW' || (fields.state === 'RELATED' && !isIcmp)
}

function natNote({ hook, table }: HookedChain, fields: PacketFields): HopEvent {
  const because =
    fields.state === 'UNTRACKED' || fields.state === 'INVALID'
      ? `an ${fields.state} packet is not translated`
      : 'the connection was translated by its first packet, and conntrack repeats that'
  return { hook, table, kind: 'note', did: 'nat not consulted', because }
}

type Routed = { readonly path: TraceBranch; readonly kind: 'local' | 'forwarded' | 'martian' }

/**
 * Local, broadcast and multicast destinations go to INPUT, and others to FORWARD. If locality is unknown, both are traced
 * and the forwarded packet is the main result.
 */
function route(trace: HookTrace, path: TraceBranch): readonly Routed[] {
  const martian = whyMartian(trace.facts, path.fields)
  if (martian !== undefined) return [refuse(path, martian)]
  const { destination } = path.fields
  if (isLoopbackOfWire(path.fields) && trace.facts.takesLoopback !== true) {
    const why = `martian packet: ${printIp(destination)} is not reached from outside unless route_localnet is set`
    return [
      refuse(withAssumedCondition(path, routeLocalnet, false), why),
      deliver(withAssumedCondition(path, routeLocalnet, true)),
    ]
  }
  if (isMulticast(destination) || isBroadcast(destination)) return [deliver(path)]
  const test = destinationIsLocal({ path, fields: path.fields, hook: 'PREROUTING', table: '', facts: trace.facts })
  if (test.kind === 'known') return [test.holds ? deliver(path) : forward(trace, path, true)]
  if (test.kind === 'chance') return [forward(trace, path, false)]
  const question: Condition = { ...test.question, key: `routed-${test.question.key}`, subject: { kind: 'packet' } }
  return [
    forward(trace, withAssumedCondition(path, question, false), false),
    deliver(withAssumedCondition(path, question, true)),
  ]
}

function refuse(path: TraceBranch, because: string): Routed {
  const hop: HopEvent = { hook: 'routing', kind: 'note', action: 'routing-drop', did: 'dropped', because }
  return { path: { ...withHop(path, hop), end: { kind: 'drop', place: hop } }, kind: 'martian' }
}

function deliver(path: TraceBranch): Routed {
  const because = whyDelivered(path, printIp(path.fields.destination))
  return {
    path: withHop(path, { hook: 'routing', kind: 'note', did: 'delivered to this node', because }),
    kind: 'local',
  }
}

function forward(trace: HookTrace, path: TraceBranch, isKnown: boolean): Routed {
  const because = whyForwarded(isKnown, printIp(path.fields.destination))
  const routed = withHop(path, { hook: 'routing', kind: 'note', did: 'forwarded', because })
  return { path: setOut(trace, routed, false), kind: 'forwarded' }
}

function whyDelivered({ fields }: TraceBranch, text: string): string {
  if (fields.isRedirected) return 'a rule redirected it'
  if (isMulticast(fields.destination))
    return `${text} is a multicast group, and a process of the node may have joined it`
  return isBroadcast(fields.destination) ? `${text} is a broadcast address` : `${text} is an address of this node`
}

function whyForwarded(isKnown: boolean, text: string): string {
  return isKnown
    ? `${text} is not an address of this node`
    : `${text} is assumed to be remote because the node IPs are unknown`
}

function setOut(trace: HookTrace, path: TraceBranch, isLoop: boolean): TraceBranch {
  const out = isLoop ? 'lo' : (trace.outInterface ?? outInterfaceFor(trace.facts, path.fields.destination))
  return { ...path, fields: { ...path.fields, outInterface: out } }
}

/** The interface of the longest matching route. */
export function outInterfaceFor(facts: NodeTraceFacts, ip: Ip): string | undefined {
  return longestMatch(facts.routes, ip)?.interface
}

/** Mirrors ip_route_input_slow and fib_validate_source in net/ipv4/route.c. IPv6 accepts packets from the node's own addresses. */
function whyMartian(
  facts: NodeTraceFacts,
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
function isLoopbackOfWire({ family, destination, inInterface }: PacketFields): boolean {
  return family === 'ipv4' && inInterface !== 'lo' && (destination.words[0] ?? 0) >>> 24 === 127
}

const routeLocalnet: Condition = {
  key: 'route-localnet',
  subject: { kind: 'fact' },
  yes: 'the node accepts external packets for 127.0.0.0/8 (sysctl route_localnet)',
  no: 'the node drops external packets for 127.0.0.0/8 (sysctl route_localnet)',
  usual: false,
}
