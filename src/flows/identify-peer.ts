/** Identifies a flow's peer in terms that a policy can use: labels, a Service, a node, the API server or a bare address. */

import { parseIp, printIp } from '#base/ip'
import { containsIp, isAddressInAny, parsePrefix } from '#base/prefix'
import { specialRanges } from '#base/special-ranges'
import { canonicalAddress, ingressProxyAddress, worldAddress } from './address'
import { chooseIpOwner } from './choose-ip-owner'
import { apiServerName, type DirectoryIndex, findPod, type KnownPod, type KnownService } from './directory'
import { isUntranslated } from './flow-detail'
import { workloadOfFormerReplica } from './former-replica'
import type { Labels, Workload } from './ip-owner'
import type { ObservedFlow, ObservedPeer } from './observed-flow'
import { stableLabels } from './stable-labels'

export type PodIdentity = {
  readonly kind: 'pod'
  readonly address: string
  readonly namespace: string
  readonly name: string
  readonly workload: Workload | null
  /** Only labels that survive a rollout. */
  readonly labels: Labels
  /** Set for a pod of another cluster. */
  readonly cluster?: string
  /** The directory's entry for the same pod, if it has one. */
  readonly pod: KnownPod | undefined
}

export type ServiceIdentity = {
  readonly kind: 'service'
  readonly address: string
  readonly namespace: string
  readonly name: string
  /** Undefined when the Service was deleted and only its selector is stored. */
  readonly service: KnownService | undefined
  /** Null when the Service selects no pods. */
  readonly selector: Labels | null
}

export type HostIdentity = {
  readonly kind: 'host'
  readonly address: string
  /** The namespace of the host-network pod, or empty when only the node is known. */
  readonly namespace: string
  readonly name: string
  readonly workload: Workload | null
  readonly node: string | null
}

export type AddressIdentity = {
  /** `unattributed` means that the address has had an owner, but its owner at that time is unknown. */
  readonly kind: 'address' | 'unattributed'
  readonly address: string
  /** The name that the client resolved to this address. */
  readonly dnsName?: string
  /** Set for Cilium's Ingress and Gateway proxy, which its policies match only as an entity. */
  readonly entity?: 'ingress'
}

export type PeerIdentity =
  | PodIdentity
  | ServiceIdentity
  | HostIdentity
  | AddressIdentity
  /** `isService` is true for the `kubernetes` ClusterIP and false for one of its endpoints. */
  | { readonly kind: 'api-server'; readonly address: string; readonly isService: boolean }
  /** A peer that no policy can select. */
  | { readonly kind: 'nobody'; readonly why: UnattributedReason }

export type UnattributedReason = 'no-address' | 'not-an-address' | 'loopback' | 'itself' | 'link-local'

type QueryInput = Pick<
  ObservedFlow,
  | 'direction'
  | 'peerAddress'
  | 'peerPort'
  | 'peer'
  | 'outcome'
  | 'lastSeen'
  | 'protocol'
  | 'pod'
  | 'detail'
  | 'inferredPeer'
  | 'isFromCilium'
>

/**
 * Uses the peer that the broker stored, if any. Otherwise looks up the IP's owner at the flow's time, which may have been
 * reported since.
 */
export function identifyPeer(index: DirectoryIndex, flow: QueryInput): PeerIdentity {
  const address = flow.peerAddress === null ? '' : canonicalAddress(flow.peerAddress.trim())
  if (address === worldAddress) return { kind: 'address', address }
  if (address === ingressProxyAddress) return { kind: 'address', address, entity: 'ingress' }
  const why = rejection(address, flow)
  if (why !== undefined) return (why === 'itself' && identifyHairpin(index, flow, address)) || { kind: 'nobody', why }
  if (
    isLinkLocal(address) &&
    flow.direction === 'EGRESS' &&
    flow.peerPort !== dnsPort &&
    flow.peer?.entity === undefined &&
    !index.apiServers.has(address)
  )
    return { kind: 'address', address }
  const apiServer = identifyApiServer(index, flow, address)
  if (apiServer !== undefined) return apiServer
  const peer = flow.peer ?? flow.inferredPeer
  if (peer !== undefined) return identifyResolved(index, { flow, peer, address })
  const identity = lookUp(index, flow, address)
  const dnsName = flow.direction === 'EGRESS' ? flow.detail?.dnsName : undefined
  return identity.kind === 'address' && dnsName !== undefined ? { ...identity, dnsName } : identity
}

