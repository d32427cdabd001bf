/**
 * Finds what a repository deploys to one namespace, which of its files may be edited, and where new files take effect.
 * An entry point is the root of a deployment. It has pieces, each rendered in one step, and a piece reads its files from
 * slots: kustomizations, charts and plain directories. A file is locked if another deployment, its sharer, uses it too.
 */

import { recordOf } from '#base/json'
import { memoize } from '#base/memoize'
import { hookPhaseOf } from '#policies/files/deployed-state'
import { doubtExtension } from '#policies/files/doubt-extension'
import { contentOf, inNamespace, keyOfObject, namespaceOf } from '#policies/files/policy-manifest'
import {
  type DeployerState,
  isRenderedAsWritten,
  type PlainDirectory,
  type RenderedPolicy,
  type Rendering,
} from '#policies/files/rendering'
import type { DeployerDraft } from '#policies/review/apply-plan'
import { dirname, join, relative } from '#system/paths'
import { isTemplate } from '../repository/apply-gitops'
import { isWithin } from '../repository/boundary'
import { markOfPiece, prunes } from './applied-marks'
import { chooseDeployments, type DeploymentSelection } from './choose-deployments'
import { fittingSlots } from './choose-home'
import { choosePlace } from './choose-place'
import { objectsIn } from './compare-with-cluster'
import { deployedBy, validCluster } from './deployed-objects'
import { type ChoiceDoubts, doubtChoice } from './doubt-choice'
import { doubtRendering } from './doubt-rendering'
import { draftDeployer } from './draft-deployer'
import { clusterOf, clustersOf, otherClustersOf, readsBelow } from './find-clusters'
import { findHold } from './find-hold'
import { commonKeys } from './find-rivals'
import { findSharer } from './find-sharer'
import { findStrays } from './find-strays'
import {
  type EntryPoint,
  type GroupedRepository,
  holds,
  type NamespaceScope,
  piecesIn,
  place,
  slotsIn,
} from './group-pieces'
import { keyOfPiece } from './lineage'
import { listHidden } from './list-hidden'
import { listUnread, listUnreadClusterWide, sourceOfFailure } from './list-unread'
import { findDecidingValues, listUnreadPolicies } from './list-unread-policies'
import { describeVariable, type FailedSource, listUnrendered } from './list-unrendered'
import { releaseOfRendered } from './remedies/find-remedies'
import { ownDirectoryOf, type Piece, type Slot, type TracedPolicy } from './trace-policies'

/** `places` are the directories that can have the decisions, the usual one first. `pieces` deploy the namespace's policies. */
type RenderedNamespace = {
  readonly rendering: Rendering
  readonly places: readonly string[]
  readonly deployer: DeployerDraft | undefined
  readonly pieces: readonly Piece[]
}

type OtherClusters = {
  /** The directories whose decisions do not apply to this cluster. */
  readonly foreignDirectories: readonly string[]
  /** True if another cluster reads the decisions of a directory. */
  readonly isShared: (directory: string) => boolean
}

type LocatedPolicy = RenderedPolicy & { readonly slot?: Slot | undefined; readonly piece: Piece }
type SharerOf = (path: string) => string | undefined

