/** Interns flow endpoints. A million rows have few distinct ones, so per-endpoint results can be cached. */
import { getOrAdd } from '#base/get-or-add'
import { addToGroup } from '#base/group-by'
import { isAddressInAny, parsePrefixOrIp } from '#base/prefix'
import { canonicalAddress, worldAddress } from './address'
import { chooseIpOwner } from './choose-ip-owner'
import { type DirectoryIndex, findPod, hasSeveralInstances, type KnownPod } from './directory'
import { isUntranslated } from './flow-detail'
import { identifyPeer, type PeerIdentity, templateLabelsOf, workloadByPodName } from './identify-peer'
import type { Instant } from './instant'
import type { Labels, Workload } from './ip-owner'
import type { ObservedFlow } from './observed-flow'
import { stableLabels } from './stable-labels'

/** The pod at which a flow was recorded. */
export type LocalEndpoint = {
  readonly id: number
  readonly namespace: string | null
  readonly name: string
  readonly workload: Workload | null
  readonly address: string | null
  /** The labels that survive a rollout, or null if unknown. */
  readonly labels: Labels | null
  readonly isHostNetwork: boolean
  readonly pod: KnownPod | undefined
}

/** `uid` is the UID that the flow gives for its peer. */
export type PeerEndpoint = { readonly id: number; readonly identity: PeerIdentity; readonly uid?: string | null }

/** The pod fields of a flow that are compared after the lookup by key. */
type Given = {
  readonly namespace: string | null
  readonly name: string
  readonly labels: Labels | null
  readonly workload: Workload | null
  readonly isHostNetwork?: boolean
}

type Remembered<End> = { readonly given: Given; readonly address: string | null; readonly end: End }

export type EndpointPool = {
  readonly index: DirectoryIndex
  readonly own: Map<string, Remembered<LocalEndpoint>[]>
  readonly peers: Map<string, Remembered<PeerEndpoint>[]>
  readonly resolveForwarding: (flow: ObservedFlow) => ObservedFlow
  readonly counts: { own: number; peers: number }
}

export function createEndpointPool(index: DirectoryIndex): EndpointPool {
  return {
    index,
    own: new Map(),
    peers: new Map(),
    resolveForwarding: createForwardingResolver(index),
    counts: { own: 0, peers: 0 },
  }
}

/** Uses the UID alone as the key when possible, because string concatenation would dominate the run time. */
export function localEndpointOf(ends: EndpointPool, flow: ObservedFlow): LocalEndpoint {
  const { pod } = flow
  const { namespace, name, uid, address } = pod
  const key = uid ?? `${namespace} ${name}${timePart(ends, pod, flow)}`
  const known = find(ends.own.get(key), pod, address)
  return known ?? remember(ends.own, key, { given: pod, address, end: buildOwnEnd(ends, flow) })
}

/** Adds the time to the key when several pod instances share the name. */
function timePart(
  { index }: EndpointPool,
  pod: Parameters<typeof hasSeveralInstances>[1],
  { lastSeen }: ObservedFlow,
): string {
  return hasSeveralInstances(index, pod) ? ` at ${lastSeen}` : ''
}

function buildOwnEnd({ index, counts }: EndpointPool, { pod, lastSeen }: ObservedFlow): LocalEndpoint {
  noteNamespace(index, pod, lastSeen)
  const known = findPod(index, pod, lastSeen)
  const workload = pod.workload ?? known?.workload ?? (known ? null : workloadByPodName(index, pod))
  const labels = pod.labels ?? known?.labels ?? templateLabelsOf(index, { ...pod, workload })
  return {
    id: counts.own++,
    namespace: pod.namespace,
    name: pod.name,
    workload,
    address: pod.address === null ? null : canonicalAddress(pod.address),
    labels: labels === null ? null : stableLabels(labels),
    isHostNetwork: pod.isHostNetwork ?? known?.isHostNetwork ?? false,
    pod: known,
  }
}

