/** What happened on the path near the time of an error: restarts, changes, Events and logged errors. None need be related. */

import { printRef } from '#base/finding'
import { printDuration } from '#base/print-duration'
import type { Context } from '#diagnosis/context/context'
import { eventsOf } from '#diagnosis/context/platform/events'
import { parseTime, timeOfInput } from '#diagnosis/context/time-of-input'
import { podSetOfPod } from '#diagnosis/dependencies/pod-sets'
import { isRecentEvent } from '#diagnosis/evidence/events'
import { latestChangeOf } from '#diagnosis/evidence/latest-change'
import { loggedFailureLike } from '#diagnosis/evidence/logs'
import { ownerThen, printTime } from '#diagnosis/evidence/moment'
import {
  clientErrorAbout,
  dnsErrorAbout,
  errorAboutRoute,
  isOfStart,
  repeatedErrorOf,
} from '#diagnosis/evidence/other-errors'
import { type QuotedError, serverLineAbout } from '#diagnosis/evidence/quote-logs'
import { keyOf, type Meta } from '#objects/model/meta'
import { isFromManifest, type Pod } from '#objects/model/pod'
import { logWindowMs } from '#objects/reports/container-log'
import { maskLine } from '#objects/reports/mask-line'
import type { PlacedSymptom, Question } from '../question'
import type { Placed, Verdict } from '../verdict'
import { type Fact, objectFact } from './fact'

const nearMs = 900_000

export function ageOf(context: Context, { time, moment }: PlacedSymptom): number {
  return time === undefined ? 0 : (moment?.readAt ?? timeOfInput(context)) - time
}

/** Whether the error is current: what its client's log shows, or else its own time. */
export function ageFacts(context: Context, symptom: PlacedSymptom): readonly Fact[] {
  const { time, located, lacksZone, isOwnerGone, error, moment } = symptom
  const {
    pods: [pod] = [],
    times = [],
    until = 0,
    continues,
  } = (!isOwnerGone && loggedFailureLike(context, located)) || {}
  const [first = 0, last = 0] = [times[0], times.at(-1)]
  if (pod !== undefined) {
    const when = continues ? `in the last ${printDuration(until - first)}` : `until ${printDuration(until - last)} ago`
    return [
      { source: 'log', text: `pod ${keyOf(pod.meta)} logged this error ${times.length} times ${when}`, time: last },
    ]
  }
  if (!isOwnerGone && isOfStart(context, located))
    return [
      { source: 'log', text: 'the client logged this error only while it or its server started, and has stopped' },
    ]
  const age = ageOf(context, symptom)
  const isUndated = moment === undefined && timeOfInput(context) === 0
  if (time === undefined || !(isUndated || isOwnerGone || age > logWindowMs || (lacksZone && moment))) return []
  const zone = lacksZone ? ' if its time is in UTC' : ''
  const old = isUndated ? `from ${printTime(time).slice(0, 10)}` : `${printDuration(age)} old${zone}`
  const isUnowned = isOwnerGone && !ownerThen(symptom, error.host)?.holder && !ownerThen(symptom, error.host)?.previous
  const owner = isUnowned
    ? `; the owner that ${error.host} has now is newer, and ${moment ? 'none is recorded for that time' : 'only a broker (--broker) knows the earlier one'}`
    : ''
  return [{ source: 'text', text: `the line is ${old}, and the objects show only the present${owner}`, time }]
}

/** What the answer does not cover, because it is for the time of the latest line. */
export function timeLimitFacts(context: Context, symptom: PlacedSymptom): readonly Fact[] {
  const {
    time,
    firstTime,
    located: { backend },
    error,
  } = symptom
  if (time !== undefined && time > (context.now ?? Number.MAX_VALUE) + logWindowMs)
    return [{ source: 'text', text: 'the time of the line is in the future, so this answer is for the present' }]
  const since = ownerThen(symptom, error.host)?.holder?.since ?? backend?.startTime ?? backend?.meta.creationTimestamp
  if (firstTime === undefined || backend === undefined || parseTime(since) <= firstTime) return []
  const text = `this answer is for the latest line; the first, at ${printTime(firstTime)}, is older than pod ${keyOf(backend.meta)}, so ask about it separately`
  return [{ source: 'text', text, time: firstTime }]
}

/** The latest restart or start of each end, if it is near the error. */
export function startFacts(
  context: Context,
  ends: readonly (readonly Pod[])[],
  errorTime: number | undefined,
): readonly Fact[] {
  const now = timeOfInput(context)
  // In files the newest timestamp stands for the present, so a start is news only beside an older pod.
  const isNews = (time: number): boolean =>
    context.now !== undefined ||
    [...context.cluster.pods.values()].some(({ readySince }) => readySince && parseTime(readySince) < time - nearMs)
  const when = (time: number): string =>
    context.now === undefined
      ? `at ${new Date(time).toISOString().replace('.000', '')}`
      : `${printDuration(now - time)} ago`
  return ends.flatMap((pods) => {
    const facts = pods.flatMap((pod) => {
      const name = `pod ${keyOf(pod.meta)}`
      const restarts = (pod.troubles ?? []).flatMap(({ container, exit }) => {
        const time = parseTime(exit?.finishedAt)
        return time === 0
          ? []
          : objectFact(
              `container ${container} of ${name} exited with ${exit?.reason === 'OOMKilled' ? 'OOMKilled' : `status ${exit?.code}`} ${when(time)}`,
              time,
            )
      })
      const ready = isFromManifest(pod) ? 0 : parseTime(pod.readySince)
      return restarts.length > 0 || ready === 0 ? restarts : objectFact(`${name} became ready ${when(ready)}`, ready)
    })
    const [latest] = facts
      .filter(({ time = 0 }) => Math.abs((errorTime ?? now) - time) <= nearMs)
      .sort((a, b) => (b.time ?? 0) - (a.time ?? 0))
    return latest && isNews(latest.time ?? 0) ? latest : []
  })
}

