/** Converts a peer's identity to rule peers and ports. A Service becomes its backends, because policies apply after DNAT. */

import type { DirectoryIndex, KnownPod, KnownService } from '#flows/directory'
import {
  type HostIdentity,
  isLinkLocal,
  type PeerIdentity,
  type PodIdentity,
  type ServiceIdentity,
} from '#flows/identify-peer'
import type { LocalEndpoint } from '#flows/intern-endpoints'
import type { Labels, Workload } from '#flows/ip-owner'
import { backendPortNumbers, backendsOf, endpointsAtServicePort, targetPortOf } from '#flows/service-backends'
import { stableLabels } from '#flows/stable-labels'
import { clusterLabelKey } from '#network/cilium/identities/label'
import { apiServerPort } from '#network/policy/audit/flow-endpoints'
import type { ObservedConnection } from '#policies/record/gather-flows'
import { type OwnedPod, ownerOfPod, type PodOwner } from '#policies/record/pod-owners'
import { passingKeys } from '#policies/record/revisions'
import {
  areValidLabels,
  isValidNamespace,
  type PodInventory,
  type PodSelection,
  selectableLabels,
  selectionOf,
  withoutReleaseLabels,
} from '#policies/record/select-pods'
import type { PolicyPort, RulePeer } from './rule-draft'

export type PeerRule = PeerRuleWithoutPorts & {
  readonly ports: readonly PolicyPort[]
  readonly comments?: readonly string[]
}

/** `selection` is absent when the rule is meant for any pod with the labels, as with a Service's selector. */
export type PeerRuleWithoutPorts = { readonly peer: RulePeer; readonly selection?: PodSelection }

type DirectedPort = Pick<ObservedConnection, 'isEgress' | 'protocol' | 'port' | 'servicePort'>

export function rulesOfPeer(inventory: PodInventory, identity: PeerIdentity, at: DirectedPort): readonly PeerRule[] {
  const ports: readonly PolicyPort[] = [{ protocol: at.protocol, port: at.port }]
  switch (identity.kind) {
    case 'pod': {
      const rule =
        identity.cluster === undefined ? rulePeerOf(inventory, identity) : remotePeer(identity, identity.cluster)
      return rule === undefined ? [] : [{ ...rule, ports }]
    }
    case 'service':
      return rulesOfService(inventory, identity, at)
    case 'host':
      return [{ peer: hostPeer(identity), ports }]
    case 'api-server':
      return apiServerRules(inventory.index, identity, at)
    case 'address':
    case 'unattributed': {
      const { kind, address, entity, dnsName } = identity
      if (entity !== undefined && inventory.kind === 'ciliumnetworkpolicy')
        return [{ peer: { kind: 'anywhere', entities: [entity] }, ports }]
      return [{ peer: { kind, address }, ports, comments: dnsName === undefined ? [] : [`an address of ${dnsName}`] }]
    }
    case 'nobody':
      return []
    default:
      return identity satisfies never
  }
}

/**
 * Names the Service if its backends or target port are unknown. Its rule then uses the observed address and port, which
 * policies will not see after DNAT.
 */
export function serviceWithoutBackends(
  { index, kind }: PodInventory,
  identity: PeerIdentity,
  { isEgress, protocol, port }: DirectedPort,
): string | undefined {
  if (!isEgress) return undefined
  if (identity.kind === 'api-server') {
    const hasUnknownBackends = identity.isService && kind === 'networkpolicy' && index.apiServers.size === 0
    return hasUnknownBackends ? 'default/svc/kubernetes' : undefined
  }
  if (identity.kind !== 'service') return undefined
  const { service, selector, namespace, name } = identity
  const isReported =
    selector === null
      ? endpointsAtServicePort(service, { protocol, port }).length > 0
      : targetPortOf(service, { protocol, port }) !== undefined
  return isReported ? undefined : `${namespace}/svc/${name}`
}

export function rulePeerOf(inventory: PodInventory, pod: OwnedPod): PeerRuleWithoutPorts | undefined {
  return rulePeerOfOwner(inventory, ownerOfPod(inventory, pod))
}

