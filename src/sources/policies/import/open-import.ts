/** Opens the clusters of an import, and lists their policies with the reasons that only the repository shows. */

import type { RawObject } from '#objects/manifests/text/raw-object'
import { inNamespace, isNetworkPolicy, keyOfObject, namespaceOf } from '#policies/files/policy-manifest'
import type { StayReason } from '#policies/import/found-policy'
import { relative } from '#system/paths'
import { isTemplate } from '../../repository/apply-gitops'
import { isWithin, realPathOf } from '../../repository/boundary'
import { isSideline } from '../../repository/find-units'
import { entriesOfCluster } from '../cluster/cluster-entries'
import { findClustersReading } from '../cluster/find-cluster'
import { readsWholeRepository } from '../cluster/find-versions'
import { ownPiecesOf } from '../cluster/own-pieces'
import { validCluster } from '../deployed-objects'
import { type EntryPoint, type GroupedRepository, isUnplaced, piecesIn } from '../group-pieces'
import { keyOfDeployer } from '../move/compare-deployers'
import { type ChosenCluster, chooseClusters, type ImportReading, isNamedBy, openCluster } from './choose-cluster'
import { findHostObstacle } from './choose-host'
import { type FileUse, importCommand, pathsOfEntry, usesOfFiles } from './entry-paths'
import { type HandwrittenPolicy, handwrittenInFiles, keyOfSource, type PolicyUse } from './find-handwritten'
import { isNamedByPatch } from './find-obstacle'
import { withSharers, wraps } from './group-entries'
import { type ImportWorkspace, openWorkspace } from './open-workspace'

export type OpenedCluster = ChosenCluster & {
  readonly repository: GroupedRepository
  readonly found: readonly HandwrittenPolicy[]
}

export type HostedCluster = OpenedCluster & ImportWorkspace

/** A declared cluster that shares a policy's file with the named ones is opened too, for the shared policies alone. */
export async function openImport(
  given: readonly string[],
  namespaces: readonly string[],
  reading: ImportReading,
): Promise<readonly OpenedCluster[]> {
  const clusters: OpenedCluster[] = []
  for (const chosen of await chooseClusters(given, reading)) {
    const repository = await openCluster(chosen, reading)
    const isNamed = (use: PolicyUse): boolean => chosen.given.some((path) => namesUse(repository, path, use))
    clusters.push({ ...chosen, repository, found: handwrittenInFiles(repository, { namespaces, isNamed }) })
  }
  const wanted = new Set(clusters.flatMap(({ found }) => found.filter(isCandidate).flatMap(sourceKeysOf)))
  for (const directory of new Set(clusters.flatMap(declaredSharersOf))) {
    const [{ root } = { root: '.' }] = clusters
    if (clusters.some((cluster) => relative(cluster.directory, directory) === '')) continue
    const repository = await openCluster({ root, directory }, reading)
    const isNamed = ({ traced: { source } }: PolicyUse): boolean =>
      source !== undefined && wanted.has(keyOfSource(source))
    clusters.push({
      root,
      directory,
      given: [],
      repository,
      found: handwrittenInFiles(repository, { namespaces, isNamed }),
    })
  }
  return clusters.map((cluster) =>
    withObstacles(cluster, (policy) => findSharers(policy, cluster, clusters, namespaces)),
  )
}

export const isCandidate = ({ obstacle }: HandwrittenPolicy): boolean => obstacle === undefined

export function sourceKeysOf({ use }: HandwrittenPolicy): readonly string[] {
  return use?.traced.source === undefined ? [] : [keyOfSource(use.traced.source)]
}

/** A policy keeps its first reason. */
export function withObstacles<Cluster extends OpenedCluster>(
  cluster: Cluster,
  findReason: (policy: HandwrittenPolicy) => StayReason | undefined,
): Cluster {
  const found = cluster.found.map((policy) => {
    const obstacle = isCandidate(policy) ? findReason(policy) : undefined
    return obstacle === undefined ? policy : { ...policy, obstacle }
  })
  return found.every((policy, at) => policy === cluster.found[at]) ? cluster : { ...cluster, found }
}

export async function withHosts(cluster: OpenedCluster): Promise<HostedCluster> {
  const { repository, found, isInPlace = false } = cluster
  const opened = await openWorkspace(repository, found, isInPlace)
  return withObstacles({ ...cluster, ...opened }, ({ manifest, use }) => {
    const host = opened.hosts.get(namespaceOf(manifest) ?? '')
    return host && use && findHostObstacle(repository, host, use)
  })
}

