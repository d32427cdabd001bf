/** The sentences after the verdict of a review. What fails now comes first. */

import { joinWithLimit } from '#base/text'
import type { AppliedOpening } from '#policies/items/codes/applied-policy-open'
import { isOptionalQuestion } from '#policies/review/questions/question'
import type { NamespaceReport } from '#policies/review/report-namespace'
import type { Review } from '#policies/review/summarize-review'
import { isBlocking } from '#wire/review-sections'
import type { AnyItem } from './item-words'
import { isBrokenNow } from './lay-out-items'
import { verdictOfOthers } from './lay-out-sheet'
import { isNewTraffic, wordLargestNewTraffic, wordNewTrafficCount } from './new-traffic-words'
import { counted, printCount } from './phrases'

/** What a headline counts. One question can have several items. */
type CountedUnit = 'items' | 'questions'

/** Returns the sentences after the review's status. `items` are those that the review lists. */
export function wordHeadline(
  review: Review,
  items: readonly AnyItem[],
  unit: CountedUnit = 'items',
): readonly string[] {
  const [first, ...others] = [...wordUnenforced(review), ...wordStatus(review, items, unit)]
  const news = wordNewTrafficCount(items)
  const isBroken = items.some(isBrokenNow) || review.summary.stillBlocked.length > 0
  const sentences = isBroken
    ? [first, ...news, ...(items.some(isBrokenNow) ? wordLargestNewTraffic(items) : []), ...others]
    : [...news, first, ...others]
  return sentences.filter((sentence) => sentence !== undefined)
}

/** Says how to turn enforcement on, if the cluster ignores a default deny. A warning gives the reason. */
export function wordUnenforced({ reports }: Pick<Review, 'reports'>): readonly string[] {
  const started = reports.filter(({ isStarted }) => isStarted)
  const counting = started.length > 0 ? started : reports
  const ignored = counting.flatMap(({ namespace, enforcement }) =>
    enforcement.answer === 'no' ? { namespace, fix: enforcement.fix } : [],
  )
  if (ignored[0] === undefined) return []
  const names = ignored.map(({ namespace }) => namespace)
  const scope = ignored.length === counting.length ? '' : ` of ${joinWithLimit(names, 3)}`
  return [`Nothing enforces the policies${scope}: ${ignored[0].fix}.`]
}

/** Whether a namespace has an applied default deny that is only assumed to be enforced. */
function isAssumedEnforced({ enforced, enforcement }: NamespaceReport): boolean {
  return enforced.length > 0 && enforcement.answer !== 'yes'
}

function wordClosed(reports: readonly NamespaceReport[], isPending: boolean): string {
  const openings = [...new Set(reports.flatMap(({ openedBy }) => openedBy).map(wordOpening))]
  if (openings.length > 0) return `closed only once these files are applied. Until then, ${joinWithLimit(openings, 3)}.`
  const isAssumed = reports.some(isAssumedEnforced)
  const closed = isAssumed ? 'closed if the network plugin enforces the policies' : 'closed'
  if (isPending)
    return isAssumed ? `${closed}. These files can be applied.` : `${closed}, and these files can be applied.`
  return isAssumed ? `${closed}. Nothing is left to decide.` : `${closed}, and nothing is left to decide.`
}

function wordOpening({ direction, subject, peers, ports }: AppliedOpening): string {
  const [client, server] = direction === 'egress' ? [subject, peers] : [peers, subject]
  return `${client} can still reach ${server} on ${ports === null ? 'every port' : `port ${ports}`}`
}

