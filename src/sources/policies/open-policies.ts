/** The policy files of a review: reads them, and writes their edits. */

import { badArgument, Failure } from '#base/failure'
import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { emptyCluster } from '#objects/model/cluster'
import type { PolicyFiles } from '#policies/files/parse-policies'
import { createPolicyParser } from '#policies/files/policy-parser'
import type { PlainDirectory, Rendering } from '#policies/files/rendering'
import type { Edited } from '#policies/reconcile/edit-workspace'
import { changedFilesOf } from '#policies/reconcile/edit-workspace'
import type { DeployerDraft } from '#policies/review/apply-plan'
import type { StoredFile, StoredInput } from '#policies/store/decision-store'
import { joinStores, ownFilesOf, storedInputOf } from '#policies/store/decision-store'
import { accessPathOf, decisionsFile, isReviewFile } from '#policies/store/decisions'
import { placesOfDecisions } from '#policies/store/locate-decisions'
import type { NamespaceInput } from '#policies/store/workspace'
import { dirname, isAbsolute, join, relative, resolve } from '#system/paths'
import {
  readPolicyFiles,
  rejectChangedFiles,
  rejectExcessiveFiles,
  rejectReadOnly,
  rejectUnreachable,
  removeLeftovers,
} from '../policy-directory'
import type { ReadOptions } from '../read-text'
import { type Boundary, createBoundary, isWithin } from '../repository/boundary'
import { isAtOrBelow } from '../repository/glob'
import type { BaseSettings } from '../repository/open-repository'
import { readSettings } from '../repository/settings'
import type { SettledUnits } from '../repository/settled-units'
import { createTreeReader } from '../tree-reader'
import type { AppliedMarks } from './applied-marks'
import { readDeclaration } from './cluster/declare-cluster'
import { rejectVersions } from './cluster/find-versions'
import type { Marker } from './cluster/marker'
import { type NextMarker, nextMarkerOf } from './cluster/next-marker'
import { withClusterEntries } from './cluster/select-entries'
import { readDirectoryState, rejectChangedState } from './directory-state'
import { withoutPruned } from './drop-pruned'
import { rejectConflictedPolicies } from './find-conflicts'
import { type DecisionsFinder, openDecisions } from './find-decisions'
import { findRoot, isUntrusted } from './find-root'
import { type GroupedRepository, groupPieces, type NamespaceScope } from './group-pieces'
import { withoutImageEdits } from './image-edits'
import { withoutLeftoverFailures } from './leftover-failures'
import { findEarlierLayout } from './migrate/earlier-layout'
import type { Tree } from './pair-trees'
import { mayChangeEdits, proveEdits, refusal } from './prove-edits'
import { findRemedies } from './remedies/find-remedies'
import { renderNamespace } from './render-namespace'
import { saveFiles } from './save-files'
import { isFile, type Piece, type TraceOptions, tracePolicies } from './trace-policies'
import { rejectUnrenderedOverlay } from './unrendered-lines'

/** The input of one namespace's review. `pathOf` turns a key of `files` into a path, and `pieces` is empty for a plain directory. */
export type OpenedNamespace = NamespaceInput & {
  readonly scope: NamespaceScope
  readonly directory: string | undefined
  readonly rendering: Rendering | PlainDirectory
  readonly pieces: readonly Piece[]
  /** What could deploy the directory of its new policies, if nothing does. */
  readonly deployer?: DeployerDraft | undefined
  /** Set if a plain directory has files that the settings exclude. */
  readonly hasExcluded?: boolean
  readonly pathOf: (key: string) => string
}

export type PolicyStore = {
  readonly repository: GroupedRepository
  /** Gives a further reader of the repository the files that this one has read and parsed. */
  readonly reading: Pick<ReadOptions, 'parse' | 'readBytes'>
  /** The files as they were read. */
  readonly filesOf: (namespace: string) => OpenedNamespace
  /** True if a file of the directory has come, changed or gone since it was read. */
  readonly isOutdated: () => Promise<boolean>
  /** Throws if `write` would refuse these edits. It changes no file. */
  readonly rehearseWrite: (edited: Edited) => Promise<void>
  /** It also writes the marker, if that is new or lacks a line. */
  readonly write: (edited: Edited, marking?: Marking) => Promise<void>
  /** Set if the last write has also written the marker. */
  readonly writtenMarker: () => NextMarker | undefined
}

