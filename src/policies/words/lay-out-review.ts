/** Lays out a review: the verdict, the items, the summary, and what to do next. */

import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { compareText, joinWithLimit } from '#base/text'
import type { Period } from '#flows/directory'
import { printLength } from '#flows/recorded-period'
import { coveredPart, printCoveredPeriod } from '#policies/coverage/covered-time'
import { closedCluster } from '#policies/decisions/closed-cluster'
import { dayMicros } from '#policies/record/traffic'
import type { ApplyPlan } from '#policies/review/apply-plan'
import type { Audit } from '#policies/review/audit-review'
import { rowOfWaiting } from '#policies/review/list-waiting'
import type { NamespaceReport } from '#policies/review/report-namespace'
import { shownReportsOf } from '#policies/review/review-cluster'
import type { Review } from '#policies/review/summarize-review'
import { isBlocking, sectionHeadings } from '#wire/review-sections'
import { layOutApplyPlan } from './apply-words'
import { denialResults, layOutDenials } from './denial-words'
import { layOutDenyPolicies, layOutIsolations } from './deny-words'
import { isOnTrial, maxListedItems, wordHeadline } from './headline'
import { type ItemOptions, layOutItems, type PlacedItem, sortItems } from './lay-out-items'
import { layOutMovingServers, layOutQuestions } from './lay-out-questions'
import {
  layOutAccess,
  layOutAttempts,
  layOutGuaranteeEvidence,
  layOutLimits,
  layOutReportHead,
  type ReportFacts,
} from './lay-out-report'
import { layOutSheet } from './lay-out-sheet'
import { type Block, countLines, field, gap } from './layout'
import { layOutLikeAdvice } from './like-words'
import { type Commands, layOutNextStep } from './next-step'
import { lacksDefaultDeny, layOutPatternSummary, layOutTrialWarning } from './pattern-words'
import { counted, firstLines, printCount } from './phrases'
import {
  exposureTable,
  verdictBlock,
  withReason,
  wordAccepted,
  wordBaselines,
  wordBlocked,
  wordFinding,
  wordWaiting,
  wordWideAccess,
  wordWritten,
} from './summary-words'
import { layOutTrials } from './trial-words'

export type ReviewLayout = ItemOptions &
  Commands & {
    readonly written: readonly string[]
    readonly deleted: readonly string[]
    /** Set for a terminal, which gets only the first questions of a long review. */
    readonly isBrief?: boolean
    /** The hosts of the charts and bases that `--download` would read. */
    readonly unreadHosts?: readonly string[]
    /** Set if this command has made decisions. */
    readonly hasDecided?: boolean
    /** These two are set for the report in Markdown. */
    readonly audit?: Audit | undefined
    readonly report?: ReportFacts | undefined
    /** Absent without files. */
    readonly apply?: ApplyPlan | undefined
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
  const details = [
    ...field('Wrote', wordWritten(layout.written)),
    ...field('Deleted', layout.deleted),
    ...(review.isCluster && (layout.isWide || !review.hasFiles) ? [namespaceTable(review.reports, layout.isWide)] : []),
    ...(layout.isBrief ? layOutBriefly(review, placed, layout) : layOutItems(placed, layout)),
    gap,
    ...layOutFindings(review, layout.isWide),
  ]
  const trials = new Map(review.reports.flatMap((report) => report.trials).map((trial) => [trial.id, trial]))
  return [
    verdict,
    ...(layout.report ? layOutReportHead(review, layout.report) : []),
    ...(layout.audit ? layOutGuaranteeEvidence(review, layout.audit) : []),
    ...details,
    gap,
    ...(countLines(details) > maxLinesBeforeSummary ? [verdict] : []),
    layOutExposure(review),
    gap,
    ...layOutSummaryFields(review, { isWide: layout.isWide, namesFlags: true }),
    gap,
    ...(layout.recordingAdvice ? field('Next', [layout.recordingAdvice]) : layOutNextStep(items, layout)),
    ...(items.some(isOpenConnection) ? layOutLikeAdvice(layout.closedSiblings ?? []) : []),
    ...(review.status === 'not-started' && !layout.recordingAdvice
      ? field('Next', ['To close a namespace, review a directory with --start NAMESPACE or --start all.'])
      : []),
    ...(layout.apply === undefined ? [] : layOutApplyPlan(layout.apply)),
    ...layOutTrialWarning(review.summary, layout.apply?.watch ?? []),
    ...layOutTrials([...trials.values()]),
    ...(layout.audit ? layOutAudit(review, layout.audit) : []),
  ]
}

