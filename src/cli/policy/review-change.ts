/** `portolan policy review --base`: judges a change for each cluster of the directory that it touches, and prints the results. */

import { existsSync } from 'node:fs'
import { badArgument, Failure } from '#base/failure'
import { shellCommand } from '#base/shell-command'
import { type AccountEntry, isLeftOver } from '#policies/change/account'
import type { ChangedCluster } from '#policies/review/listed-cluster'
import { isDirectory, isFile } from '#sources/optional-files'
import { accountForFiles } from '#sources/policies/account/account-for-change'
import {
  areWholeClusters,
  digestOfCluster,
  digestOfEntries,
  entriesOutside,
  findRecordedClusters,
  hasRivalAmong,
  rivalClustersIn,
} from '#sources/policies/compare-clusters'
import { clustersOf, type RepositoryCluster } from '#sources/policies/find-clusters'
import type { GroupedRepository } from '#sources/policies/group-pieces'
import { join, relative } from '#system/paths'
import type { ExitCode } from '../command'
import type { Io } from '../io'
import { type ChangeSetting, type JudgedChange, judgeChange, type OpenedChange, openChange } from './judge-change'
import { printChange } from './print-change'
import { openRecord, openReviewInput, type ReviewFlags, withoutRecord } from './review-input'

type ClustersSetting = ChangeSetting & {
  readonly flags: ReviewFlags
  /** The command for another directory, with the input of this one or without a record. */
  readonly commandOf: (directory: string, hasRecord: boolean) => string
  /** Replaces `lineOptions` for a cluster that the input does not cover. */
  readonly unrecordedOptions: string
}

export async function reviewChange(io: Io, setting: ClustersSetting): Promise<ExitCode> {
  const opened = await openChange(setting)
  const [{ repository: base }, { repository: head }] = opened.stores
  const listed = listClusters(base, head, setting)
  if (listed.every(({ change }) => change === 'none'))
    return printChange(io, [await judgeChange(setting, opened)], [], setting.flags.output)

  const isWhole = isWithinClusters(opened, listed, setting)
  const apart = listed.filter(({ change, record }) => change === 'edited' && (isWhole || record !== 'covered'))
  if (apart.filter(({ record }) => record !== 'none').length + Number(!isWhole) > 1) rejectPipedRecord(setting.flags)
  const clusters: ChangedCluster[] = []
  const changes: JudgedChange[] = []
  for (const cluster of listed) {
    const judged = apart.includes(cluster)
      ? await judgeCluster(io, cluster, baseOf(base, head, cluster.directory), setting)
      : undefined
    if (judged instanceof Failure)
      clusters.push({ ...cluster, status: 'unknown', error: judged.message.split('\n', 1).join() })
    else clusters.push({ ...cluster, ...(judged && { status: judged.review.status }) })
    if (judged !== undefined && !(judged instanceof Failure)) changes.push(judged)
  }
  if (!isWhole || changes.length === 0) {
    const names = changes.map(({ directory }) => relative(head.root, directory))
    changes.unshift(await judgeChange(setting, opened, names))
  }
  return printChange(io, changes, clusters, setting.flags.output)
}

/** A second review would find a pipe empty, and so miss every recorded connection. */
function rejectPipedRecord({ flows = [] }: ReviewFlags): void {
  const pipe = flows.find((path) => path === '-' || (existsSync(path) && !isFile(path) && !isDirectory(path)))
  if (pipe !== undefined)
    throw badArgument(
      `--flows ${pipe} can be read only once, and the record fits several clusters; save it to a file, or review the directory of its cluster`,
    )
}

const baseOf = (base: GroupedRepository, head: GroupedRepository, directory: string): string =>
  join(base.root, relative(head.root, directory))

