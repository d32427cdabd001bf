/** Compares what each deployer of a repository renders before and after a move. */

import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { isNetworkPolicy, keyOfObject } from '#policies/files/policy-manifest'
import { identityOf, keyOfPiece } from '../lineage'
import type { Piece } from '../trace-policies'

export type RenderedTree = { readonly root: string; readonly pieces: readonly Piece[] }

export type Expectation = {
  /** The policies that a piece of the earlier tree must have afterwards. */
  readonly policiesOf: (piece: Piece) => readonly RawObject[]
  /** Equal for two policies that may replace each other. */
  readonly textOf: (policy: RawObject) => string
}

/** `policies` are the missing and the unexpected ones. It is empty if the problem is another. */
export type ChangedDeployer = {
  readonly pieces: readonly Piece[]
  readonly problem: string
  readonly policies: readonly RawObject[]
}

/** It compares every deployer of the repository, because an overlay that no marker names can share a base. */
export function findChangedDeployers(
  before: RenderedTree,
  after: RenderedTree,
  { policiesOf, textOf }: Expectation,
): readonly ChangedDeployer[] {
  const [earlier, later] = [deployersOf(before), deployersOf(after)]
  // An ApplicationSet can generate an Application for each new directory.
  const added = [...later].flatMap(([identity, [{ by }]]) =>
    by === undefined || earlier.has(identity)
      ? []
      : { pieces: [], policies: [], problem: `${by.generator ?? by.owner} would deploy ${by.path} too` },
  )
  if (added.length > 0) return added
  return [...earlier].flatMap(([identity, pieces]) => {
    const others = later.get(identity) ?? []
    const changed = (problem: string, policies: readonly RawObject[] = []): ChangedDeployer => ({
      pieces,
      policies,
      problem: `${keyOfPiece(before.root, pieces[0]) || 'the root kustomization'} ${problem}`,
    })
    const [failure] = others.flatMap(({ failures }) => failures)
    if (failure !== undefined && pieces.every(({ failures }) => failures.length === 0))
      return changed(`would no longer render: ${failure.reason}`)
    const actual = others.flatMap(({ policies }) => policies.map(({ object }) => object))
    const policies = differingObjects(pieces.flatMap(policiesOf), actual, textOf)
    const differing = [...policies, ...lostPlainObjects(pieces, others)]
    if (differing.length === 0) return []
    const names = joinWithLimit([...new Set(differing.map(keyOfObject))], 3)
    return changed(`would not deploy ${names} unchanged`, policies)
  })
}

function isRendered({ by, slots }: Piece): boolean {
  return by !== undefined || slots.some(({ kind }) => kind !== 'plain')
}

/** Returns a key that is the same in every checkout. One file can define the deployers of several clusters. */
export function keyOfDeployer(root: string, piece: Piece): string {
  return `${identityOf(root, piece)} for ${piece.by?.path} on ${piece.by?.cluster}`
}

function deployersOf({ root, pieces }: RenderedTree): ReadonlyMap<string, readonly [Piece, ...Piece[]]> {
  return groupBy(pieces.filter(isRendered), (piece) => keyOfDeployer(root, piece))
}

function differingObjects(
  expected: readonly RawObject[],
  actual: readonly RawObject[],
  textOf: Expectation['textOf'],
): readonly RawObject[] {
  const [wanted, present] = [new Set(expected.map(textOf)), new Set(actual.map(textOf))]
  return [...expected, ...actual].filter((one) => wanted.has(textOf(one)) !== present.has(textOf(one)))
}

/** A new kustomization in a plain directory hides whatever it does not list. */
function lostPlainObjects(before: readonly Piece[], after: readonly Piece[]): readonly RawObject[] {
  const present = new Set(after.flatMap(({ objects }) => objects.map(keyOfObject)))
  return before
    .filter(({ slots }) => slots.some(({ kind }) => kind === 'plain'))
    .flatMap(({ objects }) => objects.filter((one) => !isNetworkPolicy(one) && !present.has(keyOfObject(one))))
}
