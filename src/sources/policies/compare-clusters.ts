/** Compares the clusters below a reviewed directory with each other, with their base, and with the cluster of the record. */

import { accessFile } from '#policies/access/access-line'
import { decisionsFile } from '#policies/store/decisions'
import { join, relative } from '#system/paths'
import { digestOf } from '../render-cache'
import { isWithin } from '../repository/boundary'
import { chooseDeployments } from './choose-deployments'
import { clustersOf, directoriesAbove, type RepositoryCluster } from './find-clusters'
import { commonKeys, exclusiveObjectsOf } from './find-rivals'
import { type EntryPoint, type GroupedRepository, holds } from './group-pieces'
import { ownDirectoryOf, type Piece } from './trace-policies'

/** Returns the clusters below the reviewed directory that have a rival there, so that no one review covers them all. */
export function rivalClustersIn(repository: GroupedRepository, namespace?: string): readonly RepositoryCluster[] {
  const below = clustersOf(repository).filter(
    ({ directory, entries }) =>
      isWithin(repository.directory, directory) &&
      (namespace === undefined ||
        piecesOf(entries).some((piece) => holds(repository, piece, { namespace, isOnly: true }))),
  )
  return below.filter((cluster) => below.some((other) => areRivals(cluster, other)))
}

function areRivals(first: RepositoryCluster, second: RepositoryCluster): boolean {
  const excludes = (entry: EntryPoint): boolean =>
    second.entries.some((other) => entry.cluster !== other.cluster || commonKeys(entry, other).length > 0)
  return first !== second && first.entries.some(excludes)
}

/** True if each directory has all of its cluster. The overlays of one application among several do not. */
export function areWholeClusters(repository: GroupedRepository, clusters: readonly RepositoryCluster[]): boolean {
  const isDeclared = clusters.every(({ entries }) => entries.every((entry) => entry.isDeclared))
  return (
    clusters.every((cluster) => clusters.every((other) => other === cluster || areRivals(cluster, other))) &&
    (isDeclared ||
      entriesOutside(repository, clusters).every((one) => one.isSample || exclusiveObjectsOf(one).length === 0))
  )
}

/** The entry points of the reviewed directory that belong to none of these clusters. */
export function entriesOutside(
  { entryPoints }: GroupedRepository,
  clusters: readonly RepositoryCluster[],
): readonly EntryPoint[] {
  const belongsTo = (entry: EntryPoint, { entries, directory }: RepositoryCluster): boolean =>
    entries.includes(entry) ||
    (entry.isPlain &&
      (relative(directory, entry.location) === '' || isWithin(ownDirectoryOf(directory), entry.location)))
  return entryPoints.filter((entry) => entry.isRelated && !clusters.some((cluster) => belongsTo(entry, cluster)))
}

/**
 * Returns the clusters that the applied objects can belong to. A cluster is ruled out if a running namespace is deployed by
 * a rival, and not by itself. Of two such clusters, both remain if that rules out each.
 */
export function findRecordedClusters(
  repository: GroupedRepository,
  clusters: readonly RepositoryCluster[],
): readonly RepositoryCluster[] {
  const choices = [...repository.marks.keys()].map((namespace) =>
    chooseDeployments(repository, { namespace, isOnly: false }),
  )
  const outvotes = (winner: RepositoryCluster, loser: RepositoryCluster): boolean =>
    areRivals(winner, loser) &&
    choices.some(({ candidates, holding, presenceOf }) => {
      const remaining = candidates.flat()
      if (loser.entries.some((entry) => remaining.includes(entry))) return false
      // Files that the cluster lacks show nothing, even if only the winner has any for this namespace.
      const isContested = loser.entries.some((entry) => holding.includes(entry))
      return winner.entries.some(
        (entry) => remaining.includes(entry) && (isContested || ['marked', 'unmarked'].includes(presenceOf(entry))),
      )
    })
  return clusters.filter((cluster) => !clusters.some((other) => outvotes(other, cluster) && !outvotes(cluster, other)))
}

export function hasRivalAmong(cluster: RepositoryCluster, clusters: readonly RepositoryCluster[]): boolean {
  return clusters.some((other) => areRivals(cluster, other))
}

/** Hashes what a cluster deploys and decides. The result is the same in every checkout. */
export function digestOfCluster(repository: GroupedRepository, cluster: RepositoryCluster): string {
  const { root, entryPoints, ownPiecesIn } = repository
  const outside = entriesOutside(repository, [cluster])
  const entries = entryPoints.filter(
    (entry) => cluster.entries.includes(entry) || (entry.isRelated && !outside.includes(entry)),
  )
  const own = [...ownPiecesIn(root), ...ownPiecesIn(cluster.directory)]
  const below = [ownDirectoryOf(cluster.directory), ownDirectoryOf(root)].flatMap((parent) =>
    [...repository.marks.keys()].map((namespace) => reviewTextsIn(repository, join(parent, namespace))),
  )
  return digestOf(digestOfEntries(repository, entries), own.map(contentsOf), below)
}

export function digestOfEntries(repository: GroupedRepository, entries: readonly EntryPoint[]): string {
  const directories = new Set(entries.flatMap((entry) => [...directoriesAbove(entry)]))
  const decisions = [...directories].flatMap((one) =>
    isWithin(repository.root, one) ? reviewTextsIn(repository, one) : [],
  )
  return digestOf(piecesOf(entries).flatMap(contentsOf).sort(), decisions.sort())
}

function reviewTextsIn({ textOf }: GroupedRepository, directory: string): readonly string[] {
  return [decisionsFile, accessFile].flatMap((name) => textOf(join(directory, name)) ?? [])
}

const piecesOf = (entries: readonly EntryPoint[]): readonly Piece[] => entries.flatMap(({ pieces }) => pieces)

function contentsOf({ objects, failures, omitted }: Piece): readonly string[] {
  return [
    ...objects.map(({ value }) => JSON.stringify(value)),
    ...[...failures, ...omitted].map(({ digest, reason }) => digest ?? reason),
  ]
}