/** Returns the rendered policies of a namespace, or a `PlainDirectory` if kubectl can apply the directory as it is. */
export function renderNamespace(
  repository: GroupedRepository,
  scope: NamespaceScope,
  directoryOfLines?: string,
): (RenderedNamespace | PlainDirectory) & Omit<ChoiceDoubts, 'doubts'> & OtherClusters {
  const choice = chooseDeployments(repository, scope)
  const { taken, beside, possible } = choice
  const { doubts, ...ofChoice } = doubtChoice(repository, choice, scope)
  const others = otherClustersOf(repository, choice)
  const limits = {
    ...ofChoice,
    foreignDirectories: foreignDirectoriesOf(repository, choice),
    isShared: (directory: string) =>
      others.some((entry) => readsBelow(entry, directory)) ||
      (clusterOf(repository, choice) !== undefined &&
        repository.ownPiecesIn(repository.root).some(({ entry }) => isWithin(entry, directory))),
  }
  const isHolding = (piece: Piece): boolean => holds(repository, piece, scope)
  const pieces = piecesIn(taken)
  const holding = pieces.filter(isHolding)
  const mayHold = possible.flatMap((group) => piecesIn(group).filter(isHolding))
  const hidden = listHidden(repository, mayHold, scope)
  const unrendered = listUnrendered(repository, choice, scope)
  const { failed, failedElsewhere, templates } = unrendered
  const values = findDecidingValues(repository, choice, scope)
  const nameOf = ({ piece, failure }: FailedSource): string => sourceOfFailure(repository, piece, failure).name
  const common: PlainDirectory = {
    // The failure that hides a deployment also explains why nothing seems to deploy its directory.
    doubts: [
      ...(hidden.length > 0 ? [] : doubts),
      ...doubtRendering(repository, choice, failed, scope),
      ...templates.flatMap(({ doubt }) => doubt ?? []),
    ],
    deployed: deployedBy(repository, possible, [...taken, ...beside], scope),
    unread: [
      ...listUnread(repository, mayHold, unrendered, values, scope),
      ...hidden,
      ...listUnreadClusterWide(taken, scope),
    ],
    unrendered: [...new Set([...failed.map(nameOf), ...templates.map(({ file }) => file)])],
    unrenderedElsewhere: scope.isOnly ? [...new Set(failedElsewhere.map(nameOf))] : [],
    unreadPolicies: listUnreadPolicies(repository, unrendered, values),
    isOwnCluster: repository.isOwnCluster,
    outvoted: choice.outvoted.map(({ name }) => name),
    owners: ownersOf(repository, pieces, scope),
  }
  const hasRivals = choice.candidates.length > 1 || choice.outvoted.length > 0
  const isPlain = !hasRivals && isAppliedAsItIs(repository) && holding.every((piece) => isSimple(repository, piece))
  if (isPlain || (isWithin(ownDirectoryOf(repository.root), repository.directory) && holding.length === 0))
    return { ...common, ...limits }
  return { ...renderPieces(repository, choice, scope, common, directoryOfLines), ...limits }
}

/** The directories that only other versions of the namespace use, such as the overlay of another cluster. */
function foreignDirectoriesOf(
  repository: GroupedRepository,
  { holding, taken, beside, candidates, presenceOf, outvoted }: DeploymentSelection,
): readonly string[] {
  const used = [...taken, ...beside]
  const isOtherVersion = (entry: EntryPoint): boolean =>
    outvoted.includes(entry) ||
    candidates.flat().includes(entry) ||
    presenceOf(entry) === 'foreign' ||
    used.some((other) => commonKeys(entry, other).length > 0)
  const directoriesOf = (entries: readonly EntryPoint[]): readonly string[] =>
    [
      ...entries.flatMap(slotsIn),
      ...clustersOf(repository).filter((cluster) => cluster.entries.some((entry) => entries.includes(entry))),
    ].map(({ directory }) => directory)
  const versions = holding.filter((entry) => !used.includes(entry) && isOtherVersion(entry))
  if (versions.length === 0) return []
  const own = directoriesOf(used)
  return directoriesOf(versions).filter((directory) => !own.some((one) => isWithin(directory, one)))
}