/** Agents and Hubble see only what leaves a pod, so its call to itself went through a Service, and another replica can answer. */
function identifyHairpin(index: DirectoryIndex, flow: QueryInput, address: string): PeerIdentity | undefined {
  const { namespace, name, workload, labels, isHostNetwork } = flow.pod
  const pod = findPod(index, flow.pod, flow.lastSeen)
  const hasLeft = flow.detail?.node !== undefined || flow.detail?.service !== undefined || flow.isFromCilium === true
  if (!hasLeft || namespace === null || (isHostNetwork ?? pod?.isHostNetwork)) return undefined
  const own = { kind: 'pod', address, namespace, name, workload: workload ?? pod?.workload ?? null, pod } as const
  return withLabels(own, labels ?? pod?.labels ?? templateLabelsOf(index, flow.pod))
}

const loopback = ['127.0.0.0/8', '0.0.0.0/32', '::1/128', '::/128'].flatMap((cidr) => parsePrefix(cidr)?.prefix ?? [])
/** In Istio's ambient mode, the kubelet's probes come from these addresses, which belong to no node. */
export const ambientProbeAddresses: readonly string[] = ['169.254.7.127', 'fd16:9254:7127:1337:ffff:ffff:ffff:ffff']
const linkLocal = specialRanges('link-local')

function rejection(address: string, { pod, direction, peerPort }: QueryInput): UnattributedReason | undefined {
  if (address === '') return 'no-address'
  const ip = parseIp(address)
  if (ip === undefined) return 'not-an-address'
  if (loopback.some((range) => containsIp(range, ip))) return 'loopback'
  if (pod.address !== null && canonicalAddress(pod.address) === printIp(ip)) return 'itself'
  // NodeLocal DNSCache and the metadata services listen on such addresses.
  const isServer = direction === 'EGRESS' && (peerPort === dnsPort || (ip.family === 'ipv4' && Boolean(peerPort)))
  if (direction === 'INGRESS' && ambientProbeAddresses.includes(address)) return undefined
  return !isServer && linkLocal.some((range) => containsIp(range, ip)) ? 'link-local' : undefined
}

export const dnsPort = 53

export function isLoopback(address: string): boolean {
  const ip = parseIp(address)
  return ip !== undefined && loopback.some((range) => containsIp(range, ip))
}

export function isLinkLocal(address: string): boolean {
  return isAddressInAny(address, linkLocal)
}

/**
 * Identifies the API server by address, port and resolved peer, because other host-network pods share a control plane
 * node's address.
 */
function identifyApiServer(index: DirectoryIndex, flow: QueryInput, address: string): PeerIdentity | undefined {
  const { peer, direction, peerPort } = flow
  const isService = peer?.kind === 'service' && `${peer.namespace}/${peer.name}` === apiServerName
  // Policies see the address after DNAT, so prefer the recorded backend to the Service's address.
  if (isService) return { kind: 'api-server', address: flow.detail?.backend?.address || address, isService }
  if (peer?.entity === 'kube-apiserver') return { kind: 'api-server', address, isService: false }
  // Cilium gives that label to the whole node of an API server, whose other ports are the node's.
  if (flow.detail?.isApiServer && peer === null && !index.nodesByAddress.has(address))
    return { kind: 'api-server', address, isService: false }
  const ports = index.apiServers.get(address)
  if (ports === undefined || peer?.kind === 'pod' || peer?.kind === 'service') return undefined
  const isNodeItself = peer?.namespace === '' && peer.name !== '' && direction === 'EGRESS'
  if (peer !== null && !isNodeItself && !/^kube-apiserver(-|$)/.test(peer.name)) return undefined
  if (direction === 'EGRESS' && ports.length > 0 && !ports.some(({ port }) => port === peerPort)) return undefined
  return { kind: 'api-server', address, isService: false }
}

