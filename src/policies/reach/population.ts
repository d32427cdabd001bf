/** The workloads of a cluster as endpoints under one set of policies, and the addresses that a pod can get. */

import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { type Ip, ipFromBigint, ipToBigint, parseIp, printIp } from '#base/ip'
import { memoize, once } from '#base/memoize'
import { addressBitsOf, lastIpOf, type Prefix, parsePrefixOrIp } from '#base/prefix'
import type { Context } from '#diagnosis/context/context'
import type { KnownPod } from '#flows/directory'
import { type AuditEndpoint, podAuditEndpoint, resolvedPod, withoutStable } from '#network/policy/audit/flow-endpoints'
import { findAddressSegment } from '#network/policy/evaluate/address-segments'
import type { Endpoint, EndpointClass } from '#network/policy/evaluate/endpoint'
import { classOf, type PolicyIndex } from '#network/policy/evaluate/prepare-policies'
import type { Cluster } from '#objects/model/cluster'
import { hasOnlyManifestPods } from '#objects/model/pod'
import type { ClusterNeeds } from '#policies/needs/need'
import { labelSetsOf } from '#policies/patterns/pattern-scope'
import type { NamedCalls } from '#policies/record/named-calls'
import { ownerOfPod, type PodOwner } from '#policies/record/pod-owners'
import { controllerLabels, createRevisions, endpointOfOwner, type Revisions } from '#policies/record/revisions'
import type { PodInventory } from '#policies/record/select-pods'
import type { Ledger } from '#policies/standing/ledger'
import { demandOf, nameTrait } from './pod-requirements'

/** One endpoint, which stands for all that the policies treat alike. */
export type Member = {
  readonly title: string
  readonly of: EndpointClass
  readonly endpoint: Endpoint
  /** For an address: the narrowest range of the rules, or of the pattern, that contains it. */
  readonly range?: Prefix
  /** Set for the address that stands for every public one that no rule names. */
  readonly isInternet?: boolean
  /** For a present or next pod of a workload. */
  readonly owner?: PodOwner | undefined
  /** Set for a pod that its workload can get without a change of its template. */
  readonly isOtherReplica?: boolean
}

export type Population = {
  /** The cluster's objects, from which the datapath is computed. Its policies need not be those of `policyIndex`. */
  readonly context: Context
  readonly policyIndex: PolicyIndex
  readonly inventory: PodInventory
  /** The namespaces that exist. */
  readonly namespaces: ReadonlySet<string>
  /** The input is a set of manifests, so an absent workload or namespace can still exist. */
  readonly isPartial: boolean
  /** The namespaces that only the rules of such an input name. Their labels are unknown. */
  readonly namedNamespaces: ReadonlySet<string>
  /** One address from each part of the pod network that the policies tell apart. It is empty if no pod has an address. */
  readonly podAddresses: readonly Ip[]
  /** The pods of a workload, also as the repository will deploy them. */
  readonly podsOf: (owner: PodOwner) => readonly Member[]
  /** Its running pods that have addresses, each with all of them. */
  readonly runningPodsOf: (owner: PodOwner) => readonly Member[]
  readonly revisions: Revisions
  /** The ledger's connections, whose ends have the addresses of names. Undefined without a record. */
  readonly clusterNeeds: ClusterNeeds | undefined
  /** In the review of one namespace, the addresses of the names that only the others call. */
  readonly namedCallsElsewhere: readonly NamedCalls[]
}

export type PopulationSources = Pick<Population, 'context' | 'policyIndex' | 'inventory'> &
  Partial<Pick<Ledger, 'replacementsOf'> & Pick<Population, 'namedCallsElsewhere'>> & {
    readonly clusterNeeds?: ClusterNeeds
    /** The objects after the deployment. */
    readonly later?: readonly Cluster[] | undefined
  }

const known = memoize((_policies: PolicyIndex) => new WeakMap<PodInventory, Population>())

export function populationOf(sources: PopulationSources): Population {
  return getOrAdd(known(sources.policyIndex), sources.inventory, () => createPopulation(sources))
}

