/** Reviews a directory with several declared clusters: a change, or the files without a record. The worst status counts. */

import { existsSync } from 'node:fs'
import { badArgument, Failure } from '#base/failure'
import { shellCommand } from '#base/shell-command'
import { type ChangedCluster, type ListedCluster, worstStatus } from '#policies/review/listed-cluster'
import type { ClusterReview } from '#policies/review/review-cluster'
import { summarizeReview } from '#policies/review/summarize-review'
import { choicesOf } from '#query/review/given-decisions'
import { isDirectory, isFile } from '#sources/optional-files'
import { matchUid, uidOfCluster } from '#sources/policies/cluster/compare-uid'
import { onlyClusterOf } from '#sources/policies/cluster/find-cluster'
import { manifestPathsOf } from '#sources/policies/cluster/manifest-paths'
import { readMarker } from '#sources/policies/cluster/marker'
import { openPolicies } from '#sources/policies/open-policies'
import { pairTrees } from '#sources/policies/pair-trees'
import type { ExitCode } from '../command'
import type { Io } from '../io'
import { rejectMixedInput } from './confirm-cluster'
import { type JudgedChange, judgeChange, openChange } from './judge-change'
import { printChange } from './print-change'
import { type PrintSetting, printReview } from './print-review'
import { openReviewer } from './review-directory'
import {
  namesRecord,
  openRecord,
  openReviewInput,
  type ReviewFlags,
  type ReviewInput,
  readOwnerLabel,
  readsOnlyFiles,
  withoutRecord,
} from './review-input'
import { baseOf } from './reviewed-cluster'

type SeveralClusters = {
  readonly given: string
  readonly directories: readonly string[]
  readonly flags: ReviewFlags
  readonly hasDecisions: boolean
  /** The review of one cluster, with the record and the objects of this command or without them. */
  readonly commandOf: (directory: string, hasInput: boolean) => string
  readonly lineOptions: string
}

export async function reviewSeveralClusters(io: Io, setting: SeveralClusters): Promise<ExitCode> {
  const { given, directories, flags, hasDecisions } = setting
  if (hasDecisions || (flags.base === undefined && !readsOnlyFiles(flags))) onlyClusterOf(given, directories)
  if (flags.base !== undefined) return reviewChanges(io, flags.base, setting)
  const reviewed: ReviewedFiles[] = []
  for (const directory of directories) reviewed.push(await reviewFiles(io, directory, setting))
  const clusters = reviewed.map(({ listed }) => listed)
  const status = worstStatus(clusters.map((one) => one.status))
  const worst = reviewed.reduce((found, one) => (found.listed.status === status ? found : one))
  return printReview(io, worst.review, { ...worst.printing, clusters })
}

type ReviewedFiles = {
  readonly listed: ListedCluster
  readonly review: ClusterReview
  readonly printing: PrintSetting
}

async function reviewFiles(io: Io, directory: string, setting: SeveralClusters): Promise<ReviewedFiles> {
  const flags = { ...setting.flags, ownerLabel: await readOwnerLabel(directory) }
  const { context, reading, origin } = await openReviewInput(io, directory, flags)
  const store = await openPolicies(directory, reading, flags.namespace)
  const { decide, findings } = await openReviewer(io, context, flags, store)
  const [review] = decide(choicesOf([]), undefined)
  const { status } = summarizeReview(review)
  const command = setting.commandOf(directory, true)
  const common = { flags, output: flags.output, command, clusterCommand: command, listsUsual: false }
  return {
    review,
    listed: { directory, command, status: status === 'not-started' ? 'ready' : status },
    printing: { ...common, origin, findings, cluster: context.cluster, files: { directory, store } },
  }
}

