/** Runs `policy import`: reads the policies of a repository or of a cluster, writes their lines, and prints the result. */

import { badArgument } from '#base/failure'
import { shellCommand } from '#base/shell-command'
import { escapeControlCharacters, joinWithLimit } from '#base/text'
import { terminalStyle } from '#cli/io'
import { buildCluster } from '#objects/manifests/build-cluster'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { policyObjectsOf } from '#policies/apply/policy-object'
import { rejectErrors } from '#policies/files/parse-policies'
import { isGenerated, isNetworkPolicy } from '#policies/files/policy-manifest'
import { createPolicyParser } from '#policies/files/policy-parser'
import { dataOfImport } from '#policies/review/import-result'
import { layOutImport } from '#policies/words/lay-out-import'
import { writeTerminal } from '#policies/words/write-terminal'
import { deployedPiecesOf } from '#sources/policies/deployed-pieces'
import { describeResult } from '#sources/policies/import/describe-result'
import { handwrittenInCluster } from '#sources/policies/import/find-handwritten'
import {
  listUndeployedFiles,
  type OpenedCluster,
  objectsOfCluster,
  openImport,
  withHosts,
} from '#sources/policies/import/open-import'
import { type ClusterToImport, planImport, writeImport } from '#sources/policies/import/plan-import'
import type { ExitCode } from '../command'
import { readQueryObjects } from '../input/read-context'
import { findCluster, type LoadedObjects } from '../input/read-inputs-objects'
import type { Io } from '../io'
import { isDataFormat, printData } from '../output'
import { confirmCluster } from './confirm-cluster'
import { withRepair } from './conflict-repair'
import { namesObjects } from './names-objects'
import { knownObjectsAmong } from './read-known-objects'
import type { LinesFlags } from './run-lines'
import { exitCodeOfLines, settingOfDirectory, snapshotsAmong } from './run-lines'
import { tuneCompilerForRepository } from './tune-v8'

export type ImportFlags = Omit<LinesFlags, 'namespace'> & {
  readonly namespace?: readonly string[]
  readonly dryRun?: true
}

export async function runImport(io: Io, given: readonly string[], options: ImportFlags): Promise<ExitCode> {
  const { namespace: namespaces = [], dryRun = false, ...flags } = options
  const { charts, download, values } = flags
  const snapshots = await snapshotsAmong(given[0] ?? '.', flags.from)
  const reading = { charts, download, values, snapshots, parse: createPolicyParser(), omitsAbsentFiles: true }
  tuneCompilerForRepository(given[0] ?? '.')
  io.onStep?.('reading the policies')
  const opened = await openImport(given, [...new Set(namespaces)], reading)
  const hasSeveral = opened.filter((cluster) => cluster.given.length > 0).length > 1
  if (namesObjects(flags) && hasSeveral)
    throw badArgument('--context and --from name the objects of one cluster; leave them out to import several')
  const undeployed = listUndeployedFiles(opened).filter((file) => !flags.from?.includes(file))
  const clusters: ClusterToImport[] = []
  for (const cluster of opened)
    clusters.push(await withObjects(io, cluster, { flags, namespaces, undeployed, hasSeveral }))

  io.onStep?.('turning the policies into lines')
  const planned = await planImport(clusters, reading).catch((error: unknown) =>
    Promise.reject(withRepair(error, clusters[0]?.directory ?? '.')),
  )
  const result = describeResult(planned, { flags, undeployed })
  if (!dryRun) writeImport(planned)
  io.out(
    isDataFormat(flags.output)
      ? printData(dataOfImport(result), flags.output)
      : writeTerminal(layOutImport(result, { isDryRun: dryRun, settingOf: settingOfDirectory }), terminalStyle(io)),
  )
  return exitCodeOfLines[result.status]
}

type ObjectSetting = {
  readonly flags: LinesFlags
  readonly namespaces: readonly string[]
  readonly undeployed: readonly string[]
  /** The command names several clusters, so the current context can be any of them. */
  readonly hasSeveral: boolean
}

/** Without any policy in its files, a cluster supplies those that it has applied. */
async function withObjects(io: Io, opened: OpenedCluster, setting: ObjectSetting): Promise<ClusterToImport> {
  const { flags, namespaces, hasSeveral } = setting
  const { directory, repository, given } = opened
  const hasFiles =
    opened.found.some(({ obstacle }) => obstacle?.kind !== 'unselected' || namespaces.length > 0) ||
    deployedPiecesOf(repository).some(({ policies }) => policies.some(({ object }) => isGenerated(object)))
  const isRead = given.length > 0 && !hasSeveral && (namesObjects(flags) || !hasFiles)
  if (isRead && !hasFiles) await rejectMissingInput(given.join(' '), setting)
  const manifests: RawObject[] = []
  const each = (object: RawObject): void => {
    if (isNetworkPolicy(object)) manifests.push(object)
  }
  const read = isRead
    ? await readQueryObjects(io, flags, { command: 'check', settingsOf: 'all', isOneCluster: true, each })
    : undefined
  const found = read === undefined || hasFiles ? opened.found : appliedPoliciesOf(read, manifests, namespaces)
  const objects = read ?? {
    cluster: buildCluster(objectsOfCluster(opened, namespaces)).value,
    findings: [],
    namespace: 'default',
  }
  return {
    ...(await withHosts({ ...opened, found })),
    uid: read && (await confirmCluster(io, directory, read, flags)),
    setting: { ...settingOfDirectory(directory), objects: await knownObjectsAmong(io, flags, { objects }) },
  }
}

async function rejectMissingInput(given: string, { flags, undeployed }: ObjectSetting): Promise<void> {
  if (undeployed.length > 0)
    throw badArgument(
      `nothing was imported, because nothing is known to deploy ${escapeControlCharacters(joinWithLimit(undeployed, 2))}\nList the files in the kustomization above them, or import a copy of their directory.`,
    )
  if (flags.from === undefined && (await findCluster(flags)) === undefined)
    throw badArgument(
      `${shellCommand`${given}`} has no network policy, and there is no kubeconfig; name the directory of your policies, or add --from with an export of the cluster`,
    )
}

function appliedPoliciesOf(
  { cluster, findings }: LoadedObjects,
  manifests: readonly RawObject[],
  namespaces: readonly string[],
): OpenedCluster['found'] {
  rejectErrors(
    findings.filter(({ object }) => object === undefined),
    '',
  )
  // A list that starts again has its first objects twice.
  const applied = new Map(policyObjectsOf(manifests, cluster).map((policy) => [policy.key, policy]))
  return handwrittenInCluster(cluster, [...applied.values()], namespaces)
}