export function changeFact(
  context: Context,
  question: Question,
  causes: readonly Placed[],
  until?: number,
): Fact | undefined {
  const change = latestChangeOf(context, objectsOnPath(context, question, causes), until)
  return change && objectFact(change.text, change.time)
}

/** The latest Warning Event of each object on the path, unless a finding quotes it. */
export function eventFacts(context: Context, question: Question, causes: readonly Placed[]): readonly Fact[] {
  const { url, asked } = question
  const quoted = causes.flatMap(({ cause }) => (cause.status === 'ok' ? [] : [cause.root.object, cause.finding.object]))
  const pods = asked.flatMap(({ backends = [] }) => backends.slice(0, 3))
  const objects = [
    url?.front?.service?.meta ?? [],
    ...objectsOnPath(context, question, []),
    ...pods.map(({ meta }) => meta),
  ]
  return [...new Set(objects.flat())].flatMap((meta): readonly Fact[] => {
    const event = eventsOf(context.cluster, meta).find((one) => isRecentEvent(context, one))
    const time = parseTime(event?.time)
    const isOver = pods.some((pod) => pod.meta === meta && pod.isReady && parseTime(pod.readySince) >= time)
    if (event === undefined || isOver || quoted.some((ref) => ref && printRef(ref) === event.subject)) return []
    const text = `Event ${event.reason} of ${event.subject}, ${printDuration(timeOfInput(context) - time)} ago`
    return [{ source: 'event', text, quote: maskLine(event.message) || undefined, time }]
  })
}

/** A proxy serves many routes, so only its errors about this one count. */
export function quotesOnPath(
  context: Context,
  { url, symptom }: Question,
  verdicts: readonly Verdict[],
  lead: Placed | undefined,
): readonly QuotedError[] {
  const ends = verdicts.map((verdict) => verdict.ends)
  const clients =
    symptom?.located.client?.pods ??
    ends.flatMap((end) => (end.resolution.dependency.client.kind === 'workload' ? end.clients : []))
  const backends = [...new Set(ends.flatMap(({ servers }) => servers))]
  const route = url?.match.winner?.route.meta
  const unplaced = isExplained(lead)
    ? []
    : [
        repeatedErrorOf(context, clients),
        dnsErrorAbout(context, symptom?.error),
        route && errorAboutRoute(context, url?.match.entry?.pods ?? [], { route, backends }),
        repeatedErrorOf(context, backends),
      ]
  const failing = lead && (lead.verdict ?? verdicts[0])?.ends
  const quotes = [
    clientErrorAbout(context, clients, backends),
    failing && serverLineAbout(context, failing.servers, failing.clients),
    ...unplaced,
  ]
  const shown = lead?.cause.root.evidence ?? []
  const added = quotes.flatMap((quote) =>
    quote === undefined || shown.some((text) => text.endsWith(quote.line)) ? [] : quote,
  )
  // A repeated error comes later, and its quote has the count.
  return [...new Map(added.map((quote) => [quote.line, quote])).values()]
}

/** Includes the objects that a cause names, such as a policy. */
function objectsOnPath(
  { cluster }: Context,
  { asked, workload }: Question,
  causes: readonly Placed[],
): readonly Meta[] {
  const failing = causes.filter(({ cause, role }) => cause.status === 'failed' && role === undefined)
  const resolutions = [...asked, ...failing.flatMap(({ verdict }) => verdict?.ends.resolution ?? [])]
  const named = failing.flatMap(({ cause: { root } }) => root.object ?? [])
  const policies = resolutions.flatMap(({ outcome }) => (outcome.kind === 'denied' && outcome.policy) || [])
  return [
    ...(workload ? [workload.meta] : []),
    ...resolutions.flatMap(({ dependency, service, aliases = [], backends: [pod] = [] }) => [
      dependency.from,
      ...[service, ...aliases, pod && podSetOfPod(cluster, pod)].flatMap((object) => object?.meta ?? []),
    ]),
    ...[...named, ...policies].flatMap((ref) => {
      const key = `${ref.namespace}/${ref.name}`
      const byKind = { NetworkPolicy: cluster.networkPolicies, ConfigMap: cluster.configMaps }[ref.kind as 'ConfigMap']
      return (cluster.workloads.get(printRef(ref)) ?? byKind?.get(key))?.meta ?? []
    }),
  ]
}

/** Whether the cause leaves nothing for a log line to add. */
function isExplained(lead: Placed | undefined): boolean {
  return lead?.cause.status === 'failed' && lead.role === undefined && !['response', 'tls'].includes(lead.cause.stage)
}
