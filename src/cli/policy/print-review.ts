/** Prints a review or the review of a change in the chosen format, and returns its exit status. */

import type { Finding } from '#base/finding'
import { chainCommands, shellCommand } from '#base/shell-command'
import type { Status } from '#diagnosis/context/report'
import type { Cluster } from '#objects/model/cluster'
import { gapMayHideKinds } from '#objects/model/gap'
import { hasRealPods } from '#objects/model/pod'
import { auditReview } from '#policies/review/audit-review'
import type { ListedCluster } from '#policies/review/listed-cluster'
import type { ClusterReview } from '#policies/review/review-cluster'
import { type Review, summarizeReview } from '#policies/review/summarize-review'
import { withClusterList } from '#policies/words/cluster-words'
import { fitScreen } from '#policies/words/fit-screen'
import { layOutAuditReport } from '#policies/words/lay-out-audit'
import type { ReportFacts } from '#policies/words/lay-out-report'
import { layOutReview } from '#policies/words/lay-out-review'
import { layOutUnrecorded } from '#policies/words/lay-out-unrecorded'
import type { Block } from '#policies/words/layout'
import type { Commands } from '#policies/words/next-step'
import { writeMarkdown } from '#policies/words/write-markdown'
import { writeTerminal } from '#policies/words/write-terminal'
import type { ClusterOutput, NamespaceOutput } from '#query/review/printed-result'
import { resultOfReview } from '#query/review/review-result'
import { type ApplyFlags, withoutQuestion } from '#sources/apply/apply-command'
import { planApply } from '#sources/apply/plan-apply'
import { type ChangedFile, listChangedFiles } from '#sources/policies/changed-files'
import { unreadHostsOf, unreadNamesOfDirectory } from '#sources/policies/list-unread'
import { closedSiblingsOf } from '#sources/policies/open-other-cluster'
import type { PolicyStore } from '#sources/policies/open-policies'
import { readCommit } from '#sources/repository/read-commit'
import type { ExitCode } from '../command'
import { type Io, terminalStyle } from '../io'
import { isDataFormat } from '../output'
import { printReport } from '../print-report'
import { howToRecord } from './how-to-record'

export type PrintSetting = Commands & {
  readonly cluster: Cluster
  /** Where its objects came from, in words. */
  readonly origin: string
  /** Undefined if the review judges the applied policies. */
  readonly files: { readonly store: PolicyStore; readonly directory: string } | undefined
  readonly flags: ApplyFlags & { readonly like?: string | undefined; readonly download?: boolean | undefined }
  readonly output: string
  /** The problems of the input. */
  readonly findings: readonly Finding[]
  /** Lists the usual items however many there are. */
  readonly listsUsual: boolean
  /** The clusters below the directory that the user has named, if there are several. */
  readonly clusters?: readonly ListedCluster[]
  /** Replaces the writer of the terminal. */
  readonly write?: ((blocks: readonly Block[]) => string) | undefined
}

export const statuses: Readonly<Record<Review['status'], Status>> = {
  ready: 'ok',
  'not-started': 'ok',
  'not-ready': 'failed',
  unknown: 'unknown',
}

