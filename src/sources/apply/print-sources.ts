/** Finds the arguments with which `policy print` gives exactly the policies that the user applies with kubectl. */

import { groupBy } from '#base/group-by'
import { shellCommand } from '#base/shell-command'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { plainPoliciesOf } from '#policies/files/list-plain-directory'
import { isClusterWide, namespaceOf } from '#policies/files/policy-manifest'
import { rootOf } from '#policies/store/workspace'
import { dirname, relative, resolve } from '#system/paths'
import { rivalClustersIn } from '../policies/compare-clusters'
import { type GroupedRepository, holds, isUnplaced } from '../policies/group-pieces'
import type { OpenedNamespace } from '../policies/open-policies'
import { ownDirectoryOf, type Piece } from '../policies/trace-policies'
import { isWithin } from '../repository/boundary'
import type { PrintSource } from './apply-commands'
import { printedPiecesOf } from './printed-policies'
import type { ApplyFlags } from './trial-commands'

/** The policies of the namespace after the review's edits. */
type EditedPolicies = {
  readonly own: readonly RawObject[]
  readonly closing: readonly RawObject[]
  readonly isLacked: (policy: RawObject) => boolean
}

/** `pieces` are those that kubectl applies. A plain directory has none. */
export function printSourcesOf(
  view: OpenedNamespace,
  repository: GroupedRepository | undefined,
  pieces: readonly Piece[],
  { own, closing, isLacked }: EditedPolicies,
): readonly PrintSource[] {
  const { namespace, isOnly } = view.scope
  const needsOwnCommand = isOnly && printedNamespacesOf(view, repository).includes(undefined)
  const sourceOf = (directory: string, policies: readonly RawObject[]): PrintSource => ({
    directory,
    namespace,
    needsOwnCommand,
    hasDefaultDeny: policies.some((policy) => closing.includes(policy)),
    changesDefaultDeny: policies.some((policy) => closing.includes(policy) && isLacked(policy)),
    hasOtherPolicies: policies.some((policy) => !closing.includes(policy)),
  })
  if (view.directory !== undefined) return [sourceOf(view.directory, own)]
  if (repository === undefined) return []

  const printsOnlyThese = printsOnly(repository, view, pieces)
  const directoryOf = (piece: Piece): string => {
    const isPrinted = piece.isOwn
      ? relative(ownDirectoryOf(repository.directory), dirname(piece.entry)) === ''
      : printedPiecesOf(repository).includes(piece)
    if (printsOnlyThese && isPrinted) return repository.directory
    return piece.isOwn ? dirname(piece.entry) : (piece.slots[0]?.directory ?? repository.directory)
  }
  return [...groupBy(pieces, directoryOf)].flatMap(([directory, group]) => {
    const policies = own.filter((policy) => group.some((piece) => hasPolicy(view, piece, policy)))
    return policies.length === 0 ? [] : sourceOf(directory, policies)
  })
}

/** Portolan's own directory of a namespace gets a new piece before its first file is written. */
function isSamePiece(first: Piece, second: Piece): boolean {
  return first === second || (first.isOwn === true && second.isOwn === true && first.entry === second.entry)
}

/** A file that the review has just added is in no piece yet, and belongs to the nearest directory above it. */
function hasPolicy({ pieces }: OpenedNamespace, piece: Piece, { origin: { file } }: RawObject): boolean {
  const holding = pieces.filter(({ policies }) => policies.some(({ object }) => object.origin.file === file))
  if (holding.length > 0) return holding.includes(piece)
  const depthOf = ({ slots }: Piece): number =>
    Math.max(-1, ...slots.flatMap(({ directory }) => (isWithin(directory, file) ? resolve(directory).length : [])))
  return depthOf(piece) >= 0 && pieces.every((other) => depthOf(other) <= depthOf(piece))
}

/** Whether the reviewed directory has no other policies of the namespace, such as those of Flux or of another overlay. */
function printsOnly(repository: GroupedRepository, { scope }: OpenedNamespace, pieces: readonly Piece[]): boolean {
  return (
    rivalClustersIn(repository).length === 0 &&
    printedPiecesOf(repository).every(
      (piece) =>
        pieces.some((one) => isSamePiece(one, piece)) ||
        piece.policies.length + piece.failures.length === 0 ||
        (!holds(repository, piece, scope) && !piece.policies.some(({ object }) => isClusterWide(object))),
    )
  )
}

/** Returns the namespaces that the reviewed directory's policies name. It has undefined for a policy that names none. */
export function printedNamespacesOf(
  view: OpenedNamespace,
  repository: GroupedRepository | undefined,
): readonly (string | undefined)[] {
  const policies =
    view.directory !== undefined || repository === undefined
      ? plainPoliciesOf(view.files, rootOf(view), view.rendering)
      : printedPiecesOf(repository).flatMap((piece) => piece.policies.map(({ object }) => object))
  const namespaced = policies.filter((policy) => !isClusterWide(policy))
  return [...new Set(namespaced.map((policy) => (isUnplaced(policy) ? undefined : namespaceOf(policy))))]
}

/** An export of the cluster that lies in the repository has the applied policies, which must not be printed. */
export function readOptionsOf(repository: GroupedRepository | undefined, flags: ApplyFlags): string {
  const { charts, download } = flags
  const exports = repository?.snapshots?.filter((file) => isWithin(repository.root, file)) ?? []
  return [
    ...exports.map((file) => shellCommand` --from ${file}`),
    charts === undefined ? '' : shellCommand` --charts ${charts}`,
    download ? ' --download' : '',
  ].join('')
}