type Marking = {
  readonly uid?: string | undefined
  /** Marks the directory even if no other file changes. */
  readonly isForced?: boolean
}

export type OpenOptions = ReadOptions &
  Partial<AppliedMarks> & {
    /** The tree that the options for charts belong to. */
    readonly meantFor?: string
    /** The files that have the state of the cluster. The repository does not deploy them. */
    readonly snapshots?: readonly string[] | undefined
    /** Set if the applied objects are the repository's own manifests. */
    readonly isOwnCluster?: boolean
    /** Takes this directory for the whole repository, so that nothing outside it counts. */
    readonly root?: string | undefined
    /** Set for both sides of a change. */
    readonly tree?: Tree
    /** Set for its head. */
    readonly base?: GroupedRepository
    /** They apply in place of the tree's own settings. */
    readonly baseSettings?: BaseSettings | undefined
    /** Set for both sides of a change, if the cluster replaces some of their units. */
    readonly settled?: SettledUnits | undefined
    /** Also renders each chart with an open policy again, to find the value that turns that policy off. */
    readonly findsRemedies?: boolean
    /** The UID of the cluster whose objects were read. The first write stores it. */
    readonly uid?: string | undefined
    /** The marker of a change, for a base that has none yet. */
    readonly laterMarker?: Marker | undefined
    /** Accepts files of Portolan's that are outside every cluster's directory. */
    readonly isMigrating?: true
    /** Set by a caller that only looks for files, and so accepts every layout. */
    readonly isLenient?: boolean
  }

type OpenedRepository = {
  /** The directory as the user named it. */
  readonly given: string
  readonly repository: GroupedRepository
  readonly boundary: Boundary
  readonly options: TraceOptions & Required<Pick<ReadOptions, 'parse'>>
  /** Only a plain directory needs its files, and a repository can have some that fail here. */
  readonly plain: { readonly files: PolicyFiles; readonly hasExcluded: boolean } | Failure
  readonly decisions: DecisionsFinder
  /** Throws if the directory is no longer as it was when it was opened. */
  readonly rejectChanges: (texts: ReadonlyMap<string, string>) => Promise<void>
}

/**
 * Reads a directory, and returns the store that gives each namespace its files and writes the edits.
 * `only` is the namespace that the user has named.
 */
export async function openPolicies(
  given: string,
  { uid, ...options }: OpenOptions,
  only: string | undefined,
): Promise<PolicyStore> {
  if (given === '-') throw badArgument('DIR cannot be standard input; save the manifests in a directory, and name that')
  await rejectUnreachable(given)
  if (isFile(given)) throw badArgument(`${given} is a file; specify the directory of the policies`)
  const opened = await readDirectory(given, options, only)
  // As with kubectl, manifests without a namespace go to `default`.
  const usual = only ?? (options.isOwnCluster && options.marks?.has('default') ? 'default' : undefined)
  const views = new Map<string, OpenedNamespace>()
  const filesOf = (namespace: string): OpenedNamespace =>
    getOrAdd(views, namespace, () => readView(opened, { namespace, isOnly: namespace === usual }))
  // The write itself compares the other files, once no other process can write them.
  const prepareWrite = async (
    edited: Edited,
    compared: 'all' | 'edited',
  ): Promise<Record<'edits' | 'read', PolicyFiles>> => {
    const edits = checkEdits(opened, edited, filesOf)
    const withPolicies = [...edited.paths].flatMap(([name, keys]) => ([...keys].every(isReviewFile) ? [] : name))
    const patched = withPolicies
      .map(filesOf)
      .filter(({ pieces }) => pieces.some(mayChangeEdits))
      .map((view) => ({ ...view, files: edited.workspace.get(view.scope.namespace)?.files ?? view.files }))
    if (patched.length > 0) await proveEdits(opened.repository, edits, patched, opened.options, new Set(withPolicies))
    const read = textsOf([...views.values()])
    const texts = compared === 'all' ? read : new Map([...read].filter(([path]) => edits.has(path)))
    if (edits.size > 0) rejectChangedFiles(opened.repository.root, texts, [...edits.keys()])
    await opened.rejectChanges(read)
    return { edits, read }
  }
  let marker: NextMarker | undefined
  return {
    writtenMarker: () => marker,
    repository: opened.repository,
    reading: { parse: opened.options.parse, readBytes: opened.options.readBytes },
    filesOf,
    isOutdated: () =>
      opened.rejectChanges(textsOf([...views.values()])).then(
        () => false,
        (error: unknown) => (error instanceof Failure ? true : Promise.reject(error)),
      ),
    rehearseWrite: async (edited) => void (await prepareWrite(edited, 'all')),
    async write(edited, marking = {}) {
      const { edits: ofLines, read: texts } = await prepareWrite(edited, 'edited')
      marker = undefined
      if (ofLines.size === 0 && !marking.isForced) return
      marker = await nextMarkerOf(opened.repository, { uid: marking.uid ?? uid })
      const edits = new Map(ofLines)
      const read = new Map(texts)
      if (marker !== undefined) edits.set(resolve(marker.path), marker.text)
      if (marker?.earlier !== undefined) read.set(resolve(marker.path), marker.earlier)
      if (edits.size === 0) return
      saveFiles(given, { edits, read, root: opened.repository.root })
      const directories = new Set([...read.keys()].map((path) => dirname(path)))
      removeLeftovers([...directories].filter(opened.boundary.contains))
    },
  }
}