function wordStatus(review: Review, items: readonly AnyItem[], unit: CountedUnit): readonly string[] {
  const { status, isCluster, reports, summary } = review
  const [only] = isCluster ? [] : reports
  const { stillBlocked, stillOpen = [] } = summary
  const reconnecting =
    stillOpen.length === 0 ? [] : [`${wordReconnecting(stillOpen.length)}, until you apply these files.`]
  const outage = [
    ...(stillBlocked.length === 0
      ? []
      : [`The cluster blocks ${counted(stillBlocked.length, 'connection')} that these files allow: apply them.`]),
    ...reconnecting,
  ]
  const isClosed = reports.every(({ affectsStatus, enforced }) => !affectsStatus || enforced.length > 0)
  if (status === 'ready' && outage.length > 0 && isClosed) return outage
  if (status === 'ready')
    return [
      ...(only
        ? [wordReadyNamespace(only, review.hasFiles)]
        : [wordReadyCluster(review), ...wordOpenDirections(review)]),
      ...(stillBlocked.length === 0 ? [] : [`Applying the files also unblocks ${joinWithLimit(stillBlocked, 2)}.`]),
      ...reconnecting,
    ]
  if (status === 'not-started' && review.lacksObjects)
    return [
      ...(summary.dropped ? [`Policies have blocked ${counted(summary.dropped.length, 'recorded connection')}.`] : []),
      "No namespace is being closed, and the cluster's policies were not read.",
    ]
  if (status === 'not-started') return [...outage, wordProgress(reports)]
  const shared = only?.sharedItems.length ? [`Another namespace lists ${joinWithLimit(only.sharedItems, 5)}.`] : []
  const causes = [
    ...wordUnrendered(review),
    ...wordClusterDiffers(review),
    ...countItems(
      review,
      items.filter((item) => !isNewTraffic(item)),
      unit,
    ),
    ...shared,
  ]
  if (causes.length === 0 && failsOnlyAsNew(review)) return [...outage, wordProgress(reports)]
  const [first = '', ...others] = causes.length > 0 ? causes : [reasonOfStatus(review, items)]
  return only === undefined
    ? [...outage, first, ...others, wordProgress(reports)]
    : [...outage, `${scopeOf(only)}: ${first.charAt(0).toLowerCase()}${first.slice(1)}`, ...others]
}

function wordReconnecting(count: number): string {
  return `${counted(count, 'open connection')} will fail when ${count === 1 ? 'it reconnects' : 'they reconnect'}`
}

function failsOnlyAsNew({ reports }: Review): boolean {
  return reports.some((one) => one.failsAsNew) && !reports.some((one) => one.failsAsUnapplied || one.failsAsUnused)
}

/** The reasons of `--fail-on unapplied` that the list of a namespace's unapplied policies does not show. */
export function wordClusterDiffers({ reports }: Pick<Review, 'reports'>): readonly string[] {
  const lacked = [...new Set(reports.flatMap(({ lacksClusterWide }) => lacksClusterWide))]
  const stillOpen = reports.flatMap((report) => report.stillOpen)
  const onTrial = stillOpen.flatMap((one) => (one.kind === 'trial' ? one.namespace : []))
  const denials = [...new Set(stillOpen.flatMap((one) => (one.kind === 'denial' ? one.decision : [])))]
  const withdrawn = stillOpen.flatMap((one) => (one.kind === 'withdrawn' ? one.policy : []))
  return [
    lacked.length > 0 && `The cluster lacks ${joinWithLimit(lacked, 2)}.`,
    onTrial.length > 0 && `A trial allows every connection of ${joinWithLimit(onTrial, 3)}.`,
    denials.length > 0 && `The trial of a workload allows ${joinWithLimit(denials, 2)}, which the files forbid.`,
    withdrawn.length > 0 && `The cluster still allows withdrawn access through ${joinWithLimit(withdrawn, 2)}.`,
  ].filter((sentence) => sentence !== false)
}

function wordUnrendered({ status, reports }: Review): readonly string[] {
  const sources = [...new Set(reports.flatMap(({ unrendered }) => unrendered))]
  if (status !== 'unknown' || sources.length === 0) return []
  return [`The policies of ${joinWithLimit(sources, 3)} cannot be rendered.`]
}

