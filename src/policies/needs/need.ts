/**
 * A need: a client, a server, a port, and the evidence for them. Every flow and every declaration belongs to one.
 * It is plain data, and depends neither on what a policy allows nor on the namespace from which it is viewed.
 */

import { getOrAdd } from '#base/get-or-add'
import { printIp } from '#base/ip'
import type { PortRange } from '#base/port-range'
import type { Prefix } from '#base/prefix'
import type { PeerIdentity } from '#flows/identify-peer'
import type { Instant } from '#flows/instant'
import type { LocalEndpoint } from '#flows/intern-endpoints'
import type { EndpointPair } from '#network/policy/audit/denials'
import type { AuditEndpoint } from '#network/policy/audit/flow-endpoints'
import type { Direction } from '#network/policy/rules/policy-rule'
import { keyOf } from '#objects/model/meta'
import type { ObservedConnection } from '#policies/record/gather-flows'
import type { PodGroup } from '#policies/record/pod-groups'
import { ownerOfPod, type PodOwner } from '#policies/record/pod-owners'
import type { PodInventory } from '#policies/record/select-pods'
import type { Traffic } from '#policies/record/traffic'
import { type DeclaredEnd, rulesOfDeclaredEnd } from '#policies/rules/declared-rules'
import type { PeerRule } from '#policies/rules/peer-rules'
import { peerOfLocalEndpoint, rulePeerOfOwner, rulesOfPeer } from '#policies/rules/peer-rules'
import type { RulePeer } from '#policies/rules/rule-draft'
import { anyClient, theApiServer, theNodes } from '#policies/store/end-titles'

export type End = {
  /** Stays the same through releases and runs. */
  readonly key: string
  readonly title: string
  /** `guess` is a peer that no rule can name exactly. `moving` is a part of the platform whose address can change. */
  readonly kind: 'workload' | 'name' | 'public' | 'fixed' | 'unattributed' | 'moving' | 'guess'
  readonly owner?: PodOwner
  /** For a guess at the pods of a Service that the input lacks: those that its rule admits. */
  readonly pods?: { readonly namespace: string; readonly labels: Readonly<Record<string, string>> }
  /** Set for the ends that the review treats specially. */
  readonly role?: 'api-server' | 'nodes' | 'any-client' | 'any-node' | 'forwarded-clients'
}

/** An endpoint without the class that a set of policies gives it. */
export type PlainEndpoint = Omit<AuditEndpoint, 'of'>
export type PlainPair = Omit<EndpointPair, Side> & Readonly<Record<Side, PlainEndpoint>>
export type Side = 'source' | 'target'

/** What a rule names for the end without an owner, or for the Service that the client called. */
export type UsePeer =
  | {
      readonly kind: 'recorded'
      readonly identity: PeerIdentity
      readonly at: Pick<ObservedConnection, 'isEgress' | 'protocol' | 'port' | 'servicePort'>
    }
  | { readonly kind: 'host-network'; readonly pod: LocalEndpoint }
  | { readonly kind: 'declared'; readonly end: DeclaredEnd; readonly at: Pick<EndpointPair, 'protocol' | 'port'> }

/** One pair of endpoints that the policies see. For a ping, its protocol and port are placeholders. */
export type Use = {
  readonly pair: PlainPair
  readonly lastSeen: Instant
  readonly peer?: UsePeer | undefined
  /** The field that declares it. */
  readonly declaration?: string
  /** Set if that setting names the client's own replicas, or its own route. */
  readonly namesOwn?: 'replicas' | 'route' | undefined
  /** Set if it stands for every port of this range. */
  readonly ports?: PortRange
  /** Set if it stands for every address of this range at one side. */
  readonly addresses?: { readonly side: Side; readonly cidr: Prefix }
  readonly fact?: ObservedConnection
  /** The client is the pod's own node wherever the pod runs: a probe of the kubelet, or an attempt of that node that failed. */
  readonly isProbe?: boolean
  /** The address of a name is unknown, and could be this one. */
  readonly isGuess?: boolean
  /** No flow has this address. It stands for the next one of a peer whose addresses keep changing. */
  readonly isPredicted?: boolean
}

/** Where a range of ports comes from: a Service lists it, the kernel chooses from it, a program counts upward, or only the ports are known to change. */
export type PortSource = 'service' | 'kernel' | 'rising' | 'unknown'