export function rulePeerOfOwner(inventory: PodInventory, owner: PodOwner): PeerRuleWithoutPorts | undefined {
  const selection = selectionOf(inventory, owner)
  if (selection === undefined) return undefined
  const { matchLabels: labels, matchExpressions: expressions } = selection.selector
  return { peer: { kind: 'pods', namespace: owner.namespace, labels, expressions }, selection }
}

/**
 * Returns the peer for a pod of another cluster.
 * From Cilium 1.19, a selector without the cluster's name matches only local pods.
 */
function remotePeer({ namespace, labels }: PodIdentity, cluster: string): PeerRuleWithoutPorts | undefined {
  const all = { ...withoutReleaseLabels(labels), [clusterLabelKey]: cluster }
  if (Object.keys(all).length < 2 || !areValidLabels(all) || !isValidNamespace(namespace)) return undefined
  return { peer: { kind: 'pods', namespace, labels: all, expressions: [] } }
}

/** A Service as the peer of a call that was not recorded. */
export function identityOfService(service: KnownService): ServiceIdentity {
  const { namespace, name, selector, addresses } = service
  return { kind: 'service', address: addresses[0] ?? '', namespace, name, service, selector }
}

function unattributed(address: string): PeerRuleWithoutPorts {
  return { peer: { kind: 'unattributed', address } }
}

function hostPeer({ namespace, name, workload, address, node }: HostIdentity): RulePeer {
  if (name === '' && isLinkLocal(address)) return { kind: 'host', title: 'node-local address', address, node }
  if (name === '') return { kind: 'host', title: 'node', isNode: true, address, node }
  return { kind: 'host', title: hostTitle(namespace, workload, name), address, node }
}

function hostTitle(namespace: string, workload: Workload | null, pod: string): string {
  return `host-network peer ${namespace}/${workload?.name ?? pod}`
}

/** Describes the recording pod as a peer, for the policy at the other end. */
export function peerOfLocalEndpoint(inventory: PodInventory, own: LocalEndpoint): PeerRuleWithoutPorts | undefined {
  const { namespace, name, workload, address, labels, isHostNetwork, pod } = own
  if (namespace === null) return undefined
  if (isHostNetwork) {
    if (address === null) return undefined
    const node = inventory.index.nodesByAddress.get(address)?.name ?? pod?.nodeName ?? null
    return { peer: { kind: 'host', title: hostTitle(namespace, workload, name), address, node } }
  }
  if (labels !== null) return rulePeerOf(inventory, { namespace, workload, name })
  return address === null ? undefined : unattributed(address)
}

/**
 * Returns the rules for the backends of a Service.
 * Ports are mapped only for egress. An ingress flow already has the pod's own port.
 */
function rulesOfService(inventory: PodInventory, identity: ServiceIdentity, at: DirectedPort): readonly PeerRule[] {
  const { namespace, selector } = identity
  const { index } = inventory
  const target = at.isEgress ? mappedPort(identity, at) : { port: at.port, comments: [] }
  if (selector === null) return rulesOfEndpoints(identity, at, target)
  const backends = backendsOf(index, namespace, selector)
  const [hosts, pods] = [backends.filter(isOnHost), backends.filter((pod) => !isOnHost(pod))]
  const { comments } = target
  const onHosts = hosts.flatMap((pod) => rulesOfHostBackend(identity, { pod, at, target, index }))
  if (backends.length > 0 && pods.length === 0) return onHosts
  const ports = [{ protocol: at.protocol, port: target.port }]
  const peers = peersBehind(inventory, identity, { selector, pods })
  return [...peers.map((peer) => ({ ...peer, ports, comments })), ...onHosts]
}

function isOnHost({ isHostNetwork }: KnownPod): boolean {
  return isHostNetwork
}

type Backends = { readonly selector: Labels; readonly pods: readonly KnownPod[] }

/**
 * Returns the Service's selector as a peer.
 * If that selects one replica, one revision, or a label that Cilium ignores, it returns the workloads' selectors.
 */