/** The directory of a cluster names all of its manifests, unless those are the whole repository, which can have other clusters. */
function namesUse(repository: GroupedRepository, path: string, { entry, piece, traced }: PolicyUse): boolean {
  const { directory, root, manifests } = repository
  if (entry === undefined) return isWithin(path, traced.object.origin.file)
  const isOnlyName = manifests.length === 1 && relative(path, `${root}/${manifests[0]}`) === ''
  if (isOnlyName || (isWithin(path, directory) && !readsWholeRepository(repository))) return true
  return (
    isNamedBy(path, entry, piece, traced) ||
    (entry.isDeclared && pathsOfEntry(repository, entry).some((own) => isWithin(path, own)))
  )
}

/** The uses of a policy's file by what this cluster does not run. */
function foreignUsesOf({ use }: HandwrittenPolicy, repository: GroupedRepository): readonly FileUse[] {
  if (use === undefined) return []
  const { taken } = entriesOfCluster(repository)
  const uses = usesOfFiles(repository).get(realPathOf(use.traced.object.origin.file)) ?? []
  return uses.filter(({ entry }) => !taken.includes(entry) && !taken.some((own) => wraps(entry, own)))
}

function declaredSharersOf({ repository, found, root }: OpenedCluster): readonly string[] {
  const entries = new Set(
    found.filter(isCandidate).flatMap((one) => foreignUsesOf(one, repository).map(({ entry }) => entry)),
  )
  const paths = [...entries].flatMap((entry) => pathsOfEntry(repository, entry))
  return findClustersReading(paths, root, repository.declaration.files.marked)
}

function findSharers(
  policy: HandwrittenPolicy,
  cluster: OpenedCluster,
  clusters: readonly OpenedCluster[],
  namespaces: readonly string[],
): StayReason | undefined {
  const { repository, root } = cluster
  const uses = foreignUsesOf(policy, repository)
  if (uses.length === 0) return undefined
  const others = clusters.filter((other) => other !== cluster)
  const opened = new Set(
    others
      .flatMap((other) => piecesIn(entriesOfCluster(other.repository).taken))
      .map((piece) => keyOfDeployer(root, piece)),
  )
  const undeclared = [
    ...new Set(uses.flatMap(({ entry, piece }) => (opened.has(keyOfDeployer(root, piece)) ? [] : entry))),
  ]
  if (undeclared.length === 0) return undefined
  const pathsOf = (entries: readonly EntryPoint[]): readonly string[] =>
    entries.flatMap((entry) => pathsOfEntry(repository, entry))
  const source = policy.use?.traced.source
  const patching = uses.find(({ piece }) => source !== undefined && isNamedByPatch(repository, piece, source))
  if (patching !== undefined) return { kind: 'patched-elsewhere', users: pathsOf([patching.entry]) }
  const own = policy.use?.entry === undefined ? [] : [policy.use.entry]
  const paths = pathsOf(withSharers(repository, [...own, ...undeclared]))
  return { kind: 'shared', users: pathsOf(undeclared), command: importCommand(paths, namespaces) }
}

/** Returns the files below the named paths that have a policy, and that none of the clusters deploys. */
export function listUndeployedFiles(clusters: readonly OpenedCluster[]): readonly string[] {
  const [first] = clusters
  if (first === undefined) return []
  const { separateFiles, pieces, textOf } = first.repository
  const filesOf = (own: typeof pieces): readonly string[] =>
    own.flatMap(({ slots }) => slots.flatMap(({ kind, files }) => (kind === 'chart' ? [] : files)))
  const deployed = new Set(
    clusters.flatMap(({ repository }) =>
      filesOf([...piecesIn(entriesOfCluster(repository).taken), ...ownPiecesOf(repository)]),
    ),
  )
  const named = clusters.flatMap(({ given }) => given)
  return [...new Set([...separateFiles, ...filesOf(pieces)])]
    .filter(
      (file) => !deployed.has(file) && named.some((path) => isWithin(path, file) && !isSideline(relative(path, file))),
    )
    .filter((file) => /^kind: *["']?\w*NetworkPolicy/m.test(textOf(file) ?? ''))
    .sort()
}

/** Returns the objects that the manifests of a cluster render. As with kubectl, those without a namespace go to that of `-n`. */
export function objectsOfCluster(
  { repository }: OpenedCluster,
  [only, second]: readonly string[],
): readonly RawObject[] {
  const usual = (second === undefined && only) || 'default'
  const objects = piecesIn(entriesOfCluster(repository).possible.toReversed().flat())
    .flatMap((piece) => piece.objects)
    .filter((object) => !isTemplate(object) && (!isNetworkPolicy(object) || validCluster(object)))
    .map((object) => (isUnplaced(object) && object.kind !== 'Namespace' ? inNamespace(object, usual) : object))
  return [...new Map(objects.map((object) => [keyOfObject(object), object])).values()]
}