async function readDirectory(given: string, all: OpenOptions, only: string | undefined): Promise<OpenedRepository> {
  const {
    meantFor,
    root: givenRoot,
    isOwnCluster = false,
    marks = new Map(),
    applied = emptyCluster,
    releases = [],
    tree,
    base,
    baseSettings,
    snapshots = [],
    parse = createPolicyParser(),
    rootName,
    settled,
    findsRemedies,
    laterMarker,
    isMigrating,
    isLenient,
    ...wanted
  } = all
  const top = tree?.root ?? (givenRoot && resolve(givenRoot)) ?? (await findRoot(given))
  const without = snapshots
    .flatMap((file) => (isWithin(top, file) ? relative(top, file) : []))
    .concat(tree?.without ?? [])
  const readBytes = createTreeReader()
  const reading = {
    releases,
    parse,
    readBytes,
    baseSettings,
    rootName,
    settled,
  }
  const root = isAbsolute(given) ? top : relative('.', top) || '.'
  const directory = join(root, relative(top, given))
  const boundary = createBoundary(root)
  const mayRead = (path: string): boolean => !isUntrusted() || boundary.contains(path)
  if (!mayRead(directory)) throw badArgument(boundary.describe(directory))
  const settings = baseSettings?.settings ?? (await readSettings(root))
  const exclude = settings.exclude.concat(without)
  const isExcluded = (path: string): boolean => exclude.length > 0 && isAtOrBelow(exclude, boundary.nameOf(path))
  const isSkipped = (path: string): boolean => isExcluded(path) && !isExcluded(directory)
  const isRead = (path: string): boolean => mayRead(path) && !isSkipped(path)
  // The state comes before the first read, so that it shows every later change.
  const state = await readDirectoryState(directory, isRead)
  await rejectExcessiveFiles(directory, isRead, readBytes)
  const rejectChanges: OpenedRepository['rejectChanges'] = async (texts) =>
    rejectChangedState(state, await readDirectoryState(directory, isRead), texts)
  const isBase = tree !== undefined && base === undefined
  const isDetached = tree !== undefined && tree.root !== (await findRoot(given))
  const declaration = readDeclaration({
    root,
    directory,
    exclude,
    isBase,
    isDetached,
    isMigrating: isMigrating ?? isLenient,
    laterMarker,
  })
  const clusterPaths = [relative(top, given), ...(declaration.manifests ?? [])]
  const options = { ...(isWithin(top, meantFor ?? top) && wanted), ...reading, without, clusterPaths }
  const ownFiles = [...state.keys()].map((path) => join(root, relative(top, path)))
  const ofCluster = { marks, applied, isOwnCluster, snapshots, isOfChange: tree !== undefined }
  const surroundings = { ...ofCluster, root, directory, base, declaration, ownFiles, listedPaths: settings.paths }
  const traced = withoutImageEdits(
    withoutLeftoverFailures(await tracePolicies(root, options), surroundings),
    surroundings,
  )
  const selected = withClusterEntries(groupPieces(withoutPruned(traced, root, base), surroundings))
  const earlier = findEarlierLayout(selected, given)
  // Nobody can repair the base of a change.
  if (!isBase && !isLenient) {
    if (earlier !== undefined && !earlier.isReadable) throw badArgument(earlier.message)
    rejectVersions(selected, only)
  }
  const grouped = { ...selected, earlierLayout: earlier?.message }
  const repository = findsRemedies && !isBase ? { ...grouped, remedies: await findRemedies(grouped, only) } : grouped
  const plain = await readPolicyFiles(given, mayRead, isSkipped, isBase, readBytes).then(
    (files) => {
      const kept = [...files].filter(([key]) => !isSkipped(join(directory, key)))
      return { files: new Map(kept.filter(([key]) => key !== decisionsFile)), hasExcluded: kept.length < files.size }
    },
    (error: unknown) => (error instanceof Failure ? error : Promise.reject(error)),
  )
  if (!(plain instanceof Failure) && !isBase) rejectConflictedPolicies(given, plain.files, { repository, mayRead })
  const decisions = await openDecisions(repository, boundary, isRead)
  return { given, repository, boundary, options, plain, decisions, rejectChanges }
}

