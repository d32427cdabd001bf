/** The workloads of a cluster as endpoints under one set of policies, and the addresses that a pod can get. */

import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { type Ip, ipFromBigint, ipToBigint, parseIp, printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { addressBitsOf, type Prefix, parsePrefixOrIp } from '#base/prefix'
import type { KnownPod } from '#flows/directory'
import { resolvedPod } from '#network/policy/audit/flow-endpoints'
import { findAddressSegment } from '#network/policy/evaluate/address-segments'
import type { Endpoint, EndpointClass } from '#network/policy/evaluate/endpoint'
import { classOf, type PolicyIndex } from '#network/policy/evaluate/prepare-policies'
import type { Cluster } from '#objects/model/cluster'
import type { Labels } from '#objects/model/meta'
import { labelSetsOf } from '#policies/patterns/pattern-scope'
import { ownerOfPod, type PodOwner, printOwner } from '#policies/record/pod-owners'
import { endpointOfOwner } from '#policies/record/revisions'
import type { PodInventory } from '#policies/record/select-pods'

/** One endpoint, which stands for all that the policies treat alike. */
export type Member = {
  readonly title: string
  readonly of: EndpointClass
  readonly endpoint: Endpoint
  /** For an address: the narrowest range of the rules, or of the pattern, that contains it. */
  readonly range?: Prefix
}

export type Population = {
  readonly policyIndex: PolicyIndex
  readonly inventory: PodInventory
  /** The namespaces that exist. */
  readonly namespaces: ReadonlySet<string>
  /** One address from each part of the pod network that the policies tell apart. It is empty if no pod has an address. */
  readonly podAddresses: readonly Ip[]
  /** The pods of a workload, also as the repository will deploy them. */
  readonly podsOf: (owner: PodOwner) => readonly Member[]
}

export type PopulationSources = Pick<Population, 'policyIndex' | 'inventory'> & {
  /** The objects after the deployment. */
  readonly later?: readonly Cluster[] | undefined
}

const known = memoize((_policies: PolicyIndex) => new WeakMap<PodInventory, Population>())

export function populationOf(sources: PopulationSources): Population {
  return getOrAdd(known(sources.policyIndex), sources.inventory, () => createPopulation(sources))
}

function createPopulation({ policyIndex, inventory, later = [] }: PopulationSources): Population {
  const podAddresses = samplePodAddresses(policyIndex, inventory)
  const podsOf = memoize((owner: PodOwner): readonly Member[] => {
    const { namespace, kind, name } = owner
    const workload = kind === 'Pod' ? null : { kind, name }
    const title = `${namespace}/${name}`
    const podWith = (labels: Labels, pod: KnownPod | undefined): Member => {
      const address = pod?.addresses[0] ?? (podAddresses[0] ? printIp(podAddresses[0]) : '')
      const identity = { kind: 'pod', address, namespace, name, workload, labels, pod } as const
      const { endpoint, of } = resolvedPod(policyIndex, inventory.index, identity)
      return { title, endpoint, of }
    }
    const running = runningPodsOf(inventory).get(owner) ?? []
    const deployed = later.flatMap(({ workloads }) => workloads.get(printOwner(owner)) ?? [])
    const members = [
      ...running.map((pod) => podWith(pod.labels, pod)),
      ...(running.length > 0 ? [] : [podWith(endpointOfOwner(inventory, policyIndex, owner).of.labels, undefined)]),
      ...[...labelSetsOf(owner), ...deployed.map(({ template }) => template.labels)].map((labels) =>
        podWith(labels, running[0]),
      ),
    ]
    return [...groupBy(members, ({ of }) => of).values()].map(([first]) => first)
  })
  const namespaces = new Set([
    ...[policyIndex.cluster, ...later].flatMap((cluster) => [...cluster.namespaces.keys()]),
    ...policyIndex.policies.flatMap(({ source }) => source.object.namespace || []),
    ...presentOwnersOf(inventory).map(({ namespace }) => namespace),
  ])
  return { policyIndex, inventory, namespaces, podAddresses, podsOf }
}

/** Policies see a pod on the host network as its node, so those are left out. */
export const presentOwnersOf = memoize(({ byKey }: PodInventory): readonly PodOwner[] =>
  [...byKey.values()].filter(({ running, isHostNetwork }) => running.size > 0 && !isHostNetwork),
)

const runningPodsOf = memoize((inventory: PodInventory) =>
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
    const [first, last] = [ipToBigint(network.ip) + 2n, lastOf(network)]
    const starts = [first, ...atoms[family].starts.filter((start) => start > first)].filter((start) => start <= last)
    return starts.map((start) => ipFromBigint(family, start)).filter((ip) => !routers.has(printIp(ip)))
  })
  const byAtom = groupBy([...ips, ...free], (ip) => `${ip.family} ${findAddressSegment(atoms[ip.family], ip)?.id}`)
  return [...byAtom.values()].map(([first]) => first)
}

function isSingleAddress({ ip, length }: Prefix): boolean {
  return length === addressBitsOf(ip.family)
}

function lastOf({ ip, length }: Prefix): bigint {
  return ipToBigint(ip) + 2n ** BigInt(addressBitsOf(ip.family) - length) - 1n
}
