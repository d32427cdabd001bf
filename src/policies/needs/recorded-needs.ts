/** Joins the flows of both ends into needs between workloads, whatever their pods were. */

import { classifyAddress, worldAddress } from '#flows/address'
import { unverifiedNamespace } from '#flows/capture-gaps'
import { isLinkLocal, type PeerIdentity } from '#flows/identify-peer'
import type { Instant } from '#flows/instant'
import { connectedPort, type LocalEndpoint } from '#flows/intern-endpoints'
import { endpointPairsOfConnection, type FlowEvaluator } from '#network/policy/audit/evaluate-flow'
import type { AuditEndpoint } from '#network/policy/audit/flow-endpoints'
import type { Cluster } from '#objects/model/cluster'
import { collectedConnections, type ObservedConnection } from '#policies/record/gather-flows'
import { ownerOfPod, ownerOfService, type PodOwner } from '#policies/record/pod-owners'
import type { Revisions } from '#policies/record/revisions'
import type { PodInventory } from '#policies/record/select-pods'
import type { SetAside, TrafficRecord } from '#policies/record/traffic-record'
import { serviceWithoutBackends } from '#policies/rules/peer-rules'
import { theNodes } from '#policies/store/end-titles'
import { findProbes } from './find-probes'
import {
  addNeed,
  apiServerEnd,
  type End,
  forwardedClientsEnd,
  type NeedDraft,
  namedEnd,
  nodesEnd,
  type Unevaluated,
  type UsePeer,
  withTraffic,
  workloadEnd,
} from './need'
import { addProxyDenialNeeds } from './proxy-denial-needs'
import { withoutServiceOfRun } from './services-of-runs'

export type NeedSources = {
  readonly inventory: PodInventory
  /** It has the semantics of the network plugin, and only turns the ends of flows into endpoints. */
  readonly evaluator: FlowEvaluator
  readonly revisions: Revisions
  /** Whether some kind of policy can allow a DNS name. */
  readonly canAllowNames?: boolean
  readonly canAllowName?: (name: string) => boolean
  readonly record: TrafficRecord
  /** The ports of the kubelet's probes. */
  readonly probePortsOf: (owner: PodOwner) => readonly number[] | undefined
  /** The start of the recent part of the record. */
  readonly since: Instant
  /** The cluster after the repository's workloads are applied. */
  readonly later?: readonly Cluster[]
}

export function addRecordedNeeds(needs: Map<string, NeedDraft>, sources: NeedSources): void {
  const { collector, ownNode, setAside } = sources.record
  const { view } = sources.evaluator.policyIndex.semantics
  for (const recorded of collectedConnections(collector)) {
    const fact = view?.seesClusterIps ? recorded : withoutServiceOfRun(sources.inventory, collector.ends, recorded)
    addConnection(needs, sources, fact, fact)
  }
  const fromOwnNode = [...collectedConnections(ownNode)]
  const probes = findProbes(fromOwnNode, sources.inventory, sources.probePortsOf)
  for (const fact of fromOwnNode) addConnection(needs, sources, fact, fact, probes.has(fact))
  for (const { protocol, connection } of collector.pings.values())
    addConnection(
      needs,
      sources,
      connection,
      protocol === 'ICMP' ? { protocol, port: 8 } : { protocol: 'ICMPv6', port: 128 },
    )
  for (const one of setAside.values()) addSetAside(needs, sources, one)
  addProxyDenialNeeds(needs, sources, (end, identity) => endOf(sources, end, identity))
}

type RecordedPort = Pick<NeedDraft, 'protocol' | 'port'>

function addConnection(
  needs: Map<string, NeedDraft>,
  sources: NeedSources,
  fact: ObservedConnection,
  at: RecordedPort,
  isProbe = false,
): void {
  const { inventory, evaluator, revisions } = sources
  const { own, peer, isEgress, lastSeen } = fact
  const { identity } = peer
  const connect = (near: End, far: End, { protocol, port }: RecordedPort): NeedDraft =>
    withTraffic(addNeed(needs, { source: isEgress ? near : far, target: isEgress ? far : near, protocol, port }), fact)
  const pairs = endpointPairsOfConnection(evaluator, fact.isFormerPort ? { ...fact, backendPort: fact.port } : fact)
  const service = serviceWithoutBackends(inventory, identity, fact)
  const hasBackends = service === undefined || (identity.kind === 'service' && identity.selector !== null)
  if (pairs.length === 0 || !hasBackends) {
    const far = service === undefined ? endOfIdentity(sources, identity) : namedEnd(service, 'fixed')
    connect(endOfPod(inventory, own), far, at).unevaluated ??= unknown(
      hasBackends
        ? 'the labels of the pod were not recorded; add its workload with --context or --from'
        : 'the endpoints of the Service are unknown; add its EndpointSlices with --context or --from',
    )
    return
  }
  for (const pair of pairs.flatMap(revisions.currentPairs)) {
    const [local, remote] = isEgress ? [pair.source, pair.target] : [pair.target, pair.source]
    const near = endOf(sources, local)
    const far = endOf(sources, remote, identity)
    // A client with an address beside the pods is a node's port or a load balancer, whose address can change.
    const isBesidePods =
      far.kind === 'fixed' && !isEgress && far.key.startsWith(own.address?.replace(/\d+\.\d+$/, '') ?? ' ')
    const need = connect(near, isBesidePods ? { ...far, kind: 'moving' } : far, at === fact ? pair : at)
    const named: UsePeer = local.isOnHost
      ? { kind: 'host-network', pod: own }
      : { kind: 'recorded', identity, at: fact }
    need.uses.push({ pair, lastSeen, peer: named, fact, isProbe: isProbe && near.owner !== undefined })
    if (identity.kind === 'service' && pairs.length > 1)
      need.bundle ??= serviceBundle(need, `${identity.namespace}/svc/${identity.name}`)
  }
}