/** A rule that admits more than the recorded peers or ports. `text` names what it admits. */
export type Widening = {
  readonly text: string
  readonly peer?: RulePeer
  readonly ports?: PortRange
  readonly portSource?: PortSource

  /** The end that `peer` replaces, if both ends can have policies. */
  readonly side?: Side
}

/** Needs that are one decision, such as the changing addresses of one peer. */
export type NeedBundle = {
  readonly key: string
  readonly name: BundleName
  readonly evidence?: string
  readonly widening?: Widening
  /** Every cluster needs it, whatever the record shows. */
  readonly isStandard?: boolean
  /** The clients that one denial covers, such as `public clients`. */
  readonly crowd?: string
}

/** A null end stands for the workloads at that end of the bundle's needs, which a title counts. `ports` follows the server. */
export type BundleName = { readonly client: string | null; readonly server: string | null; readonly ports: string }

export function nameOfNeed(need: NeedEnds): BundleName {
  return { client: need.source.title, server: need.target.title, ports: portTitle(need) }
}

/** The standing of a need that no policy can be evaluated for. */
export type Unevaluated = { readonly kind: 'exempt' | 'unknown'; readonly why: string }

export type Need = Readonly<NeedDraft>

/** A need while the passes of `buildNeeds` complete it. No other directory changes one. */
export type NeedDraft = {
  readonly key: string
  readonly source: End
  readonly target: End
  readonly protocol: string
  /** The type for ICMP, and 0 if it is unknown. */
  readonly port: number
  readonly uses: Use[]
  /** The uses that cannot happen again, while the need goes on with others. No policy has to allow these. */
  endedUses?: readonly Use[]
  /** The calls to a Service of the client's own namespace that is not in the input. No rule is written for these. */
  possibleUses?: readonly Use[]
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
  /** A proxy on the node may get the call before a policy applies. `uses` are empty if its address is not known. */
  redirect?: { readonly why: string; readonly uses: readonly Use[] }
  bundle?: NeedBundle
  /** Set if an end is in a stated or an offered group. */
  groupCall?: GroupCall
  /** It is needed as long as this other need is. */
  follows?: Need
  /** The need of the next member of its group. A decision about that holds for this one too. */
  standIn?: Need
  /** The need of a deleted workload that one of its ends has replaced. The facts are those of that need. */
  inheritedFrom?: Need
  /** The bundle in which the server's namespace decides it, if that is not `bundle`. Each end then has a rule of its own. */
  serverBundle?: NeedBundle
  /** The Service in front of the server, if the flows name only its pod. */
  service?: DeclaredEnd
  /** Its flows name no Service, and none leads to its server on that port today. */
  hasNoService?: boolean
  /** A declaration says that its end among the nodes can be any of them. */
  isForAnyNode?: boolean
  /** It is declared for any client, because the address of the API server is not known. */
  isFromApiServer?: boolean
  /** It is declared for any client, and only because the input lacks the proxy of a route. */
  isFromAbsentProxy?: boolean
  /** A mesh proxy needs it, and only the next pods of its workload have that proxy. */
  isForEnrollment?: boolean
  /** Set if the name of its server has moved, to these addresses. */
  presentAddresses?: readonly string[]
  /** The evidence that nothing needs it any more. */
  obsolete?: string | undefined
  /** It never worked, and nothing will create its deleted client again. Unlike an obsolete need, it can be an intruder's. */
  isAbandoned?: boolean
  /** It has been silent for so long that it keeps no rule in use. */
  isIdle?: boolean
}

export type ClusterNeeds = {
  /** By key, and sorted. */
  readonly all: ReadonlyMap<string, Need>
  /** The needs with an end in each namespace. */
  readonly byNamespace: ReadonlyMap<string, readonly Need[]>
  /** The needs of pods whose namespace was not recorded, which can be in any. */
  readonly homeless: readonly Need[]
  /** The times at which pods of a workload started during the record. */
  readonly podStartsOf: (owner: PodOwner) => readonly Instant[]
}

/** The needs of the members of a group with one peer, on one port or range. */
export type GroupCall = {
  /** The same for every port between these ends. */
  readonly endsKey: string
  readonly groups: GroupEnds
  readonly needs: readonly Need[]
  /** Most of the members that have run since it began have it, so the next one is expected to have it too. */
  readonly isCommon: boolean
}

export type GroupEnds = Partial<Record<Side, PodGroup>>

export const sides = ['source', 'target'] as const

