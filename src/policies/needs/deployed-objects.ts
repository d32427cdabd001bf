/** The objects that are about to be deployed. They declare needs, and change the pods of recorded ones. */

import { type Directory, joinWorkloads, type KnownWorkload } from '#flows/directory'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { Cluster } from '#objects/model/cluster'

/** The workloads, Services and Namespaces as the repository has them. */
export type DeployedObjects = Pick<Directory, 'services'> &
  Pick<Cluster, 'namespaces'> & {
    /** `isEarly` is set for a Job that can run before the policies are deployed. */
    readonly workloads: readonly (KnownWorkload & { readonly serviceAccount: string; readonly isEarly: boolean })[]
    /** The objects that can declare a connection. */
    readonly objects: readonly RawObject[]
  }

export type Deployed = DeployedObjects & {
  /** Each has one policy of another namespace, from outside the directory. */
  readonly neighbors: readonly Cluster[]
  /** Other versions of some objects, such as those of another overlay. Any of them can be this cluster's. */
  readonly variants: readonly DeployedObjects[]
}

export const versionsOf = (deployed: Deployed | undefined): readonly DeployedObjects[] =>
  deployed === undefined ? [] : [deployed, ...deployed.variants]

/** The first version of each workload. */
export const workloadsOf = (deployed: Deployed | undefined): readonly KnownWorkload[] =>
  versionsOf(deployed).reduce<readonly KnownWorkload[]>((all, { workloads }) => joinWorkloads(all, workloads), [])
