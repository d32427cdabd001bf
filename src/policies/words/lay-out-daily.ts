/** Lays out the summary of a closed cluster in which nothing was decided: what has changed, and one line for the rest. */

import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { rowOfWaiting } from '#policies/review/list-waiting'
import type { Review } from '#policies/review/summarize-review'
import type { ReviewSection } from '#wire/review-sections'
import { layOutDenials } from './denial-words'
import { layOutDenyPolicies, layOutIsolations } from './deny-words'
import type { AnyItem } from './item-words'
import { wordRecord, wordStillBlocked, wordStopping } from './lay-out-summary'
import { type Block, field } from './layout'
import { wordGuarantees } from './pattern-words'
import { counted, firstLines } from './phrases'
import { wordWaiting } from './summary-words'

/** True if the cluster has the default deny of every namespace that the files close. */
export function isClosedCluster({ hasFiles, reports }: Review): boolean {
  const started = reports.filter(({ isStarted }) => isStarted)
  return hasFiles && started.length > 0 && started.every(({ enforced }) => enforced.length > 0)
}

/** These describe the files or the kind of record, so they are the same every day. */
const standingFindings: ReadonlySet<string> = new Set([
  'review.address-will-change',
  'review.deleted-client',
  'review.names-missing',
  'review.not-read',
  'review.owner-label-unused',
  'review.plugin-behavior',
  'review.weak-evidence',
])

export function isStandingFinding({ code }: Finding): boolean {
  return standingFindings.has(code)
}

const maxLines = 4
/** A wait is news again when this many days are left. */
const dueSoonDays = 7

/** `optional` are the items that the review leaves out, and `warnings` counts the standing ones. */
export function layOutDailySummary(review: Review, optional: readonly AnyItem[], warnings: number): readonly Block[] {
  const { stopping } = review.summary
  const stops = stopping.decided.length + stopping.undecided.length > 0
  return [
    ...field('Recorded', wordRecord(review)),
    ...field('Blocked', wordStillBlocked(review.summary, maxLines)),
    ...field('Will stop', stops ? wordStopping(review, maxLines) : []),
    ...layOutDailyNews(review),
    ...layOutStanding(review, optional, warnings),
  ]
}

/** Lays out the parts of the summary that call for an action. */
function layOutDailyNews(review: Review): readonly Block[] {
  const { denials, denyPolicies, isolations } = review.summary
  const dueSoon = review.waiting.map(rowOfWaiting).filter(({ daysLeft }) => daysLeft >= 0 && daysLeft <= dueSoonDays)
  const weakened = wordGuarantees(review).filter(
    ({ guarantee: { status, state, isBypassed } }) => status !== 'holds' || state === 'refuted' || isBypassed,
  )
  return [
    ...layOutDenials(
      denials.filter(({ result, stillTrying }) => result === 'passes' || stillTrying !== undefined),
      maxLines,
    ),
    ...field('Waiting', firstLines(dueSoon.map(wordWaiting), maxLines)),
    ...field(
      'Guarantee',
      firstLines(
        weakened.map(({ guarantee, text }) => `never ${guarantee.pattern} ${text}`),
        maxLines,
      ),
    ),
    ...layOutDenyPolicies(
      denyPolicies.filter((one) => one.match !== 'current' || one.isApplied === false || one.deniedHostPods),
      false,
    ),
    ...layOutIsolations(isolations),
  ]
}

const optionalNouns: Partial<Record<ReviewSection, readonly [string, string]>> = {
  unused: ['unused rule', 'unused rules'],
  unmatched: ['pattern that matches nothing', 'patterns that match nothing'],
  fragile: ['rule that may break later', 'rules that may break later'],
}

/** Counts the lists that `-o wide` has. */
function layOutStanding(review: Review, optional: readonly AnyItem[], warnings: number): readonly Block[] {
  const { wide, baselines, accepted, patterns } = review.summary
  const ofItems = [...groupBy(optional, ({ section }) => optionalNouns[section])].map(
    ([nouns = ['optional item', 'optional items'] as const, own]) => [own.length, ...nouns] as const,
  )
  const counts = [
    [patterns.guarantees.length, 'guarantee'],
    [wide.length + baselines.length, 'permissive rule'],
    [review.waiting.length, 'waiting connection'],
    [accepted.reduce((sum, { subjects }) => sum + subjects.length, 0), 'accepted risk'],
    ...ofItems,
    [warnings, 'warning'],
  ] as const
  const parts = counts.flatMap(([count, noun, plural]) => (count === 0 ? [] : counted(count, noun, plural)))
  return field('Standing', parts.length === 0 ? [] : [`${joinWithLimit(parts, parts.length)}, which -o wide lists`])
}
