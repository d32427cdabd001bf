/** Lays out a review: the verdict, the items, the summary, and what to do next. */

import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { printLength } from '#flows/recorded-period'
import { coveredPart } from '#policies/coverage/covered-time'
import type { ApplyPlan } from '#policies/review/apply-plan'
import type { NamespaceReport } from '#policies/review/report-namespace'
import { shownReportsOf } from '#policies/review/review-cluster'
import type { Review } from '#policies/review/summarize-review'
import { isBlocking, sectionHeadings } from '#wire/review-sections'
import { layOutApplyPlan } from './apply-words'
import { isOnTrial, maxListedItems, wordHeadline } from './headline'
import type { AnyItem } from './item-words'
import { isClosedCluster, isStandingFinding, layOutDailySummary } from './lay-out-daily'
import { type ItemOptions, isBrokenNow, layOutItems, type PlacedItem, sortItems } from './lay-out-items'
import { layOutMovingServers, layOutQuestions } from './lay-out-questions'
import type { ReportFacts } from './lay-out-report'
import { layOutSheet } from './lay-out-sheet'
import { layOutExposure, layOutSummaryFields } from './lay-out-summary'
import { type Block, countLines, field, gap } from './layout'
import { layOutLikeAdvice } from './like-words'
import { isNewTraffic, layOutNewTraffic } from './new-traffic-words'
import { type Commands, layOutNextStep } from './next-step'
import { layOutTrialWarning } from './pattern-words'
import { printCount } from './phrases'
import { verdictBlock, wordFinding, wordWritten } from './summary-words'
import { layOutTrials } from './trial-words'
import { layOutUnusedRemoval } from './unused-words'

export type ReviewLayout = ItemOptions &
  Commands & {
    readonly written: readonly string[]
    readonly deleted: readonly string[]
    /** Set for a terminal, which gets only the first questions of a long review. */
    readonly isBrief?: boolean
    /** The hosts of the charts and bases that `--download` would read. */
    readonly unreadHosts?: readonly string[]
    /** The releases, charts and kustomizations of the directory that were not read in full. */
    readonly unreadSources?: readonly string[] | undefined
    /** Set if this command has made decisions. */
    readonly hasDecided?: boolean
    /** Set for Markdown. */
    readonly report?: ReportFacts | undefined
    /** Absent without files. */
    readonly apply?: ApplyPlan | undefined
    /** Records the same scope again, and reviews the same directory. */
    readonly recordCommand?: string | undefined
    /** Replaces the next decision if nothing was recorded. */
    readonly recordingAdvice?: string | undefined
    /** Set if a template that was not read has policies. */
    readonly hasUnreadPolicies?: boolean
    /** The directories that `--like` could name, if it was not given. */
    readonly closedSiblings?: readonly string[] | undefined
  }

/** With more lines than this before the summary, the verdict is repeated there. */
const maxLinesBeforeSummary = 16

export function layOutReview(review: Review, layout: ReviewLayout): readonly Block[] {
  if (review.sheet !== undefined) return layOutSheet(review, review.sheet, layout)
  const placed = listedItems(review)
  const items = placed.map(({ item }) => item)
  const verdict = verdictBlock(review.status, wordHeadline(review, items))
  const isDaily = layout.isBrief === true && !layout.hasDecided && isClosedCluster(review)
  const brief = layout.isBrief ? layOutBriefly(review, placed, { ...layout, isDaily }) : undefined
  const details = [
    ...field('Wrote', wordWritten(layout.written)),
    ...field('Deleted', layout.deleted),
    ...layOutUnusedRemoval(review.summary.unusedRemoval),
    ...(review.isCluster && (layout.isWide || !review.hasFiles) ? [namespaceTable(review.reports, layout.isWide)] : []),
    ...(brief?.blocks ?? layOutItems(placed, layout)),
    gap,
    ...(isDaily ? [] : layOutOptional(brief?.counted ?? [])),
    gap,
    ...layOutFindings(isDaily ? withoutStandingFindings(review) : review, layout.isWide),
  ]
  const trials = new Map(review.reports.flatMap((report) => report.trials).map((trial) => [trial.id, trial]))
  return [
    verdict,
    ...details,
    gap,
    ...(countLines(details) > maxLinesBeforeSummary ? [verdict] : []),
    ...(isDaily
      ? layOutDailySummary(review, brief?.counted ?? [], countStandingWarnings(review))
      : [...layOutExposure(review), gap, ...layOutSummaryFields(review, { isWide: layout.isWide, namesFlags: true })]),
    gap,
    ...(layout.recordingAdvice
      ? field('Next', [layout.recordingAdvice])
      : layOutNextStep(layout.isBrief ? items.filter((item) => !isNewTraffic(item)) : items, layout)),
    ...(items.some(isOpenConnection) ? layOutLikeAdvice(layout.closedSiblings ?? []) : []),
    ...(review.status === 'not-started' && !layout.recordingAdvice
      ? field('Next', ['To close a namespace, review a directory with --start NAMESPACE or --start all.'])
      : []),
    ...(layout.apply === undefined ? [] : layOutApplyPlan(layout.apply, review.isSavedRecord)),
    ...layOutSecondRecord(review, layout),
    ...(layout.report === undefined ? layOutVerification(review) : []),
    ...layOutTrialWarning(review.summary, review.isSavedRecord ? [] : (layout.apply?.watch ?? [])),
    ...layOutTrials([...trials.values()], review.clusterFlags, layout.apply?.endRunningTrials),
  ]
}

