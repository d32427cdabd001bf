/** Runs `policy import`: reads the policies of a directory or of a cluster, writes their lines, and prints the result. */

import { badArgument } from '#base/failure'
import { shellCommand } from '#base/shell-command'
import { terminalStyle } from '#cli/io'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { policyObjectsOf } from '#policies/apply/policy-object'
import { NamespaceNeeded } from '#policies/files/list-plain-directory'
import { rejectErrors } from '#policies/files/parse-policies'
import { isNetworkPolicy, namespaceOf } from '#policies/files/policy-manifest'
import type { FoundPolicy } from '#policies/import/found-policy'
import { importPolicies } from '#policies/import/import-policies'
import type { KnownObjects } from '#policies/source/lines-setting'
import type { Workspace } from '#policies/store/workspace'
import { policiesInFiles } from '#policies/store/workspace'
import { layOutImport } from '#policies/words/lay-out-import'
import { writeTerminal } from '#policies/words/write-terminal'
import { clusterOptions } from '#sources/apply/apply-command'
import { planEdits } from '#sources/apply/plan-edits'
import { isDirectory } from '#sources/optional-files'
import { listChangedFiles } from '#sources/policies/changed-files'
import { findClusterDirectory } from '#sources/policies/cluster/find-cluster'
import { handwrittenInCluster, handwrittenInFiles, rejectUndeployedPolicies } from '#sources/policies/find-handwritten'
import { openEntryDirectory } from '#sources/policies/open-entry-directory'
import type { PolicyStore } from '#sources/policies/open-policies'
import { openPolicies } from '#sources/policies/open-policies'
import type { ExitCode } from '../command'
import { readQueryObjects } from '../input/read-context'
import { findCluster } from '../input/read-inputs-objects'
import type { Io } from '../io'
import { isDataFormat, printData } from '../output'
import { confirmCluster } from './confirm-cluster'
import { withRepair } from './conflict-repair'
import { knownObjectsAmong, readKnownObjects } from './read-known-objects'
import type { LinesFlags } from './run-lines'
import { exitCodeOfLines, settingOfDirectory, snapshotsAmong } from './run-lines'
import { tuneCompilerForRepository } from './tune-v8'

type ImportInput = {
  readonly store: PolicyStore
  readonly workspace: Workspace
  readonly found: readonly FoundPolicy[]
  readonly objects: KnownObjects
  readonly uid: string | undefined
}

export async function runImport(io: Io, given: string, flags: LinesFlags): Promise<ExitCode> {
  const directory = await findClusterDirectory(given)
  return importDirectory(io, directory, flags).catch((error) => {
    if (!(error instanceof NamespaceNeeded)) throw withRepair(error, directory)
    throw badArgument(`${error.problem}, or import the applied policies into an empty directory`)
  })
}

async function importDirectory(io: Io, directory: string, flags: LinesFlags): Promise<ExitCode> {
  tuneCompilerForRepository(directory)
  io.onStep?.('reading the policies')
  const { store, workspace, found, objects, uid } = await readInput(io, directory, flags)
  io.onStep?.('turning the policies into lines')
  const setting = settingOfDirectory(directory)
  const { report, edited } = importPolicies(workspace, found, { ...setting, objects })
  await store.write(edited, { uid })
  const changed = [...new Map(listChangedFiles(edited, store).map((file) => [file.path, file])).values()]
  const written = changed.flatMap(({ path, after }) => (after === null ? [] : path))
  const deleted = changed.flatMap(({ path, after }) => (after === null ? path : []))
  if (isDataFormat(flags.output)) io.out(printData({ ...report, written, deleted }, flags.output))
  else {
    const layout = {
      ...setting,
      directory,
      written,
      deleted,
      deployment: planEdits(edited, store, flags),
      kubectlOptions: clusterOptions(flags),
    }
    io.out(writeTerminal(layOutImport(report, layout), terminalStyle(io)))
  }
  return exitCodeOfLines[report.status]
}

async function readInput(io: Io, directory: string, flags: LinesFlags): Promise<ImportInput> {
  const { charts, download, values } = flags
  const reading = { charts, download, values, snapshots: await snapshotsAmong(directory, flags.from) }
  const { store, namespaces } = isDirectory(directory)
    ? await openEntryDirectory(directory, reading)
    : { store: await openPolicies(directory, reading, undefined), namespaces: [] }
  const workspaceOf = (names: readonly string[]): Workspace => new Map(names.map((name) => [name, store.filesOf(name)]))
  const workspace = workspaceOf(namespaces)
  const found = handwrittenInFiles(store, workspace)
  if (found.length > 0 || namespaces.some((name) => policiesInFiles(workspace, name).length > 0)) {
    let uid: string | undefined
    const onUid = (read: string | undefined): void => {
      uid = read
    }
    const places = { directory, onUid }
    const objects = await readKnownObjects(io, places, flags, false)
    return { store, workspace, found, objects, uid }
  }
  await rejectUndeployedPolicies(store, flags.from ?? [])
  const applied = await readApplied(io, directory, flags)
  const further = applied.found.flatMap(({ manifest }) => namespaceOf(manifest) ?? [])
  return { ...applied, store, workspace: workspaceOf([...new Set([...namespaces, ...further])].sort()) }
}

async function readApplied(
  io: Io,
  directory: string,
  flags: LinesFlags,
): Promise<Pick<ImportInput, 'found' | 'objects' | 'uid'>> {
  if (flags.from === undefined && (await findCluster(flags)) === undefined)
    throw badArgument(
      `${shellCommand`${directory}`} has no network policy, and there is no kubeconfig; name the directory of your policies, or add --from with an export of the cluster`,
    )
  const manifests: RawObject[] = []
  const loaded = await readQueryObjects(io, flags, {
    command: 'check',
    isOneCluster: true,
    each: (object) => {
      if (isNetworkPolicy(object)) manifests.push(object)
    },
  })
  rejectErrors(
    loaded.findings.filter(({ object }) => object === undefined),
    '',
  )
  // A list that starts again has its first objects twice.
  const applied = new Map(policyObjectsOf(manifests, loaded.cluster).map((policy) => [policy.key, policy]))
  return {
    uid: await confirmCluster(io, directory, loaded, flags),
    found: handwrittenInCluster(loaded.cluster, [...applied.values()]),
    objects: await knownObjectsAmong(io, flags, { objects: loaded }),
  }
}