/** Collects the policies of the chosen pieces, and chooses the slot that gets new files. */
function renderPieces(
  repository: GroupedRepository,
  choice: DeploymentSelection,
  scope: NamespaceScope,
  common: PlainDirectory,
  directoryOfLines: string | undefined,
): RenderedNamespace {
  const cluster = clusterOf(repository, choice)
  const atRoot = repository.ownPiecesIn(repository.root)
  const isForEveryCluster = (path: string): boolean =>
    cluster !== undefined && atRoot.some(({ entry }) => isWithin(entry, path))
  const sharerOf: SharerOf = (path) =>
    isForEveryCluster(path) ? 'every cluster' : findSharer(repository, path, choice.chosen[0])
  const strays = findStrays(repository, choice.taken, scope)
  const ownPieces = [...atRoot, ...(cluster ? repository.ownPiecesIn(cluster.directory) : [])]
  const pieces = [...choice.taken.flatMap((entry) => entry.pieces), ...ownPieces, ...strays.pieces]
  const { policies, doubts } = collectPolicies(repository, pieces, scope, sharerOf)
  const ours = policies.filter(({ object, piece }) => namespaceOf(object) === scope.namespace && !piece.isStray)
  const skipped = policies.flatMap((policy) => doubtPlainFile(policy, scope) ?? [])
  const contents = { pieces: writablePieces(repository, choice, scope), policies: ours }
  const slots = fittingSlots(repository, contents, scope).filter((one) => !sharerOf(one.kustomization ?? one.directory))
  const wanted = ours.length === 0 && directoryOfLines && !sharerOf(directoryOfLines) ? directoryOfLines : undefined
  const { slot, home, pieces: withHome } = choosePlace(repository, { cluster, slots, contents, wanted }, scope)
  const files = new Map<string, string>()
  // A policy that loses its last rule is deleted, and so taken out of the kustomization that lists it.
  const listing = ours.flatMap((policy) => (policy.source && !policy.isShared && policy.slot?.kustomization) || [])
  for (const path of [...policies.map(({ object }) => object.origin.file), slot.kustomization ?? [], listing].flat()) {
    const text = repository.textOf(path)
    if (text !== undefined) files.set(path, text)
  }
  const editable = ours.filter((policy) => policy.slot?.kind !== 'chart' && !sharerOf(policy.object.origin.file))
  const undeployed = withHome.find(({ isOwn }) => isOwn)?.entry
  const deployers = (cluster?.entries ?? choice.taken).flatMap((entry) => entry.pieces)
  return {
    rendering: {
      ...common,
      policies,
      files,
      homes: { namespace: home, workloads: home },
      doubts: [...new Set([...common.doubts, ...doubts, ...skipped])],
      unread: [...(common.unread ?? []), ...strays.unread],
    },
    deployer:
      undeployed === undefined
        ? undefined
        : draftDeployer(repository, { directory: undeployed, cluster, pieces: deployers }, scope),
    places: [
      slot.kind === 'chart' ? slot.directory : home.directory,
      ...slots.map(({ directory }) => directory),
      ...editable.map(({ object }) => dirname(object.origin.file)),
      ...atRoot.flatMap(({ slots: [top] }) => (top.namespace === scope.namespace ? top.directory : [])),
    ],
    pieces: [...new Set([...ours.map(({ piece }) => piece), ...withHome])],
  }
}

/**
 * Returns the pieces that may get new files.
 * If the marks prove that a part of the directory is deployed, only the proven pieces qualify.
 */
function writablePieces(
  repository: GroupedRepository,
  { taken, presenceOf }: DeploymentSelection,
  scope: NamespaceScope,
): readonly Piece[] {
  const holdingIn = (entries: DeploymentSelection['taken']): readonly Piece[] =>
    entries.flatMap(({ pieces }) => pieces.filter((piece) => holds(repository, piece, scope)))
  const proven = holdingIn(taken.filter((entry) => presenceOf(entry) === 'marked'))
  const isProven = proven.some(({ slots }) => slots.some((slot) => isWithin(repository.directory, slot.directory)))
  return isProven ? proven : holdingIn(taken)
}

