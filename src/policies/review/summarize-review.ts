/** A review as one serializable value: its status, the report of each namespace, and what the files gain and cost. */

import { type OpenStart, openStartOf } from '#diagnosis/context/platform/new-pods'
import { takenBaselines } from '#policies/assessment/baselines'
import { effectiveToday } from '#policies/assessment/enforced-policies'
import { viewOf } from '#policies/assessment/namespace-view'
import { type Isolation, listIsolations } from '#policies/deny/list-isolations'
import { selectsPods } from '#policies/items/wide-rules'
import { needTitle } from '#policies/needs/need'
import { blockedOf } from '#policies/standing/blocked'
import { failsOnReconnect } from '#policies/standing/fails-on-reconnect'
import { isWorseVerdict } from '#policies/standing/judge-need'
import type { StoredFile } from '#policies/store/decision-store'
import { homeFileOf, parseDecisionsOf } from '#policies/store/decision-store'
import type { Decision } from '#policies/store/decisions'
import { type AcceptedRisk, describeAcceptances } from './accepted-risks'
import { type CheckedDenial, checkDenials } from './checked-denials'
import { canMeasureExposure, type Exposure, measureExposure } from './exposure'
import { listWaiting, type Waiting } from './list-waiting'
import { type PatternSummary, summarizePatterns } from './pattern-summary'
import { listQuestions } from './questions/list-questions'
import type { Question } from './questions/question'
import type { UnusedRemoval } from './remove-unused'
import type { NamespaceReport, ReviewStatus } from './report-namespace'
import { type ClusterReview, shownReportsOf } from './review-cluster'
import { findStoppingTraffic, type StoppingTraffic } from './stopping-traffic'
import { type DenyPolicySummary, summarizeDenyPolicies } from './summarize-deny-policies'
import { describeTeam, type TeamSheet } from './team-sheet'
import { describeTunnelAccess } from './tunnel-access'
import { describeWideAccess, titleOfBaseline, type WideAccess } from './wide-access'

export type Review = {
  /** `not-started` is a cluster in which no namespace is being closed. */
  readonly status: ReviewStatus | 'not-started'
  /** Whether the review is of every namespace, and not of one. */
  readonly isCluster: boolean
  /** Without files, the review judges the applied policies. */
  readonly hasFiles: boolean
  /** The flags that selected the cluster, each after a space. */
  readonly clusterFlags: string
  /** Set for the record of `portolan record`, after which nothing records. */
  readonly isSavedRecord: boolean
  readonly reports: readonly NamespaceReport[]
  readonly exposure: { readonly applied: Exposure; readonly files: Exposure }
  /** Set if the input shows no running workload, so that `exposure` counts nothing. */
  readonly lacksWorkloads?: true
  /** Set if the input lacks the cluster's objects, so that `exposure.applied` assumes that it has no policy. */
  readonly lacksObjects?: true
  readonly summary: Summary
  /** Those with the topic `optional` do not affect the status. */
  readonly questions: readonly Question[]
  readonly waiting: readonly Waiting[]
  /** Set if the review is for one team. */
  readonly sheet?: TeamSheet
}

export type Summary = {
  /** The URL or the Service of the broker whose record was read. */
  readonly broker?: string
  readonly stopping: StoppingTraffic
  /** The connections that the files allow, and that the cluster blocks until they are applied. */
  readonly stillBlocked: readonly string[]
  /** The open connections that the files allow, and that fail if they reconnect before the files are applied. */
  readonly stillOpen?: readonly string[]
  /** Without the cluster's objects: the connections that the network plugin has recently dropped. */
  readonly dropped?: readonly string[]
  /** Each denial of the user, with what the files do to its connection. */
  readonly denials: readonly CheckedDenial[]
  readonly wide: readonly WideAccess[]
  /** Set if the network plugin leaves a new pod open for a moment, whatever the policies say. */
  readonly openStart?: OpenStart
  readonly baselines: readonly string[]
  readonly patterns: PatternSummary
  /** The cluster-wide policies that enforce guarantees. */
  readonly denyPolicies: readonly DenyPolicySummary[]
  /** The workloads that `policy isolate` has cut off. */
  readonly isolations: readonly Isolation[]
  readonly accepted: readonly AcceptedRisk[]
  /** Set after `--remove unused`. */
  readonly unusedRemoval?: UnusedRemoval
}