function readView(
  { given, repository, plain, options, decisions }: OpenedRepository,
  scope: NamespaceScope,
): OpenedNamespace {
  const { parse } = options
  const found = renderNamespace(repository, scope, decisions.directoryOfLines(scope.namespace))
  const common = { scope, hasOthers: scope.isOnly, misnamedDecisions: decisions.misnamed }
  const withOtherFiles = (home: StoredFile): StoredInput =>
    storedInputOf({ home, root: decisions.atRoot(), below: decisions.own(), inherited: decisions.included() })
  if ('rendering' in found)
    return {
      ...common,
      files: found.rendering.files,
      ...withOtherFiles(decisions.nearest(found.folder)),
      pieces: found.pieces,
      deployer: found.deployer,
      rendering: { ...found.rendering, parse },
      directory: undefined,
      pathOf: (key) => key,
    }
  if (plain instanceof Failure) throw plain
  const accessFolder = decisions.folderOfLines(scope.namespace)
  const input = { ...common, ...plain, directory: given, rendering: { ...found, ...scope, parse, accessFolder } }
  const { home, fallbacks } = placesOfDecisions(scope.namespace, input)
  const inDirectory = (folder: string): string => join(given, folder)
  return {
    ...input,
    ...withOtherFiles(decisions.nearest(inDirectory(home), fallbacks.map(inDirectory))),
    pieces: [],
    pathOf: (key) => (isReviewFile(key) ? key : join(given, key)),
  }
}

/** Returns the new texts by absolute path. Throws unless all are in the cluster's directory. */
function checkEdits(
  { repository, boundary }: OpenedRepository,
  edited: Edited,
  filesOf: PolicyStore['filesOf'],
): PolicyFiles {
  const { directory, earlierLayout } = repository
  const edits = new Map<string, string>()
  for (const namespace of edited.paths.keys())
    for (const [key, text] of changedFilesOf(edited, namespace)) {
      const path = filesOf(namespace).pathOf(key)
      if (earlierLayout !== undefined) throw refusal(earlierLayout, [])
      if (!boundary.contains(path)) throw refusal(`${path} leads outside the repository`, [])
      if (!isWithin(directory, path)) throw refusal(`${path} is outside ${directory}`, [])
      if ((edits.get(resolve(path)) ?? text) !== text)
        throw refusal(`two namespaces would write ${path} differently; decide them one at a time`, [])
      edits.set(resolve(path), text)
    }
  if (edits.size > 0) rejectUnrenderedOverlay(repository)
  rejectReadOnly(edits.keys())
  return edits
}

/** The text that the review has read of each file, by its absolute path. */
function textsOf(views: readonly OpenedNamespace[]): ReadonlyMap<string, string> {
  const texts = new Map<string, string>()
  for (const [files, [{ pathOf }]] of groupBy(views, (view) => view.files))
    for (const [key, text] of files) if (!isReviewFile(key)) texts.set(resolve(pathOf(key)), text)
  for (const file of ownFilesOf(joinStores(views))) {
    if (file.text !== undefined) texts.set(resolve(file.path), file.text)
    if (file.access !== undefined) texts.set(resolve(accessPathOf(file.path)), file.access)
  }
  return texts
}