function createPopulation(sources: PopulationSources): Population {
  const { policyIndex, inventory, later = [], clusterNeeds, replacementsOf = () => [] } = sources
  const podAddresses = samplePodAddresses(policyIndex, inventory)
  const memberAt = (owner: PodOwner, { endpoint }: AuditEndpoint, addresses: readonly string[]): Member => {
    const podIPs = addresses.length > 0 ? addresses : podAddresses.slice(0, 1).map(printIp)
    const placed = endpoint.kind === 'pod' ? { ...endpoint, pod: { ...endpoint.pod, podIPs } } : endpoint
    return { ...memberOf(policyIndex, `${owner.namespace}/${owner.name}`, placed), owner }
  }
  const runningOf = memoize((owner: PodOwner) =>
    (podsByOwner(inventory).get(owner) ?? []).map((pod) => {
      const { namespace, name, workload, labels, addresses } = pod
      const identity = { kind: 'pod', address: addresses[0] ?? '', namespace, name, workload, labels, pod } as const
      return { end: resolvedPod(policyIndex, inventory.index, identity), addresses }
    }),
  )
  const runningPodsOf = memoize((owner: PodOwner) =>
    runningOf(owner)
      .filter(({ addresses }) => addresses.length > 0)
      .map(({ end, addresses }) => memberAt(owner, end, addresses)),
  )
  const podsOf = memoize((owner: PodOwner): readonly Member[] => {
    const [first = { end: endpointOfOwner(inventory, policyIndex, owner), addresses: [] }] = runningOf(owner)
    const ofOnePod = { ...controllerLabels(owner), ...withoutStable(first.end.of.labels) }
    const present = labelSetsOf(owner).map((labels) =>
      podAuditEndpoint(policyIndex, first.end, { ...ofOnePod, ...labels }),
    )
    const next = present.flatMap(replacementsOf).filter(({ isOnHost }) => !isOnHost)
    const members = [
      ...runningOf(owner).map(({ end, addresses }) => memberAt(owner, end, addresses)),
      ...[...present, ...next].map((end) => memberAt(owner, end, first.addresses)),
    ]
    return [...groupBy(members, ({ of }) => of).values()].map(([one]) => one)
  })
  const namespaces = new Set([
    ...[policyIndex.cluster, ...later].flatMap((cluster) => [...cluster.namespaces.keys()]),
    ...policyIndex.policies.flatMap(({ source }) => source.object.namespace || []),
    ...presentOwnersOf(inventory).map(({ namespace }) => namespace),
  ])
  const revisions = createRevisions(inventory, policyIndex)
  const isPartial = hasOnlyManifestPods(policyIndex.cluster)
  const namedNamespaces = once(
    () => new Set(isPartial ? namespacesOfPeers(policyIndex).filter((name) => !namespaces.has(name)) : []),
  )
  return {
    context: sources.context,
    policyIndex,
    inventory,
    namespaces,
    isPartial,
    // It reads every rule of the cluster, and matters only for a namespace that the input lacks.
    get namedNamespaces() {
      return namedNamespaces()
    },
    podAddresses,
    podsOf,
    runningPodsOf,
    revisions,
    clusterNeeds,
    namedCallsElsewhere: sources.namedCallsElsewhere ?? [],
  }
}

function namespacesOfPeers({ policies }: PolicyIndex): readonly string[] {
  return policies
    .flatMap(({ rules }) => rules)
    .flatMap(({ peers }) => (peers === 'any' ? [] : peers.map((peer) => demandOf(peer))))
    .flatMap((demand) => (typeof demand === 'string' ? [] : demand))
    .flatMap(({ key, values }) => (key === nameTrait ? values : []))
}

/** Returns the owners with running pods. Policies see a pod on the host network as its node, so those are left out. */
export const presentOwnersOf = memoize(({ byKey }: PodInventory): readonly PodOwner[] =>
  [...byKey.values()].filter(({ running, isHostNetwork }) => running.size > 0 && !isHostNetwork),
)

const podsByOwner = memoize((inventory: PodInventory) =>
  groupBy(inventory.index.pods.filter(isRunningOnPodNetwork), (pod) => ownerOfPod(inventory, pod)),
)

function isRunningOnPodNetwork({ isDead, isHostNetwork, namespace }: KnownPod): boolean {
  return !isDead && !isHostNetwork && namespace !== ''
}

export function memberOf(policyIndex: PolicyIndex, title: string, endpoint: Endpoint): Member {
  return { title, endpoint, of: classOf(policyIndex, endpoint) }
}

const podIpsOf = memoize(({ index }: PodInventory): readonly Ip[] =>
  index.pods.filter(isRunningOnPodNetwork).flatMap(({ addresses }) => addresses.flatMap((one) => parseIp(one) ?? [])),
)

function samplePodAddresses({ atoms, semantics }: PolicyIndex, inventory: PodInventory): readonly Ip[] {
  const ips = podIpsOf(inventory)
  if (!semantics.seesAddressOf('pod')) return ips.slice(0, 1)
  const networks = inventory.index.nodes.flatMap(({ podNetworks = [] }) =>
    podNetworks.flatMap((text) => parsePrefixOrIp(text) ?? []),
  )
  // A node keeps its router addresses, and the first two of its range.
  const routers = new Set(networks.filter(isSingleAddress).map(({ ip }) => printIp(ip)))
  const free = networks.flatMap((network): readonly Ip[] => {
    const { family } = network.ip
    const [first, last] = [ipToBigint(network.ip) + 2n, ipToBigint(lastIpOf(network))]
    const starts = [first, ...atoms[family].starts.filter((start) => start > first)].filter((start) => start <= last)
    return starts.map((start) => ipFromBigint(family, start)).filter((ip) => !routers.has(printIp(ip)))
  })
  const byAtom = groupBy([...ips, ...free], (ip) => `${ip.family} ${findAddressSegment(atoms[ip.family], ip)?.id}`)
  return [...byAtom.values()].map(([first]) => first)
}

export function isSingleAddress({ ip, length }: Prefix): boolean {
  return length === addressBitsOf(ip.family)
}