export function summarizeReview(review: ClusterReview): Review {
  const { reports, outcome, isCluster, isPartOfRepository, unusedRemoval } = review
  const { assessment } = outcome
  const { today, clusterNeeds, standingOf, origin } = assessment
  const scope = isCluster && !isPartOfRepository ? undefined : new Set(reports.map(({ namespace }) => namespace))
  const closing = reports.filter(
    ({ namespace, isStarted }) => outcome.isUnrecorded || isStarted || assessment.judged.has(namespace),
  )
  const views = closing.map(({ namespace }) => viewOf(assessment, namespace))
  const decisions = [...new Map(views.map(({ input }) => [input.decisionsPath, homeFileOf(input)])).values()]
  const files = measureExposure(assessment, scope)
  const effective = effectiveToday(assessment)
  const stillOpen = [...clusterNeeds.all.values()]
    .filter((need) => failsOnReconnect(assessment, need) && standingOf(need) === 'allowed')
    .map(needTitle)
  const dropped = [...(assessment.context.hasObjects ? [] : clusterNeeds.all.values())]
    .filter((need) => need.facts.some(({ mayBeDenied, lastSeen }) => mayBeDenied && lastSeen >= assessment.since))
    .map(needTitle)
  const openStart = closing.some(({ directions }) => directions.length > 0)
    ? openStartOf(assessment.context)
    : undefined
  return {
    status: statusOfCluster(reports, isCluster),
    isCluster,
    hasFiles: [...assessment.workspace.values()].some(({ isApplied }) => !isApplied),
    clusterFlags: assessment.clusterFlags,
    isSavedRecord: origin?.kind === 'saved',
    reports,
    questions: listQuestions(outcome, shownReportsOf({ reports, isCluster })),
    waiting: listWaiting(assessment, outcome.items),
    ...(assessment.owner !== undefined && { sheet: describeTeam(assessment, assessment.owner) }),
    exposure: {
      applied: effective.policyIndex === assessment.policyIndex ? files : measureExposure(effective, scope),
      files,
    },
    ...(!canMeasureExposure(assessment) && { lacksWorkloads: true }),
    ...(!assessment.context.hasObjects && { lacksObjects: true }),
    summary: {
      ...(origin?.kind === 'broker' && { broker: origin.name }),
      ...(dropped.length > 0 && { dropped }),
      ...(stillOpen.length > 0 && { stillOpen }),
      stopping: findStoppingTraffic(
        assessment,
        (need) =>
          today.verdictOf(need).kind !== 'denied' && isWorseVerdict(today.verdictOf(need), assessment.verdictOf(need)),
      ),
      stillBlocked: [...clusterNeeds.all.values()]
        .filter((need) => standingOf(need) === 'allowed' && blockedOf(today, need) !== undefined)
        .map(needTitle),
      denials: checkDenials(
        assessment,
        assessment.decisions.all.filter((one) => isInScope(one, scope, decisions)),
      ),
      wide: views.flatMap((view) => [
        ...describeWideAccess(view, ({ policy }) => selectsPods(view, policy)),
        ...describeTunnelAccess(view),
      ]),
      ...(openStart && { openStart }),
      baselines: takenBaselines(assessment).map(titleOfBaseline),
      patterns: summarizePatterns(outcome, isCluster ? undefined : reports[0]?.namespace),
      denyPolicies: summarizeDenyPolicies(outcome),
      isolations: listIsolations(today.policyIndex.cluster, assessment.clusterFlags),
      ...(unusedRemoval && { unusedRemoval }),
      accepted: describeAcceptances(
        assessment,
        decisions.flatMap((file) => parseDecisionsOf(file).decisions),
      ),
    },
  }
}

/** Whether a decision names a pod of the reviewed namespaces, or names no connection and is in one of their files. */
function isInScope(
  { id, subject }: Decision,
  scope: ReadonlySet<string> | undefined,
  files: readonly StoredFile[],
): boolean {
  if (scope === undefined) return true
  if (typeof subject === 'string')
    return files.some((file) => parseDecisionsOf(file).decisions.some((one) => one.id === id))
  return [subject.source, subject.target].some((end) => scope.has(end.split('/')[0] ?? ''))
}

const worstFirst = ['not-ready', 'unknown', 'ready'] as const

function statusOfCluster(reports: readonly NamespaceReport[], isCluster: boolean): Review['status'] {
  // Without any namespace, the input is probably wrong.
  if (reports.length === 0) return 'unknown'
  if (reports.some(({ lacksClusterWide }) => lacksClusterWide.length > 0)) return 'not-ready'
  const counted = reports.filter(({ affectsStatus }) => affectsStatus || !isCluster)
  return worstFirst.find((status) => counted.some((report) => report.status === status)) ?? 'not-started'
}