/** Returns the bundle of a client's calls to the backends of one Service, among which it cannot choose. */
export function serviceBundle(
  { source, port, protocol }: NeedDraft,
  service: string,
): NonNullable<NeedDraft['bundle']> {
  const key = `${source.key} ${service} ${port}/${protocol}`
  return {
    key,
    name: { client: source.title, server: service, ports: `:${port}${protocol === 'TCP' ? '' : `/${protocol}`}` },
  }
}

const unknown = (why: string): Unevaluated => ({ kind: 'unknown', why })

const setAsideStandings: Readonly<Record<SetAside['why'], Unevaluated>> = {
  loopback: { kind: 'exempt', why: 'loopback traffic does not leave the pod' },
  itself: { kind: 'exempt', why: 'a call to its own address does not leave the pod' },
  lookup: { kind: 'exempt', why: 'a failed lookup is no connection' },
  leftover: { kind: 'exempt', why: 'no policy can make a retry or a reply reach a deleted pod' },
  'link-local': unknown('the peer is a link-local address, whose treatment depends on the node'),
  protocol: unknown('no rule can name this protocol, so the network plugin may drop it'),
  'no-port': unknown('the flow has no destination port; record it again'),
  'no-namespace': unknown('the flow does not name the namespace of its pod; record it again'),
  unverified: unknown('the broker could not verify the pod; read its flows with portolan flows -n _unverified'),
  'no-address': unknown('the flow has no peer address; record it again'),
  'not-an-address': unknown('the peer address of the flow is invalid; record it again'),
}

function addSetAside(needs: Map<string, NeedDraft>, { inventory, probePortsOf }: NeedSources, traffic: SetAside): void {
  const { flow, why, isEgress } = traffic
  const [namespace = '', ...name] = flow.pod.name.split('.')
  const pod =
    flow.pod.namespace === unverifiedNamespace ? { namespace, name: name.join('.'), workload: null } : flow.pod
  const near = endOfPod(inventory, pod)
  const address = why === 'leftover' ? 'a deleted pod' : (flow.peerAddress ?? 'an unknown peer')
  // The key differs from that of a connection between the same ends, which has a standing of its own.
  const far = { ...namedEnd(address, 'fixed'), key: `${why} ${address}` }
  const [protocol, port] = [flow.protocol.toUpperCase(), why === 'leftover' ? 0 : (connectedPort(flow) ?? 0)]
  const isLocal = why !== 'unverified' && isLinkLocal(address)
  const isProbe = isLocal && !isEgress && near.owner !== undefined && probePortsOf(near.owner)?.includes(port) === true
  const need = addNeed(needs, { source: isEgress ? near : far, target: isEgress ? far : near, protocol, port })
  withTraffic(need, traffic).unevaluated =
    isProbe || (isLocal && protocol === 'ICMPV6')
      ? { kind: 'exempt', why: 'no policy filters probes and neighbor discovery' }
      : setAsideStandings[why]
}

function endOfPod(inventory: PodInventory, pod: Pick<LocalEndpoint, 'namespace' | 'name' | 'workload'>): End {
  const { namespace, name } = pod
  return namespace === null ? namedEnd(name, 'unattributed') : workloadEnd(ownerOfPod(inventory, { ...pod, namespace }))
}

export function endOf(sources: NeedSources, end: AuditEndpoint, identity?: PeerIdentity): End {
  const owner = sources.revisions.ownerOf(end)
  if (owner !== undefined) return workloadEnd(owner)
  if (identity?.kind === 'host' && isLinkLocal(identity.address))
    return { ...namedEnd(theNodes, 'moving'), title: `the node-local address ${identity.address}` }
  if (end.isOnHost) return nodesEnd
  const isEntity = identity?.kind === 'address' && identity.entity !== undefined
  return identity === undefined || isEntity ? namedEnd(end.name, 'moving') : endOfIdentity(sources, identity)
}

function endOfIdentity({ inventory }: NeedSources, identity: PeerIdentity): End {
  switch (identity.kind) {
    case 'service':
      return identity.selector === null
        ? namedEnd(`${identity.namespace}/svc/${identity.name}`, 'fixed')
        : workloadEnd(ownerOfService(inventory, identity, identity.selector))
    case 'pod': {
      const end = workloadEnd(ownerOfPod(inventory, identity))
      return identity.cluster === undefined ? end : namedEnd(`${end.title} in cluster ${identity.cluster}`, 'fixed')
    }
    case 'unattributed':
      return namedEnd(identity.address, 'unattributed')
    case 'address':
      if (identity.dnsName !== undefined) return namedEnd(identity.dnsName, 'name')
      if (identity.address === worldAddress) return forwardedClientsEnd
      return namedEnd(identity.address, classifyAddress(identity.address) === 'internet' ? 'public' : 'fixed')
    default:
      return identity.kind === 'api-server' ? apiServerEnd : nodesEnd
  }
}
