/** The connection errors in the recent logs of running containers. Those before a crash are part of the crash's finding. */

import { printRef, type Severity } from '#base/finding'
import { groupBy } from '#base/group-by'
import { printDuration } from '#base/print-duration'
import { shellCommand } from '#base/shell-command'
import { type Context, memoizePerContext } from '#diagnosis/context/context'
import { endpointsIn } from '#diagnosis/context/names/find-mentions'
import { subjectsNamed } from '#diagnosis/context/names/name-index'
import { parseTime } from '#diagnosis/context/time-of-input'
import type { PodSet } from '#diagnosis/dependencies/pod-sets'
import { keyOf, locationOf, refOf } from '#objects/model/meta'
import type { Pod } from '#objects/model/pod'
import { addressIn, type ConnectionError, portOf, printAddress } from '#objects/reports/connection-error'
import { type ContainerLog, type LoggedError, repetitionOf } from '#objects/reports/container-log'
import { kindOfError, unknownError } from '#objects/reports/guess-error'
import { isWarningLevel, reportsError } from '#objects/reports/log-line'
import { maskLine } from '#objects/reports/mask-line'
import type { Observation } from '#objects/reports/observation'
import {
  availableSince,
  backendsOf,
  hasPeers,
  isLoopback,
  type LocatedError,
  locateError,
  workloadOf,
} from './locate-error'
import { impliedPeerOf, namedPeerOf } from './named-peer'
import { quoteError, serverLineAbout, serverLinesBefore } from './quote-logs'
import { observedCause, shownBy, type WordedError, wordError } from './word-error'

export type LoggedFailure = {
  readonly located: LocatedError
  readonly pods: readonly Pod[]
  readonly times: readonly number[]
  readonly line: string
  /** The end of the interval that the logs cover. */
  readonly until: number
  /** The program itself calls it an error. */
  readonly isMarked: boolean
  /** It has not been quiet for much longer than its usual interval. */
  readonly continues: boolean
}

/** A timeout or a status without a destination need not be about a connection at all. */
const minUnplacedRepeats = 6
/** kube-proxy and DNS caches need a moment after a backend becomes ready. */
export const settleMs = 10_000

/** The errors that repeat, and that came after their destination had become available. */
export const loggedFailuresOf = memoizePerContext((context): readonly LoggedFailure[] => {
  const { cluster, logs } = context
  const entries = [...(logs?.byPod ?? [])].flatMap(([key, own]) => {
    const pod = cluster.pods.get(key)
    if (pod === undefined || pod.meta.deletionTimestamp !== undefined) return []
    const client = workloadOf(cluster, pod)
    return own
      .filter(({ hasEnded }) => !hasEnded)
      .flatMap((log) => countedErrors(context, client, log).map((logged) => ({ ...logged, pod, client, log })))
  })
  const groups = groupBy(
    entries,
    ({ client, error }) => `${printRef(refOf(client.meta))} ${error.text} ${error.host} ${error.port}`,
  )
  return [...groups.values()].flatMap((group) => {
    const {
      client,
      error,
      line,
      raw = line,
      isInferred,
      log,
    } = group.reduce((a, b) => ((b.times.at(-1) ?? 0) > (a.times.at(-1) ?? 0) ? b : a))
    const located = { ...locateError(context, error, client.meta, client), ...(isInferred && { isInferred }) }
    const since = availableSince(cluster, located) + settleMs
    // A program that has become ready since has got over its errors.
    const times = group
      .flatMap(({ times, pod }) => times.filter((time) => time > Math.max(since, parseTime(pod.readySince))))
      .sort((a, b) => a - b)
    // One incident can log several kinds of lines at once.
    const incidents = error.id === 'other' ? [...new Set(times.map((time) => time - (time % 1000)))] : times
    const state = repetitionOf(incidents, log.until)
    if (state === undefined) return []
    const pods = [...new Set(group.map(({ pod }) => pod))]
    // The logs of a bundle end at different times.
    const ownTimes = (entry: (typeof group)[number]): readonly number[] =>
      entry.times.filter((time) => time >= (times[0] ?? 0))
    const continues =
      state === 'continues' ||
      group.some(
        (entry) => entry.log.until < log.until && repetitionOf(ownTimes(entry), entry.log.until) === 'continues',
      )
    const formerAddress = endpointsIn(`${headingOf(log, raw)} ${raw}`).find(
      ({ address, port }) => port === error.port && subjectsNamed(cluster, address).length === 0,
    )?.address
    const known = { ...located, isContinuing: continues, formerAddress }
    return { located: known, pods, times, line, until: log.until, isMarked: reportsError(raw), continues }
  })
})

