/** The Flux and Argo CD objects that a cluster has, and the pieces of a repository that they stand for. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { Cluster } from '#objects/model/cluster'
import { refOf } from '#objects/model/meta'
import { type PlatformObjectOf, platformObjectsOf } from '#objects/model/platform-object'
import { ownerMarkOf } from '#policies/files/policy-fate'
import { relative } from '#system/paths'
import { type GitOpsTarget, normalize } from '../../repository/targets'
import type { Piece } from '../trace-policies'

export type AppliedDeployer = PlatformObjectOf<'deployer'>

export type AppliedDeployers = {
  readonly all: readonly AppliedDeployer[]
  /** The one with the name of a target, whatever it deploys. */
  readonly named: (target: GitOpsTarget) => AppliedDeployer | undefined
  readonly at: (path: string) => readonly AppliedDeployer[]
  readonly childrenOf: (deployer: AppliedDeployer) => readonly AppliedDeployer[]
  /** Those that can have applied it. A mark has no namespace, so there can be several. */
  readonly parentsOf: (deployer: AppliedDeployer) => readonly AppliedDeployer[]
}

export const deployersIn = memoize((cluster: Cluster): AppliedDeployers => {
  const all = platformObjectsOf(cluster, 'deployer').map((one) => ({ ...one, paths: one.paths.map(normalize) }))
  const byName = groupBy(all, ({ meta }) => `${meta.kind} ${meta.name}`)
  const byPath = groupBy(
    all.flatMap((deployer) => deployer.paths.map((path) => ({ deployer, path }))),
    ({ path }) => path,
  )
  const [byMark, byParent] = [groupBy(all, markOfDeployer), groupBy(all, ({ meta }) => ownerMarkOf(meta))]
  return {
    all,
    named({ owner }) {
      const [only, second] = (byName.get(owner.replace(/ .*\//, ' ')) ?? []).filter(
        ({ meta }) => !owner.includes('/') || printRef(refOf(meta)) === owner,
      )
      return second === undefined ? only : undefined
    },
    at: (path) => (byPath.get(path) ?? []).map(({ deployer }) => deployer),
    childrenOf: (deployer) => (byParent.get(markOfDeployer(deployer)) ?? []).filter((child) => child !== deployer),
    parentsOf: (deployer) => (byMark.get(ownerMarkOf(deployer.meta) ?? '') ?? []).filter((one) => one !== deployer),
  }
})

/** The mark that it leaves on what it applies, as `ownerMarkOf` writes it. */
export function markOfDeployer({ meta, release }: AppliedDeployer): string {
  return release === undefined ? `${meta.kind} ${meta.name}` : `Release ${release}`
}

export function deploysTarget({ paths }: AppliedDeployer, { path, pathInArtifact }: GitOpsTarget): boolean {
  return path === undefined || paths.includes(pathInArtifact ?? path)
}

export type PieceSurroundings = { readonly root: string; readonly applied: Cluster }

/** Returns the deployers of the cluster that deploy a piece. Without an object of its own in the repository, its path decides. */
export function deployersOfPiece(
  { root, applied }: PieceSurroundings,
  { by, slots: [top] }: Piece,
): readonly AppliedDeployer[] {
  const deployers = deployersIn(applied)
  if (by === undefined) return top === undefined ? [] : deployers.at(relative(root, top.directory) || '.')
  const named = deployers.named(by)
  return named !== undefined && deploysTarget(named, by) ? [named] : []
}

/** The marks of the objects that the cluster has in place of a settled piece. Any other piece has none. */
export function settledMarksOf(repository: PieceSurroundings, piece: Piece): readonly string[] {
  if (piece.outline === undefined) return []
  const { childrenOf } = deployersIn(repository.applied)
  return deployersOfPiece(repository, piece)
    .flatMap((deployer) => [deployer, ...childrenOf(deployer)])
    .map(markOfDeployer)
}

/** True if the cluster deploys a path of these pieces to itself, and has none of their deployers with another path. */
export function areDeployedAsWritten(repository: PieceSurroundings, pieces: readonly Piece[]): boolean {
  const { named } = deployersIn(repository.applied)
  const isContradicted = ({ by }: Piece): boolean => {
    const deployer = by && named(by)
    return by !== undefined && deployer !== undefined && !deploysTarget(deployer, by)
  }
  const withPaths = pieces.filter(({ slots }) => slots.length > 0)
  const isDeployed = (piece: Piece): boolean => deployersOfPiece(repository, piece).some(({ isRemote }) => !isRemote)
  return withPaths.some(isDeployed) && !pieces.some(isContradicted)
}
