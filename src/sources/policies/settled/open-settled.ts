/**
 * Reads both sides of a change, and renders only the units that the cluster cannot replace.
 * It starts with every synced deployer as settled, and reads again until no settled piece is needed.
 */

import { readdirSync } from 'node:fs'
import { undefinedOnError } from '#base/failure'
import { printRef } from '#base/finding'
import { deployerKinds } from '#objects/manifests/deployer-kinds'
import type { Cluster } from '#objects/model/cluster'
import { refOf } from '#objects/model/meta'
import type { RenderScope, WholeRenderCause } from '#policies/change/render-scope'
import { policiesByName } from '#policies/files/deployed-state'
import { join, posix } from '#system/paths'
import { createBoundary } from '../../repository/boundary'
import type { SettledUnits } from '../../repository/settled-units'
import type { GroupedRepository } from '../group-pieces'
import { keyOfPiece } from '../lineage'
import type { PolicyStore } from '../open-policies'
import type { TreePair } from '../pair-trees'
import type { Piece } from '../trace-policies'
import {
  type AppliedDeployer,
  type AppliedDeployers,
  deployersIn,
  deployersOfPiece,
  deploysTarget,
} from './applied-deployers'
import type { DeployedCommits } from './find-behind'
import { findUnsettled, isSettled, keyOfUnsettled, type RenderReason } from './find-unsettled'
import { type HashedFiles, openHashedFiles, type Revision, readRevision } from './read-revision'

export type StorePair = readonly [base: PolicyStore, head: PolicyStore]

/** `scope` is undefined without a cluster, and for a repository that needs no render. */
export type SettledSides = {
  readonly stores: StorePair
  readonly settled: SettledUnits | undefined
  readonly scope: RenderScope | undefined
}

export async function openSettledSides(
  trees: TreePair,
  applied: Cluster | undefined,
  open: (settled: SettledUnits | undefined) => Promise<StorePair>,
): Promise<SettledSides> {
  if (applied === undefined) return { stores: await open(undefined), settled: undefined, scope: undefined }
  const deployers = deployersIn(applied)
  const revisions = await readRevisions(trees, deployers)
  const cause = whyWhole(applied, deployers, revisions)
  if (cause !== undefined) {
    const stores = await open(undefined)
    const rendered = unitsOf(stores[1].repository).length
    return { stores, settled: undefined, scope: rendered === 0 ? undefined : { kind: 'whole', cause, rendered } }
  }
  const checkoutAt = (root: string): HashedFiles => openHashedFiles(root, createBoundary(root).contains)
  const checkouts = [checkoutAt(trees.base.root), checkoutAt(trees.head.root)] as const
  const reasons = new Map<string, RenderReason>(
    editedDeployers(deployers, trees, checkouts).map((key) => [key, 'changed']),
  )
  const settled = settledUnitsOf(deployers, reasons)
  for (;;) {
    const stores = await open(settled)
    const unsettled = findUnsettled([stores[0].repository, stores[1].repository], checkouts, revisions)
    const further = unsettled.filter((one) => !reasons.has(keyOfUnsettled(one)))
    if (further.length === 0) return { stores, settled, scope: scopeOf(stores[1].repository, reasons) }
    for (const one of further) reasons.set(keyOfUnsettled(one), one.reason)
  }
}

/** The deployers in whose own directory a manifest differs. Starting with them saves most changes a second read. */
function editedDeployers(
  { all }: AppliedDeployers,
  { head }: TreePair,
  [before, after]: readonly [HashedFiles, HashedFiles],
): readonly string[] {
  const isEdited = (path: string): boolean => {
    const names = path.split('/').includes('..') ? [] : undefinedOnError(() => readdirSync(join(head.root, path)))
    const files = (names ?? []).filter((name) => /\.ya?ml$/.test(name)).map((name) => posix.join(path, name))
    return before.contentOf({ files, directories: [] }) !== after.contentOf({ files, directories: [] })
  }
  return all.filter(({ paths }) => paths.some(isEdited)).map(({ meta }) => printRef(refOf(meta)))
}

async function readRevisions({ base, head }: TreePair, { all }: AppliedDeployers): Promise<DeployedCommits> {
  const revisions = new Map<string, Revision>()
  for (const commit of new Set(all.flatMap(({ commits }) => commits))) {
    const revision = await readRevision([head.root, base.root], commit)
    if (revision !== undefined) revisions.set(commit, revision)
  }
  return revisions
}

function whyWhole(
  applied: Cluster,
  { all }: AppliedDeployers,
  revisions: DeployedCommits,
): WholeRenderCause | undefined {
  if (policiesByName(applied).size === 0) return 'no-policies'
  if ([...applied.gaps.values()].some(({ kind = '' }) => deployerKinds.has(kind))) return 'deployers-unread'
  if (all.every(({ commits }) => commits.length === 0)) return 'no-revisions'
  return revisions.size === 0 ? 'commits-absent' : undefined
}

/** `rendered` has the deployers and paths that are not settled, and grows between two reads. */
function settledUnitsOf(deployers: AppliedDeployers, rendered: ReadonlyMap<string, RenderReason>): SettledUnits {
  // Only its render shows where the further Kustomizations and Applications of a deployer lead.
  const isLeaf = (deployer: AppliedDeployer): boolean =>
    deployers.childrenOf(deployer).every(({ release }) => release !== undefined)
  return {
    hasPath: (path) => !rendered.has(path) && deployers.at(path).length > 0 && deployers.at(path).every(isLeaf),
    hasTarget(target) {
      const deployer = deployers.named(target)
      return (
        deployer !== undefined && !rendered.has(target.owner) && deploysTarget(deployer, target) && isLeaf(deployer)
      )
    },
  }
}

/** The kustomizations, charts and releases of the reviewed directory. Plain files are always read. */
function unitsOf({ entryPoints }: GroupedRepository): readonly Piece[] {
  return entryPoints
    .flatMap(({ isRelated, pieces }) => (isRelated ? pieces : []))
    .filter(({ by, slots }) => by?.chart !== undefined || slots.some(({ kind }) => kind !== 'plain'))
}

function scopeOf(head: GroupedRepository, reasons: ReadonlyMap<string, RenderReason>): RenderScope | undefined {
  const units = unitsOf(head)
  if (units.length === 0) return undefined
  const rendered = units.filter((piece) => !isSettled(piece))
  const keysOf = (pieces: readonly Piece[]): readonly string[] =>
    [...new Set(pieces.map((piece) => keyOfPiece(head.root, piece)))].sort()
  return {
    kind: 'changed',
    rendered: rendered.length,
    fromCluster: units.length - rendered.length,
    behind: keysOf(rendered).filter((key) => reasons.get(key) === 'behind'),
    notInCluster: keysOf(
      rendered.filter((piece) => piece.by !== undefined && deployersOfPiece(head, piece).length === 0),
    ),
  }
}