/**
 * Returns one shared object for equal peers. If the peer's identity depends on the recording pod and port, the key
 * includes those.
 */
export function peerEndpointOf(ends: EndpointPool, recorded: ObservedFlow): PeerEndpoint {
  const flow = ends.resolveForwarding(recorded)
  const { peer, peerAddress } = flow
  if (peer === null && flow.inferredPeer !== undefined)
    return peerEndpointOf(ends, { ...flow, peer: flow.inferredPeer })
  const part = peer === null ? ownPart(ends, flow) : `${ownPart(ends, flow)}${timePart(ends, peer, flow)}`
  const key = part === '' ? peerKey(ends, flow) : `${peerKey(ends, flow)}${part}`
  const given: Given = peer ?? nobody
  const known = find(ends.peers.get(key), given, peerAddress)
  if (known !== undefined) return known
  if (peer !== null && peer.cluster === undefined) noteNamespace(ends.index, peer, flow.lastSeen)
  const end = addPeerEndpoint(ends, identifyPeer(ends.index, flow), peer?.uid)
  return remember(ends.peers, key, { given, address: peerAddress, end })
}

export function addPeerEndpoint(
  { counts }: EndpointPool,
  identity: PeerIdentity,
  uid: string | null = null,
): PeerEndpoint {
  return { id: counts.peers++, identity, uid }
}

/** Returns the local endpoint with the same facts as a peer, if that is a pod which has recorded flows of its own. */
export function localEndpointOfPeer({ own }: EndpointPool, { identity, uid }: PeerEndpoint): LocalEndpoint | undefined {
  if (identity.kind !== 'pod' || identity.cluster !== undefined) return undefined
  const { namespace, name, workload, labels, address, pod } = identity
  const given = { namespace, name, workload, labels, isHostNetwork: false }
  const candidates = own.get(uid ?? `${namespace} ${name}`)
  return candidates?.find(({ end }) => end.address === address && end.pod === pod && isSame(end, given))?.end
}

/** The first pod that shows the labels of a namespace decides, so that all its flows are evaluated alike. */
function noteNamespace(
  { namespacesByName }: DirectoryIndex,
  { namespace: name, namespaceLabels }: Pick<ObservedFlow['pod'], 'namespace' | 'namespaceLabels'>,
  firstSeen: Instant,
): void {
  if (name === null || namespaceLabels === undefined || namespacesByName.has(name)) return
  const labels = { ...namespaceLabels, 'kubernetes.io/metadata.name': name }
  namespacesByName.set(name, { name, labels, firstSeen, deletedAt: null })
}

function peerKey({ index }: EndpointPool, { peer, outcome, peerAddress, lastSeen, detail }: ObservedFlow): string {
  if (peer === null) {
    if (detail?.isApiServer) return `${peerAddress} api-server`
    const owners = index.holdersByAddress.get(canonicalAddress(peerAddress?.trim() ?? ''))
    if (owners === undefined) return `${peerAddress} ${outcome?.kind} ${detail?.dnsName}`
    const owner = chooseIpOwner(owners, lastSeen)
    return `${peerAddress} owner ${owner.kind === 'resolved' ? owners.indexOf(owner.holder) : 'none'}`
  }
  if (peer.uid !== null && peer.kind === 'pod') return peer.uid
  return `${peer.kind} ${peer.uid} ${peer.namespace} ${peer.name} ${peer.entity ?? peer.cluster ?? ''}`
}

const nobody = { namespace: null, name: '', labels: null, workload: null } as const

