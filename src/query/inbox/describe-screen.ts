/** A review as the browser shows it. Every sentence is finished here, and the page computes no verdict. */

import type { Finding } from '#base/finding'
import { compareText } from '#base/text'
import type { Direction } from '#network/policy/rules/policy-rule'
import { presentOwnersOf } from '#policies/reach/population'
import type { ApplyPlan } from '#policies/review/apply-plan'
import type { GuaranteeSummary } from '#policies/review/pattern-summary'
import type { Review } from '#policies/review/summarize-review'
import { layOutApplyPlan } from '#policies/words/apply-words'
import { layOutIsolations } from '#policies/words/deny-words'
import { wordHeadline } from '#policies/words/headline'
import { layOutFindings, listedItems } from '#policies/words/lay-out-review'
import { layOutSummaryFields } from '#policies/words/lay-out-summary'
import { type Block, field } from '#policies/words/layout'
import { lacksDefaultDeny, layOutTrialWarning, wordGuarantees } from '#policies/words/pattern-words'
import { verdicts, wordFinding } from '#policies/words/summary-words'
import { layOutTrials } from '#policies/words/trial-words'
import { listWorkloadChoices, type WorkloadChoice } from './access/find-workload'
import { withoutAnswered } from './applied-answers'
import { type InboxCard, listCards } from './list-cards'
import { type InboxQuestion, listQuestions } from './list-questions'
import { listStages, type NamespaceRow } from './list-stages'
import { listTeams, type WaitingTeam } from './list-teams'
import { onlyDirectionOf, type Proven, printScope, type SessionDecision } from './prove-session'
import { type Replay, replayBlocked } from './replay-blocked'
import { withPageHints } from './with-page-hints'

export type ReviewScreen = Pick<Review, 'status' | 'exposure' | 'lacksWorkloads' | 'hasFiles' | 'isCluster'> & {
  readonly verdict: string
  readonly headline: string
  /** The namespaces that the review closes beside those that are started, or `all`. */
  readonly start: readonly string[]
  /** Set if only this direction of some namespace is closed. */
  readonly direction: Direction | null
  readonly namespaces: readonly NamespaceRow[]
  readonly questions: readonly InboxQuestion[]
  readonly cards: readonly InboxCard[]
  readonly waiting: readonly WaitingTeam[]
  readonly waitingCount: number
  /** Whether the exposure with the files is still lower than it will be, because some connections lack a decision. */
  readonly isExposureOpen: boolean
  readonly summary: readonly Block[]
  readonly warnings: readonly Block[]
  readonly apply: readonly Block[]
  readonly isolations: readonly Block[]
  readonly guarantees: readonly Guarantee[]
  readonly replay: Replay
  /** Each is `NAMESPACE/KIND/NAME`. */
  readonly workloads: readonly string[]
  /** The same workloads with their short names and ports. */
  readonly workloadChoices: readonly WorkloadChoice[]
  /** Whether the access files allow any connection beside cluster DNS. */
  readonly hasAccessLines: boolean
  /** The `sawLines` of a decision that is made on this screen. */
  readonly linesDigest: string
  /** Whether the review assumes a default deny that the files do not have yet. */
  readonly assumesDefaultDeny: boolean
  readonly changedFiles: number
}

type Guarantee = Pick<GuaranteeSummary, 'pattern' | 'reason' | 'state'> & {
  /** `will-hold` depends on a default deny that the files do not have yet, or on policies that were not tested in the cluster. */
  readonly status: GuaranteeSummary['status'] | 'will-hold'
  readonly text: string
}

export type ScreenSetting = {
  readonly listsUsual: boolean
  /** Repeats the review, without its scope and its decisions. */
  readonly command: string
  /** Absent without files. */
  readonly plan: ApplyPlan | undefined
  readonly changedFiles: number
  /** The answers that the review does not include, because it has no files. */
  readonly unproven: readonly SessionDecision[]
  /** The problems of the input. */
  readonly findings: readonly Finding[]
}

export function describeScreen(proven: Proven, review: Review, setting: ScreenSetting): ReviewScreen {
  const { status, exposure, hasFiles, isCluster, summary, reports } = review
  const { plan, findings, changedFiles, unproven } = setting
  const unanswered = unproven.length === 0 ? review : withoutAnswered(review, unproven)
  const { assessment } = proven.review.outcome
  const command = setting.command + printScope(proven.scope)
  const trials = new Map(reports.flatMap((report) => report.trials).map((trial) => [trial.id, trial]))
  const items = listedItems(review).map(({ item }) => item)
  return {
    status,
    exposure,
    ...(review.lacksWorkloads && { lacksWorkloads: true }),
    hasFiles,
    isCluster,
    verdict: verdicts[status].verdict,
    headline: wordHeadline(review, items, 'questions').join(' '),
    start: proven.scope.start ?? [],
    direction: onlyDirectionOf(proven.review) ?? null,
    namespaces: listStages(proven.review).toSorted((a, b) => compareText(a.name, b.name)),
    questions: listQuestions(proven.review, review, setting.listsUsual),
    cards: listCards(proven.review, unanswered, { listsUsual: setting.listsUsual, command }),
    waiting: listTeams(proven.review, unanswered, setting.command),
    waitingCount: unanswered.waiting.length,
    isExposureOpen: hasFiles && items.some(({ kind }) => kind === 'denied'),
    summary: layOutSummaryFields(review, { isWide: true, namesFlags: false, command }),
    warnings: [
      ...findings.flatMap((one) => field('Input', wordFinding(one))),
      ...layOutFindings({ ...review, reports: reports.map(withPageHints) }, false),
    ],
    apply: [
      ...(plan === undefined ? [] : layOutApplyPlan(plan, review.isSavedRecord)),
      ...layOutTrialWarning(summary, review.isSavedRecord ? [] : (plan?.watch ?? [])),
      ...layOutTrials([...trials.values()], review.clusterFlags, plan?.endRunningTrials),
    ],
    isolations: layOutIsolations(summary.isolations),
    guarantees: wordGuarantees(review).map(
      ({ guarantee: { pattern, status, state, reason, isTestedInCluster }, text }) => ({
        pattern,
        status: status === 'holds' && (!isTestedInCluster || lacksDefaultDeny(review)) ? 'will-hold' : status,
        state,
        reason,
        text: `It ${text}.`,
      }),
    ),
    replay: replayBlocked(assessment),
    workloads: presentOwnersOf(assessment.inventory)
      .map(({ key }) => key)
      .sort(compareText),
    workloadChoices: listWorkloadChoices(assessment),
    hasAccessLines: assessment.decisions.access.lines.some(({ verb, by }) => verb !== 'deny' && by !== 'platform'),
    linesDigest: proven.givenLines.digest,
    assumesDefaultDeny: proven.review.outcome.assumed.size > 0,
    changedFiles,
  }
}
