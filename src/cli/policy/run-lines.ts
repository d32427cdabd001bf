/** Runs a command on the lines of a directory: reads its files, reads objects only if those are needed, writes, and prints the result. */

import { readFile } from 'node:fs/promises'
import { decodeBytes } from '#base/decode-bytes'
import { badArgument, undefinedOnError } from '#base/failure'
import { matchesGlob } from '#base/glob'
import { shellCommand } from '#base/shell-command'
import { compareText, escapeControlCharacters, joinWithLimit } from '#base/text'
import { terminalStyle } from '#cli/io'
import { printDay } from '#flows/instant'
import { accessFile } from '#policies/access/access-line'
import { checkFiles } from '#policies/check/check-files'
import { needsCompiling } from '#policies/check/verdict'
import { createPolicyParser } from '#policies/files/policy-parser'
import { olderNamespacesAmong } from '#policies/source/convert-files'
import type { LinesOutcome, LinesReport } from '#policies/source/lines-report'
import type { KnownObjects, LinesSetting } from '#policies/source/lines-setting'
import { ObjectsNeeded } from '#policies/source/lines-setting'
import { narrowOutcome } from '#policies/source/narrow-outcome'
import { isClosedByDefault } from '#policies/store/cluster-default'
import { ownFilesOf } from '#policies/store/decision-store'
import { isReviewFile } from '#policies/store/decisions'
import type { Workspace } from '#policies/store/workspace'
import { storeOf } from '#policies/store/workspace'
import type { LinesLayout } from '#policies/words/lay-out-lines'
import { layOutLines } from '#policies/words/lay-out-lines'
import { layOutMergeProblems } from '#policies/words/lay-out-merge'
import { writeTerminal } from '#policies/words/write-terminal'
import { applyCommand, trialCommand } from '#sources/apply/apply-command'
import { withExports } from '#sources/apply/apply-directories'
import { planEdits } from '#sources/apply/plan-edits'
import { isFile } from '#sources/optional-files'
import { listChangedFiles } from '#sources/policies/changed-files'
import { findClusterDirectories, onlyClusterOf } from '#sources/policies/cluster/find-cluster'
import { showsWorkloads } from '#sources/policies/cluster/find-versions'
import { missingKustomizationsOf, outdatedKustomizationsIn } from '#sources/policies/cluster/generated-kustomization'
import { namespacesOfFolder } from '#sources/policies/cluster/narrow-claim'
import { restoredSelectorsOf } from '#sources/policies/cluster/restore-selectors'
import { guardsOnlyDecisions } from '#sources/policies/code-owners'
import { openEntryDirectory } from '#sources/policies/open-entry-directory'
import type { OpenOptions, PolicyStore } from '#sources/policies/open-policies'
import { resolveMerge } from '#sources/policies/resolve-merge'
import { writeFiles } from '#sources/policy-directory'
import { isWithin } from '#sources/repository/boundary'
import { relative } from '#system/paths'
import type { ExitCode } from '../command'
import type { ContextFlags } from '../input/read-context'
import type { Io } from '../io'
import { isDataFormat, printData } from '../output'
import type { ClusterFlags } from './confirm-cluster'
import { withRepair } from './conflict-repair'
import { type ChoiceFlags, commandOfAction, namespacesOfAction } from './lines-command'
import { namesObjects } from './names-objects'
import type { ObjectPlaces } from './read-known-objects'
import { runOnEachCluster } from './run-on-each-cluster'
import { tuneCompilerForRepository } from './tune-v8'

export type LinesFlags = ContextFlags & ClusterFlags & ChoiceFlags & { readonly output: string }

/** Only a plain compile can take several clusters. Its status is the worst one. */
export async function runLines(
  io: Io,
  given: string,
  flags: LinesFlags,
  action: LinesLayout['action'],
): Promise<ExitCode> {
  const directories = await findClusterDirectories(given)
  const isCompile = action.kind === 'compile' || action.kind === 'check'
  if (isCompile && directories.length > 1 && !namesObjects(flags))
    return runOnEachCluster(io, directories, flags.output, (own, directory, output) =>
      runOnCluster(own, directory, { ...flags, output }, action, { mayBeEmpty: true }),
    )
  const directory = onlyClusterOf(given, directories)
  const claimed = isCompile ? namespacesOfFolder(given, directory) : undefined
  return runOnCluster(io, directory, flags, action, { claimed })
}

type ClusterScope = {
  /** The status is about these namespaces, and about the others only if their files are written. */
  readonly claimed?: readonly string[] | undefined
  /** One of several declared clusters need not have closed a namespace yet. */
  readonly mayBeEmpty?: boolean
}

