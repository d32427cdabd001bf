/** Finds what a declared cluster deploys to one namespace, and the folder that gets its new policies. */

import { memoize } from '#base/memoize'
import { shellCommand } from '#base/shell-command'
import { policiesByName } from '#policies/files/deployed-state'
import { isClusterWide, isKubernetesPolicy, keyOfObject, namespaceOf } from '#policies/files/policy-manifest'
import type { PlainDirectory, UnreadPolicies } from '#policies/files/rendering'
import { join, relative } from '#system/paths'
import { isWithin, realPathOf } from '../../repository/boundary'
import { collectPolicies, doubtPlainFile, isSimple, type RenderedNamespace } from '../collect-policies'
import { type GroupedRepository, type NamespaceScope, place } from '../group-pieces'
import type { Piece } from '../trace-policies'
import { readsDirectory } from './cluster-entries'
import { draftDeployer } from './draft-deployer'
import { findHome } from './find-home'
import { disputedEntriesOf, readsWholeRepository } from './find-versions'
import { ownPiecesOf } from './own-pieces'

/** Collects the policies of the directory and of its manifests. Only those in the directory can be edited. */
export function renderDeclared(
  repository: GroupedRepository,
  deployed: readonly Piece[],
  scope: NamespaceScope,
  common: PlainDirectory,
  folderOfLines: string | undefined,
): RenderedNamespace | PlainDirectory {
  const { directory, textOf } = repository
  const isPlain = isPlainDirectory(repository)
  const outside = piecesOutside(repository)
  const own = { ...scope, isOnly: false }
  const others = collectPolicies(repository, outside, own).policies
  if (isPlain && others.every(({ object }) => ownRealPathsOf(repository).has(realPathOf(object.origin.file))))
    return common
  const pieces = [
    ...ownPiecesOf(repository),
    ...deployed.filter(({ policies }) => policies.length > 0).map((piece) => withoutDrafts(repository, piece, scope)),
  ]
  const { policies, doubts } = collectPolicies(repository, pieces, scope)
  const ours = policies.filter(({ object }) => namespaceOf(object) === scope.namespace)
  const editable = ours.filter(({ source, slot, isShared }) => source && slot?.kind !== 'chart' && !isShared)
  const contents = { pieces: deployed, policies: editable.map(({ object }) => object), folderOfLines }
  const { folder, home, pieces: withHome } = findHome(repository, contents, scope)
  // A policy that loses its last rule is deleted, and so taken out of the kustomization that lists it.
  const clusterWide = policies.filter(({ object }) => isClusterWide(object))
  const listing = [home.kustomization, ...[...editable, ...clusterWide].map(({ slot }) => slot?.kustomization)].filter(
    (path) => path !== undefined && isWithin(directory, path),
  )
  const paths = [...policies.map(({ object }) => object.origin.file), ...listing]
  const files = new Map(paths.flatMap((path = '') => (textOf(path) === undefined ? [] : [[path, textOf(path) ?? '']])))
  const skipped = policies.flatMap((policy) => doubtPlainFile(policy, scope) ?? [])
  const suppliers = ours
    .filter(({ object }) => repository.earlierLayout !== undefined || isWithin(directory, object.origin.file))
    .map(({ piece }) => piece)
  // A chart that reads the folder deploys the files that no kustomization or deployer has.
  const ofOtherFolders = suppliers.filter(({ isOwn, entry }) => !isOwn || relative(entry, folder) !== '')
  const deploying = [...new Set([...ofOtherFolders, ...withHome])]
  const isUndeployed = withHome.every(({ by, slots }) => by === undefined && slots[0]?.kind === 'plain')
  return {
    rendering: {
      ...common,
      policies,
      files,
      home,
      doubts: [...new Set([...common.doubts, ...doubts, ...skipped])],
    },
    // `policy init` prints the deployer of a directory that has only policies.
    deployer: isUndeployed && !isPlain ? draftDeployer(repository, deployed, { folder, scope }) : undefined,
    folder,
    pieces: isPlain ? deploying.map(({ isOwn: _, ...piece }) => piece) : deploying,
  }
}

/** A file of the directory can be a link to one outside it. */
const ownRealPathsOf = memoize(({ ownFiles }: GroupedRepository) => new Set(ownFiles.map(realPathOf)))

const piecesOutside = memoize((repository: GroupedRepository): readonly Piece[] =>
  repository.entryPoints
    .filter((entry) => entry.isSelected && !entry.isInside && !disputedEntriesOf(repository).has(entry))
    .flatMap(({ pieces }) => pieces.filter(({ policies }) => policies.length > 0)),
)

/** True if kubectl can apply the directory as it is, and nothing else deploys its files. */
const isPlainDirectory = memoize((repository: GroupedRepository): boolean => {
  const { hasPruned, entryPoints, base } = repository
  return (
    !hasPruned &&
    (base === undefined || !base.pieces.some((piece) => piece.by && readsDirectoryOf(base, piece))) &&
    entryPoints.every(
      ({ isSelected, isInside, pieces }) =>
        !isSelected ||
        pieces.every((piece) => (isInside ? isSimple(repository, piece) : !readsDirectoryOf(repository, piece))),
    )
  )
})

function readsDirectoryOf({ root, directory }: GroupedRepository, piece: Piece): boolean {
  const path = piece.by?.path ?? '.'
  return readsDirectory(piece, directory) || (path !== '.' && isWithin(directory, join(root, path)))
}

/** Nothing shows whether this cluster has the policies of one overlay among several. */
export function listDisputedPolicies(repository: GroupedRepository, scope: NamespaceScope): readonly UnreadPolicies[] {
  const marker = repository.declaration.marker?.path
  return [...disputedEntriesOf(repository)].flatMap(({ location, pieces }) => {
    const policies = pieces
      .flatMap((piece) => piece.policies.flatMap(({ object }) => place(repository, piece, object, scope) ?? []))
      .filter((object) => (namespaceOf(object) ?? scope.namespace) === scope.namespace)
    if (policies.length === 0) return []
    return {
      file: location,
      message: `${location} has policies, and is one of several versions of its objects`,
      hint:
        marker === undefined
          ? shellCommand`name the manifests of this cluster: portolan policy init ${repository.directory} --manifests PATH`
          : `name the manifests of this cluster in ${marker}`,
      isNetworkPolicy: policies.every(isKubernetesPolicy),
    }
  })
}

/**
 * Leaves out the policies somewhere in the repository that nothing is known to deploy, and that the cluster lacks.
 * A recorded connection must not depend on them.
 */
function withoutDrafts(repository: GroupedRepository, piece: Piece, scope: NamespaceScope): Piece {
  const { marks, isOwnCluster, isOfChange, directory, applied } = repository
  if (!readsWholeRepository(repository) || marks.size === 0 || isOwnCluster || isOfChange) return piece
  if ((piece.by ?? piece.installed) !== undefined) return piece
  const policies = piece.policies.filter(
    ({ object }) =>
      isWithin(directory, object.origin.file) ||
      policiesByName(applied).has(keyOfObject(place(repository, piece, object, scope) ?? object)),
  )
  return policies.length === piece.policies.length ? piece : { ...piece, policies }
}
