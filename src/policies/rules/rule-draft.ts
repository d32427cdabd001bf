/** Collects one draft rule per peer. The resulting order does not depend on the order of the flows. */

import { getOrAdd } from '#base/get-or-add'
import { parseIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { hostPrefix, printPrefix } from '#base/prefix'
import { compareText, joinWithLimit } from '#base/text'
import { type Instant, printWithoutZone } from '#flows/instant'
import type { Labels } from '#flows/ip-owner'
import type { IpBlockPeer, NetworkPolicyPeer } from '#objects/model/network-policy'
import type { SelectorExpression } from '#objects/model/selector'
import { printOwner } from '#policies/record/pod-owners'
import { labelsText } from '#policies/record/required-labels'
import type { PodSelection } from '#policies/record/select-pods'

/** The port 0 stands for every port of the protocol. */
export type PolicyPort = { readonly protocol: string; readonly port: number | string; readonly endPort?: number }

/** The protocol of a rule that names no port at all. */
export const anyProtocol = 'ANY'

export type RulePeer =
  | {
      readonly kind: 'pods'
      readonly namespace: string
      /** With `anyNamespace`, the labels that the namespace must have. */
      readonly namespaceLabels?: Labels
      readonly labels: Labels
      readonly expressions: readonly SelectorExpression[]
    }
  /** A node or a host-network pod. `title` appears in the rule's comment. */
  | {
      readonly kind: 'host'
      readonly title: string
      readonly isNode?: boolean
      readonly address: string
      readonly node: string | null
    }
  | { readonly kind: 'api-server'; readonly address: string }
  | { readonly kind: 'address'; readonly address: string }
  | { readonly kind: 'unattributed'; readonly address: string }
  /** Clients outside the cluster, except the addresses that were denied. */
  | { readonly kind: 'world'; readonly isPublicOnly: boolean; readonly except: readonly string[] }
  /** Peers that no selector or CIDR can name. A NetworkPolicy allows every peer, and Cilium allows these entities. */
  | { readonly kind: 'anywhere'; readonly entities: readonly string[] }
  /** A DNS name. `address` is one of the IPs that the name resolved to. */
  | { readonly kind: 'fqdn'; readonly name: string; readonly address: string }
  | { readonly kind: 'ranges'; readonly blocks: readonly IpBlockPeer[] }
  /** A peer of a current NetworkPolicy in the same namespace. */
  | { readonly kind: 'kept'; readonly peer: NetworkPolicyPeer }

export type RuleDraft = {
  readonly peer: RulePeer
  /** Keyed by `port/protocol`. */
  readonly ports: Map<string, DraftPort>
  readonly comments: Set<string>
  /** Other workloads that have the same labels but may not need access. */
  readonly others: Set<string>
  newest: Instant
}

type DraftPort = {
  readonly port: PolicyPort
  /** False when only the other end recorded this port. */
  isOwn: boolean
  /** The workloads that used the port. Undefined when any pod with the labels is meant. */
  owners: Set<string> | undefined
}

/** Keyed by peer. */
export type RuleDrafts = Map<string, RuleDraft>

export type RuleDraftAddition = {
  readonly peer: RulePeer
  readonly ports: readonly PolicyPort[]
  readonly comments?: readonly string[]
  readonly selection?: PodSelection
  readonly time: Instant
  readonly isOwn: boolean
}

export function addRule(drafts: RuleDrafts, news: RuleDraftAddition): void {
  const { peer, ports, comments = [], selection, time, isOwn } = news
  const key = cachedKeyOf(peer)
  const draft = getOrAdd(drafts, key, () => ({
    peer,
    ports: new Map(),
    comments: new Set<string>(),
    others: new Set<string>(),
    newest: time,
  }))
  draft.newest = Math.max(draft.newest, time)
  for (const comment of comments) draft.comments.add(comment)
  for (const other of selection === undefined ? [] : [selection.owner, ...selection.others])
    draft.others.add(printOwner(other))
  for (const port of ports) {
    const text = portText(port)
    const known = getOrAdd(draft.ports, text, () => ({ port, isOwn, owners: new Set<string>() }))
    if (isOwn) known.isOwn = true
    if (selection === undefined) known.owners = undefined
    else known.owners?.add(printOwner(selection.owner))
  }
}

/** Thousands of connections can share the peer for the internet, whose key is long. */
const cachedKeyOf = memoize(keyOfPeer)

/** The sorted workloads that gain access only because they share labels with an observed peer. */
export function unintendedPeersOf({ others, ports }: RuleDraft): readonly string[] {
  const unintended = [...ports.values()].flatMap(({ owners }) =>
    owners === undefined ? [] : [...others].filter((one) => !owners.has(one)),
  )
  return [...new Set(unintended)].sort(compareText)
}

/**
 * Returns a key that is equal for equal peers.
 * The keys also define the rule order: addresses, hosts, selectors, then unknown peers.
 */
export function keyOfPeer(peer: RulePeer): string {
  switch (peer.kind) {
    case 'address':
      return `cidr ${peer.address}`
    case 'world':
      return `cidr ~ ${peer.isPublicOnly} ${peer.except.join()}`
    case 'ranges':
      return `cidr ${[...peer.blocks.map(({ cidr }) => cidr), ...peer.blocks.flatMap(({ except }) => except)].map(printPrefix)}`
    case 'anywhere':
      return `anywhere ${peer.entities.join()}`
    case 'kept':
      return peer.peer.kind === 'ipBlock'
        ? `cidr ${[peer.peer.cidr, ...peer.peer.except].map(printPrefix)}`
        : `kept ${JSON.stringify([peer.peer.namespaceSelector, peer.peer.podSelector])}`
    case 'fqdn':
      return `fqdn ${peer.name}`
    case 'api-server':
      return `host:default/svc/kubernetes ${peer.address}`
    case 'host':
      return `host:${peer.title} ${peer.address}`
    case 'pods':
      return `sel:${peer.namespace}${labelsText(peer.namespaceLabels ?? {})}:${labelsText(peer.labels)}${peer.expressions.map(({ key, operator, values }) => ` ${key} ${operator} ${values}`).join('')}`
    case 'unattributed':
      return `unattributed ${peer.address}`
    default:
      return peer satisfies never
  }
}

export function portText({ port, endPort, protocol }: PolicyPort): string {
  return `${port}${endPort === undefined ? '' : `-${endPort}`}/${protocol}`
}

export type SortedRule = {
  /** A host-network peer on several nodes has several addresses. */
  readonly peers: readonly RulePeer[]
  readonly ports: readonly PolicyPort[]
  readonly comments: readonly string[]
}

/** Sorts numeric ports by number and protocol, followed by named ports. */
export function comparePorts(a: PolicyPort, b: PolicyPort): number {
  const [left, right] = [a.port, b.port]
  if (typeof left === 'number' && typeof right === 'number') return left - right || compareText(a.protocol, b.protocol)
  if (typeof left === 'number') return -1
  if (typeof right === 'number') return 1
  return compareText(left, right) || compareText(a.protocol, b.protocol)
}

/** Merges the addresses of one host-network peer into one rule when their ports are equal. */
export function sortRules(drafts: RuleDrafts): readonly SortedRule[] {
  const rules = new Map<string, { readonly drafts: RuleDraft[]; readonly ports: readonly PolicyPort[] }>()
  for (const key of [...drafts.keys()].sort(compareText)) {
    const draft = drafts.get(key)
    if (draft === undefined || draft.ports.size === 0) continue
    const ports = [...draft.ports.values()].map(({ port }) => port).sort(comparePorts)
    const own = draft.peer.kind === 'host' ? `host:${draft.peer.title} ${ports.map(portText).join()}` : key
    const merged = draft.peer.kind === 'api-server' ? `api ${ports.map(portText).join()}` : own
    const known = rules.get(merged)
    if (known === undefined) rules.set(merged, { drafts: [draft], ports })
    else known.drafts.push(draft)
  }
  return [...rules.values()].map(({ drafts: own, ports }) => ({
    peers: own.map(({ peer }) => peer),
    ports,
    comments: [
      ...commentsOfPeers(own),
      ...own.flatMap(commentOnUnintendedPeers),
      ...new Set(own.flatMap(({ comments }) => [...comments].sort(compareText))),
    ],
  }))
}

function commentOnUnintendedPeers(draft: RuleDraft): readonly string[] {
  const unintended = unintendedPeersOf(draft)
  if (unintended.length === 0) return []
  return [`this rule also allows ${joinWithLimit(unintended)}, whose pods have the same labels`]
}

function commentsOfPeers(drafts: readonly RuleDraft[]): readonly string[] {
  const [first] = drafts
  if (first?.peer.kind === 'unattributed') {
    return [`unattributed peer ${first.peer.address} at ${printWithoutZone(first.newest)}`]
  }
  if (first?.peer.kind === 'api-server') return ['the API server']
  if (first?.peer.kind !== 'host') return []
  const nodes = drafts.flatMap(({ peer }) => (peer.kind === 'host' && peer.node !== null ? [peer.node] : []))
  const names = [...new Set(nodes)].sort(compareText).join()
  const place = names === '' ? '' : first.peer.isNode ? ` ${names}` : ` on node ${names}`
  return [`${first.peer.title}${place} — podSelector cannot match host traffic`]
}

/** Returns the CIDR of a single address, such as `10.0.0.1/32` or `fd00::7/128`. */
export function hostCidr(address: string): string {
  const ip = parseIp(address)
  return ip === undefined ? address : printPrefix(hostPrefix(ip))
}
