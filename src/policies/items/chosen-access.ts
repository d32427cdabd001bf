/**
 * The access that a person chooses by allowing a connection. It comes from the evidence and from the choice, and never from the
 * drafted rules, which the gate compares with it.
 */

import { distinctValues } from '#base/distinct-values'
import { printIp } from '#base/ip'
import { canAllowName } from '#diagnosis/context/platform/plugin-view'
import type { KnownService } from '#flows/directory'
import type { PeerIdentity, ServiceIdentity } from '#flows/identify-peer'
import { clusterLabelKey } from '#network/cilium/identities/label'
import { seenDestination } from '#network/policy/evaluate/hops'
import { keyOf } from '#objects/model/meta'
import { normalizeName } from '#objects/model/name-policy'
import {
  type AccessEnd,
  type AccessPort,
  type AccessSet,
  accessPort,
  entityEnd,
  everyAddressExcept,
  everyone,
  isPing,
  nodeEntities,
  podsIn,
  publicClientEnds,
  rangeEnds,
} from '#policies/access/access'
import type { LineFacts } from '#policies/access/access-line'
import { endOfStandardPeer } from '#policies/access/access-of'
import { distinctEnds } from '#policies/access/access-text'
import { endsBehind, podsWithLabels, portsBehind, tunnelEndsOf } from '#policies/access/platform-access'
import { platformFactsOf } from '#policies/assessment/assessed-access'
import type { Assessed } from '#policies/assessment/namespace-view'
import { endsOfOwner } from '#policies/decisions/owner-ends'
import { idOfLine } from '#policies/decisions/range-lines'
import { theInternet } from '#policies/needs/address-ranges'
import type { Widening } from '#policies/needs/need'
import {
  type End,
  type GroupEnds,
  homeOf,
  type Need,
  nameOfNeed,
  type Side,
  sides,
  type Use,
} from '#policies/needs/need'
import { releaseKeys } from '#policies/record/label-meanings'
import { ownerOfPod } from '#policies/record/pod-owners'
import { selectorOfLabels } from '#policies/record/required-labels'
import type { PodInventory } from '#policies/record/select-pods'
import type { DeclaredEnd } from '#policies/rules/declared-rules'
import type { RulePeer } from '#policies/rules/rule-draft'
import type { Judging } from '#policies/standing/judging'
import type { Decisions } from '#policies/store/decisions'
import { endOfLabeledPods } from '#policies/store/labeled-ends'
import type { Item } from './item'
import { isUnnamable } from './side-effects'

type ChosenRule = Pick<Item, 'widening' | 'adds'> & { readonly groups: GroupEnds }

/** Returns the id and the title under which a need is stored. */
export function nameOfLine(
  decisions: Decisions,
  need: Need,
  widening: Widening | undefined,
): Required<Pick<LineFacts, 'id' | 'title'>> {
  const id = idOfLine(decisions, need, widening)
  const { client, server, ports } =
    widening === undefined || need.bundle?.widening === undefined ? nameOfNeed(need) : need.bundle.name
  const nameOf = (end: End, ofRange: string | null): string => (end.owner === undefined && ofRange) || end.title
  return { id, title: `${nameOf(need.source, client)} → ${nameOf(need.target, server)}${ports}` }
}

export function accessOfNeed(view: Assessed, need: Need, { widening, adds, groups }: ChosenRule): readonly AccessSet[] {
  if (adds === 'later' && !need.isForEnrollment) return accessOfNextPods(view, need)
  const uses = need.uses.filter(({ isPredicted }) => widening !== undefined || !isPredicted)
  const widened = widening?.side ?? (need.source.owner === undefined ? 'source' : 'target')
  const [clients = [], servers = []] = sides.map((side) => {
    const { owner } = need[side]
    const group = groups[side]
    const wide = side === widened ? widening?.peer : undefined
    const isReplaced = wide !== undefined && owner === undefined
    return distinctEnds([
      ...(owner === undefined ? [] : endsOfOwner(view.inventory, owner)),
      ...(group === undefined ? [] : [endOfLabeledPods(group)]),
      ...(wide === undefined ? [] : endsOfPeer(view, wide, homeOf(need))),
      ...(owner === undefined && isUnnamable(view, need) ? [everyone] : []),
      ...(owner === undefined && !isReplaced ? uses.flatMap((use) => endsOfUse(view, need, use, side)) : []),
      ...(side === 'target' ? calledBackends(view, need, uses) : []),
    ])
  })
  const ports: readonly AccessPort[] = widening?.ports
    ? [{ kind: 'numbers', protocol: need.protocol, ...widening.ports }]
    : [accessPort(need.protocol, need.port)]
  return [
    { clients, servers, ports: distinctValues([...ports, ...targetPortsOf(view, need, uses)]) },
    ...accessToClusterIps(view, clients, uses),
  ]
}