function isOpenConnection({ kind, section }: PlacedItem['item']): boolean {
  return kind === 'denied' && section !== 'usual'
}

const firstQuestions = 3

/**
 * Lays out the items, or only the first questions of a long review.
 * A failing review only counts its optional items. So does one after a decision, if there are many, because the user has seen them.
 */
function layOutBriefly(review: Review, placed: readonly PlacedItem[], layout: ReviewLayout): readonly Block[] {
  const questions = review.questions.filter(({ topic }) => topic !== 'optional')
  // The answers of another cluster are one table, which a list of items would take apart.
  const likeAt = questions.findIndex(({ topic }) => topic === 'like')
  const isOptional = ({ item }: PlacedItem): boolean =>
    !isBlocking(item) && item.section !== 'baseline' && !(likeAt >= 0 && item.section === 'elsewhere')
  const [optional, required] = [placed.filter(isOptional), placed.filter((one) => !isOptional(one))]
  const unusual = required.filter(({ item }) => item.section !== 'usual').length
  const failsWithoutOptional =
    review.status === 'not-ready' &&
    required.some(({ item }) => isBlocking(item)) &&
    !review.reports.some(({ failsAsUnused }) => failsAsUnused)
  const listsOptional =
    likeAt < 0 &&
    !failsWithoutOptional &&
    unusual + optional.length <= maxListedItems &&
    (!layout.hasDecided || optional.length <= firstQuestions)
  // With --fail-on unused, they are the cause of the verdict.
  if (listsOptional || (required.length === 0 && review.status === 'not-ready')) return layOutItems(placed, layout)
  const counts = [...groupBy(optional, ({ item }) => item.section)].map(
    ([section, own]) => `${sectionHeadings[section]}: ${printCount(own.length)}`,
  )
  return [
    ...(unusual > maxListedItems || likeAt >= 0
      ? layOutQuestions(questions, likeAt + 1 + firstQuestions)
      : [...layOutItems(required, layout), ...layOutMovingServers(questions)]),
    gap,
    ...field(
      'Optional',
      counts.length === 0 ? [] : [...counts, 'These do not affect the verdict. -o wide lists them.'],
    ),
  ]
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

function comparesFiles({ hasFiles, status, summary }: Review): boolean {
  return hasFiles && (status !== 'not-started' || summary.denyPolicies.length > 0)
}

export function layOutExposure(review: Review): Block {
  const { applied, files } = review.exposure
  const differs = applied.pairs !== files.pairs || applied.internetClients !== files.internetClients
  const heading = review.summary.stopping.undecided.length === 0 ? 'with these policies' : 'with the rules so far'
  return exposureTable([['now', applied], ...(comparesFiles(review) && differs ? [[heading, files] as const] : [])])
}

/** Lays out the summary of a review. Without `namesFlags`, the lines are for a reader who has no command line. */
export function layOutSummaryFields(
  review: Review,
  { isWide, namesFlags }: { readonly isWide: boolean; readonly namesFlags: boolean },
): readonly Block[] {
  const { summary, reports } = review
  const [maxLines, maxNames] = isWide ? [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY] : [4, 4]
  const compares = comparesFiles(review)
  const open =
    review.isCluster && compares
      ? reports.filter((one) => !one.isStarted && one.unrendered.length === 0).map(({ namespace }) => namespace)
      : []
  const wayToClose = namesFlags ? `, until you pass ${open.length === 1 ? 'its name' : 'their names'} to --start` : ''
  const wide = [...wordWideAccess(summary.wide, maxNames), ...wordBaselines(summary.baselines)]
  return [
    ...field('Recorded', wordRecord(review)),
    ...field(
      'Blocked',
      firstLines(summary.stillBlocked, maxLines).map((title) => `${title}, until the files are applied`),
    ),
    ...field('Will stop', compares ? wordStopping(review, maxLines) : []),
    ...layOutDenials(summary.denials, maxLines),
    ...field('Waiting', wordWaits(review, maxLines, namesFlags)),
    ...field('Still wide', [
      ...firstLines(wide, maxLines + 2),
      ...(open.length === 0
        ? []
        : [`${joinWithLimit(open, maxNames)} ${open.length === 1 ? 'stays' : 'stay'} open${wayToClose}`]),
    ]),
    ...field('Accepted', firstLines(wordAccepted(summary.accepted, 2), maxLines)),
    ...layOutPatternSummary(summary.patterns, maxLines, lacksDefaultDeny(review)),
    ...layOutDenyPolicies(summary.denyPolicies, isWide),
    ...layOutIsolations(summary.isolations),
  ]
}

function wordWaits({ waiting }: Review, maxLines: number, namesFlags: boolean): readonly string[] {
  const rows = waiting.map(rowOfWaiting)
  const teams = [...groupBy(rows, ({ owner }) => owner)].map(([owner, own]) => `${owner} (${own.length})`)
  const advice = `--owner NAME -o md prints the sheet to send to ${joinWithLimit(teams, 12)}`
  return [...firstLines(rows.map(wordWaiting), maxLines), ...(namesFlags && rows.length > 0 ? [advice] : [])]
}

function wordRecord({ reports, isCluster }: Review): readonly string[] {
  const recorded = reports.flatMap(({ period, covered }) => (period === null ? [] : { period, covered }))
  const [first] = recorded
  if (first === undefined) return ['no flows']
  if (!isCluster) return [printCoveredPeriod(first.period, first.covered) + wordCalendarDays(first.period)]
  const from = Math.min(...recorded.map(({ period }) => period.from))
  const until = Math.max(...recorded.map(({ period }) => period.until))
  return [
    printCoveredPeriod({ from, until }, recorded.find(({ covered }) => covered)?.covered) +
      wordCalendarDays({ from, until }),
  ]
}

/** Returns the number of dates in a record of several days. Questions count those, and there are more of them than whole days. */
function wordCalendarDays({ from, until }: Period): string {
  if (until - from < 2 * dayMicros) return ''
  return `, over ${Math.floor(until / dayMicros) - Math.floor(from / dayMicros) + 1} calendar days`
}

function wordStopping({ summary, reports }: Review, maxLines: number): readonly string[] {
  const { decided, undecided, ended } = summary.stopping
  const unread = reports.flatMap(({ namespace, unrendered }) => (unrendered.length > 0 ? namespace : []))
  const titlesOfEnded = ended
    .toSorted((a, b) => compareText(b.lastSeen, a.lastSeen))
    .map(({ client, server }) => `${client} → ${server}`)
  const lines = [
    ...(unread.length === 0 ? [] : [`unknown for ${joinWithLimit(unread, maxLines)}, until every policy is rendered`]),
    ...(undecided.length === 0
      ? []
      : [`${counted(undecided.length, 'recorded connection')} that you have not decided yet`]),
    ...firstLines(wordBlocked(decided, 'blocked by you'), maxLines + 2),
    ...(ended.length === 0
      ? []
      : [
          `${counted(ended.length, 'earlier connection')} that nothing makes any more: ${joinWithLimit(titlesOfEnded, maxLines / 2)}`,
        ]),
  ]
  return lines.length === 0 ? ['no recorded connection'] : lines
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

/** Lays out the tables of attempts, of decisions and of access. */
function layOutAudit(review: Review, audit: Audit): readonly Block[] {
  const reports = shownReportsOf(review)
  const table = (text: string, columns: readonly string[], all: readonly (readonly string[])[]): readonly Block[] => {
    const rows = [...new Map(all.map((row) => [row.join('\n'), row])).values()]
    return rows.length === 0
      ? []
      : [
          { kind: 'heading', text },
          { kind: 'table', columns, rows, isOptional: true },
        ]
  }
  const acceptedRisks = reports
    .flatMap(({ decisions }) => decisions)
    .filter(({ verb, title }) => verb === 'accept' && title !== closedCluster.subject)
    .map(({ title, reason }) => [withReason(title, reason)])
  const denied = (isBlocked: boolean): readonly (readonly string[])[] =>
    review.summary.denials
      .filter(({ result }) => (result === 'fails') === isBlocked)
      .map(({ title, reason, result, enforcement }) => [
        withReason(title, reason),
        enforcement?.answer === 'no' ? 'Gets through, because nothing enforces them' : denialResults[result],
      ])
  return [
    ...layOutAttempts(audit),
    ...table('Denied, but not shown to fail', ['Connection', 'With these policies'], denied(false)),
    ...table('Blocked on purpose', ['Connection', 'With these policies'], denied(true)),
    ...table(
      'Waiting for an owner',
      ['Connection', 'Owner', 'Asked on', 'Due on'],
      review.waiting.map(rowOfWaiting).map(({ title, owner, since, dueOn }) => [title, owner, since, dueOn]),
    ),
    ...table('Accepted risks', ['Item'], acceptedRisks),
    ...layOutLimits(review),
    ...layOutAccess(audit),
  ]
}