export type NeedEnds = Pick<Need, 'source' | 'target' | 'protocol' | 'port'>

/**
 * Whether a review has written a rule for a need: at its client, or at its server if the client is not a pod.
 * With `address`, the rule must name that address as its server.
 */
export type HasWrittenRule = (need: Need, address?: string) => boolean

export function keyOfNeed({ source, target, port, protocol }: NeedEnds): string {
  return `${source.key} ${target.key} ${port}/${protocol}`
}

/** Returns the need with these ends and this port, and adds it if it is new. */
export function addNeed(needs: Map<string, NeedDraft>, ends: NeedEnds): NeedDraft {
  const key = keyOfNeed(ends)
  return getOrAdd(needs, key, (): Need => {
    const { source, target, protocol, port } = ends
    return { key, source, target, protocol, port, uses: [], facts: [], reasons: new Set(), lastSeen: 0 }
  })
}

/** Adds traffic to a need, and returns the need. */
export function withTraffic(need: NeedDraft, traffic: Traffic): NeedDraft {
  if (need.facts.at(-1) !== traffic) need.facts.push(traffic)
  need.lastSeen = Math.max(need.lastSeen, traffic.lastSeen)
  return need
}

export function workloadEnd(owner: PodOwner): End {
  return { key: owner.key, title: `${owner.namespace}/${owner.childName ?? owner.name}`, kind: 'workload', owner }
}

export function namedEnd(title: string, kind: End['kind']): End {
  return { key: kind === 'name' ? `name ${title}` : title, title, kind }
}

/** The side of a need at which there is no workload, if it has one. */
export function outerSideOf({ source }: NeedEnds): Side {
  return source.owner === undefined ? 'source' : 'target'
}

export function ownersOf({ source, target }: NeedEnds): readonly PodOwner[] {
  return [source.owner, target.owner].filter((owner) => owner !== undefined)
}

/** The namespace of the client, or else that of the server. It is empty if neither is a known pod. */
export function homeOf({ source, target }: NeedEnds): string {
  return source.owner?.namespace ?? target.owner?.namespace ?? ''
}

/** The namespaces whose policies decide a need. */
export function namespacesOf({ source, target }: NeedEnds): readonly string[] {
  const ofClient = source.owner?.namespace
  const ofServer = target.owner?.namespace
  return (ofClient === ofServer ? [ofClient] : [ofClient, ofServer]).filter((name) => name !== undefined)
}

/** True if a workload of the namespace calls a name or a public address. */
export function isOutsideCallOf(namespace: string, { source, target }: NeedEnds): boolean {
  return source.owner?.namespace === namespace && (target.kind === 'name' || target.kind === 'public')
}

/** The end whose policies decide one direction. */
export function subjectOf({ source, target }: NeedEnds, direction: Direction): End {
  return direction === 'ingress' ? target : source
}

export function rulesOfUse(inventory: PodInventory, use: Use | undefined): readonly Partial<PeerRule>[] {
  if (use?.peer === undefined) return []
  return rulesOfUsePeer(inventory, use.peer).map((rule) => withLastingServer(inventory, use, rule))
}

/** Replaces a Service's selector with that of its server if it names one run of a series, which the next run changes. */
function withLastingServer(inventory: PodInventory, { pair }: Use, rule: Partial<PeerRule>): Partial<PeerRule> {
  const { endpoint, workload } = pair.target
  if (rule.peer?.kind !== 'pods' || rule.selection !== undefined || endpoint.kind !== 'pod' || !pair.target.via)
    return rule
  const server = ownerOfPod(inventory, { ...endpoint.pod.meta, workload: workload ?? null })
  const namesOneMember = server.members.size > 0 && Object.keys(rule.peer.labels).some((key) => server.runKeys.has(key))
  return namesOneMember ? { ...rule, ...rulePeerOfOwner(inventory, server) } : rule
}

function rulesOfUsePeer(inventory: PodInventory, peer: UsePeer): readonly Partial<PeerRule>[] {
  if (peer.kind === 'recorded') return rulesOfPeer(inventory, peer.identity, peer.at)
  if (peer.kind === 'declared') return rulesOfDeclaredEnd(inventory, peer.end, peer.at)
  return [peerOfLocalEndpoint(inventory, peer.pod) ?? {}]
}

