/** Lays out a review without a record: what the policies allow and cut, and what a record would add. */

import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { directions as bothDirections } from '#policies/access/access'
import type { NamespaceReport } from '#policies/review/report-namespace'
import type { Review } from '#policies/review/summarize-review'
import { isUnmatchedNote } from '#policies/review/unmatched-notes'
import { layOutLeftOut } from './apply-words'
import { layOutDenials } from './denial-words'
import { layOutDenyApply, layOutDenyPolicies, layOutIsolations } from './deny-words'
import { layOutDownload } from './download-words'
import { wordClusterDiffers, wordUnenforced } from './headline'
import type { AnyItem } from './item-words'
import { layOutItems } from './lay-out-items'
import { layOutFindings, listedItems, type ReviewLayout } from './lay-out-review'
import { layOutExposure } from './lay-out-summary'
import { type Block, field, gap } from './layout'
import { layOutPatternSummary } from './pattern-words'
import { counted, firstLines } from './phrases'
import { verdictBlock, wordAccepted, wordFinding, wordWideAccess, wordWritten } from './summary-words'
import { layOutTrials } from './trial-words'

export function layOutUnrecorded(review: Review, layout: ReviewLayout): readonly Block[] {
  const { status, reports, summary } = review
  const limit = layout.isWide ? Number.POSITIVE_INFINITY : 6
  // The screen limits the lines of a brief review, and must know how many there are.
  const maxLines = layout.isBrief ? Number.POSITIVE_INFINITY : limit
  // `Permissive` has the rules that do not affect the verdict.
  const placed = listedItems(review).filter(({ item }) => layout.isWide || item.section !== 'wide')
  const problems = wordProblems(placed.map(({ item }) => item))
  const unmatched = reports.flatMap(({ findings }) =>
    findings.filter(isUnmatchedNote).flatMap((one) => wordFinding(one).slice(0, 1)),
  )
  const withWarnings = reports.map((report) => ({
    ...report,
    affectsStatus: true,
    findings: report.findings.filter((finding) => !isUnmatchedNote(finding)),
  }))
  const trials = new Map(reports.flatMap((report) => report.trials).map((trial) => [trial.id, trial]))
  return [
    verdictBlock(status, [
      ...wordUnenforced(review),
      ...wordUnread(layout.unreadSources ?? []),
      'No traffic was checked.',
      ...(status === 'unknown' && problems.length > 0 ? ['Some policies were not read. Without them:'] : []),
      ...problems,
      ...wordClusterDiffers(review),
      ...wordUnviolated(summary.patterns.guarantees),
      wordClosed(reports),
      ...(layout.hasUnreadPolicies ? ['That leaves out the policies in unread templates.'] : []),
    ]),
    ...field('Wrote', wordWritten(layout.written)),
    ...field('Deleted', layout.deleted),
    ...layOutItems(placed, layout),
    gap,
    ...layOutExposure(review),
    gap,
    ...layOutDenials(summary.denials, maxLines),
    ...field('Open', wordOpenNamespaces(reports, limit)),
    ...field('Permissive', firstLines(wordWideAccess(summary.wide, limit), maxLines)),
    ...field('Left over', firstLines(wordLeftOver(reports), maxLines)),
    ...field('No match', firstLines([...new Set(unmatched)], maxLines)),
    ...field('Accepted', firstLines(wordAccepted(summary.accepted, 2), maxLines)),
    ...layOutPatternSummary(summary.patterns, maxLines, false),
    ...layOutDenyPolicies(summary.denyPolicies, layout.isWide),
    ...layOutIsolations(summary.isolations),
    ...layOutFindings({ ...review, reports: withWarnings }, layout.isWide),
    gap,
    ...layOutDownload(layout.command, layout.unreadHosts ?? []),
    ...field('Next', layout.recordingAdvice ? [layout.recordingAdvice] : []),
    ...layOutLeftOut(layout.apply),
    ...layOutDenyApply(layout.apply?.denyPolicies),
    ...layOutTrials([...trials.values()], review.clusterFlags, layout.apply?.endRunningTrials),
  ]
}