/** A warning that explains an unknown status is not standing. */
function withoutStandingFindings(review: Review): Review {
  const reports = review.reports.map((report) =>
    report.status === 'unknown'
      ? report
      : { ...report, findings: report.findings.filter((finding) => !isStandingFinding(finding)) },
  )
  return { ...review, reports }
}

function countStandingWarnings(review: Review): number {
  const [all = 0, shown = 0] = [review, withoutStandingFindings(review)].map((one) => layOutFindings(one, false).length)
  return Math.max(all - shown, 0)
}

/** After `portolan record`, only another recording shows what the applied policies block. */
function layOutSecondRecord(
  { isSavedRecord, status, clusterFlags }: Review,
  { apply, recordCommand }: ReviewLayout,
): readonly Block[] {
  if (!isSavedRecord || status !== 'ready' || !apply?.due.length || recordCommand === undefined) return []
  const intro = 'Record again while the applications run. That lists each call that the policies block:'
  return [{ kind: 'commands', label: 'Then', intro, commands: [recordCommand] }, verificationBlock(clusterFlags)]
}

function verificationBlock(clusterFlags: string): Block {
  const intro = 'Test each node with real packets:'
  return { kind: 'commands', label: 'Verify', intro, commands: [`portolan policy verify${clusterFlags}`] }
}

/** Once the cluster has the policies, only packets can show that each node enforces them. */
function layOutVerification({ status, reports, clusterFlags }: Review): readonly Block[] {
  const isApplied =
    reports.some(({ enforced }) => enforced.length > 0) &&
    reports.every(({ affectsStatus, unapplied }) => !affectsStatus || !unapplied?.length)
  return status === 'ready' && isApplied ? [verificationBlock(clusterFlags)] : []
}

function isOpenConnection({ kind, section }: PlacedItem['item']): boolean {
  return kind === 'denied' && section !== 'usual'
}

const firstQuestions = 3

type BriefItems = {
  readonly blocks: readonly Block[]
  /** The optional items that the blocks leave out. */
  readonly counted: readonly AnyItem[]
}

/**
 * Lays out the items, or only the first questions of a long review. New traffic always follows what is broken.
 * A failing review only counts its optional items. So does the daily one, and one after a decision, if there are many.
 */
function layOutBriefly(
  review: Review,
  all: readonly PlacedItem[],
  layout: ReviewLayout & { readonly isDaily: boolean },
): BriefItems {
  const questions = review.questions.filter(({ topic }) => topic !== 'optional' && topic !== 'new-traffic')
  const placed = all.filter(({ item }) => !isNewTraffic(item))
  const news = layOutNewTraffic(itemsIn(all), layout.command)
  const withNews = (some: readonly PlacedItem[]): readonly Block[] => {
    const [broken, others] = [true, false].map((is) => some.filter(({ item }) => isBrokenNow(item) === is))
    return [...layOutItems(broken ?? [], layout), ...news, ...layOutItems(others ?? [], layout)]
  }
  // The answers of another cluster are one table, which a list of items would take apart.
  const likeAt = questions.findIndex(({ topic }) => topic === 'like')
  const isOptional = ({ item }: PlacedItem): boolean =>
    !isBlocking(item) &&
    (item.section !== 'baseline' || layout.isDaily) &&
    !(likeAt >= 0 && item.section === 'elsewhere')
  const [optional, required] = [placed.filter(isOptional), placed.filter((one) => !isOptional(one))]
  const unusual = required.filter(({ item }) => item.section !== 'usual').length
  const failsAsUnused = review.reports.some((report) => report.failsAsUnused)
  const failsWithoutOptional =
    review.status === 'not-ready' && required.some(({ item }) => isBlocking(item)) && !failsAsUnused
  const listsOptional =
    likeAt < 0 &&
    !failsWithoutOptional &&
    (!layout.isDaily || failsAsUnused) &&
    unusual + optional.length <= maxListedItems &&
    (!layout.hasDecided || optional.length <= firstQuestions)
  // With --fail-on unused, they are the cause of the verdict.
  if (listsOptional || (required.length === 0 && failsAsUnused)) return { blocks: withNews(placed), counted: [] }
  const blocks =
    unusual > maxListedItems || likeAt >= 0
      ? [...news, ...layOutQuestions(questions, likeAt + 1 + firstQuestions)]
      : [...withNews(required), ...layOutMovingServers(questions)]
  return { blocks, counted: itemsIn(optional) }
}

