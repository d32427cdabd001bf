/** Lays out the auditor's report. It states facts, and has neither flags nor advice. */

import { groupBy } from '#base/group-by'
import { capitalize, joinWithLimit } from '#base/text'
import type { AcceptedRisk } from '#policies/review/accepted-risks'
import type { Audit } from '#policies/review/audit-review'
import { rowOfWaiting } from '#policies/review/list-waiting'
import { shownReportsOf } from '#policies/review/review-cluster'
import type { Review } from '#policies/review/summarize-review'
import { titleOfDecision } from '#policies/store/decisions'
import { isBlocking, sectionHeadings } from '#wire/review-sections'
import { denialResults, layOutDenials } from './denial-words'
import { wordHeadline } from './headline'
import { type AnyItem, wordItem } from './item-words'
import {
  layOutAccess,
  layOutAttempts,
  layOutGuaranteeEvidence,
  layOutLimits,
  layOutReportHead,
  type ReportFacts,
} from './lay-out-report'
import { listedItems } from './lay-out-review'
import { layOutExposure, wordRecord } from './lay-out-summary'
import { type Block, field } from './layout'
import {
  isNewTraffic,
  newTrafficHeading,
  newTrafficHint,
  newTrafficOf,
  wordAdmittingRules,
  wordNewAmount,
} from './new-traffic-words'
import { counted, firstLines } from './phrases'
import { riskWords, verdictBlock, withReason, wordBaselines, wordFinding, wordWideAccess } from './summary-words'

export function layOutAuditReport(review: Review, audit: Audit, facts?: ReportFacts): readonly Block[] {
  const items = listedItems(review).map(({ item }) => item)
  return [
    verdictBlock(review.status, wordHeadline(review, items)),
    ...(facts ? layOutReportHead(review, facts) : []),
    ...layOutGuaranteeEvidence(review, audit),
    ...layOutOpenItems(
      items.filter((item) => (isBlocking(item) && !isNewTraffic(item)) || failsAsUnused(review, item)),
    ),
    ...table(
      `${newTrafficHeading} (${newTrafficHint})`,
      ['ID', 'Connection', 'Traffic', 'Admitted by'],
      newTrafficOf(items).map((item) => [item.id, item.title, wordNewAmount(item), wordAdmittingRules(item)]),
    ),
    { kind: 'heading', text: 'Exposure' },
    ...layOutExposure(review),
    ...layOutScope(review),
    ...layOutAttempts(audit),
    ...layOutDenied(review),
    ...layOutWaiting(review),
    ...table('Accepted risks', ['Risk', 'Accepted on', 'Reason'], rowsOfRisks(audit), Number.POSITIVE_INFINITY),
    ...layOutLimits(review),
    ...layOutAccess(audit),
  ]
}

function failsAsUnused({ reports }: Review, { kind }: AnyItem): boolean {
  return kind === 'unused' && reports.some((report) => report.failsAsUnused)
}

const maxRows = 12
const maxNames = 3

function table(
  text: string,
  columns: readonly string[],
  all: readonly (readonly string[])[],
  limit = maxRows,
): readonly Block[] {
  const rows = [...new Map(all.map((row) => [row.join('\n'), row])).values()]
  if (rows.length === 0) return []
  const more = [`and ${rows.length - limit} more`, ...columns.slice(1).map(() => '')]
  return [
    { kind: 'heading', text },
    { kind: 'table', columns, rows: rows.length > limit + 1 ? [...rows.slice(0, limit), more] : rows },
  ]
}

/** A job's summary has this report too, so each item has its id. */
function layOutOpenItems(items: readonly AnyItem[]): readonly Block[] {
  const rows = items.map((item) => {
    const facts = wordItem(item, null).facts.filter(({ label, command }) => label !== 'Fix' && command === undefined)
    const evidence = facts.slice(0, maxNames).map(({ text }) => text)
    return [item.id, sectionHeadings[item.section], item.title, evidence.join('. ')]
  })
  return table('Not decided', ['ID', 'Kind', 'Item', 'Evidence'], rows, 2 * maxRows)
}

