/** The first look at a directory with several clusters: reviews each without a record, and prints the worst beside their list. */

import { badArgument } from '#base/failure'
import { joinWithLimit } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { type ListedCluster, worstStatus } from '#policies/review/listed-cluster'
import type { ClusterReview } from '#policies/review/review-cluster'
import { summarizeReview } from '#policies/review/summarize-review'
import { choicesOf } from '#query/review/given-decisions'
import { areWholeClusters, rivalClustersIn } from '#sources/policies/compare-clusters'
import type { RepositoryCluster } from '#sources/policies/find-clusters'
import { openPolicies, type PolicyStore } from '#sources/policies/open-policies'
import type { ExitCode } from '../command'
import type { Io } from '../io'
import { type PrintSetting, printReview } from './print-review'
import { type DirectorySetting, openReviewer, reviewDirectory } from './review-directory'
import { openReviewInput } from './review-input'

type FirstLookSetting = DirectorySetting & { readonly commandOf: (directory: string) => string }
type ReviewedCluster = {
  readonly listed: ListedCluster
  readonly review: ClusterReview
  readonly printing: PrintSetting
}

export async function reviewEachCluster(
  io: Io,
  context: Context,
  { repository }: PolicyStore,
  setting: FirstLookSetting,
): Promise<ExitCode> {
  const all = rivalClustersIn(repository, setting.flags.namespace)
  const reviewed: ReviewedCluster[] = []
  if (areWholeClusters(repository, all) && all.every(hasWorkloads))
    for (const { directory } of all) reviewed.push(await reviewCluster(io, directory, setting))
  const status = worstStatus(reviewed.map(({ listed }) => listed.status))
  const worst = reviewed.find(({ listed }) => listed.status === status)
  if (worst !== undefined)
    return printReview(io, worst.review, { ...worst.printing, clusters: reviewed.map(({ listed }) => listed) })
  const clusters = all.map((cluster) => ({
    directory: cluster.directory,
    command: setting.commandOf(cluster.directory) + (hasWorkloads(cluster) ? '' : ' --context NAME'),
  }))
  return reviewDirectory(io, context, [], { ...setting, clusters })
}

/** Without the objects of one cluster, nothing shows which of them a decision is for. */
export function rejectSeveralClusters({ repository }: PolicyStore, namespace: string | undefined): void {
  const all = rivalClustersIn(repository, namespace)
  if (all.length < 2 || !areWholeClusters(repository, all)) return
  const names = joinWithLimit(
    all.map(({ directory }) => directory),
    5,
  )
  throw badArgument(
    `no file was changed, because the directory has the clusters ${names}; decide in the directory of each`,
  )
}

/** A directory without workloads, such as one with only remote charts, needs the objects of its cluster. */
function hasWorkloads({ entries }: RepositoryCluster): boolean {
  const objects = entries.flatMap(({ pieces }) => pieces.flatMap((piece) => piece.objects))
  return objects.some(({ kind }) => /^(?:Deployment|StatefulSet|DaemonSet|CronJob|Rollout)$/.test(kind))
}

async function reviewCluster(io: Io, directory: string, setting: FirstLookSetting): Promise<ReviewedCluster> {
  const { flags } = setting
  const { context, reading, origin } = await openReviewInput(io, directory, flags)
  const store = await openPolicies(directory, reading, flags.namespace)
  const { decide, findings } = await openReviewer(io, context, flags, store)
  const [review] = decide(choicesOf([]), undefined)
  const { status } = summarizeReview(review)
  const command = setting.commandOf(directory)
  return {
    review,
    listed: { directory, command, status: status === 'not-started' ? 'ready' : status },
    printing: { ...setting, command, origin, findings, cluster: context.cluster, files: { directory, store } },
  }
}