type ResolvedPeer = { readonly flow: QueryInput; readonly peer: ObservedPeer; readonly address: string }

function identifyResolved(index: DirectoryIndex, { flow, peer, address }: ResolvedPeer): PeerIdentity {
  if (peer.kind === 'service') return identifyService(index, { flow, peer, address })
  if (peer.entity === 'ingress') return { kind: 'address', address, entity: 'ingress' }
  if (peer.cluster !== undefined) {
    const { namespace, name, workload, cluster } = peer
    return withLabels({ kind: 'pod', address, namespace, name, workload, cluster, pod: undefined }, peer.labels)
  }
  const pod = peer.isUnnamed ? findByLabels(index, peer) : findPod(index, peer, flow.lastSeen)
  if (peer.kind === 'node') return identifyHost(index, { peer, address, pod })
  const workload = peer.workload ?? pod?.workload ?? (pod ? null : workloadByPodName(index, peer))
  const labels = peer.labels ?? pod?.labels ?? templateLabelsOf(index, { ...peer, workload })
  const { namespace, name } = peer.isUnnamed ? (pod ?? peer) : peer
  return withLabels({ kind: 'pod', address, namespace, name, workload, pod }, labels)
}

function findByLabels(index: DirectoryIndex, { namespace, labels }: ObservedPeer): KnownPod | undefined {
  const textOf = (all: Labels | null): string => JSON.stringify(Object.entries(stableLabels(all ?? {})).sort())
  const wanted = textOf(labels)
  return index.podsByNamespace.get(namespace)?.find((pod) => !pod.isHostNetwork && textOf(pod.labels) === wanted)
}

/** Falls back to the address when the pod's labels or namespace are unknown. */
function withLabels(pod: Omit<PodIdentity, 'labels'>, labels: Labels | null): PodIdentity | AddressIdentity {
  if (pod.namespace !== '' && labels !== null) return { ...pod, labels: stableLabels(labels) }
  return { kind: 'unattributed', address: pod.address }
}

/** What each controller appends to its own name. */
const podSuffixes = Object.entries({
  Deployment: /-[a-z0-9]{6,10}-[a-z0-9]{5}$/,
  CronJob: /-\d{8}-[a-z0-9]{5}$/,
  StatefulSet: /-\d+$/,
  DaemonSet: /-[a-z0-9]{5}$/,
  Job: /-[a-z0-9]{5}$/,
})

/** The known workload of a deleted pod whose flow names none. With Hubble's field masks, the flow has only its name. */
export function workloadByPodName(
  index: DirectoryIndex,
  { namespace, name, labels }: Pick<ObservedFlow['pod'], 'namespace' | 'name' | 'labels'>,
): Workload | null {
  if (labels !== null) return workloadOfFormerReplica(index, { namespace, name, labels })
  const owners = podSuffixes.flatMap(([kind, suffix]) =>
    suffix.test(name) ? { kind, name: name.replace(suffix, '') } : [],
  )
  return owners.find((owner) => index.workloadsByName.has(`${owner.kind} ${namespace}/${owner.name}`)) ?? null
}

/** Stands in for the labels of a deleted pod whose flow names only its workload. */
export function templateLabelsOf(
  { workloadsByName }: DirectoryIndex,
  { namespace, workload }: Pick<ObservedFlow['pod'], 'namespace' | 'workload'>,
): Labels | null {
  return (workload && workloadsByName.get(`${workload.kind} ${namespace}/${workload.name}`)?.labels) ?? null
}

type HostFacts = { readonly peer: ObservedPeer; readonly address: string; readonly pod: KnownPod | undefined }

