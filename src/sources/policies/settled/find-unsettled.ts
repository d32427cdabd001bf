/** Finds the settled pieces that a change needs after all. Rendering them can show further ones, so the caller repeats this. */

import { groupBy } from '#base/group-by'
import { isRecord, recordsIn } from '#base/json'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { keyOfObject, refOfManifest } from '#policies/files/policy-manifest'
import { relative } from '#system/paths'
import { differingObjects } from '../account/differing-objects'
import type { Sides } from '../account/judge-deployers'
import type { GroupedRepository } from '../group-pieces'
import { identityOf } from '../lineage'
import { listInputs, listInputsAt } from '../piece-inputs'
import type { Piece } from '../trace-policies'
import { type AppliedDeployer, deployersIn, deployersOfPiece } from './applied-deployers'
import { createSyncCheck, type DeployedCommits } from './find-behind'
import type { HashedFiles } from './read-revision'
import { settledObjectsOf } from './settled-objects'

/**
 * - `changed`: a changed file feeds it, or it shares an object with a piece that is rendered.
 * - `behind`: the cluster is not known to have it as the base has it.
 */
export type RenderReason = 'changed' | 'behind'

export type Unsettled = { readonly piece: Piece; readonly repository: GroupedRepository; readonly reason: RenderReason }

export function findUnsettled(
  sides: Sides,
  checkouts: readonly [HashedFiles, HashedFiles],
  revisions: DeployedCommits,
): readonly Unsettled[] {
  const [base, head] = sides
  const sync = createSyncCheck(base, checkouts[0], revisions)
  const [before, after] = [base, head].map((side) =>
    groupBy(side.pieces.filter(isSettled), (piece) => identityOf(side.root, piece)),
  )
  const differing = differingObjects(base, head).flatMap((one) =>
    [one.before?.object ?? [], one.after?.object ?? []].flat(),
  )
  const changedKeys = new Set(differing.map(keyOfObject))
  const changedNames = new Set(differing.map(nameOf))
  const outdatedNames = new Set(
    base.pieces.flatMap((piece) =>
      piece.objects.filter((object) => isShared(object) && sync.isFileBehind(piece, object.origin.file)).map(nameOf),
    ),
  )
  const wanted = new Set(sides.flatMap((side) => lackedNamesOf(side, differing)))
  const reasonOf = (identity: string): RenderReason | undefined => {
    const [old = [], next = []] = [before?.get(identity), after?.get(identity)]
    if (describe(base, checkouts[0], old) !== describe(head, checkouts[1], next)) return 'changed'
    const references = old.flatMap((piece) => withReleases(base, piece)).flatMap((deployer) => deployer.references)
    const isNeeded = (piece: Piece): boolean =>
      definedNamesOf(piece).some((name) => wanted.has(name)) ||
      settledObjectsOf(base, piece).some(({ key }) => changedKeys.has(key))
    if (references.some((name) => changedNames.has(name)) || old.some(isNeeded)) return 'changed'
    const isBehind = old.some((piece) => sync.isBehind(piece) || isIncomplete(base, piece))
    return isBehind || references.some((name) => outdatedNames.has(name)) ? 'behind' : undefined
  }
  return [...new Set([...(before?.keys() ?? []), ...(after?.keys() ?? [])])].flatMap((identity) => {
    const reason = reasonOf(identity)
    if (reason === undefined) return []
    return [
      ...(before?.get(identity) ?? []).map((piece) => ({ piece, repository: base, reason })),
      ...(after?.get(identity) ?? []).map((piece) => ({ piece, repository: head, reason })),
    ]
  })
}

export const isSettled = ({ outline }: Piece): boolean => outline !== undefined

const nameOf = (object: RawObject): string => `${object.kind} ${refOfManifest(object).name}`

/** True for a kind from which a deployer in another piece can take variables, values or a chart. */
const isShared = ({ kind }: RawObject): boolean => /^(?:ConfigMap|Secret|HelmChart)$|Repository$/.test(kind)

function withReleases(repository: GroupedRepository, piece: Piece): readonly AppliedDeployer[] {
  return deployersOfPiece(repository, piece).flatMap((one) => [one, ...deployersIn(repository.applied).childrenOf(one)])
}

/** Returns a text that is the same on both sides if the pieces render the same. */
function describe(repository: GroupedRepository, checkout: HashedFiles, pieces: readonly Piece[]): string {
  return JSON.stringify(
    pieces.map((piece) => {
      const { chart, ...target } = piece.by ?? {}
      const ofReleases = withReleases(repository, piece).flatMap(({ release, paths }) =>
        release === undefined ? [] : paths,
      )
      return [
        target,
        chart && [chart.name, chart.version, chart.repository],
        checkout.contentOf(listInputs(repository, piece)),
        checkout.contentOf(listInputsAt(repository, ofReleases)),
      ]
    }),
  )
}

/** True if the objects lack a release of the piece, or a ConfigMap that its workloads use. Either can declare connections. */
function isIncomplete(repository: GroupedRepository, piece: Piece): boolean {
  const { applied } = repository
  const written = (piece.outline ?? []).filter(({ kind }) => kind === 'HelmRelease')
  if (withReleases(repository, piece).filter(({ release }) => release !== undefined).length < written.length)
    return true
  return settledObjectsOf(repository, piece).some(({ key, namespace }) =>
    applied.workloads
      .get(key)
      ?.settings?.configMaps?.some(
        ({ name, isSecret }) => !isSecret && !applied.configMaps.has(`${namespace}/${name}`),
      ),
  )
}

/** The objects that the rendered deployers and the changed workloads name, and that no render has. */
function lackedNamesOf({ pieces }: GroupedRepository, differing: readonly RawObject[]): readonly string[] {
  const rendered = pieces.filter((piece) => !isSettled(piece))
  const present = new Set(rendered.flatMap(({ objects }) => objects.filter(isShared).map(nameOf)))
  const users = [...rendered.map(({ by }) => by?.definition), ...differing.map(({ value }) => value.spec)]
  return users.flatMap((user) => referencesIn(user)).filter((name) => !present.has(name))
}

/** A deployer's reference has a kind. That of a pod is in a field such as `configMapKeyRef` or `secret`. */
function referencesIn(value: unknown, field = ''): readonly string[] {
  if (Array.isArray(value)) return value.flatMap((item) => referencesIn(item, field))
  if (!isRecord(value)) return []
  const kind = value.kind ?? (/^configMap/.test(field) ? 'ConfigMap' : /^secret/.test(field) ? 'Secret' : undefined)
  const name = value.name ?? value.secretName
  const own = typeof kind === 'string' && typeof name === 'string' ? [`${kind} ${name}`] : []
  return [...own, ...Object.entries(value).flatMap(([key, inner]) => referencesIn(inner, key))]
}

function definedNamesOf({ outline = [], slots }: Piece): readonly string[] {
  const generated = slots.flatMap(({ spec = {} }) => [
    ...recordsIn(spec.configMapGenerator).map(({ name }) => `ConfigMap ${name}`),
    ...recordsIn(spec.secretGenerator).map(({ name }) => `Secret ${name}`),
  ])
  return [...outline.filter(isShared).map(nameOf), ...generated]
}

/** Returns the deployer of a piece, or else its path. Rendering one piece with such a key renders all. */
export function keyOfUnsettled({ piece: { by, slots }, repository }: Unsettled): string {
  return by?.owner ?? (relative(repository.root, slots[0]?.directory ?? repository.root) || '.')
}
