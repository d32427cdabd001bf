/** Caches denials by endpoint class, and the resulting verdicts by endpoint name. */
import type { ObjectRef } from '#base/finding'
import type { Locality } from '#network/policy/evaluate/endpoint'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { AuditEndpoint } from './flow-endpoints'

export type PortProtocol = 'TCP' | 'UDP' | 'SCTP'

export type EndpointPair = {
  /** Set if the target port is unknown, in which case `port` is only a placeholder. */
  readonly isPortUnknown?: boolean
  readonly source: AuditEndpoint
  readonly target: AuditEndpoint
  readonly protocol: PortProtocol
  readonly port: number
}

export type AuditDenial = {
  readonly direction: Direction
  /** The endpoint that the policies select, and its peer. */
  readonly subject: string
  readonly other: string
  readonly port: number
  readonly protocol: PortProtocol
  readonly policies: readonly ObjectRef[]
  /** True when a rule denies the flow, and false for default deny. */
  readonly isByRule: boolean
}

export type AuditVerdict =
  | { readonly kind: 'allowed' }
  /** `number` is the verdict's index within its evaluator. */
  | {
      readonly kind: 'denied'
      readonly denials: readonly AuditDenial[]
      readonly peer: string
      readonly number: number
    }
  | { readonly kind: 'unknown'; readonly reason: string; readonly sentence: string }

/**
 * A class-level denial with its verdicts by source, target and peer name. Nested maps avoid building key strings, and
 * `last` caches the latest lookup.
 */
export type CachedDenial = {
  readonly verdict: ClassPairVerdict
  verdicts: Map<string, Map<string, Map<string, NamedVerdict>>> | undefined
  last: NamedVerdict | undefined
}

type Denied = Extract<AuditVerdict, { kind: 'denied' }>
type Unknown = Extract<AuditVerdict, { kind: 'unknown' }>

type NamedVerdict = { readonly source: string; readonly target: string; readonly verdict: Denied }

export type ClassPairDenial = Omit<AuditDenial, 'subject' | 'other' | 'port' | 'protocol'>

/** A verdict that applies to every pair of endpoints from two groups that policies treat alike. */
export type ClassPairVerdict =
  { readonly kind: 'denied'; readonly denials: readonly ClassPairDenial[] } | Extract<AuditVerdict, { kind: 'unknown' }>

/** Cached denials, indexed by the source's endpoint class, then by the target's class and locality, then by protocol and port. */
export type DenialCache = {
  readonly bySource: (Map<number, Map<number, CachedDenial>> | undefined)[]
  readonly counts: { verdicts: number }
}

export function createDenialCache(): DenialCache {
  return { bySource: [], counts: { verdicts: 0 } }
}

export function createCachedDenial(verdict: ClassPairVerdict): CachedDenial {
  return { verdict, verdicts: undefined, last: undefined }
}

const localities: Readonly<Record<Locality, number>> = {
  apart: 0,
  'same-node': 1,
  'perhaps-same-node': 2,
  'same-pod': 3,
}

/** Uses small integer keys, which a Map looks up several times faster than large ones. */
export function cachedDenialsBetween(
  { bySource }: DenialCache,
  { source, target }: EndpointPair,
  locality: Locality,
): Map<number, CachedDenial> {
  const ofSource = bySource[source.of.id] ?? new Map<number, Map<number, CachedDenial>>()
  bySource[source.of.id] = ofSource
  const key = (target.of.id * 4 + localities[locality]) * 2 + Number(target.hasPorts)
  const known = ofSource.get(key)
  if (known !== undefined) return known
  const created = new Map<number, CachedDenial>()
  ofSource.set(key, created)
  return created
}

type DenialFacts = { readonly pair: EndpointPair; readonly peer: string }

/** Returns the same object for all flows between the same names, so that callers can count by identity. */
export function verdictOfDenial(
  rejections: DenialCache,
  rejection: CachedDenial,
  facts: DenialFacts,
): Denied | Unknown {
  const { verdict, last } = rejection
  if (verdict.kind === 'unknown') return verdict
  const { source, target } = facts.pair
  if (last?.source === source.name && last.target === target.name && last.verdict.peer === facts.peer) {
    return last.verdict
  }
  const named = namedVerdict(rejections, { refusal: rejection, denials: verdict.denials }, facts)
  rejection.last = named
  return named.verdict
}

type Refused = { readonly refusal: CachedDenial; readonly denials: readonly ClassPairDenial[] }

function namedVerdict(
  { counts }: DenialCache,
  { refusal, denials }: Refused,
  { pair, peer }: DenialFacts,
): NamedVerdict {
  refusal.verdicts ??= new Map()
  const { verdicts } = refusal
  const { source, target, protocol, port } = pair
  const ofSource = verdicts.get(source.name) ?? new Map<string, Map<string, NamedVerdict>>()
  const ofTarget = ofSource.get(target.name) ?? new Map<string, NamedVerdict>()
  const known = ofTarget.get(peer)
  if (known !== undefined) return known
  const named = denials.map((one) => ({
    ...one,
    subject: one.direction === 'egress' ? source.name : target.name,
    other: one.direction === 'egress' ? target.name : source.name,
    port,
    protocol,
  }))
  const created: NamedVerdict = {
    source: source.name,
    target: target.name,
    verdict: { kind: 'denied', denials: named, peer, number: counts.verdicts++ },
  }
  verdicts.set(source.name, ofSource.set(target.name, ofTarget.set(peer, created)))
  return created
}