/** The repository gives the next pods their labels and ports, so their selectors are read from its manifests. */
function accessOfNextPods(view: Assessed, need: Need): readonly AccessSet[] {
  return view.laterObstaclesOf(need).map(({ selectors, use: { pair } }) => {
    const [clients = [], servers = []] = sides.map((side) => {
      const owner = view.revisions.ownerOf(pair[side])
      if (owner === undefined) return []
      return selectors[side] ? [podsIn(owner.namespace, selectors[side])] : endsOfOwner(view.inventory, owner)
    })
    return { clients, servers, ports: [accessPort(pair.protocol, pair.port)] }
  })
}

/** Returns the Services that a flow or a setting of the need names. */
function calledServices({ inventory }: Judging, need: Need, uses: readonly Use[]): readonly KnownService[] {
  const declared = [need.service, ...uses.map(({ peer }) => (peer?.kind === 'declared' ? peer.end : undefined))]
  const keys = [
    ...declared.flatMap((end) => (end !== undefined && 'service' in end && end.service) || []),
    ...uses.flatMap(({ pair: { target } }) => (target.via === undefined ? [] : keyOf(target.via))),
  ]
  const recorded = uses.flatMap((use) => recordedServiceOf(use)?.service ?? [])
  return [
    ...new Set([...recorded, ...[...new Set(keys)].flatMap((key) => inventory.index.servicesByName.get(key) ?? [])]),
  ]
}

function recordedServiceOf({ peer }: Use): ServiceIdentity | undefined {
  return peer?.kind === 'recorded' && peer.identity.kind === 'service' ? peer.identity : undefined
}

/** A call to a Service stands for every backend of that Service. */
function calledBackends(view: Judging, need: Need, uses: readonly Use[]): readonly AccessEnd[] {
  const platform = platformFactsOf(view)
  // A flow can have the selector of a Service that the objects lack.
  const recorded = uses.flatMap((use) => recordedServiceOf(use) ?? use.pair.target.via ?? [])
  return [
    ...calledServices(view, need, uses).flatMap((service) => endsBehind(platform, service)),
    ...recorded.flatMap(({ namespace, selector }) => podsWithLabels(platform, namespace, selector ?? {})),
  ]
}

/** Returns the ports to which the called Services lead. A rule can have the name of such a port in place of its number. */
function targetPortsOf(view: Judging, need: Need, uses: readonly Use[]): readonly AccessPort[] {
  if (isPing(need)) return []
  return uses.flatMap((use) => {
    const { pair, peer } = use
    const { protocol } = pair
    const declared = peer?.kind === 'declared' && peer.end.kind === 'service' ? peer.end.port : undefined
    const recorded = peer?.kind === 'recorded' ? (peer.at.servicePort ?? peer.at.port) : undefined
    const port = pair.target.via?.port ?? declared ?? recorded
    if (port === undefined) return []
    return calledServices(view, need, [use]).flatMap((service) =>
      portsBehind(platformFactsOf(view), service, { protocol, port }),
    )
  })
}

/** Returns the calls as a plugin sees them before DNAT. */
export function accessToClusterIps(
  { policyIndex }: Judging,
  clients: readonly AccessEnd[],
  uses: readonly Use[],
): readonly AccessSet[] {
  const calls = uses.flatMap(
    ({
      pair: {
        target: { via },
        protocol,
      },
    }) =>
      via && seenDestination(policyIndex.semantics.view, via)
        ? { address: via.address, port: accessPort(protocol, via.port) }
        : [],
  )
  return distinctValues(calls).map(({ address, port }) => ({
    clients,
    servers: rangeEnds([address]),
    ports: [port],
    direction: 'egress',
  }))
}

