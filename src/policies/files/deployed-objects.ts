/** The objects that are about to be deployed. They declare needs, and change the pods of recorded ones. */

import { recordOf } from '#base/json'
import { memoize } from '#base/memoize'
import { type Prefix, parsePrefix } from '#base/prefix'
import { joinWorkloads, type KnownService, type KnownWorkload } from '#flows/directory'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { Cluster } from '#objects/model/cluster'
import type { Service } from '#objects/model/service'
import { namespaceOf } from './policy-manifest'

export type ServiceExposure = Pick<
  Service,
  'type' | 'externalIPs' | 'externalTrafficPolicy' | 'loadBalancerSourceRanges'
>

/** `exposure` is set for a Service that clients outside the cluster can call. */
export type DeployedService = KnownService & { readonly exposure?: ServiceExposure }

/** `isEarly` is set for a Job that can run before the policies are deployed. */
export type DeployedWorkload = KnownWorkload & { readonly serviceAccount: string; readonly isEarly: boolean }

/** The workloads, Services and Namespaces as the repository has them. */
export type DeployedObjects = Pick<Cluster, 'namespaces'> & {
  readonly services: readonly DeployedService[]
  readonly workloads: readonly DeployedWorkload[]
  /** Parses the manifests of only that namespace, while a read of `workloads` or `services` parses all. */
  readonly workloadsIn: (namespace: string) => readonly DeployedWorkload[]
  /** The objects that can declare a connection, and those of a mesh. */
  readonly objects: readonly RawObject[]
}

export type Deployed = DeployedObjects & {
  /** Each has one policy of another namespace, from outside the directory. */
  readonly neighbors: readonly Cluster[]
  /** Other versions of some objects, such as those of another overlay. Any of them can be this cluster's. */
  readonly variants: readonly DeployedObjects[]
}

export function sourceRangesOf({ loadBalancerSourceRanges }: ServiceExposure): readonly Prefix[] {
  return loadBalancerSourceRanges.flatMap((text) => parsePrefix(text.trim())?.prefix ?? [])
}

export function listedWorkloads(workloads: readonly DeployedWorkload[]): Pick<Deployed, 'workloads' | 'workloadsIn'> {
  return { workloads, workloadsIn: (name) => workloads.filter(({ namespace }) => namespace === name) }
}

export const versionsOf = (deployed: Deployed | undefined): readonly DeployedObjects[] =>
  deployed === undefined ? [] : [deployed, ...deployed.variants]

/** The Jobs that can run before the policies are deployed. */
export function earlyJobsOf(deployed: Deployed | undefined): readonly DeployedWorkload[] {
  return versionsOf(deployed).flatMap(({ objects, workloadsIn }) => {
    const namespaces = objects.flatMap((one) => (one.kind === 'Job' ? (namespaceOf(one) ?? 'default') : []))
    return [...new Set(namespaces)].flatMap(workloadsIn).filter(({ isEarly }) => isEarly)
  })
}

/** The first version of each workload. */
export const workloadsOf = (deployed: Deployed | undefined): readonly KnownWorkload[] =>
  deployed === undefined ? [] : firstVersionsOf(deployed)

const firstVersionsOf = memoize((deployed: Deployed) =>
  versionsOf(deployed).reduce<readonly KnownWorkload[]>((all, { workloads }) => joinWorkloads(all, workloads), []),
)

/**
 * Joins what is deployed with each namespace. Only the deployment of a namespace decides which objects it has, because
 * that of another one can include a draft or the files of another cluster.
 */
export function joinDeployed(byNamespace: ReadonlyMap<string, Deployed | undefined>): Deployed | undefined {
  const distinct = [...new Set(byNamespace.values())].filter((one) => one !== undefined)
  if (distinct.length < 2) return distinct[0]
  const joinVersion = (at: number): DeployedObjects => {
    const versions = [...byNamespace].flatMap(([namespace, all]) =>
      all ? { namespace, ...(versionsOf(all)[at] ?? all) } : [],
    )
    const join = <Entry extends object>(
      pick: (version: DeployedObjects) => readonly Entry[],
      nameOf: (entry: Entry) => Named,
    ): Entry[] => {
      const found = new Map<string, Entry>()
      // Most namespaces have the very same objects.
      const keyOf = memoize((entry: Entry) => {
        const { kind, namespace, name } = nameOf(entry)
        // A Namespace is often deployed apart from its contents.
        const mayComeFromOthers = kind === 'Namespace' || byNamespace.get(String(namespace)) === undefined
        return { namespace, key: `${kind} ${namespace}/${name}`, mayComeFromOthers }
      })
      for (const version of versions)
        for (const entry of pick(version)) {
          const { namespace, key, mayComeFromOthers } = keyOf(entry)
          if (namespace === version.namespace || (mayComeFromOthers && !found.has(key))) found.set(key, entry)
        }
      return [...found.values()]
    }
    const itself = (entry: Named): Named => entry
    return {
      ...listedWorkloads(join((version) => version.workloads, itself)),
      services: join((version) => version.services, itself),
      objects: join(
        (version) => version.objects,
        ({ kind, value }) => ({ ...recordOf(value.metadata), kind }),
      ),
      namespaces: new Map(
        join(
          (version) => [...version.namespaces],
          ([name]) => ({ kind: 'Namespace', namespace: name }),
        ),
      ),
    }
  }
  const variantCount = Math.max(...distinct.map(({ variants }) => variants.length))
  return {
    ...joinVersion(0),
    neighbors: [...new Set(distinct.flatMap(({ neighbors }) => neighbors))],
    variants: Array.from({ length: variantCount }, (_, at) => joinVersion(at + 1)),
  }
}

type Named = { readonly kind?: unknown; readonly namespace?: unknown; readonly name?: unknown }