function identifyHost(index: DirectoryIndex, { peer, address, pod }: HostFacts): PeerIdentity {
  const node = index.nodesByAddress.get(address)?.name ?? pod?.nodeName ?? null
  if (peer.name === '' && peer.entity === undefined) return plainAddress(index, address)
  const { namespace, name, workload } = peer
  // A peer with a name and no namespace is a node.
  if (namespace === '' && name !== '')
    return { kind: 'host', address, namespace, name: '', workload, node: node ?? name }
  return { kind: 'host', address, namespace, name, workload, node }
}

/** Matches the same Service instance: by UID, or by name together with an address or node port. */
function identifyService(index: DirectoryIndex, { flow, peer, address }: ResolvedPeer): PeerIdentity {
  const named = index.servicesByName.get(`${peer.namespace}/${peer.name}`) ?? []
  const service = named.find((one) => isSameService(one, { flow, peer, address }))
  // Another node translates its own NodePorts, so the client's policy sees that node and not a backend.
  if (
    flow.direction === 'EGRESS' &&
    isUntranslated(flow.detail) &&
    service !== undefined &&
    isNodePortOf(service, { flow, peer, address })
  ) {
    const node = index.nodesByAddress.get(address)?.name ?? null
    return { kind: 'host', address, namespace: '', name: '', workload: null, node }
  }
  const { namespace, name } = peer
  const selector = service === undefined ? peer.labels : service.selector
  if (service === undefined && (selector === null || isEmpty(selector))) return { kind: 'unattributed', address }
  const own = selector === null || isEmpty(selector) ? null : selector
  return { kind: 'service', address, namespace, name, service, selector: own }
}

function isNodePortOf({ ports, addresses }: KnownService, { flow, address }: ResolvedPeer): boolean {
  return ports.some(({ nodePort }) => nodePort === flow.peerPort) && !addresses.map(canonicalAddress).includes(address)
}

function isSameService(service: KnownService, { flow, peer, address }: ResolvedPeer): boolean {
  if (peer.uid !== null && service.uid !== null) return peer.uid === service.uid
  const isNodePort = service.ports.some(({ nodePort }) => nodePort !== 0 && nodePort === flow.peerPort)
  return (
    isNodePort || service.addresses.length === 0 || service.addresses.some((one) => canonicalAddress(one) === address)
  )
}

function isEmpty(labels: Labels): boolean {
  return Object.keys(labels).length === 0
}

/** Finds the IP's owner at the flow's time, by the same rules as the broker. */
function lookUp(index: DirectoryIndex, flow: QueryInput, address: string): PeerIdentity {
  const answer = chooseIpOwner(index.holdersByAddress.get(address) ?? [], flow.lastSeen)
  if (answer.kind === 'rejected') return unattributed(index, address)
  if (answer.kind === 'never-held') {
    // The broker may have resolved the peer to an owner that is missing from this directory.
    const hadOwner = flow.outcome !== null && flow.outcome.kind !== 'never-held'
    return hadOwner ? unattributed(index, address) : plainAddress(index, address)
  }
  const { holder, peerKind: kind } = answer
  const { namespace, name, uid } = holder
  const workload = holder.kind === 'pod' ? holder.workload : null
  const peer: ObservedPeer = { kind, namespace, name, uid, workload, labels: null }
  return identifyResolved(index, { flow, peer, address })
}

/** A node's IP identifies the node, even if the host-network pod that used it is unknown. */
function unattributed(index: DirectoryIndex, address: string): PeerIdentity {
  return index.nodesByAddress.has(address) ? plainAddress(index, address) : { kind: 'unattributed', address }
}

/** An address without an owner may still belong to a node. */
function plainAddress(index: DirectoryIndex, address: string): PeerIdentity {
  const node = index.nodesByAddress.get(address)
  if (node === undefined && (!isLinkLocal(address) || ambientProbeAddresses.includes(address)))
    return { kind: 'address', address }
  return { kind: 'host', address, namespace: '', name: '', workload: null, node: node?.name ?? null }
}
