/**
 * Finds what a cluster deploys to one namespace, and what it may deploy besides.
 * An entry point is the root of a deployment. It has pieces, each rendered in one step, and a piece reads its files from
 * slots: kustomizations, charts and plain directories.
 */

import { memoize } from '#base/memoize'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { keyOfObject, namespaceOf } from '#policies/files/policy-manifest'
import type { DeployerState, PlainDirectory } from '#policies/files/rendering'
import { isTemplate } from '../repository/apply-gitops'
import { markOfPiece, prunes } from './applied-marks'
import { entriesOfCluster } from './cluster/cluster-entries'
import { listDisputedPolicies, renderDeclared } from './cluster/render-declared'
import type { RenderedNamespace } from './collect-policies'
import { deployedBy, validCluster } from './deployed-objects'
import { doubtRendering } from './doubt-rendering'
import { type GroupedRepository, holds, type NamespaceScope, piecesIn, place } from './group-pieces'
import { listHidden } from './list-hidden'
import { listUnread, listUnreadClusterWide, sourceOfFailure } from './list-unread'
import { findDecidingValues, listUnreadPolicies } from './list-unread-policies'
import { type FailedSource, listUnrendered } from './list-unrendered'
import type { Piece } from './trace-policies'

/** Returns the rendered policies of a namespace, or a `PlainDirectory` if kubectl can apply all of them as they are. */
export function renderNamespace(
  repository: GroupedRepository,
  scope: NamespaceScope,
  folderOfLines?: string,
): RenderedNamespace | PlainDirectory {
  const entries = entriesOfCluster(repository)
  const { taken, possible } = entries
  const pieces = piecesIn(taken)
  const mayHold = possible.flatMap((group) => piecesIn(group).filter((piece) => holds(repository, piece, scope)))
  const unrendered = listUnrendered(repository, entries, scope)
  const { failed, failedElsewhere, templates } = unrendered
  const values = findDecidingValues(repository, entries, scope)
  const nameOf = ({ piece, failure }: FailedSource): string => sourceOfFailure(repository, piece, failure).name
  const common: PlainDirectory = {
    doubts: [...doubtRendering(repository, entries, failed, scope), ...templates.flatMap(({ doubt }) => doubt ?? [])],
    deployed: deployedBy(repository, possible, taken, scope),
    unread: [
      ...listUnread(repository, mayHold, unrendered, values, scope),
      ...listHidden(repository, mayHold, scope),
      ...listUnreadClusterWide(taken, scope),
    ],
    unrendered: [...new Set([...failed.map(nameOf), ...templates.map(({ file }) => file)])],
    unrenderedElsewhere: scope.isOnly ? [...new Set(failedElsewhere.map(nameOf))] : [],
    unreadPolicies: [...listUnreadPolicies(repository, unrendered, values), ...listDisputedPolicies(repository, scope)],
    isOwnCluster: repository.isOwnCluster,
    owners: ownersOf(repository, pieces, scope),
  }
  return renderDeclared(repository, pieces, scope, common, folderOfLines)
}

const isRead = memoize(
  ({ failures, omitted, policies }: Piece) =>
    failures.length + omitted.length === 0 &&
    policies.every(({ object }) => !isTemplate(object) && validCluster(object)),
)

/**
 * Returns the state of each deployer, by its mark.
 * These are the deployers that the repository defines, and those that have applied the objects of its other pieces.
 */
function ownersOf(
  repository: GroupedRepository,
  pieces: readonly Piece[],
  scope: NamespaceScope,
): ReadonlyMap<string, DeployerState> {
  const owners = new Map<string, DeployerState>()
  const applied = repository.marks.get(scope.namespace)
  for (const piece of pieces) {
    const own = markOfPiece(piece)
    if (own === undefined && (applied === undefined || !holds(repository, piece, scope))) continue
    const marks =
      own ?? markedObjectsIn(repository, piece, scope).flatMap((one) => applied?.get(keyOfObject(one)) ?? [])
    for (const mark of [marks].flat())
      owners.set(mark, {
        isRead: isRead(piece) && owners.get(mark)?.isRead !== false,
        prunes: prunes(piece),
      })
  }
  return owners
}

/** The workloads and policies that a piece deploys to the namespace. */
function markedObjectsIn(repository: GroupedRepository, piece: Piece, scope: NamespaceScope): readonly RawObject[] {
  return piece.objects
    .filter(({ kind }) => /NetworkPolicy$|^(?:Deployment|StatefulSet|DaemonSet)$/.test(kind))
    .flatMap((object) => place(repository, piece, object, scope) ?? [])
    .filter((object) => namespaceOf(object) === scope.namespace)
}