type CountedError = LoggedError & Pick<LocatedError, 'isInferred'>

/** An error that names no peer counts only if no clearer one continues, because it is usually the effect of that one. */
export function countedErrors(context: Context, client: PodSet, log: ContainerLog): readonly CountedError[] {
  const continues = (times: readonly number[]): boolean => repetitionOf(times, log.until) === 'continues'
  const clear = errorsWithPeers(context, client, log).filter(({ isHandled }) => !isHandled)
  if (clear.some(({ error, times }) => !error.isAccessLog && continues(times))) return clear
  const implied = log.otherErrors.flatMap((logged): readonly CountedError[] => {
    if (logged.times.length < minUnplacedRepeats || !continues(logged.times)) return []
    const peer = impliedPeerOf(context, client, logged)
    return peer ? [{ ...logged, error: { ...unknownError, ...peer }, isInferred: true }] : []
  })
  return [...clear, ...implied]
}

/** The recognized errors of a log, and the others that name a peer. */
function errorsWithPeers(context: Context, client: PodSet, log: ContainerLog): readonly LoggedError[] {
  const recognized = log.errors
    .filter((logged) => isFrequent(logged, log.requests))
    .map((logged) => {
      const { error, raw = '' } = logged
      const lacksPeer =
        error.host === undefined && !error.isAccessLog && error.stage !== 'dns' && error.stage !== 'listen'
      const peer = lacksPeer ? namedPeerOf(context, client, raw) : undefined
      const heading = peer || (!lacksPeer && error.host === undefined) ? '' : headingOf(log, raw)
      const above = lacksPeer ? namedPeerOf(context, client, heading) : undefined
      const namesPeer = above !== undefined || (error.host !== undefined && addressIn(heading).host === error.host)
      const line = namesPeer ? `${maskLine(heading, 400)} ... ${logged.line}` : logged.line
      return { ...logged, error: { ...error, ...peer, ...above }, line }
    })
  const others = log.otherErrors.flatMap((logged) => {
    const peer = namedPeerOf(context, client, logged.raw ?? '')
    return peer === undefined ? [] : { ...logged, error: { ...unknownError, ...peer } }
  })
  return [...recognized, ...others]
}

/** A library often logs the destination in a warning of its own, just before the program logs the error. */
function headingOf({ lines }: ContainerLog, raw: string): string {
  if (addressIn(raw).host !== undefined) return ''
  const index = lines.findLastIndex(({ text }) => text === raw)
  const [{ time = 0, text = '' } = {}, own] = [lines[index - 1], lines[index]]
  return (own?.time ?? 0) - time < 250 && (reportsError(text) || isWarningLevel(text)) ? text : ''
}

/** The error in its client's log that is the one that the user gave. */
export function loggedFailureLike(context: Context, given: LocatedError): LoggedFailure | undefined {
  return loggedFailuresOf(context).find(
    ({ located: { client, service, port, error } }) =>
      client?.meta === given.client?.meta &&
      (service
        ? service === given.service && (port ?? given.port) === (given.port ?? port)
        : error.host === given.error.host) &&
      (error.id === given.error.id || error.id === 'other'),
  )
}

/** A server often fails a request because a call of its own fails. */
export function failingCallOf(context: Context, pod: Pod): Pick<LoggedFailure, 'located' | 'line'> | undefined {
  return loggedFailuresOf(context).find(
    ({ pods, located, continues }) => continues && !located.isOfServer && pods.includes(pod),
  )
}

/** Any busy server answers a few requests with an error. */
function isFrequent({ error, times }: LoggedError, requests: number): boolean {
  return error.isAccessLog !== true || times.length * 5 >= requests
}