function scopeOf({ namespace, directions }: NamespaceReport): string {
  return directions.length === 1 ? `${namespace}, ${directions[0]} only` : namespace
}

/** With more items than this, a review speaks of its questions, and prints only the first ones. */
export const maxListedItems = 20

function countItems(review: Review, items: readonly AnyItem[], unit: CountedUnit): readonly string[] {
  const inSection = (section: AnyItem['section']): readonly AnyItem[] =>
    items.filter((item) => item.section === section)
  const refused = items.filter(({ code }) => code === 'start-refused')
  const blocked = inSection('blocked')
    .filter((item) => !refused.includes(item))
    .reduce(
      (sum, { connections, facts: [situation] }) =>
        sum + connections.length - (situation.kind === 'server-moved' ? situation.idleClients.length : 0),
      0,
    )
  const violated = items.filter(({ code }) => code === 'guarantee-violated').length
  const isQuestion = (item: AnyItem): boolean =>
    item.section === 'baseline' ||
    (isBlocking(item) && item.code !== 'guarantee-violated' && item.section !== 'blocked' && item.section !== 'usual')
  const questions = items.filter(isQuestion).length
  const usual = inSection('usual').filter(({ kind }) => kind === 'denied').length
  if (!items.some(isBlocking)) return []
  const breached = new Set(
    items.flatMap(({ facts: [situation] }) =>
      situation.kind === 'record-contradicts' ? (situation.breaches ?? []).map(({ title }) => title) : [],
    ),
  )
  const reconnecting = items.filter(({ facts }) => facts.some(({ kind }) => kind === 'fails-on-reconnect')).length
  const failures = [
    ...(items.some(({ code }) => code === 'record-foreign') ? ['The record is from another cluster.'] : []),
    ...(breached.size > 0 ? [`${counted(breached.size, 'denied connection')} got through.`] : []),
    ...(blocked > 0 ? [`${counted(blocked, 'connection is', 'connections are')} blocked.`] : []),
    ...(refused.length > 0
      ? [`${counted(refused.length, 'allowed connection fails', 'allowed connections fail')} when a pod starts.`]
      : []),
    ...(reconnecting > 0 ? [`${wordReconnecting(reconnecting)}.`] : []),
    ...(violated > 0 ? [`${counted(violated, 'guarantee is', 'guarantees are')} violated.`] : []),
  ]
  const open = review.questions.filter((question) => !isOptionalQuestion(question)).length
  if (unit === 'questions' && open > 0) return [...failures, `${counted(open, 'question is', 'questions are')} open.`]
  // The questions of `--owner` are only those of one team.
  if (unit === 'questions' && review.sheet !== undefined && questions + usual > 0)
    return [...failures, `Team ${review.sheet.owner} has no open question.`, verdictOfOthers]
  if (questions > maxListedItems) return [...failures, `${counted(open, 'question')} to answer.`]
  const sentences = [
    ...failures,
    ...(questions > 0 ? [wordQuestions(questions, inSection('suspicious').filter(isBlocking).length)] : []),
    ...(usual > 0 ? [`${counted(usual, 'usual connection has', 'usual connections have')} no rule yet.`] : []),
  ]
  return sentences.length > 0 ? sentences : ['The default deny is missing.']
}

function wordQuestions(questions: number, suspicious: number): string {
  if (suspicious === 0) return `${counted(questions, 'item')} to decide.`
  if (suspicious === questions) return `${counted(suspicious, 'unexplained item')} to decide.`
  return `${counted(questions, 'item')} to decide, ${printCount(suspicious)} of them unexplained.`
}