function collectPolicies(
  repository: GroupedRepository,
  pieces: readonly Piece[],
  scope: NamespaceScope,
  sharerOf: SharerOf,
): { readonly policies: readonly LocatedPolicy[]; readonly doubts: readonly string[] } {
  const policies = new Map<string, LocatedPolicy>()
  const doubts: string[] = []
  for (const piece of pieces)
    for (const traced of piece.policies) {
      const object = place(repository, piece, traced.object, scope)
      if (object === undefined) continue
      const namespace = namespaceOf(object) ?? scope.namespace
      const isOurs = namespace === scope.namespace || (namespace.includes('${') && holds(repository, piece, scope))
      if ((!isOurs && !scope.isOnly) || !isUpgraded(piece, traced)) continue
      const key = keyOfObject(object)
      const first = policies.get(key)?.object
      if (isTemplate(object)) {
        if (isOurs) doubts.push(describeVariable(object))
      } else if (first !== undefined) {
        if (isOurs && contentOf(first) !== contentOf(object))
          doubts.push(`${first.origin.file} and ${object.origin.file} both define ${key}`)
      } else if (isOurs || validCluster(object)) {
        policies.set(key, {
          ...traced,
          object: inNamespace(object, namespaceOf(object) ?? ''),
          // It compares the rules of the file with the rendered ones, which only a command about this namespace needs.
          get lock() {
            return piece.isStray ? `nothing is known to deploy ${object.origin.file}` : lockOf(traced, sharerOf)
          },
          isShared: traced.source !== undefined && sharerOf(object.origin.file) !== undefined,
          release: releaseOfRendered(repository, piece, traced, namespace),
          piece,
          sourceKeys: [relative(repository.root, object.origin.file), keyOfPiece(repository.root, piece)],
          isPrunable: prunes(piece),
          isAppliedByHand: piece.isOwn === true,
          isDeployedByMerge: piece.by !== undefined && findHold(repository.pieces, piece) === undefined,
        })
      }
    }
  return { policies: [...policies.values()], doubts }
}

function doubtPlainFile({ object, slot, piece }: LocatedPolicy, { namespace }: NamespaceScope): string | undefined {
  if (slot?.kind !== 'plain' || (namespaceOf(object) ?? namespace) !== namespace) return undefined
  return doubtExtension(object.origin.file, piece.by?.isFluxKustomization)
}

const annotationsOf = ({ object }: TracedPolicy): Readonly<Record<string, unknown>> =>
  recordOf(recordOf(object.value.metadata).annotations)

/** True if an upgrade of the piece applies this policy. Helm leaves the hooks of other events as they are. */
function isUpgraded({ by }: Piece, policy: TracedPolicy): boolean {
  return (
    by?.owner.startsWith('Application') === true ||
    /upgrade/.test(String(annotationsOf(policy)['helm.sh/hook'] ?? 'upgrade'))
  )
}

/** The reason why the text of a policy must not be edited. */
function lockOf(policy: TracedPolicy, sharerOf: SharerOf): string | undefined {
  const { file } = policy.object.origin
  if (policy.source === undefined) return `${file} renders it`
  const sharer = sharerOf(file)
  if (sharer !== undefined) return `${sharer} shares ${file}`
  if (!isAsWritten(policy)) return `a kustomization changes what ${file} has`
  return hookPhaseOf(annotationsOf(policy)) && `${file} has a hook`
}

const isAsWritten = memoize(
  ({ source, object }: TracedPolicy) => source !== undefined && isRenderedAsWritten(source, object),
)

const isAppliedAsItIs = memoize(
  (repository: GroupedRepository) =>
    !repository.hasPruned &&
    repository.entryPoints.every(
      ({ isRelated, pieces }) => !isRelated || pieces.every((piece) => isSimple(repository, piece)),
    ),
)

/** True if the piece has no deployer, and has only plain files or a kustomization that merely lists them. */
function isSimple({ directory, excludedUsers }: GroupedRepository, { by, slots }: Piece): boolean {
  const isFlatList = ({ kind, spec = {}, ...slot }: Slot): boolean =>
    kind === 'kustomization' &&
    relative(slot.directory, directory) === '' &&
    !excludedUsers.has(join(slot.kustomization ?? '')) &&
    Object.keys(spec).every((key) => /^(?:apiVersion|kind|resources|namespace)$/.test(key)) &&
    !/\.\.\//.test(String(spec.resources))
  return by === undefined && slots.every((slot) => slot.kind === 'plain' || isFlatList(slot))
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
    if (own === undefined && !holds(repository, piece, scope)) continue
    const marks =
      own ?? objectsIn(repository, { pieces: [piece] }, scope).flatMap((one) => applied?.get(keyOfObject(one)) ?? [])
    for (const mark of [marks].flat())
      owners.set(mark, {
        isRead: isRead(piece) && owners.get(mark)?.isRead !== false,
        prunes: prunes(piece),
      })
  }
  return owners
}