function ownPart(
  { index }: EndpointPool,
  { pod, peerAddress, peerPort, direction, peer, detail }: ObservedFlow,
): string {
  if (peerAddress === null || peerAddress === pod.address) return ` itself ${pod.namespace} ${pod.name} ${detail?.node}`
  if (peer?.name === 'kubernetes' && detail?.backend !== undefined)
    return ` ${direction} ${peerPort} ${detail.backend.address}`
  const isLinkLocal = peerAddress.startsWith('169.254.') || peerAddress.startsWith('fe')
  const isPortRelevant = isLinkLocal || index.apiServers.has(peerAddress) || peer?.kind === 'service'
  if (isPortRelevant)
    return ` ${direction} ${direction === 'EGRESS' ? peerPort : ''}${isUntranslated(detail) ? ' untranslated' : ''}`
  // An IPv6 address has several spellings, so the key also needs the pod's own address to detect a pod that connects to
  // itself.
  return peerAddress.includes(':') || pod.address?.includes(':') ? ` ${pod.address} ${direction}` : ''
}

/** Finds the cached endpoint with the same labels. They rarely change, so the newest entry usually matches. */
function find<End>(
  known: readonly Remembered<End>[] | undefined,
  given: Given,
  address: string | null,
): End | undefined {
  if (known === undefined) return undefined
  for (const one of known) if (one.address === address && isSame(one.given, given)) return one.end
  return undefined
}

function remember<End>(map: Map<string, Remembered<End>[]>, key: string, one: Remembered<End>): End {
  addToGroup(map, key, one)
  return one.end
}

function isSame(left: Given, right: Given): boolean {
  return (
    left.name === right.name &&
    left.namespace === right.namespace &&
    left.isHostNetwork === right.isHostNetwork &&
    left.workload?.name === right.workload?.name &&
    left.workload?.kind === right.workload?.kind &&
    isSameLabels(left.labels, right.labels)
  )
}

function isSameLabels(left: Labels | null, right: Labels | null): boolean {
  if (left === right) return true
  if (left === null || right === null) return false
  let count = 0
  for (const key in left) {
    if (left[key] !== right[key]) return false
    count++
  }
  for (const _ in right) count--
  return count === 0
}

/** The destination port, or undefined if the row has none. */
export function connectedPort({ direction, ownPort, peerPort }: ObservedFlow): number | undefined {
  const port = direction === 'INGRESS' ? ownPort : peerPort
  return port === null || port === 0 ? undefined : port
}

/**
 * Returns a function that restores a client's address where the Hubble reader, which does not know the nodes,
 * mistook it for a forwarding node.
 */
function createForwardingResolver({ nodes, holdersByAddress }: DirectoryIndex): (flow: ObservedFlow) => ObservedFlow {
  const isPodNetwork = matcherOf(nodes.flatMap(({ podNetworks = [] }) => podNetworks))
  const isNode = matcherOf(nodes.flatMap(({ addresses }) => addresses))
  // Where pods have addresses of the nodes' network, a node has no other address to forward from.
  const isNodeNetwork = matcherOf(
    nodes.flatMap(({ addresses, podNetworks = [] }) =>
      podNetworks.length > 0 ? [] : addresses.map((one) => `${one}/${one.includes(':') ? 48 : 16}`),
    ),
  )
  return (flow) => {
    const { worldSource, pod } = flow
    if (worldSource === undefined) return flow
    const owner = chooseIpOwner(holdersByAddress.get(worldSource) ?? [], flow.lastSeen)
    if (owner.kind === 'resolved' && owner.peerKind === 'pod') return { ...flow, peerAddress: worldSource }
    if (isPodNetwork(worldSource) || isNode(worldSource)) return { ...flow, peerAddress: worldAddress }
    // Trust the nodes' pod CIDRs only if they contain this pod, because the network plugin may not use them.
    const isKnown = isPodNetwork(pod.address ?? '') || isNodeNetwork(pod.address ?? '')
    return isKnown ? { ...flow, peerAddress: worldSource } : flow
  }
}

function matcherOf(ranges: readonly string[]): (address: string) => boolean {
  const prefixes = ranges.flatMap((range) => parsePrefixOrIp(range) ?? [])
  const results = new Map<string, boolean>()
  return (address) => getOrAdd(results, address, () => isAddressInAny(address, prefixes))
}
