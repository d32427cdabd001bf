/** Lays out the summary of a review: what was recorded, what will stop, and what stays permissive. */

import { groupBy } from '#base/group-by'
import { compareText, joinWithLimit } from '#base/text'
import { describeOpenStart } from '#diagnosis/context/platform/new-pods'
import type { Period } from '#flows/directory'
import { printCoveredPeriod } from '#policies/coverage/covered-time'
import { dayMicros } from '#policies/record/traffic'
import { rowOfWaiting } from '#policies/review/list-waiting'
import type { Review, Summary } from '#policies/review/summarize-review'
import { isBlocking } from '#wire/review-sections'
import { layOutDenials } from './denial-words'
import { layOutDenyPolicies, layOutIsolations } from './deny-words'
import { maxListedItems } from './headline'
import { type Block, field } from './layout'
import { lacksDefaultDeny, layOutPatternSummary } from './pattern-words'
import { counted, firstLines } from './phrases'
import { exposureTable, wordAccepted, wordBaselines, wordBlocked, wordWaiting, wordWideAccess } from './summary-words'

function comparesFiles({ hasFiles, status, summary }: Review): boolean {
  return hasFiles && (status !== 'not-started' || summary.denyPolicies.length > 0)
}

export function layOutExposure(review: Review): readonly Block[] {
  if (review.lacksWorkloads) return []
  const { applied, files } = review.exposure
  const differs = applied.pairs !== files.pairs || applied.internetClients !== files.internetClients
  const heading = review.summary.stopping.undecided.length === 0 ? 'with these policies' : 'with the rules so far'
  if (review.lacksObjects) return comparesFiles(review) ? [exposureTable([[heading, files]])] : []
  return [exposureTable([['now', applied], ...(comparesFiles(review) && differs ? [[heading, files] as const] : [])])]
}

function wordDropped({ dropped }: Review['summary']): readonly string[] {
  if (dropped === undefined) return []
  return [
    `Policies of the cluster have blocked ${joinWithLimit(dropped, 3)}.`,
    "To read those policies, add the cluster's objects with --context or --from.",
  ]
}

/** Lays out the summary of a review. Without `namesFlags`, the lines are for a reader who has no command line. */
export function layOutSummaryFields(
  review: Review,
  {
    isWide,
    namesFlags,
    command,
  }: { readonly isWide: boolean; readonly namesFlags: boolean; readonly command?: string },
): readonly Block[] {
  const { summary, reports } = review
  const [maxLines, maxNames] = isWide ? [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY] : [4, 4]
  const compares = comparesFiles(review)
  const open =
    review.isCluster && compares
      ? reports
          .filter((one) => !one.isStarted && !one.isClosedByDefault && one.unrendered.length === 0)
          .map(({ namespace }) => namespace)
      : []
  const wayToClose = namesFlags ? `, until you pass ${open.length === 1 ? 'its name' : 'their names'} to --start` : ''
  const wide = [...wordWideAccess(summary.wide, maxNames), ...wordBaselines(summary.baselines)]
  return [
    ...field('Recorded', wordRecord(review)),
    ...field('Blocked', wordStillBlocked(summary, maxLines)),
    ...field('Dropped', wordDropped(summary)),
    ...field('Will stop', compares ? wordStopping(review, maxLines) : []),
    ...layOutDenials(summary.denials, maxLines),
    ...field('Waiting', wordWaits(review, maxLines, namesFlags)),
    ...field('Permissive', [
      ...firstLines(wide, maxLines + 2),
      ...(summary.openStart === undefined ? [] : describeOpenStart(summary.openStart)),
      ...(open.length === 0
        ? []
        : [`${joinWithLimit(open, maxNames)} ${open.length === 1 ? 'stays' : 'stay'} open${wayToClose}`]),
    ]),
    ...field('Accepted', firstLines(wordAccepted(summary.accepted, 2), maxLines)),
    ...layOutPatternSummary(
      namesFlags ? summary.patterns : { ...summary.patterns, repeatable: [] },
      maxLines,
      lacksDefaultDeny(review),
    ),
    ...layOutDenyPolicies(summary.denyPolicies, isWide, command),
    ...layOutIsolations(summary.isolations),
  ]
}

export function wordStillBlocked({ stillBlocked, stillOpen = [] }: Summary, maxLines: number): readonly string[] {
  return [
    ...firstLines(stillBlocked, maxLines).map((title) => `${title}, until the files are applied`),
    ...firstLines(stillOpen, maxLines).map((title) => `${title} when it reconnects, until the files are applied`),
  ]
}

function wordWaits({ waiting }: Review, maxLines: number, namesFlags: boolean): readonly string[] {
  const rows = waiting.map(rowOfWaiting)
  const teams = [...groupBy(rows, ({ owner }) => owner)].map(([owner, own]) => `${owner} (${own.length})`)
  const advice = `--owner NAME -o md prints the sheet to send to ${joinWithLimit(teams, 12)}`
  return [...firstLines(rows.map(wordWaiting), maxLines), ...(namesFlags && rows.length > 0 ? [advice] : [])]
}

export function wordRecord(review: Review): readonly string[] {
  const { broker } = review.summary
  return [...wordPeriod(review), ...(broker === undefined ? [] : [`by the broker ${broker}`])]
}

function wordPeriod({ reports, isCluster }: Review): readonly string[] {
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

export function wordStopping({ summary, reports }: Review, maxLines: number): readonly string[] {
  const { decided, undecided, ended } = summary.stopping
  const isLong = reports.flatMap(({ items }) => items.filter(isBlocking)).length > maxListedItems
  const unread = reports.flatMap(({ namespace, unrendered }) => (unrendered.length > 0 ? namespace : []))
  const titlesOfEnded = ended
    .toSorted((a, b) => compareText(b.lastSeen, a.lastSeen))
    .map(({ client, server }) => `${client} → ${server}`)
  const lines = [
    ...(unread.length === 0 ? [] : [`unknown for ${joinWithLimit(unread, maxLines)}, until every policy is rendered`]),
    // A long review counts its questions, and this number would be a second count of the same connections.
    ...(undecided.length === 0 || isLong ? [] : [`${counted(undecided.length, 'recorded connection')} without a rule`]),
    ...firstLines(wordBlocked(decided, 'blocked by a deny line'), maxLines + 2),
    ...(ended.length === 0
      ? []
      : [
          `${counted(ended.length, 'earlier connection')} that nothing makes any more: ${joinWithLimit(titlesOfEnded, maxLines / 2)}`,
        ]),
  ]
  return lines.length + undecided.length === 0 ? ['no recorded connection'] : lines
}