/** Returns the names that a rule can have for an end that is not a workload. */
export function endsOfUse(
  view: ClusterFacts,
  need: Need,
  { pair, peer, isGuess }: Use,
  side: Side,
): readonly AccessEnd[] {
  const { endpoint } = pair[side]
  const ends: AccessEnd[] = []
  if (endpoint.kind === 'address' && endpoint.dnsName)
    ends.push({ kind: 'name', name: normalizeName(endpoint.dnsName) })
  if (endpoint.kind === 'address' && !isGuess) ends.push(...rangeEnds([printIp(endpoint.ip)]))
  if (endpoint.kind === 'entity') ends.push(...(endpoint.name === 'world' ? wholeWorld : [entityEnd(endpoint.name)]))
  if (peer?.kind === 'recorded') ends.push(...endsOfIdentity(view, peer.identity))
  if (peer?.kind === 'host-network') ends.push(...endsOfHost(view, peer.pod.address ?? '', peer.pod.pod?.nodeName))
  if (peer?.kind === 'declared') ends.push(...endsOfDeclaration(view, peer.end, homeOf(need)))
  return ends
}

const wholeWorld = [entityEnd('world'), ...everyAddressExcept([])]

type ClusterFacts = Pick<Assessed, 'context' | 'inventory'>

function endsOfIdentity(view: ClusterFacts, identity: PeerIdentity): readonly AccessEnd[] {
  const { inventory } = view
  switch (identity.kind) {
    case 'pod': {
      if (identity.cluster === undefined) return endsOfOwner(inventory, ownerOfPod(inventory, identity))
      const labels = { ...identity.labels, [clusterLabelKey]: identity.cluster }
      return podsWithLabels(inventory, identity.namespace, labels, releaseKeys)
    }
    case 'host':
      return endsOfHost(view, identity.address, identity.node)
    case 'api-server':
      return [...endsOfApiServer(inventory), ...rangeEnds([identity.address])]
    case 'service':
      return rangeEnds([identity.address])
    case 'nobody':
      return []
    default:
      return [...rangeEnds([identity.address]), ...(identity.entity === undefined ? [] : [entityEnd(identity.entity)])]
  }
}

function endsOfDeclaration(view: ClusterFacts, end: DeclaredEnd, namespace: string): readonly AccessEnd[] {
  const { inventory } = view
  if (end.kind === 'peer') return endsOfPeer(view, end.peer, namespace)
  if (end.kind === 'namespace') return [podsIn(end.namespace)]
  if (end.kind === 'pod') return endsOfOwner(inventory, ownerOfPod(inventory, end.pod))
  return rangeEnds((inventory.index.servicesByName.get(end.service) ?? []).flatMap(({ addresses }) => addresses))
}

export function endsOfHost(
  { context, inventory }: ClusterFacts,
  address: string,
  node: string | null | undefined,
): readonly AccessEnd[] {
  const names = [node ?? [], inventory.index.nodesByAddress.get(address)?.name ?? []].flat()
  return [...rangeEnds([address]), ...nodeEntities, ...tunnelEndsOf(context.cluster, names)]
}

export function endsOfApiServer({ index }: PodInventory): readonly AccessEnd[] {
  return [entityEnd('kube-apiserver'), ...rangeEnds(index.apiServers.keys())]
}

/** Returns the ends of a peer that a setting declares, or that the text of a wider choice names. */
function endsOfPeer(view: ClusterFacts, peer: RulePeer, namespace: string): readonly AccessEnd[] {
  if (peer === theInternet.peer) return [{ kind: 'internet' }]
  switch (peer.kind) {
    case 'pods': {
      const end = podsIn(peer.namespace, { matchLabels: peer.labels, matchExpressions: peer.expressions })
      return [{ ...end, namespaces: selectorOfLabels({ ...end.namespaces.matchLabels, ...peer.namespaceLabels }) }]
    }
    case 'ranges':
      return peer.blocks.map((block) => endOfStandardPeer(block, namespace))
    case 'kept':
      return [endOfStandardPeer(peer.peer, namespace)]
    case 'world':
      return peer.isPublicOnly ? publicClientEnds : wholeWorld
    case 'anywhere':
      return [everyone, ...peer.entities.map(entityEnd)]
    case 'fqdn':
      // Without rules for names, the choice says that it admits every address.
      return canAllowName(view.context, peer.name) ? [{ kind: 'name', name: normalizeName(peer.name) }] : wholeWorld
    case 'host':
      return endsOfHost(view, peer.address, peer.node)
    case 'api-server':
      return [entityEnd('kube-apiserver'), ...rangeEnds([peer.address])]
    default:
      return rangeEnds([peer.address])
  }
}