/** Lays out what was recorded, what the cluster lacks, and what the default deny leaves open. */
function layOutScope(review: Review): readonly Block[] {
  const { summary, reports, isCluster } = review
  const namesOf = (names: readonly string[]): readonly string[] =>
    names.length === 0 ? [] : [joinWithLimit([...new Set(names)], maxRows)]
  const open = isCluster ? reports.filter(({ isStarted }) => !isStarted).map(({ namespace }) => namespace) : []
  const trials = reports.flatMap((report) => report.trials).map(({ id, subject }) => subject ?? id)
  const groups = summary.patterns.groups.map(({ pods }) => pods)
  const warnings = shownReportsOf(review)
    .flatMap(({ findings }) => findings)
    .filter(({ code }) => !statedElsewhere.has(code))
    .map((finding) => wordFinding(finding)[0] ?? '')
  const wide = [...wordWideAccess(summary.wide, maxNames), ...wordBaselines(summary.baselines)]
  return [
    ...field('Recorded', wordRecord(review)),
    ...field('Not applied', namesOf(reports.flatMap(({ unapplied }) => unapplied ?? []))),
    ...field('Without a default deny', namesOf(open)),
    ...field('On trial', namesOf(trials)),
    ...field('Isolated', namesOf(summary.isolations.map(({ workload }) => workload))),
    ...field('Groups', namesOf(groups)),
    ...field('Permissive', firstLines(wide, maxRows)),
    ...field('Warnings', firstLines([...new Set(warnings)], 2 * maxNames)),
  ]
}

const statedElsewhere: ReadonlySet<string> = new Set([
  'review.default-deny-assumed',
  'review.denied-elsewhere',
  'review.open-accepted',
])

function layOutDenied({ summary: { denials } }: Review): readonly Block[] {
  const rowsOf = (isBlocked: boolean): readonly (readonly string[])[] => {
    const results = denials
      .filter(({ result }) => (result === 'fails') === isBlocked)
      .map((denial) => ({
        ...denial,
        text:
          denial.enforcement?.answer === 'no'
            ? 'Gets through, because nothing enforces them'
            : denialResults[denial.result],
      }))
    // A scan has hundreds of denials with one reason.
    return [...groupBy(results, ({ reason, text }) => `${text} ${reason}`).values()].flatMap((same) => {
      const [{ reason, text }] = same
      const titles = [...new Set(same.map(({ title }) => title))]
      const joined = `${counted(titles.length, 'connection')}: ${joinWithLimit(titles, maxNames)}`
      return (titles.length > maxRows / 2 ? [joined] : titles).map((title) => [withReason(title, reason), text])
    })
  }
  return [
    ...table('Denied, but not shown to fail', ['Connection', 'With these policies'], rowsOf(false)),
    ...table('Blocked on purpose', ['Connection', 'With these policies'], rowsOf(true)),
    ...layOutDenials(
      denials.filter(({ result, stillTrying }) => result === 'fails' && stillTrying),
      maxNames,
    ),
  ]
}

function layOutWaiting({ waiting }: Review): readonly Block[] {
  const alike = groupBy(waiting.map(rowOfWaiting), ({ owner, since }) => `${owner} ${since}`)
  const rows = [...alike.values()].map((same) => {
    const [{ owner, since, dueOn }] = same
    const titles = same.map(({ title }) => title)
    return [joinWithLimit(titles, maxNames), owner, since, dueOn]
  })
  return table('Waiting for a team', ['Connection', 'Team', 'Asked on', 'Due on'], rows)
}

/** Returns one row for each kind of risk. */
function rowsOfRisks({ risks, acceptedRules }: Audit): readonly (readonly string[])[] {
  const ofRules = acceptedRules.map((rule) => ({
    subjects: [titleOfDecision(rule)],
    reason: rule.reason ?? null,
    dates: rule.date === undefined ? [] : [rule.date],
  }))
  return [
    ...(ofRules.length === 0 ? [] : [rowOfRisks(ofRules, (names) => `a permissive rule admits ${names}`)]),
    ...[...groupBy(risks, ({ kind }) => kind)].map(([kind, same]) =>
      rowOfRisks(same, kind === 'other' ? (names) => `a person accepted the finding about ${names}` : riskWords[kind]),
    ),
  ]
}

function rowOfRisks(same: readonly Omit<AcceptedRisk, 'kind'>[], word: (names: string) => string): readonly string[] {
  const sentence = word(joinWithLimit([...new Set(same.flatMap(({ subjects }) => subjects))], 2 * maxNames))
  const dates = [...new Set(same.flatMap((risk) => risk.dates ?? []))].sort()
  const reasons = [...new Set(same.flatMap(({ reason }) => reason ?? []))]
  return [
    `${capitalize(sentence)}.`,
    dates.length > maxNames ? `${dates[0]} to ${dates.at(-1)}` : joinWithLimit(dates, maxNames) || 'not stored',
    firstLines(reasons, 2 * maxNames).join('; '),
  ]
}
