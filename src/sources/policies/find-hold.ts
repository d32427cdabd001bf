/** Finds the reason why a merge does not deploy a piece of the repository. */

import { groupBy } from '#base/group-by'
import { recordOf } from '#base/json'
import { memoize } from '#base/memoize'
import { type GitOpsTarget, textAt, valueAtPath } from '../repository/targets'
import type { Piece } from './trace-policies'

/**
 * Pieces with equal keys are deployed at the same time.
 * With `isRoutine`, the user expects the delay. Workloads can then wait, because the rules must allow their old pods anyway.
 */
export type Hold = { readonly key: string; readonly text: string; readonly isRoutine?: true }

const movingRevisions = ['', 'HEAD', 'main', 'master']

/** `pieces` are those of the whole repository. */
export function findHold(pieces: readonly Piece[], piece: Piece): Hold | undefined {
  const { by } = piece
  if (by === undefined) return undefined
  if (valueAtPath(by.definition, 'suspend') === true) return { key: by.owner, text: `${by.owner} is suspended` }
  const revision = (by.chart === undefined && textAt(by.definition, 'targetRevision')) || ''
  if (!movingRevisions.includes(revision)) return { key: revision, text: `${by.owner} follows ${revision}` }
  if (isSyncedByHand(by)) return { key: 'by hand', text: `${by.owner} is synced by hand`, isRoutine: true }
  const ref = fixedRefOf(pieces, piece)
  return ref === undefined ? undefined : { key: ref, text: `${by.owner} follows ${ref}`, isRoutine: true }
}

/** Mirrors IsAutomatedSyncEnabled in pkg/apis/application/v1alpha1/types.go of Argo CD 3. */
function isSyncedByHand({ application }: GitOpsTarget): boolean {
  return (
    application !== undefined && (!application.automated || valueAtPath(application.automated, 'enabled') === false)
  )
}

/** Returns the tag, the range of tags or the commit of a GitRepository. Each outranks its branch. */
function fixedRefOf(pieces: readonly Piece[], piece: Piece): string | undefined {
  const ref = valueAtPath(gitRepositoryOf(pieces, piece), 'ref')
  return (
    textAt(ref, 'commit') ??
    /^refs\/tags\/(.+)/.exec(textAt(ref, 'name') ?? '')?.[1] ??
    textAt(ref, 'semver') ??
    textAt(ref, 'tag')
  )
}

/** Returns the `spec` of the GitRepository from which Flux takes a piece. That of the same entry point comes first. */
export function gitRepositoryOf(pieces: readonly Piece[], { by, entry }: Piece): unknown {
  const { kind, name } = recordOf(
    valueAtPath(by?.definition, 'sourceRef') ?? valueAtPath(by?.definition, 'chart', 'spec', 'sourceRef'),
  )
  const named = (kind === 'GitRepository' && gitRepositoriesIn(pieces).get(name)) || []
  return (named.find((one) => one.entry === entry) ?? named[0])?.value.spec
}

const gitRepositoriesIn = memoize((pieces: readonly Piece[]) =>
  groupBy(
    pieces.flatMap(({ entry, objects }) =>
      objects.flatMap(({ kind, value }) => (kind === 'GitRepository' ? { entry, value } : [])),
    ),
    ({ value }) => valueAtPath(value, 'metadata', 'name'),
  ),
)