/** Lists the clusters of both sides. The cluster does not have the change yet, so the base shows whose record this is. */
function listClusters(
  base: GroupedRepository,
  head: GroupedRepository,
  { namespace, reading, commandOf }: ClustersSetting,
): readonly ChangedCluster[] {
  const names = [base, head].flatMap((side) =>
    rivalClustersIn(side, namespace).map(({ directory }) => relative(side.root, directory)),
  )
  const earlier = rivalClustersIn(base, namespace)
  const recorded = reading.isOwnCluster || earlier.length === 0 ? [] : findRecordedClusters(base, earlier)
  const recordOf = (cluster: RepositoryCluster | undefined): ChangedCluster['record'] => {
    if (reading.isOwnCluster) return 'none'
    // The base had only one cluster.
    if (cluster === undefined || !earlier.includes(cluster)) return 'covered'
    if (!recorded.includes(cluster)) return 'none'
    return hasRivalAmong(cluster, recorded) ? 'possible' : 'covered'
  }
  return [...new Set(names)].sort().map((name) => {
    const directory = join(head.root, name)
    const change = changeOf(base, head, name)
    const record = change === 'added' ? 'none' : recordOf(clusterAt(base, name))
    const comparison = change === 'added' ? '' : shellCommand` --base ${join(base.root, name)}`
    return { directory, change, record, command: commandOf(directory, record !== 'none') + comparison }
  })
}

function clusterAt(repository: GroupedRepository, name: string): RepositoryCluster | undefined {
  return clustersOf(repository).find(({ directory }) => relative(repository.root, directory) === name)
}

function changeOf(base: GroupedRepository, head: GroupedRepository, name: string): ChangedCluster['change'] {
  if (!isDirectory(join(base.root, name))) return 'added'
  if (!isDirectory(join(head.root, name))) return 'removed'
  const before = clusterAt(base, name)
  const after = clusterAt(head, name)
  return before && after && digestOfCluster(base, before) === digestOfCluster(head, after) ? 'none' : 'edited'
}

/** True if the reviews of the clusters cover the whole change, so that the directory around them needs none. */
function isWithinClusters(
  { stores: [{ repository: base }, { repository: head }], files }: OpenedChange,
  clusters: readonly ChangedCluster[],
  { choices: { allow, deny, remove, ask }, namespace }: ClustersSetting,
): boolean {
  const restOf = (side: GroupedRepository): string => digestOfEntries(side, entriesOutside(side, rivalClustersIn(side)))
  return (
    (allow ?? deny ?? remove ?? ask) === undefined &&
    clusters.every(({ change }) => change === 'edited' || change === 'none') &&
    areWholeClusters(base, rivalClustersIn(base, namespace)) &&
    restOf(base) === restOf(head) &&
    !accountForFiles([base, head], files).some(mayConcernAnyCluster)
  )
}

/** The review of each cluster reports the settings, and its own sources that were not read. */
function mayConcernAnyCluster(entry: AccountEntry): boolean {
  return isLeftOver(entry) && entry.cause !== 'unread-source' && entry.cause !== 'settings'
}

/** Judges one cluster as its own command would. A cluster that the record does not cover cannot stop the others. */
async function judgeCluster(
  io: Io,
  { directory, record }: ChangedCluster,
  base: string,
  setting: ClustersSetting,
): Promise<JudgedChange | Failure> {
  const own = { ...setting, directory, base, choices: {}, command: setting.commandOf(directory, record !== 'none') }
  if (record !== 'none') return judgeChange(own, await openChange(own))
  const flags = { ...withoutRecord(setting.flags), base }
  try {
    const input = await openReviewInput(io, directory, flags)
    const unrecorded = {
      ...own,
      ...input,
      lineOptions: setting.unrecordedOptions,
      isUnrecorded: true,
      openRecord: () => openRecord(io, flags),
    }
    return await judgeChange(unrecorded, await openChange(unrecorded))
  } catch (error) {
    if (error instanceof Failure && !setting.reading.isOwnCluster) return error
    throw error
  }
}
