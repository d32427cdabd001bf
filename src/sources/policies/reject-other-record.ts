/** Refuses to review the directory of one cluster with the objects of another, as after a port-forward to the wrong broker. */

import { badArgument } from '#base/failure'
import { joinWithLimit } from '#base/text'
import { namespaceOf } from '#policies/files/policy-manifest'
import { clustersOf, type RepositoryCluster } from './find-clusters'
import { exclusiveObjectsOf } from './find-rivals'
import type { GroupedRepository } from './group-pieces'

/** Only the namespaces in which two clusters differ are proof: none of the reviewed cluster's runs, and all of the other's do. */
export function rejectOtherRecord(repository: GroupedRepository): void {
  if (repository.isOwnCluster) return
  const clusters = clustersOf(repository)
  const [own, second] = clusters.filter(({ entries }) => entries.some(({ isRelated }) => isRelated))
  if (own === undefined || second !== undefined) return
  const isRunning = (namespace: string): boolean =>
    repository.marks.has(namespace) || repository.applied.namespaces.has(namespace)
  for (const other of clusters) {
    const [missing, found] = [namespacesOnlyIn(own, other), namespacesOnlyIn(other, own)]
    // One new namespace beside one that is being retired is no other cluster.
    if (missing.length < 2 || found.length < 2 || missing.some(isRunning) || !found.every(isRunning)) continue
    throw badArgument(
      `the cluster has the namespaces of ${other.directory} (${joinWithLimit(found, 3)}), and not those of ${own.directory} (${joinWithLimit(missing, 3)}); review ${other.directory}, or correct --broker, --context or --from`,
    )
  }
}

function namespacesOnlyIn(cluster: RepositoryCluster, other: RepositoryCluster): readonly string[] {
  const ofOther = namespacesOfCluster(other)
  return [...namespacesOfCluster(cluster)].filter((namespace) => !ofOther.has(namespace)).sort()
}

function namespacesOfCluster({ entries }: RepositoryCluster): ReadonlySet<string> {
  return new Set(entries.flatMap(exclusiveObjectsOf).flatMap((object) => namespaceOf(object) ?? []))
}