async function runOnCluster(
  io: Io,
  directory: string,
  flags: LinesFlags,
  action: LinesLayout['action'],
  { claimed, mayBeEmpty = false }: ClusterScope,
): Promise<ExitCode> {
  let uid: string | undefined
  const onUid = (read: string | undefined): void => {
    uid = read
  }
  const command = commandOfAction(action, flags)
  const { charts, download, values } = flags
  const ends = namespacesOfAction(action)
  const isOther = ends && ((namespace: string): boolean => !ends.some((end) => matchesGlob(end, namespace)))
  // The command reads the manifests for the policies, and for the objects.
  const parse = createPolicyParser(() => true, isOther)
  const reading = { charts, download, values, parse, snapshots: await snapshotsAmong(directory, flags.from) }
  tuneCompilerForRepository(directory)
  const { today, commandOf, compileCommand } = settingOfDirectory(directory)
  const isCheck = action.kind === 'check'
  const { resolved = [], problems } = action.kind === 'compile' ? await resolveMerge(directory) : {}
  if (problems !== undefined) {
    io.out(
      isDataFormat(flags.output)
        ? printData({ status: 'not-ready', merge: problems, written: [] }, flags.output)
        : writeTerminal(layOutMergeProblems(problems, compileCommand), terminalStyle(io)),
    )
    return exitCodeOfLines['not-ready']
  }
  const decide = async (): Promise<LinesOutcome & OpenedLines> => {
    io.onStep?.('reading the files')
    const opened = await openLines(directory, reading, action)
    const { store, workspace } = opened
    const closes = action.kind === 'close' || action.kind === 'close-cluster'
    if (!('connection' in action) && !closes && !mayBeEmpty) rejectEmptyDirectory(workspace, directory)
    io.onStep?.('compiling and checking the lines')
    const places = { directory, hasManifests: showsWorkloads(store.repository), ends, onUid, ...store.reading }
    const outcome = await withObjects(io, places, flags, (objects) => {
      const setting = { today, objects, commandOf }
      const whole = command(workspace, setting)
      if (claimed === undefined) return whole
      return narrowOutcome(whole, isCheck ? claimed : [...claimed, ...whole.edited.paths.keys()], setting)
    })
    return { ...outcome, ...opened }
  }
  const {
    report: found,
    edited,
    store,
    workspace: given,
    repaired,
  } = await decide().catch((error) => Promise.reject(withRepair(error, directory)))
  io.onStep?.(isCheck ? 'comparing the files' : 'writing the files')
  if (!isCheck) await store.write(edited, { uid, isForced: action.kind === 'compile' })
  const files = listChangedFiles(edited, store).filter(
    ({ namespace }) => !isCheck || (claimed?.includes(namespace) ?? true),
  )
  const changed = [...new Set([...resolved, ...repaired, ...files.map(({ path }) => path)])].sort(compareText)
  if (claimed !== undefined)
    io.err(
      `note: the result is about ${joinWithLimit(claimed, 5)}; for the whole cluster, name ${escapeControlCharacters(directory)}\n`,
    )
  // Another order of the lines, or their conversion, is no disagreement.
  const policies = changed.filter((path) => !isReviewFile(path))
  const paths = isCheck && (policies.length > 0 || changed.length === 0 || !isUncompiled(given)) ? policies : changed
  const warnings = found.warnings.filter(
    ({ kind }) => !isCheck || (kind !== 'converted' && kind !== 'comments-dropped'),
  )
  const report: LinesReport = { ...found, warnings, status: isCheck && paths.length > 0 ? 'not-ready' : found.status }
  const isOfCluster = report.clusterDefault !== undefined
  const layout = {
    action,
    directory,
    paths,
    editedNamespaces: [...edited.paths.keys()],
    deletedPaths: isCheck ? [] : [...new Set(files.flatMap(({ path, after }) => (after === null ? path : [])))],
    commandOf,
    compileCommand,
    trialCommands: {
      apply: (names: readonly string[]) => applyCommand(directory, names, withExports(flags, store.repository)),
      trial: (names: readonly string[]) => trialCommand(names, flags),
    },
    deployment: isCheck || isDataFormat(flags.output) ? undefined : planEdits(edited, store, flags, isOfCluster),
    wasClosed: action.kind === 'close' && action.namespaces.some((name) => isClosedByDefault(given, name)),
    lacksCodeOwner: warnings.some(({ kind }) => kind === 'converted') && guardsOnlyDecisions(store.repository.root),
  }
  io.out(
    isDataFormat(flags.output)
      ? printData({ ...report, [isCheck ? 'outdated' : 'written']: paths }, flags.output)
      : writeTerminal(layOutLines(report, layout), terminalStyle(io)),
  )
  return exitCodeOfLines[report.status]
}