/** The address of a use's peer, if its flow has a plain one. */
export function recordedAddressOf(use: Use | undefined): string | undefined {
  const identity = use?.fact?.peer.identity
  return identity?.kind === 'address' && identity.entity === undefined ? identity.address : undefined
}

/** The recorded addresses of the server. */
export function addressesOf({ uses }: Need): readonly string[] {
  const ips = uses.flatMap(({ pair: { target }, fact }) =>
    fact && target.endpoint.kind === 'address' ? target.endpoint.ip : [],
  )
  return [...new Set(ips.map(printIp))].sort()
}

/** The addresses that the record has for the server, also from its other clients. A rule for addresses lists these. */
export function knownAddressesOf({ uses }: Need): readonly string[] {
  const ips = uses.flatMap(({ pair: { target }, isPredicted, isGuess }) =>
    !isPredicted && !isGuess && target.endpoint.kind === 'address' ? target.endpoint.ip : [],
  )
  return [...new Set(ips.map(printIp))].filter((address) => address !== anyAddress).sort()
}

export function portTitle({ port, protocol }: Pick<Need, 'port' | 'protocol'>): string {
  if (port === 0) return protocol === 'TCP' ? '' : ` (${protocol})`
  return `:${port}${protocol === 'TCP' ? '' : `/${protocol}`}`
}

export function needTitle(need: NeedEnds): string {
  return `${need.source.title} → ${need.target.title}${portTitle(need)}`
}

export const keyOfServerPort = ({ target, port, protocol }: Need): string => `${target.key} ${port}/${protocol}`

export const isGuessed = ({ uses }: Need): boolean => uses.some(({ isGuess }) => isGuess)

/** True if the need only stands for the next address or port of a group whose recorded ones keep changing. */
export function isPrediction({ facts, reasons, bundle }: Need): boolean {
  return facts.length === 0 && reasons.size === 0 && bundle?.widening !== undefined
}

/** True if a field of an object declares the need. */
export function isDeclared({ reasons }: Pick<Need, 'reasons'>): boolean {
  return reasons.size > 0
}

/** True if the record has a flow of the need, whether it succeeded or not. */
export function isRecorded({ facts }: Pick<Need, 'facts'>): boolean {
  return facts.length > 0
}

/** True if the record has flows of the need, and none of them succeeded. */
export function hasOnlyFailed(need: Need): boolean {
  return isRecorded(need) && !hasWorked(need)
}

/** True if the record has a successful flow of the need. */
export function hasWorked({ facts }: Need): boolean {
  return facts.some(({ isAllowed }) => isAllowed)
}

/** True if the need has worked, and nothing shows that it has ended. */
export function isCurrent(need: Need): boolean {
  return hasWorked(need) && need.obsolete === undefined
}

/** An address that no cluster has. It stands for any external peer, and is only evaluated. */
export const anyAddress = '192.88.99.1'
export const privateAddresses = ['10.255.255.254', '172.31.255.254', '192.168.255.254']

export const failedPublicClients = 'failed public clients'

export const apiServerEnd: End = { ...namedEnd(theApiServer, 'moving'), role: 'api-server' }
export const nodesEnd: End = { ...namedEnd(theNodes, 'moving'), role: 'nodes' }
export const anyClientEnd: End = { ...namedEnd(anyClient, 'guess'), role: 'any-client' }
export const anyNodeEnd: End = { ...namedEnd('any node', 'guess'), role: 'any-node' }
export const forwardedClientsEnd: End = { ...namedEnd('clients behind a node', 'public'), role: 'forwarded-clients' }

/** True if the record has the public address of this end, and not that of a node which forwards for it. */
export function hasPublicAddress({ kind, role }: End): boolean {
  return kind === 'public' && role !== 'forwarded-clients'
}

/** The Service of each flow that the client has recorded, or undefined if the flow names the pod. */
export function calledServicesOf({ uses }: Need): readonly (string | undefined)[] {
  return uses.filter(({ fact }) => fact?.isEgress).map(({ pair: { target } }) => target.via && keyOf(target.via))
}

/** Returns the pair with other endpoints. It names each field, because an object from a spread takes more memory. */
export function pairBetween<Endpoint extends PlainEndpoint>(
  source: Endpoint,
  target: Endpoint,
  { protocol, port, isPortUnknown = false }: PlainPair,
): Required<Omit<EndpointPair, Side>> & Readonly<Record<Side, Endpoint>> {
  return { source, target, protocol, port, isPortUnknown }
}
