/** What the applied objects show about the entry points that could deploy a namespace. */

import { memoize } from '#base/memoize'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { unappliedPolicies } from '#policies/files/deployed-state'
import { isClusterWide, isNetworkPolicy, keyOfObject, namespaceOf } from '#policies/files/policy-manifest'
import { relative } from '#system/paths'
import { pathIn } from '../path-spelling'
import { markOfPiece } from './applied-marks'
import { validCluster } from './deployed-objects'
import { type EntryPoint, type GroupedRepository, holds, type NamespaceScope, place, slotsIn } from './group-pieces'
import { areDeployedAsWritten, settledMarksOf } from './settled/applied-deployers'

/**
 * - `marked`: its objects have its mark, or that of an owner outside the repository.
 * - `unmarked`: the cluster has its objects, without a mark.
 * - `foreign`: something else has applied objects with these names.
 * - `absent`: it is an application of which the cluster has nothing.
 * - `loose`: it has only policies, and their owner deploys another entry point.
 */
export type Presence = 'marked' | 'unmarked' | 'foreign' | 'absent' | 'loose' | 'unknown'

const markedKind = /NetworkPolicy$|^(?:Deployment|StatefulSet|DaemonSet)$/

/** The workloads and policies that an entry point deploys to the namespace. */
export function objectsIn(
  repository: GroupedRepository,
  { pieces }: Pick<EntryPoint, 'pieces'>,
  scope: NamespaceScope,
): readonly RawObject[] {
  return pieces
    .filter((piece) => holds(repository, piece, scope))
    .flatMap((piece) =>
      piece.objects.flatMap((one) => (markedKind.test(one.kind) && place(repository, piece, one, scope)) || []),
    )
    .filter((object) => namespaceOf(object) === scope.namespace)
}

/** The scope of the policies that have no namespace. */
export const wholeCluster: NamespaceScope = { namespace: '', isOnly: false }

export const clusterWidePoliciesOf = memoize(({ pieces }: EntryPoint): readonly RawObject[] =>
  pieces.flatMap(({ policies }) => policies.map(({ object }) => object).filter(isClusterWide)),
)

export function policiesIn(
  repository: GroupedRepository,
  entry: EntryPoint,
  scope: NamespaceScope,
): readonly RawObject[] {
  if (scope === wholeCluster) return clusterWidePoliciesOf(entry)
  return objectsIn(repository, entry, scope).filter(isNetworkPolicy)
}

export function compareWithCluster(
  repository: GroupedRepository,
  entries: readonly EntryPoint[],
  scope: NamespaceScope,
): (entry: EntryPoint) => Presence {
  const applied = repository.marks.get(scope.namespace)
  if (applied === undefined) return () => 'unknown'
  const expectedMarksOf = ({ pieces }: EntryPoint): readonly string[] =>
    pieces
      .filter((piece) => holds(repository, piece, scope))
      .flatMap((piece) => [markOfPiece(piece) ?? [], ...settledMarksOf(repository, piece)].flat())
  const ofRepository = new Set(entries.flatMap(expectedMarksOf))
  const ofCluster = new Set(applied.values())
  const objectsOf = memoize((entry: EntryPoint) => objectsIn(repository, entry, scope))
  const keysOf = memoize((entry: EntryPoint) => objectsOf(entry).map(keyOfObject))
  const foundMarksOf = (entry: EntryPoint): readonly string[] =>
    keysOf(entry).flatMap((key) => (applied.has(key) ? (applied.get(key) ?? '') : []))
  const hasWorkload = (entry: EntryPoint): boolean => !objectsOf(entry).every(isNetworkPolicy)
  const isNamed = (entry: EntryPoint): boolean =>
    isKnownDeployed(repository, entry) || entry.pieces.some(({ installed }) => installed)

  // The manifests of a base stand in for the cluster, so they lack every workload that the change adds or renames.
  const { base, isOwnCluster } = repository
  const isEditedByChange = ({ name, isPlain }: EntryPoint): boolean =>
    isOwnCluster === true &&
    base !== undefined &&
    (isPlain ||
      base.entryPoints.some(
        (earlier) =>
          earlier.name === name && objectsIn(base, earlier, scope).some((one) => applied.has(keyOfObject(one))),
      ))

  const presenceOf = memoize((entry: EntryPoint): Presence => {
    if (expectedMarksOf(entry).some((mark) => ofCluster.has(mark))) return 'marked'
    const isChart = slotsIn(entry).some(({ kind }) => kind === 'chart')
    const found = foundMarksOf(entry)
    if (found.length === 0 && isEditedByChange(entry)) return 'unknown'
    if (found.length === 0) return !isNamed(entry) && (isChart || hasWorkload(entry)) ? 'absent' : 'unknown'
    // Where there is nothing to render, the plain files can be the output of a chart.
    const mayBeRelease = isChart || repository.entryPoints.every(({ isPlain }) => isPlain)
    const fitting = found.filter((mark) => !ofRepository.has(mark) && (mayBeRelease || !mark.startsWith('Release')))
    if (fitting.length === 0) return 'foreign'
    return fitting.some(Boolean) ? 'marked' : 'unmarked'
  })

  /**
   * True if the deployers whose marks `entry` has belong to `other`.
   * One deployer has one entry point, unless it deploys a tree of plain files, or they are its render.
   */
  const hasOwnerOf = (other: EntryPoint, entry: EntryPoint): boolean => {
    const isOneTree =
      [entry, other].every(({ isPlain, isRelated }) => isPlain && isRelated) &&
      (relative(repository.root, repository.directory) !== '' ||
        foundMarksOf(other).some((mark) => mark.startsWith('Release')))
    if (isOneTree || presenceOf(other) !== 'marked') return false
    if (keysOf(other).some((key) => keysOf(entry).includes(key))) return false
    return (
      (hasWorkload(other) || foundMarksOf(other).length >= foundMarksOf(entry).length) &&
      foundMarksOf(entry).every((mark) => foundMarksOf(other).includes(mark))
    )
  }
  const isLoose = (entry: EntryPoint): boolean =>
    ['marked', 'unknown'].includes(presenceOf(entry)) &&
    !isNamed(entry) &&
    !hasWorkload(entry) &&
    keysOf(entry).length > 0 &&
    entries.some((other) => hasOwnerOf(other, entry))

  const presences = new Map(entries.map((entry) => [entry, isLoose(entry) ? 'loose' : presenceOf(entry)]))
  return (entry) => presences.get(entry) ?? 'unknown'
}

