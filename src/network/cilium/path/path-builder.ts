/** A path under construction: the current packet, the steps so far, and functions that add steps. */
import type { ObjectRef, Origin } from '#base/finding'
import type { EntrySource } from '#network/cilium/maps/map-source'
import type { LocalEndpoint } from '#network/cilium/maps/node-context'
import { type DropReasonCode, dropReason } from '#network/cilium/policy/drop-reasons'
import { locationOf } from '#objects/model/meta'
import type { HeaderChange, MapLookup, OneWayPath, PathLocation, PathQuery, PathStep } from '#objects/model/path'
import type { Reason, TraceTarget, Verdict } from '#objects/model/trace'
import type { CiliumNetwork } from './cilium-network'
import { lookupSourceOf, type NodeTables } from './node-tables'
import { type FlowPacket, type PacketRewrite, toPathPacket } from './packet'
import type { CiliumNodeState, CiliumState } from './state-tables'

/** Where a request or reply ended. The reply starts from the request's location. */
export type FinalLocation =
  | { readonly kind: 'pod'; readonly node: string; readonly endpoint: LocalEndpoint }
  | { readonly kind: 'host'; readonly node: string }
  | { readonly kind: 'outside' }
  | { readonly kind: 'nowhere' }

export type OneWayOutcome = {
  readonly verdict: Verdict
  readonly drop?: OneWayPath['drop']
  readonly stop: FinalLocation
}

export type PathBuilder = {
  readonly net: CiliumNetwork
  readonly question: PathQuery
  readonly state: CiliumState
  readonly steps: PathStep[]
  readonly targets: TraceTarget[]
  /** Unknowns that the outcome depends on. */
  readonly doubts: Reason[]
  packet: FlowPacket
  /** The fraction of connections that take this path. */
  share: number
  /** The number of programs run so far, used to detect routing loops. */
  hops: number
  readonly isReply?: boolean
  /** kube-proxy has translated the destination. */
  isTranslatedByHost?: boolean
}

export type StepDetails = Pick<PathStep, 'point' | 'policy' | 'proxyPort' | 'seenPeer'> & {
  readonly lookups?: readonly MapLookup[]
  readonly changes?: readonly HeaderChange[]
  readonly source?: EntrySource
  readonly object?: ObjectRef
  readonly origin?: Origin
}

export function addStep(
  draft: PathBuilder,
  at: PathLocation,
  [did, because]: readonly [string, string],
  details: StepDetails = {},
): void {
  const { lookups = [], changes = [], source, object, origin, point, policy, proxyPort, seenPeer } = details
  const place = source === undefined ? {} : lookupSourceOf(source)
  draft.steps.push({
    at,
    did,
    because: point === undefined ? because : `${because} (${point})`,
    packet: toPathPacket(draft.packet),
    ...(point !== undefined && { point }),
    ...(policy !== undefined && { policy }),
    ...(seenPeer !== undefined && { seenPeer }),
    ...(proxyPort !== undefined && { proxyPort }),
    ...(lookups.length > 0 && { lookups }),
    ...(changes.length > 0 && { changes }),
    ...(place.object !== undefined && { object: place.object }),
    ...(place.origin !== undefined && { origin: place.origin }),
    ...(object !== undefined && { object }),
    ...(origin !== undefined && { origin }),
    ...(draft.share < 1 && { share: draft.share }),
  })
}

/** Replaces the current packet with the rewritten one, and adds a step for it. */
export function addRewriteStep(
  draft: PathBuilder,
  at: PathLocation,
  words: readonly [string, string],
  { packet, changes, ...told }: PacketRewrite & StepDetails,
): void {
  draft.packet = packet
  addStep(draft, at, words, { ...told, changes })
}

export function nodeStateOf(draft: PathBuilder, { name }: Pick<NodeTables, 'name'>): CiliumNodeState {
  return draft.state.of(name)
}

export type DropCause = {
  readonly sentence: string
  readonly object?: ObjectRef | undefined
  readonly origin?: Origin | undefined
  readonly rule?: string
  readonly more?: readonly Reason[]
}

export function endWithDrop(
  draft: PathBuilder,
  at: PathLocation,
  number: DropReasonCode,
  { sentence, more = [], ...blame }: DropCause,
): OneWayOutcome {
  const reason = dropReason(number)
  addStep(draft, at, [`dropped: ${reason.number} ${reason.name}`, sentence], objectOf(blame))
  const first: Reason = { code: `cilium.drop-${number}`, sentence, ...objectOf(blame) }
  return { verdict: { kind: 'dropped', because: [first, ...more] }, drop: reason, stop: { kind: 'nowhere' } }
}

function objectOf({ object, origin, rule }: Omit<DropCause, 'sentence' | 'more'>): Omit<Reason, 'code' | 'sentence'> {
  return {
    ...(object !== undefined && { object }),
    ...(origin !== undefined && { origin }),
    ...(rule !== undefined && { rule }),
  }
}

export function endWithReject(
  draft: PathBuilder,
  at: PathLocation,
  number: DropReasonCode,
  blame: DropCause,
): OneWayOutcome {
  const ending = endWithDrop(draft, at, number, blame)
  return { ...ending, verdict: { ...ending.verdict, kind: 'rejected' } }
}

export function endWithDelivery(
  draft: PathBuilder,
  code: string,
  sentence: string,
  stop: FinalLocation,
): OneWayOutcome {
  return { verdict: { kind: 'allowed', because: [{ code, sentence }, ...draft.doubts] }, stop }
}

export function endWithUnknown(draft: PathBuilder, at: PathLocation, code: string, sentence: string): OneWayOutcome {
  addStep(draft, at, ['cannot be followed further', sentence])
  return { verdict: { kind: 'unknown', because: [{ code, sentence }, ...draft.doubts] }, stop: { kind: 'nowhere' } }
}

/** Returns a name such as `business/b` or `the health endpoint`. */
export function endpointName({ kind, title }: LocalEndpoint): string {
  return kind === 'pod' ? title : `the ${kind} endpoint`
}

export function endpointObjectRef({ meta }: LocalEndpoint): Pick<DropCause, 'object' | 'origin'> {
  return meta === undefined ? {} : locationOf(meta)
}

export function podInterfaceLocation(node: string, { title, kind }: LocalEndpoint, program: string): PathLocation {
  return { node, device: kind === 'pod' ? `veth of ${title}` : `veth of ${kind}`, hook: 'tc ingress', program }
}

export function policyLocation(node: string, { title, kind }: LocalEndpoint, program: string): PathLocation {
  return { node, device: kind === 'pod' ? `veth of ${title}` : `veth of ${kind}`, hook: 'tail call', program }
}

export function deviceLocation(node: string, device: string, hook: string, program: string): PathLocation {
  return { node, device, hook, program }
}

export function withoutMark({ mark: _, ...packet }: PathBuilder['packet']): PathBuilder['packet'] {
  return packet
}