async function reviewChanges(io: Io, base: string, setting: SeveralClusters): Promise<ExitCode> {
  const { given, directories, flags } = setting
  const [first = given] = directories
  const input = readsOnlyFiles(flags) ? undefined : await openReviewInput(io, first, { ...flags, anyCluster: true })
  rejectMixedInput(input?.context, flags, input?.recorded)
  const records = recordsOf(directories, input)
  if (records.filter((record) => record !== 'none').length > 1) rejectPipedRecord(flags)
  const clusters: ChangedCluster[] = []
  const changes: JudgedChange[] = []
  for (const [index, directory] of directories.entries()) {
    const record = records[index] ?? 'none'
    const earlier = await baseOf(directory, given, base)
    const command = setting.commandOf(directory, record !== 'none') + shellCommand` --base ${earlier}`
    // The base has neither the directory nor the manifests of a new cluster.
    if (await isNewCluster(directory, earlier)) {
      clusters.push({ directory, command: setting.commandOf(directory, false), record: 'none', change: 'added' })
      continue
    }
    const judged = await judgeCluster(io, { directory, base: earlier }, record === 'none' ? undefined : input, setting)
    if (judged instanceof Failure)
      clusters.push({
        directory,
        command,
        record,
        change: 'edited',
        status: 'unknown',
        error: judged.message.split('\n', 1).join(),
      })
    else if (judged === undefined) clusters.push({ directory, command, record, change: 'none' })
    else {
      clusters.push({ directory, command, record, change: 'edited', status: judged.review.status })
      changes.push(judged)
    }
  }
  return printChange(io, changes, clusters, flags.output)
}

async function isNewCluster(directory: string, base: string): Promise<boolean> {
  const trees = await pairTrees(base, directory)
  return manifestPathsOf(trees.base.directory, readMarker(directory), trees.base.root).length === 0
}

/** The input is that of the directories with its UID. Without one, it can be that of any directory that names no other cluster. */
function recordsOf(
  directories: readonly string[],
  input: ReviewInput | undefined,
): readonly ChangedCluster['record'][] {
  if (input === undefined) return directories.map(() => 'none')
  const uid = uidOfCluster(input.context.cluster) ?? input.recorded?.uid
  const matches = directories.map((directory) => matchUid(directory, uid))
  if (matches.every((match) => match === 'other'))
    throw badArgument(
      `the input is of none of the clusters ${directories.join(', ')}; correct --broker, --context or --from, or if a cluster was rebuilt, replace its uid with ${uid}`,
    )
  if (matches.includes('same')) return matches.map((match) => (match === 'same' ? 'covered' : 'none'))
  return matches.map((match) => (match === 'other' ? 'none' : 'possible'))
}

/** A second review would find a pipe empty, and so miss every recorded connection. */
function rejectPipedRecord({ flows = [] }: ReviewFlags): void {
  const pipe = flows.find((path) => path === '-' || (existsSync(path) && !isFile(path) && !isDirectory(path)))
  if (pipe !== undefined)
    throw badArgument(
      `--flows ${pipe} can be read only once, and the record fits several clusters; save it to a file, or review the directory of its cluster`,
    )
}

/** Returns undefined if the change does not touch the cluster. A cluster that the record does not cover cannot stop the others. */
async function judgeCluster(
  io: Io,
  place: { readonly directory: string; readonly base: string },
  given: ReviewInput | undefined,
  setting: SeveralClusters,
): Promise<JudgedChange | Failure | undefined> {
  const ownerLabel = await readOwnerLabel(place.directory)
  const flags = { ...(given ? setting.flags : withoutRecord(setting.flags)), base: place.base, ownerLabel }
  try {
    const change = {
      ...place,
      ...(given ?? (await openReviewInput(io, place.directory, flags))),
      namespace: flags.namespace,
      command: setting.commandOf(place.directory, given !== undefined),
      lineOptions: setting.lineOptions,
      choices: {},
      isUnrecorded: !namesRecord(flags),
      openRecord: () => openRecord(io, flags),
    }
    const opened = await openChange(change)
    return opened.files.names.length === 0 ? undefined : await judgeChange(change, opened)
  } catch (error) {
    if (error instanceof Failure && given === undefined && !readsOnlyFiles(setting.flags)) return error
    throw error
  }
}