export function logObservations(context: Context): readonly Observation[] {
  return loggedFailuresOf(context).flatMap((failure): readonly Observation[] => {
    const { located, pods, times, line, continues, until: now } = failure
    const { error, client, isOfServer } = located
    const [pod] = pods
    const worded = wordError(context, located)
    const { connections, clause, fix, cause, explains } = worded
    const own = isOfServer && error.problem === 'status' && pod ? failingCallOf(context, pod) : undefined
    const call = own && wordError(context, own.located)
    const meta = (isOfServer && pods.length === 1 ? pod?.meta : client?.meta) ?? pod?.meta
    const [first = 0, last = 0] = [times[0], times.at(-1)]
    const when = continues ? `in the last ${printDuration(now - first)}` : `until ${printDuration(now - last)} ago`
    const text = `pod ${pod && keyOf(pod.meta)}${pods.length > 1 ? ' and others' : ''} logged ${times.length} errors${error.id === 'other' ? '' : ` (${kindOfError(error)})`} ${when}`
    const severity = severityOf(failure, worded)
    const servers = continues && !isOfServer ? backendsOf(context.cluster, located) : []
    const quote = serverLineAbout(context, servers, pods) ?? serverLinesBefore(context, servers, first)
    const hint = call ? call.fix : fix
    const observation: Observation = {
      ...connections,
      source: 'logs',
      outcome: 'failed',
      text,
      time: last,
      count: times.length,
      cause,
      // A recognized error says more about the same peer.
      explains:
        located.service && continues ? [...explains, observedCause('other', keyOf(located.service.meta))] : explains,
      shows: shownBy(worded),
      isFatalIfNeeded:
        severity === 'warning' &&
        (error.host !== undefined || (located.isInferred === true && !mayBeOccasional(error))),
      finding: {
        code: 'check.logged-error',
        title: worded.title,
        observation: text,
        severity,
        ...(meta && locationOf(meta)),
        message: `${meta && printRef(refOf(meta))} ${clause}${call ? `; its log shows that it ${call.clause}` : ''}`,
        evidence: [quoteError(context, text, { error, line }), ...(quote ? [quote.text] : [])],
        ...(hint === undefined ? pod && nextStep(pod, own?.located ?? located) : { hint }),
        ...(client && !isOfServer && severity !== 'info' && { affects: [printRef(refOf(client.meta))] }),
      },
    }
    // An error without a destination can be about any call of its client, and a server can advertise a loopback address.
    const isUnplaced =
      connections.service === undefined &&
      !error.isAccessLog &&
      error.stage !== 'listen' &&
      (error.host === undefined || (isLoopback(error.host) && error.port !== undefined))
    if (!isUnplaced || severity === 'info') return [observation]
    return [observation, { ...observation, host: undefined, port: error.port ?? error.usualPort }]
  })
}

/** The command that adds the most evidence to a logged error without a known fix. */
function nextStep({ meta }: Pod, { service, port, error, isOfServer }: LocatedError): { readonly command: string } {
  const calledPort = portOf(error)
  const target = service
    ? `${service.meta.namespace}/svc/${service.meta.name}${port === undefined ? '' : `:${port}`}`
    : printAddress({ ...error, ...(calledPort && { port: calledPort }) })
  if ((error.host === undefined && service === undefined) || isOfServer || isLoopback(error.host ?? ''))
    return { command: shellCommand`kubectl -n ${meta.namespace} logs ${meta.name} --since=10m` }
  return { command: shellCommand`portolan explain ${keyOf(meta)} ${target} --probe` }
}

export function kubeletObservations({ logs }: Context): readonly Observation[] {
  return (logs?.kubeletErrors ?? []).map(({ node, error }) => {
    const text = `the API server cannot reach the kubelet of node ${node} (${error}), so logs, exec and port-forward fail there`
    const hint = 'check the kubelet, and the path from the control plane to its port (usually 10250)'
    const object = { kind: 'Node', name: node }
    const finding = {
      code: 'check.observed-failure',
      severity: 'warning',
      object,
      message: text,
      evidence: [],
      hint,
    } as const
    return { source: 'kubernetes', stage: 'nodes', host: node, outcome: 'failed', text, finding }
  })
}

/** Timeouts, resets and error statuses come and go in a working system. The other errors fail every attempt. */
function mayBeOccasional({ problem }: ConnectionError): boolean {
  return ['timeout', 'reset', 'status', 'other'].includes(problem)
}

function severityOf({ located, continues, times, isMarked }: LoggedFailure, { isPredicted }: WordedError): Severity {
  const { error, service, isOfServer, isInferred } = located
  const { problem, status = 500, host } = error
  const isUsual =
    (status === 404 && !(isMarked && service !== undefined && host !== undefined)) ||
    (isOfServer
      ? problem === 'login' && !hasPeers(located)
      : mayBeOccasional(error) && host === undefined && times.length < minUnplacedRepeats)
  if (!continues || isUsual) return 'info'
  if (isPredicted) return 'error'
  const isGuessed =
    service === undefined || (isOfServer && problem === 'login') || (isInferred && error.usualPort === undefined)
  return isGuessed || mayBeOccasional(error) || isLoopback(host ?? '') ? 'warning' : 'error'
}
