/** Decides whether the cluster has a piece of the repository as the base has it. */

import { getOrAdd } from '#base/get-or-add'
import { memoize } from '#base/memoize'
import { relative } from '#system/paths'
import { ownerName } from '../../repository/targets'
import type { GroupedRepository } from '../group-pieces'
import { listInputs, listInputsAt, type PieceInputs } from '../piece-inputs'
import type { Piece } from '../trace-policies'
import { type AppliedDeployer, type AppliedDeployers, deployersIn, deployersOfPiece } from './applied-deployers'
import type { HashedFiles, Revision } from './read-revision'

/** Has each commit of the cluster's deployers that the checkout has. */
export type DeployedCommits = ReadonlyMap<string, Revision>

export type SyncCheck = {
  /** True unless the piece, its releases, and the definition of each deployer above it are known to be in the cluster. */
  readonly isBehind: (piece: Piece) => boolean
  /** Whether the cluster may have another version of one of its files. */
  readonly isFileBehind: (piece: Piece, file: string) => boolean
}

export function createSyncCheck(base: GroupedRepository, checkout: HashedFiles, revisions: DeployedCommits): SyncCheck {
  const deployers = deployersIn(base.applied)
  /** Returns undefined if the commits do not show what the cluster has. */
  const outdatedOf = (owners: readonly AppliedDeployer[], inputs: PieceInputs): readonly string[] | undefined => {
    const commits = [...new Set(owners.flatMap((owner) => commitsOf(deployers, owner)))]
    const known = commits.flatMap((commit) => revisions.get(commit) ?? [])
    if (known.length === 0 || known.length < commits.length || !owners.every(({ isSynced }) => isSynced))
      return undefined
    return known.flatMap((revision) => checkout.differingFrom(revision, inputs))
  }
  const inputsOf = memoize((piece: Piece) => listInputs(base, piece))
  const ofPiece = memoize((piece: Piece) => outdatedOf(deployersOfPiece(base, piece), inputsOf(piece)))
  // Nothing in the cluster stands for the root of a deployment, so the commits of what it defines count.
  const aboveIn = memoize((_parent: Piece) => new Map<string, readonly string[] | undefined>())
  const outdatedAbove = (parent: Piece, owners: readonly AppliedDeployer[]): readonly string[] | undefined => {
    if (parent.by !== undefined) return ofPiece(parent)
    const key = owners.map((owner) => `${owner.isSynced} ${commitsOf(deployers, owner)}`).join()
    return getOrAdd(aboveIn(parent), key, () => outdatedOf(owners, inputsOf(parent)))
  }
  const manifestsOf = memoize(
    ({ slots }: Piece) =>
      new Set(
        slots.flatMap(({ kind, files }) => (kind === 'chart' ? [] : files.map((file) => relative(base.root, file)))),
      ),
  )
  const isDefinitionBehind = ({ parent, file }: DeployerDefinition, owners: readonly AppliedDeployer[]): boolean => {
    const mayAffect = (name: string): boolean => name === relative(base.root, file) || !manifestsOf(parent).has(name)
    return outdatedAbove(parent, owners)?.some(mayAffect) ?? true
  }
  return {
    isBehind(piece) {
      const owners = deployersOfPiece(base, piece)
      const releases = owners.flatMap(deployers.childrenOf)
      return (
        ofPiece(piece)?.length !== 0 ||
        releases.some((release) => outdatedOf([release], listInputsAt(base, release.paths))?.length !== 0) ||
        definitionsAbove(base, piece).some((definition) => isDefinitionBehind(definition, owners))
      )
    },
    isFileBehind: (piece, file) =>
      deployersOfPiece(base, piece).length > 0 && (ofPiece(piece)?.includes(relative(base.root, file)) ?? true),
  }
}

/** The piece and the file that define a deployer. */
type DeployerDefinition = { readonly parent: Piece; readonly file: string }

/** Returns the definition of the piece's deployer or of its ApplicationSet, then that of its parent, and so on. */
function definitionsAbove(repository: GroupedRepository, piece: Piece): readonly DeployerDefinition[] {
  const definitionOf = ({ entry, by }: Piece): DeployerDefinition | undefined =>
    by && definitionsIn(repository).get(`${entry} ${by.generator ?? by.owner}`)
  const above = new Set<DeployerDefinition>()
  for (let next = definitionOf(piece); next !== undefined && !above.has(next); next = definitionOf(next.parent))
    above.add(next)
  return [...above]
}

const definitionsIn = memoize(
  ({ pieces }: GroupedRepository): ReadonlyMap<string, DeployerDefinition> =>
    new Map(
      pieces.flatMap((parent) =>
        parent.objects.map((object) => [`${parent.entry} ${ownerName(object)}`, { parent, file: object.origin.file }]),
      ),
    ),
)

/** A release and an Application with only a chart get their definition from the commit of their parent. A chart that waits for a new version can be from any earlier commit. */
function commitsOf(deployers: AppliedDeployers, deployer: AppliedDeployer): readonly string[] {
  if (deployer.waitsForVersion) return []
  return deployer.commits.length > 0
    ? deployer.commits
    : deployers.parentsOf(deployer).flatMap(({ commits }) => commits)
}