function wordLeftOver(reports: readonly NamespaceReport[]): readonly string[] {
  const dropped = reports.flatMap(({ leftOut }) => leftOut).filter(({ isDropped, isPruned }) => isDropped && !isPruned)
  return [...new Set(dropped.map(({ policy }) => `${policy} is in no file, and is still applied`))]
}

function wordUnread(sources: readonly string[]): readonly string[] {
  if (sources.length === 0) return []
  return [`${counted(sources.length, 'source was', 'sources were')} not read, so this covers only the rest.`]
}

function wordProblems(items: readonly AnyItem[]): readonly string[] {
  const withCode = (code: AnyItem['code']): readonly AnyItem[] => items.filter((item) => item.code === code)
  const violated = withCode('guarantee-violated').length
  const cut =
    withCode('connection-denied').flatMap(({ connections }) => connections).length + withCode('pattern-denied').length
  const [firstCut, secondCut] = withCode('connection-denied')
  const example = firstCut === undefined ? '' : `${secondCut === undefined ? ':' : ', such as'} ${firstCut.title}`
  const admitted = withCode('connection-admitted').flatMap(({ connections }) => connections).length
  const open = withCode('rule-open').filter(({ kind }) => kind === 'open').length
  const rejected = withCode('policy-rejected').length
  return [
    violated > 0 && `${counted(violated, 'guarantee is', 'guarantees are')} violated.`,
    cut > 0 && `${counted(cut, 'declared connection is', 'declared connections are')} denied${example}.`,
    admitted > 0 && `The rules admit ${counted(admitted, 'connection')} that the files deny.`,
    open > 0 && `${counted(open, 'rule is', 'rules are')} open.`,
    withCode('files-conflict').length > 0 && 'The files contradict each other.',
    rejected > 0 && `The network plugin rejects ${counted(rejected, 'policy', 'policies')}.`,
  ].filter((text) => text !== false)
}

function wordUnviolated(guarantees: Review['summary']['patterns']['guarantees']): readonly string[] {
  const holding = guarantees.filter(
    ({ status, enforcement }) => status === 'holds' && enforcement?.answer !== 'no',
  ).length
  const unknown = guarantees.filter(({ status }) => status === 'unknown').length
  return [
    unknown > 0 && `${counted(unknown, 'guarantee')} cannot be tested.`,
    holding > 0 && `${counted(holding, 'guarantee holds', 'guarantees hold')}.`,
  ].filter((text) => text !== false)
}

function wordClosed(given: readonly NamespaceReport[]): string {
  const reports = given.map((one) => (one.isClosedByDefault ? { ...one, directions: bothDirections } : one))
  const closed = reports.filter(({ directions }) => directions.length > 0).length
  const [first] = reports
  if (first === undefined) return 'The input has no namespace.'
  const oneWay = reports.filter(({ directions }) => directions.length === 1).length
  if (reports.length === 1 && oneWay === 1)
    return `Namespace ${first.namespace} has a default deny only for ${first.directions[0]}.`
  if (reports.length === 1) return `Namespace ${first.namespace} has ${closed === 1 ? 'a' : 'no'} default deny.`
  const limit = oneWay === 0 ? '' : `${oneWay === closed ? '' : `, ${oneWay} of them`} in only one direction`
  return `${closed} of ${counted(reports.length, 'namespace')} ${closed === 1 ? 'has' : 'have'} a default deny${limit}.`
}

function wordOpenNamespaces(reports: readonly NamespaceReport[], maxNames: number): readonly string[] {
  const open = reports.filter(({ directions, isClosedByDefault }) => directions.length < 2 && !isClosedByDefault)
  return [...groupBy(open, ({ directions }) => directions[0])].map(([closed, same]) => {
    const names = joinWithLimit(
      same.map(({ namespace }) => namespace),
      maxNames,
    )
    return closed === undefined ? `${names}: no default deny` : `${names}: a default deny only for ${closed}`
  })
}
