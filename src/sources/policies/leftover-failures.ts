/** A directory that nothing deploys, and that fails to render in the same way on both sides, need not stop a change. */

import { join, relative } from '#system/paths'
import type { Surroundings } from './group-pieces'
import { digestsOf } from './image-edits'
import { identityOf } from './lineage'
import { listInputs } from './piece-inputs'
import { deployersOfPiece } from './settled/applied-deployers'
import type { Piece, Traced } from './trace-policies'

/**
 * Gives each such piece the digests that it has in the base, so that it counts as unchanged.
 * Each changed file that it reads must also be read by a deployer's piece that was rendered, so that the change is still judged.
 */
export function withoutLeftoverFailures(traced: Traced, surroundings: Surroundings): Traced {
  const { base, root } = surroundings
  if (base === undefined || !traced.pieces.some((piece) => isUndeployedFailure(surroundings, piece))) return traced
  const head = { ...traced, root }
  const inputsOfRendered = (side: typeof head): readonly string[] =>
    side.pieces.filter(isRenderedForDeployer).flatMap((piece) => listInputs(side, piece).files)
  const judged = new Set([...inputsOfRendered(base), ...inputsOfRendered(head)])
  const textIn = (side: typeof head, name: string): string | undefined => side.textOf(join(side.root, name))
  const reasonsOf = (side: typeof head, { failures }: Piece): string =>
    failures.map(({ reason }) => reason.replaceAll(side.root, '')).join()
  const pieces = traced.pieces.map((piece): Piece => {
    if (!isUndeployedFailure(surroundings, piece)) return piece
    const old = base.pieces.find(
      (one) => one.by === undefined && identityOf(base.root, one) === identityOf(root, piece),
    )
    if (old === undefined || digestsOf(old) === digestsOf(piece) || reasonsOf(base, old) !== reasonsOf(head, piece))
      return piece
    const inputs = new Set([...listInputs(base, old).files, ...listInputs(head, piece).files])
    const changed = [...inputs].filter((name) => textIn(base, name) !== textIn(head, name))
    if (changed.length === 0 || !changed.every((name) => judged.has(name))) return piece
    return { ...piece, failures: old.failures, isLeftover: true }
  })
  return { ...traced, pieces }
}

function isRenderedForDeployer({ by, failures, outline }: Piece): boolean {
  return by?.path !== undefined && failures.length === 0 && outline === undefined
}

/** The user can name a deployed directory under `paths`, and the cluster's own deployers can too. */
function isUndeployedFailure(surroundings: Surroundings, piece: Piece): boolean {
  const { by, slots, failures } = piece
  const [top] = slots
  if (by !== undefined || top?.kind !== 'kustomization' || failures.length === 0) return false
  const isListed = surroundings.listedPaths.some(
    (path) => relative(join(surroundings.root, path), top.directory) === '',
  )
  return (
    !isListed &&
    failures.every(({ file, isRemote }) => file === undefined && !isRemote) &&
    deployersOfPiece(surroundings, piece).length === 0
  )
}