export const exitCodeOfLines = { ready: 0, 'not-ready': 1, unknown: 3 } as const

export function settingOfDirectory(directory: string): LinesSetting & Pick<LinesLayout, 'compileCommand'> {
  const place = directory === '.' ? '' : shellCommand` ${directory}`
  return {
    today: printDay(Date.now() * 1000),
    commandOf: (verb, [client, server]) => `${shellCommand`portolan policy ${verb} ${client} ${server}`}${place}`,
    compileCommand: `portolan policy compile${place}`,
  }
}

/** A typed line can lack only its `workload` lines, for which `policy print` refuses the files too. */
function isUncompiled(workspace: Workspace): boolean {
  const verdict = undefinedOnError(() => checkFiles(workspace, { kind: 'directory' }))
  return verdict?.conflicts.some(needsCompiling) === true
}

/** `repaired` are the files that were written before the directory was read again. */
type OpenedLines = { readonly store: PolicyStore; readonly workspace: Workspace; readonly repaired: readonly string[] }

/** A write first gives a kustomization to each folder that an overlay lists. A compile also corrects its list, and the selectors that an overlay changes. */
async function openLines(directory: string, options: OpenOptions, action: LinesLayout['action']): Promise<OpenedLines> {
  const relisted = action.kind === 'compile' ? [...outdatedKustomizationsIn(directory)] : []
  const write = (texts: typeof relisted): void =>
    writeFiles('.', new Map(texts.map(([path, text]) => [relative('.', path), text])))
  write(relisted)
  const opened = await openEntryDirectory(directory, options)
  const { repository } = opened.store
  const repairs = [
    ...(action.kind === 'check' ? [] : missingKustomizationsOf(repository)),
    ...(action.kind === 'compile' ? restoredSelectorsOf(repository) : []),
  ]
  write(repairs)
  const { store, checked } = repairs.length === 0 ? opened : await openEntryDirectory(directory, options)
  // The files of a cluster are read through those of a namespace.
  const any = action.kind === 'close-cluster' && checked.length === 0 ? ['default'] : []
  const further = action.kind === 'close' ? action.namespaces : any
  const workspace = new Map([...checked, ...further].map((name) => [name, store.filesOf(name)]))
  return { store, workspace, repaired: [...relisted, ...repairs].map(([path]) => path) }
}

/** A file of `--from` is no manifest that the repository deploys if it is an export of a cluster, or a copy of Portolan's policies. */
export async function snapshotsAmong(directory: string, from: readonly string[] = []): Promise<readonly string[]> {
  const exports = await Promise.all(
    from.filter(isFile).map(async (path) => {
      const text = decodeBytes(await readFile(path))
      const isCopy = !isWithin(directory, path) && /managed-by"?: *"?portolan\b/.test(text)
      return isCopy || /^\s*"?(?:uid|resourceVersion|podIPs?)"?: /m.test(text) ? [path] : []
    }),
  )
  return exports.flat()
}

function rejectEmptyDirectory(workspace: Workspace, directory: string): void {
  const hasLines = ownFilesOf(storeOf(workspace)).some(({ access }) => access !== undefined)
  if (hasLines || olderNamespacesAmong(workspace, workspace.keys()).length > 0) return
  throw badArgument(
    `${directory} has no ${accessFile}; name the directory of the policies, or write them with portolan policy review, policy import or policy compile --close NAMESPACE`,
  )
}

/** Objects that the user names, and the manifests of the repository, are always read. Any others are read only if the files do not decide the command. */
async function withObjects(
  io: Io,
  { hasManifests, ...places }: ObjectPlaces & { readonly hasManifests: boolean },
  flags: LinesFlags,
  run: (objects: KnownObjects | undefined) => LinesOutcome,
): Promise<LinesOutcome> {
  let isRequired = false
  if (!hasManifests && !namesObjects(flags))
    try {
      return run(undefined)
    } catch (error) {
      if (!(error instanceof ObjectsNeeded)) throw error
      isRequired = error.isRequired
    }
  // Import lazily, because it brings the whole review with it.
  const { readKnownObjects } = await import('./read-known-objects')
  return run(await readKnownObjects(io, places, flags, isRequired))
}
