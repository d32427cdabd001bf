/** A need: a client, a server, a port, and the evidence for them. Every flow and every declaration belongs to one. */
import { getOrAdd } from '#base/get-or-add'
import type { PortRange } from '#base/port-range'
import type { Instant } from '#flows/instant'
import type { EndpointPair } from '#network/policy/audit/denials'
import type { ObservedConnection } from '#policies/record/gather-flows'
import type { PodOwner } from '#policies/record/pod-owners'
import type { Traffic } from '#policies/record/traffic'
import type { PeerRule } from '#policies/rules/peer-rules'
import type { RulePeer } from '#policies/rules/rule-draft'

export type End = {
  /** Stays the same through releases and runs. */
  readonly key: string
  readonly title: string
  /** `guess` is a peer that no rule can name exactly. `moving` is a part of the platform whose address can change. */
  readonly kind: 'workload' | 'name' | 'public' | 'fixed' | 'unattributed' | 'moving' | 'guess'
  readonly owner?: PodOwner
}

/** One pair of endpoints that the policies see. For a ping, its protocol and port are placeholders. */
export type Use = {
  readonly pair: EndpointPair
  readonly lastSeen: Instant
  /** The rules that name the end without an owner, or the Service that the client called. */
  readonly rules: () => readonly Partial<PeerRule>[]
  readonly fact?: ObservedConnection
  /** The kubelet calls a probe's port, so the client is the pod's own node wherever the pod runs. */
  readonly isProbe?: boolean
  /** The address of a name is unknown, and could be this one. */
  readonly isGuess?: boolean
}

/** A rule that admits more than the recorded peers or ports. `text` names what it admits. */
export type Widening = { readonly text: string; readonly peer?: RulePeer; readonly ports?: PortRange }

/** Needs that are one decision, such as the changing addresses of one peer. */
export type NeedGroup = {
  readonly key: string
  readonly title: string
  readonly evidence?: string
  readonly widening?: Widening
  /** Every cluster needs it, whatever the record shows. */
  readonly isStandard?: boolean
}

/** The standing of a need that no policy can be evaluated for. */
export type Unevaluated = { readonly kind: 'exempt' | 'unknown'; readonly why: string }

export type Need = {
  readonly key: string
  readonly source: End
  readonly target: End
  readonly protocol: string
  /** The type for ICMP, and 0 if it is unknown. */
  readonly port: number
  readonly uses: Use[]
  readonly facts: Traffic[]
  /** The fields that declare it. */
  readonly reasons: Set<string>
  /** The names of Services under which those fields call the server. */
  lookups?: Set<string>
  /** The same names as the settings have them, before the search list. */
  hosts?: Set<string>
  /** Zero if it was not recorded. */
  lastSeen: Instant
  unevaluated?: Unevaluated
  group?: NeedGroup
  /** It is needed as long as this other need is. */
  follows?: Need
}

export type NeedEnds = Pick<Need, 'source' | 'target' | 'protocol' | 'port'>

export function keyOfNeed({ source, target, port, protocol }: NeedEnds): string {
  return `${source.key} ${target.key} ${port}/${protocol}`
}

/** Returns the need with these ends and this port, and adds it if it is new. */
export function addNeed(needs: Map<string, Need>, ends: NeedEnds): Need {
  const key = keyOfNeed(ends)
  return getOrAdd(needs, key, (): Need => {
    const { source, target, protocol, port } = ends
    return { key, source, target, protocol, port, uses: [], facts: [], reasons: new Set(), lastSeen: 0 }
  })
}

export function workloadEnd(owner: PodOwner): End {
  return { key: owner.key, title: `${owner.namespace}/${owner.name}`, kind: 'workload', owner }
}

export function namedEnd(title: string, kind: End['kind']): End {
  return { key: kind === 'name' ? `name ${title}` : title, title, kind }
}

export function ownersOf({ source, target }: NeedEnds): readonly PodOwner[] {
  return [source.owner, target.owner].filter((owner) => owner !== undefined)
}

export function portTitle({ port, protocol }: Pick<Need, 'port' | 'protocol'>): string {
  if (port === 0) return protocol === 'TCP' ? '' : ` (${protocol})`
  return `:${port}${protocol === 'TCP' ? '' : `/${protocol}`}`
}

export function needTitle(need: NeedEnds): string {
  return `${need.source.title} → ${need.target.title}${portTitle(need)}`
}

export const isPing = ({ protocol }: Pick<Need, 'protocol'>): boolean => protocol.startsWith('ICMP')

export const isGuessed = ({ uses }: Need): boolean => uses.some(({ isGuess }) => isGuess)

export function hasPassed({ facts }: Need): boolean {
  return facts.length === 0 || facts.some(({ isAllowed }) => isAllowed)
}

/** An address that no cluster has. It stands for any external peer, and is only evaluated. */
export const anyAddress = '192.88.99.1'
export const privateAddresses = ['10.255.255.254', '172.31.255.254', '192.168.255.254']

export const forwardedClients = 'clients behind a node'
export const publicClients = 'public clients'