/** Whether a Kustomization or an Application deploys it, be that one of the repository or of the cluster. */
export function isKnownDeployed(repository: GroupedRepository, entry: EntryPoint): boolean {
  return entry.isDeclared || isNamedByCluster(repository, entry)
}

/** Whether the cluster's own Kustomizations or Applications name its paths. The cluster does not have a change yet, so the base decides. */
export function isNamedByCluster(given: GroupedRepository, entry: EntryPoint): boolean {
  const earlier = given.base?.entryPoints.find(({ name }) => name === entry.name)
  return given.base && earlier
    ? areDeployedAsWritten(given.base, earlier.pieces)
    : areDeployedAsWritten(given, entry.pieces)
}

/** Whether a Kustomization or an Application that nothing deploys names its path, and has marked objects of the namespace. */
export function isPathOfOwner(
  { writtenTargets, marks, root }: GroupedRepository,
  entry: EntryPoint,
  scope: NamespaceScope,
): boolean {
  const [top] = slotsIn(entry)
  if (top === undefined || entry.isDeclared) return false
  const owners = new Set(marks.get(scope.namespace)?.values())
  return writtenTargets.some(
    (by) => by.path && relative(pathIn(root, by.path), top.directory) === '' && owners.has(markOfPiece({ by })),
  )
}

/**
 * Whether the cluster has exactly the policies of this entry point, and none that only a rival has.
 * The cluster does not have a change yet, so the base decides for it.
 */
export function equalsCluster(
  given: GroupedRepository,
  entry: EntryPoint,
  rivals: readonly EntryPoint[],
  scope: NamespaceScope,
): boolean {
  const repository = given.base ?? given
  const policiesOf = ({ name }: EntryPoint): readonly RawObject[] =>
    repository.entryPoints.flatMap((one) => (one.name === name ? policiesIn(repository, one, scope) : []))
  const isAppliedAsItIs = (policy: RawObject): boolean => {
    const cluster = validCluster(policy)
    return cluster !== false && unappliedPolicies(repository.applied, { cluster }, scope.namespace).length === 0
  }
  const policies = policiesOf(entry)
  const keys = new Set(policies.map(keyOfObject))
  const isAppliedBeside = (key: string): boolean =>
    !keys.has(key) && repository.marks.get(scope.namespace)?.has(key) === true
  return (
    policies.length > 0 &&
    policies.every(isAppliedAsItIs) &&
    !rivals.flatMap(policiesOf).map(keyOfObject).some(isAppliedBeside)
  )
}