function itemsIn(placed: readonly PlacedItem[]): readonly AnyItem[] {
  return placed.map(({ item }) => item)
}

function layOutOptional(items: readonly AnyItem[]): readonly Block[] {
  const counts = [...groupBy(items, ({ section }) => section)].map(
    ([section, own]) => `${sectionHeadings[section]}: ${printCount(own.length)}`,
  )
  return field(
    'Optional',
    counts.length === 0 ? [] : [...counts, 'These do not affect the verdict. -o wide lists them.'],
  )
}

/** The items that the user is asked about, the most urgent first. */
export function listedItems(review: Review): readonly PlacedItem[] {
  return sortItems(shownReportsOf(review).flatMap(({ items, period }) => items.map((item) => ({ item, period }))))
}

/** An item or the summary states these too. */
const repeatedFindings: ReadonlySet<string> = new Set([
  'review.default-deny-assumed',
  'review.denied-elsewhere',
  'review.open-accepted',
  'review.still-blocked',
])

/** Each warning once, with its namespaces unless it concerns all of them. */
export function layOutFindings(review: Review, isWide: boolean): readonly Block[] {
  const reports = shownReportsOf(review)
  const isShown = ({ code }: Finding): boolean =>
    !repeatedFindings.has(code) || (isWide && code === 'review.open-accepted')
  const all = reports.flatMap(({ namespace, findings }) =>
    findings.filter(isShown).map((finding) => ({ namespace, lines: wordFinding(finding) })),
  )
  const mayBeDecided =
    !review.hasFiles &&
    review.summary.denials.length + review.summary.patterns.guarantees.length === 0 &&
    reports.some(({ items }) => items.some(({ section }) => section === 'blocked'))
  const lacksObjects = reports.some(({ failsAsUnapplied, unapplied }) => failsAsUnapplied && unapplied === null)
  return [
    ...[...groupBy(all, ({ lines }) => lines.join('\n')).values()].flatMap((same) => {
      const [message = '', ...hints] = same[0].lines
      const namespaces = joinWithLimit(
        same.map(({ namespace }) => namespace),
        3,
      )
      return field('Warning', [same.length >= reports.length ? message : `${namespaces}: ${message}`, ...hints])
    }),
    ...field('Warning', wordUnreadOfOpenNamespaces(review)),
    ...field(
      'Note',
      mayBeDecided ? ['without a directory, the review does not know what you have blocked or guaranteed'] : [],
    ),
    ...field('Warning', lacksObjects ? ['the input does not show the applied policies, so add --context'] : []),
  ]
}

/** A namespace that is not started has no warnings of its own, although a source that was not read can close it. */
function wordUnreadOfOpenNamespaces(review: Review): readonly string[] {
  const shown = new Set(shownReportsOf(review).flatMap(({ unread }) => unread))
  const names = [...new Set(review.reports.flatMap(({ unread }) => unread))].filter((name) => !shown.has(name))
  if (names.length === 0) return []
  return [
    `not read in the namespaces that are not started, so a new policy there is not checked: ${joinWithLimit(names, 5)}`,
  ]
}

/** Returns the table of namespaces. Those with equal rows share one, unless the table `isWhole`. */
function namespaceTable(reports: readonly NamespaceReport[], isWhole: boolean): Block {
  const rows = [...groupBy(reports, (report) => (isWhole ? report : cellsOf(report).join('\n'))).values()].map(
    (same) => [
      joinWithLimit(
        same.map(({ namespace }) => namespace),
        3,
      ),
      ...cellsOf(same[0]),
    ],
  )
  return { kind: 'table', columns: ['NAMESPACE', 'STATUS', 'DIRECTIONS', 'ITEMS', 'RECORDED', 'ENFORCED'], rows }
}

function cellsOf(report: NamespaceReport): readonly string[] {
  const { isStarted, affectsStatus, period, status, directions, items, covered, sharedItems, enforced } = report
  return [
    affectsStatus ? status.replace('-', ' ').toUpperCase() : 'not started',
    (isStarted && directions.join()) || '-',
    String(items.filter(isBlocking).length + sharedItems.length),
    period === null ? 'no flows' : printLength(coveredPart(period, covered)),
    enforced.join() || (isOnTrial(report) ? 'on trial' : 'no'),
  ]
}
