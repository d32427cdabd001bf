/** Measures how much a set of policies leaves reachable. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { AuditEndpoint } from '#network/policy/audit/flow-endpoints'
import { allowedPortsBetween } from '#network/policy/evaluate/decide-connection'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import { createConnectionCache } from '#network/policy/matrix/class-connections'
import type { WorkloadEndpoint } from '#network/policy/matrix/matrix'
import { type ReachedSet, reachedSets } from '#network/policy/matrix/workload-pair-rows'
import { addressClasses, publicSamples } from '#policies/items/wide-rules'
import { type PodGroup, statedGroupOf } from '#policies/record/pod-groups'
import { ownerOfPod, type PodOwner, printOwner } from '#policies/record/pod-owners'
import type { PodInventory } from '#policies/record/select-pods'
import type { Ledger } from '#policies/standing/ledger'

export type Exposure = {
  /** The ordered pairs of different workloads with an allowed port. */
  readonly pairs: number
  /** The workloads that may reach arbitrary public addresses on some port. */
  readonly internetClients: number
}

type Policies = Pick<Ledger, 'policyIndex' | 'inventory' | 'endpointOf' | 'laterPodsOf'>

/**
 * Counts the present workloads and those that come back, with the labels that the repository gives them. It leaves out those on the host network, to
 * which policies do not apply. With `namespaces`, a pair counts if either end is in one of them.
 * `removed` has the workloads that a change deletes or renames, whose old pods the assessment still has.
 */
export function measureExposure(
  policies: Policies,
  namespaces?: ReadonlySet<string>,
  removed?: ReadonlySet<string>,
): Exposure {
  const { workloads, setsOf, internetClients } = evaluateWorkloads(policies, namespaces, removed)
  return {
    pairs: workloads.flatMap(setsOf).reduce((sum, { size }) => sum + size, 0),
    internetClients: internetClients.length,
  }
}

/** Without any workload, the figures are zero whatever the policies allow. */
export function canMeasureExposure({ inventory }: Pick<Policies, 'inventory'>): boolean {
  return countedOwners(inventory).length > 0
}

export type NamespaceExposure = Pick<Exposure, 'internetClients'> & {
  /** The workloads of other namespaces that can reach one of its workloads. */
  readonly callers: number
}

export function measureNamespaces(policies: Policies): ReadonlyMap<string, NamespaceExposure> {
  const { workloads, setsOf, internetClients } = evaluateWorkloads(policies, undefined)
  const counts = new Map(workloads.map(({ namespace }) => [namespace, { callers: 0, internetClients: 0 }]))
  const count = (namespace: string | undefined, field: keyof NamespaceExposure): void => {
    const own = counts.get(namespace ?? '')
    if (own !== undefined) own[field]++
  }
  for (const source of workloads) {
    const reached = setsOf(source).flatMap(({ list }) => list())
    for (const namespace of new Set(reached.map((server) => server.namespace)))
      if (namespace !== source.namespace) count(namespace, 'callers')
  }
  for (const { namespace } of internetClients) count(namespace, 'internetClients')
  return counts
}

type Evaluated = {
  readonly workloads: readonly WorkloadEndpoint[]
  readonly setsOf: (source: WorkloadEndpoint) => readonly ReachedSet[]
  readonly internetClients: readonly PodOwner[]
}

function evaluateWorkloads(
  policies: Policies,
  namespaces: ReadonlySet<string> | undefined,
  removed?: ReadonlySet<string>,
): Evaluated {
  const { policyIndex, inventory } = policies
  const endpointOf = (owner: PodOwner): AuditEndpoint => policies.laterPodsOf(owner)[0] ?? policies.endpointOf(owner)
  const isInScope = ({ namespace }: { readonly namespace: string }): boolean => namespaces?.has(namespace) ?? true
  const owners = countedOwners(inventory).filter((owner) => !removed?.has(printOwner(owner)))
  const addressOf = addressFinder(inventory)
  const workloads = owners.map(
    (owner): WorkloadEndpoint => ({
      kind: 'workload',
      name: owner.key,
      namespace: owner.namespace,
      members: [withAddress(endpointOf(owner).endpoint, addressOf(owner))],
    }),
  )
  const setsOf = reachedSets(createConnectionCache(policyIndex), workloads, new Set(workloads.filter(isInScope)))
  const families = [publicSamples.ipv4, publicSamples.ipv6].map((samples) => addressClasses(policyIndex, samples))
  const reachesInternet = (owner: PodOwner): boolean =>
    families.some((samples) => {
      const { id } = endpointOf(owner).of
      const reached = samples.filter((sample) => allowedPortsBetween(policyIndex, id, sample.id).allowed.size > 0)
      return reached.length * 2 >= samples.length
    })
  return { workloads, setsOf, internetClients: owners.filter((owner) => isInScope(owner) && reachesInternet(owner)) }
}

/**
 * Returns a function that gives the address of a running pod of a workload, or else that of another pod.
 * Without an address, every rule for a range, such as the internet, would possibly match the workload.
 */
const addressFinder = memoize((inventory: PodInventory): ((owner: PodOwner) => string | undefined) => {
  const running = inventory.index.pods.filter((pod) => !pod.isDead && !pod.isHostNetwork && pod.addresses.length > 0)
  const byOwner = new Map(
    running.map((pod) => [ownerOfPod(inventory, { ...pod, namespace: pod.namespace ?? '' }), pod.addresses[0]]),
  )
  return (owner) => byOwner.get(owner) ?? running[0]?.addresses[0]
})

function withAddress(endpoint: Endpoint, address: string | undefined): Endpoint {
  if (endpoint.kind !== 'pod' || address === undefined || endpoint.pod.podIPs.length > 0) return endpoint
  return { ...endpoint, pod: { ...endpoint.pod, podIPs: [address] } }
}

/** Returns the workloads that run or come back. The members of a stated group for some labels count as one, whichever of them run. */
function countedOwners(inventory: PodInventory): readonly PodOwner[] {
  const groupFor = (owner: PodOwner): PodGroup | undefined => {
    const group = statedGroupOf(inventory, owner)
    return Object.keys(group?.labels ?? {}).length > 0 ? group : undefined
  }
  const owners = [...inventory.byKey.values()].filter(
    (owner) => !owner.isHostNetwork && (owner.running.size > 0 || owner.hasRuns || groupFor(owner) !== undefined),
  )
  return [...groupBy(owners, (owner) => groupFor(owner) ?? owner).values()].map(([first]) => first)
}