export function printReview(io: Io, decided: ClusterReview, setting: PrintSetting): ExitCode {
  const { cluster, files, output, findings, clusters = [] } = setting
  const review = summarizeReview(decided)
  const { isUnrecorded } = decided.outcome
  const isWide = output === 'wide'
  const isBrief = output === 'text' && !setting.listsUsual
  const planned = files && planApply({ ...setting, ...files, review: decided, isWide })
  const changes = files === undefined ? [] : listChangedFiles(decided, files.store)
  const pathsIn = (namespace: string): readonly string[] =>
    distinctPaths(changes.filter((change) => !review.isCluster || change.namespace === namespace))
  const result: NamespaceOutput | ClusterOutput | false = isDataFormat(output) && {
    ...resultOfReview(review, ({ namespace }) => {
      const deployment = planned?.deployments.get(namespace)
      return deployment === undefined ? {} : { written: pathsIn(namespace), deployment }
    }),
    ...(clusters.length > 0 && { clusters }),
    ...(planned && {
      apply: {
        watch: planned.plan.watch.map(withoutQuestion),
        enforce: planned.plan.enforce.map(withoutQuestion),
        ...(planned.plan.denyPolicies && {
          denyPolicies: {
            ...planned.plan.denyPolicies,
            commands: planned.plan.denyPolicies.commands.map(withoutQuestion),
            deletions: planned.plan.denyPolicies.deletions.map(withoutQuestion),
          },
        }),
        ...(planned.plan.endTrial !== undefined && {
          endTrial: chainCommands(planned.plan.endTrial.map(withoutQuestion)),
        }),
        ...(planned.plan.others.length > 0 && { omittedNamespaces: planned.plan.others }),
      },
    }),
  }
  // Manifests have no pods, and their declared connections can be reviewed without a record.
  const lacksRecord = hasRealPods(cluster) && review.reports.every(({ period }) => period === null)
  const layOut = (): readonly Block[] =>
    output === 'markdown' && !isUnrecorded && review.sheet === undefined
      ? layOutAuditReport(review, auditReview(decided), readReportFacts(setting))
      : layOutForUser()
  const layOutForUser = (): readonly Block[] =>
    (isUnrecorded ? layOutUnrecorded : layOutReview)(review, {
      ...setting,
      isWide,
      isBrief,
      unreadHosts: files === undefined || setting.flags.download ? [] : unreadHostsOf(files.store.repository),
      unreadSources: files && unreadNamesOfDirectory(files.store.repository),
      hasDecided: changes.length > 0,
      written: distinctPaths(changes.filter(({ after }) => after !== null)),
      deleted: distinctPaths(changes.filter(({ after }) => after === null)),
      apply: planned?.plan,
      recordCommand: files && printRecordCommand(review, files.directory),
      report: output === 'markdown' ? readReportFacts(setting) : undefined,
      closedSiblings:
        files && !isUnrecorded && !setting.flags.like ? closedSiblingsOf(files.store.repository) : undefined,
      hasUnreadPolicies: [...cluster.gaps.values()].some(
        (gap) => gap.isTemplate && gapMayHideKinds(gap, ['NetworkPolicy']),
      ),
      recordingAdvice: isUnrecorded || lacksRecord ? howToRecord(cluster) : undefined,
    })
  const write = setting.write ?? (isUnrecorded && isBrief ? screenWriterOf(io) : writerOf(io, output))
  return printReport(io, { result, findings, status: statuses[review.status] }, output, () =>
    write(withClusterList(layOut(), clusters, files?.directory)),
  )
}

function printRecordCommand({ isCluster, reports, clusterFlags }: Review, directory: string): string {
  const scope = isCluster ? '' : ` -n ${reports[0]?.namespace}`
  return `${shellCommand`portolan record ${directory}`}${scope}${clusterFlags}`
}

function readReportFacts({ origin, files }: PrintSetting): ReportFacts {
  return {
    cluster: origin,
    commit: files && readCommit(files.directory),
  }
}

export function writerOf(io: Io, output: string): (blocks: readonly Block[]) => string {
  return output === 'markdown' ? writeMarkdown : (blocks) => writeTerminal(blocks, terminalStyle(io))
}

/** Returns a writer for the terminal that leaves out what does not fit on one screen. */
export function screenWriterOf(io: Io): (blocks: readonly Block[]) => string {
  const write = writerOf(io, 'text')
  return (blocks) => write(fitScreen(blocks, (some) => write(some).trimEnd().split('\n').length))
}

function distinctPaths(changes: readonly ChangedFile[]): readonly string[] {
  return [...new Set(changes.map(({ path }) => path))].sort()
}