/** The reason for a status that no blocking item explains. */
function reasonOfStatus({ status, reports }: Review, items: readonly AnyItem[]): string {
  if (reports.length === 0) return 'The input has no namespace.'
  if (status === 'unknown') return `Nothing is left to decide, but ${wordMissingEvidence(reports)}.`
  if (reports.some(({ failsAsUnapplied, unapplied }) => failsAsUnapplied && unapplied?.length === 0))
    return 'The policies are applied, and have no effect.'
  const isUnapplied = reports.some(({ failsAsUnapplied, unapplied }) => failsAsUnapplied && unapplied !== null)
  return isUnapplied || !items.some(({ kind }) => kind === 'unused')
    ? 'The cluster lacks policies of the files.'
    : 'The files have rules that nothing uses.'
}

/** Says which namespaces lack evidence. A warning states each reason other than a lack of flows. */
function wordMissingEvidence(reports: readonly NamespaceReport[]): string {
  const unknown = reports.filter(
    ({ status, affectsStatus }) => status === 'unknown' && (affectsStatus || reports.length === 1),
  )
  const silent = unknown.filter(({ period }) => period === null)
  const names = joinWithLimit(
    (silent.length > 0 ? silent : unknown).map(({ namespace }) => namespace),
    3,
  )
  return silent.length > 0 ? `the record has no recent flows of ${names}` : `the evidence about ${names} is incomplete`
}

function wordReadyNamespace(report: NamespaceReport, hasFiles: boolean): string {
  const scope = report.directions.length === 1 ? `The ${report.directions[0]} of ${report.namespace}` : report.namespace
  if (report.enforced.length === 0)
    return `${scope} can be closed. ${isOnTrial(report) ? 'It is on trial' : 'It is not enforced yet'}.`
  return `${scope} is ${wordClosed([report], hasFiles && report.unapplied?.length !== 0)}`
}

export function isOnTrial({ namespace, trials }: NamespaceReport): boolean {
  return trials.some(({ subject }) => subject === namespace)
}

/** Says which direction stays open, so that READY is not read as covering both. */
function wordOpenDirections({ reports }: Review): readonly string[] {
  return (['ingress', 'egress'] as const).flatMap((direction) => {
    const open = reports.filter(
      ({ affectsStatus, directions, isClosedByDefault }) =>
        affectsStatus && !isClosedByDefault && directions.length === 1 && !directions.includes(direction),
    )
    const names =
      open.length > 2 ? counted(open.length, 'namespace') : open.map(({ namespace }) => namespace).join(' and ')
    return open.length === 0 ? [] : `The ${direction} of ${names} stays open.`
  })
}

function wordReadyCluster({ reports }: Review): string {
  const started = reports.filter(({ affectsStatus }) => affectsStatus)
  const enforced = started.filter((report) => report.enforced.length > 0).length
  const onTrial = started.filter(isOnTrial).length
  if (enforced === started.length) {
    const isPending = started.some(({ unapplied }) => unapplied?.length !== 0)
    return `${enforced} of ${counted(reports.length, 'namespace')} ${enforced === 1 ? 'is' : 'are'} ${wordClosed(started, isPending)}`
  }
  const state = enforced === 0 ? 'None is enforced yet' : `${enforced} of them ${wordEnforced(started, enforced)}`
  const trials = onTrial === 0 ? '' : `, and ${onTrial} ${onTrial === 1 ? 'is' : 'are'} on trial`
  return `${counted(started.length, 'namespace')} can be closed. ${state}${trials}.`
}

function wordProgress(reports: readonly NamespaceReport[]): string {
  const enforced = reports.filter((report) => report.enforced.length > 0).length
  const trials = new Set(reports.flatMap((report) => report.trials.map(({ id }) => id))).size
  const running = trials === 0 ? '' : `, and ${counted(trials, 'trial is', 'trials are')} running`
  return `${enforced} of ${counted(reports.length, 'namespace')} ${wordEnforced(reports, enforced)}${running}.`
}

function wordEnforced(reports: readonly NamespaceReport[], count: number): string {
  const isSingular = count === 1 || reports.length === 1
  if (reports.some(isAssumedEnforced)) return `${isSingular ? 'has' : 'have'} a default deny`
  return `${isSingular ? 'is' : 'are'} enforced`
}