function peersBehind(
  inventory: PodInventory,
  { namespace, address }: ServiceIdentity,
  { selector, pods }: Backends,
): readonly PeerRuleWithoutPorts[] {
  const labels = selectableLabels(inventory, stableLabels(selector))
  const count = Object.keys(labels).length
  const asItIs: PeerRuleWithoutPorts = { peer: { kind: 'pods', namespace, labels, expressions: [] } }
  const canBeEvaluated = count > 0 && areValidLabels(labels) && isValidNamespace(namespace)
  const isLasting = pods.every((pod) => passingKeys(ownerOfPod(inventory, pod), labels).length === 0)
  if (canBeEvaluated && isLasting && count === Object.keys(selector).length) return [asItIs]
  const named = pods.flatMap((pod) => rulePeerOf(inventory, pod) ?? [])
  if (named.length > 0) return named
  return [canBeEvaluated ? asItIs : unattributed(address)]
}

type MappedPort = { readonly port: number | string; readonly comments: readonly string[] }

/** Maps the Service port to the backend's port, because policies apply after DNAT. */
function mappedPort(
  { service, namespace, name }: ServiceIdentity,
  { protocol, port, servicePort }: DirectedPort,
): MappedPort {
  if (servicePort !== undefined) {
    const current = targetPortOf(service, { protocol, port: servicePort })
    const change = current === undefined ? '' : `, and its current target port ${current}`
    const comment = `service ${namespace}/svc/${name}: allowing the backend port recorded for ${servicePort}/${protocol}${change}`
    return { port, comments: [comment] }
  }
  const target = targetPortOf(service, { protocol, port })
  if (target !== undefined) return { port: target, comments: [] }
  const comment = `service ${namespace}/svc/${name}: port ${port}/${protocol} could not be mapped to a targetPort; allowing the Service port as observed`
  return { port, comments: [comment] }
}

type HostBackend = {
  readonly pod: KnownPod
  readonly at: DirectedPort
  readonly target: MappedPort
  readonly index: DirectoryIndex
}

function rulesOfHostBackend(identity: ServiceIdentity, { pod, at, target, index }: HostBackend): readonly PeerRule[] {
  const numbers = backendPortNumbers(pod, at.protocol, target.port)
  const ports = (numbers.length === 0 ? [at.port] : numbers).map((port) => ({ protocol: at.protocol, port }))
  const title = `host-network peer ${identity.namespace}/svc/${identity.name}`
  return pod.addresses.map((address) => {
    const node = pod.nodeName ?? index.nodesByAddress.get(address)?.name ?? null
    return { peer: { kind: 'host', title, address, node }, ports, comments: target.comments }
  })
}

/**
 * Returns the rules for the endpoints of a Service without a selector.
 * Without endpoints, it falls back to the ClusterIP, which no longer matches after DNAT.
 */
function rulesOfEndpoints(identity: ServiceIdentity, at: DirectedPort, target: MappedPort): readonly PeerRule[] {
  const { service, namespace, name, address } = identity
  const endpoints = at.isEgress ? endpointsAtServicePort(service, at) : []
  if (endpoints.length > 0)
    return endpoints.map(({ address, port }) => ({
      peer: { kind: 'address', address },
      ports: [{ protocol: at.protocol, port }],
    }))
  const ports = [{ protocol: at.protocol, port: typeof target.port === 'number' ? target.port : at.port }]
  const behind = service?.endpoints ?? []
  if (behind.length > 0) {
    return behind.map((one) => ({ peer: { kind: 'address', address: one.address }, ports, comments: target.comments }))
  }
  const comment = `service ${namespace}/svc/${name} has no selector, and its endpoints are not known: its own address does not match after DNAT`
  return [{ peer: { kind: 'address', address }, ports, comments: [...target.comments, comment] }]
}

type ApiServer = Extract<PeerIdentity, { kind: 'api-server' }>

function apiServerRules(index: DirectoryIndex, identity: ApiServer, at: DirectedPort): readonly PeerRule[] {
  const port = identity.isService && at.isEgress ? apiServerPort(index, at) : at.port
  const ports = [{ protocol: at.protocol, port }]
  const behind = identity.isService ? [...index.apiServers.keys()] : [identity.address]
  if (behind.length > 0) return behind.map((address) => ({ peer: { kind: 'api-server', address }, ports }))
  const comment = 'its endpoints are not in the input, so this rule may miss some or all of them'
  return [{ peer: { kind: 'api-server', address: identity.address }, ports, comments: [comment] }]
}
