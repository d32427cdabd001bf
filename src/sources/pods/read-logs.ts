/** Reads the recent logs of some pods from a live cluster, within budgets of time and bytes. */

import { addToGroup, groupBy } from '#base/group-by'
import { printDuration } from '#base/print-duration'
import { joinWithLimit, pluralize } from '#base/text'
import type { LogPlan, LogRequest } from '#diagnosis/evidence/choose-logs'
import { keyOf } from '#objects/model/meta'
import { parseConnectionError } from '#objects/reports/connection-error'
import { type ContainerLog, type Logs, logWindowMs, minQuietMs, summarizeLog } from '#objects/reports/container-log'
import { describeCutLines, parseLog } from '#objects/reports/log-reader'
import type { ClusterSession } from '../cluster/login'
import { podPath, requestText, statusMessageOf } from './pod-api'

const parallelRequests = 8
/** An unreachable kubelet must not hold up the command. */
const requestTimeoutMs = 5000
const passTimeoutMs = 9000
/** A stack trace can take a hundred lines, and an error must repeat. */
const firstTail: Tail = { lines: 600, maxBytes: 512 * 1024 }
const maxLogBytes = 4e6
const budgetBytes = 16e6

type Tail = { readonly lines: number; readonly maxBytes: number; readonly seconds?: number }

/** With `lacksEnd`, the response stopped before the newest lines. */
type Delivered = {
  readonly log: ContainerLog
  readonly bytes: number
  readonly lines: number
  readonly lacksEnd: boolean
}

type Reading = {
  readonly session: ClusterSession
  readonly delivered: Map<LogRequest, Delivered>
  readonly forbiddenNamespaces: Set<string>
  readonly answeringNodes: Set<string>
  /** By node: the connection error that the API server reports, or undefined after a timeout. */
  readonly silentNodes: Map<string, string | undefined>
  clockSkewMs: number
}

/** By pod, container and run. */
export type KnownLogs = Map<string, Delivered>

const keyOfRequest = ({ pod, container, isPrevious, isWhole }: LogRequest): string =>
  [keyOf(pod.meta), container, isPrevious, isWhole].join()
const nodeOf = ({ pod }: LogRequest): string => pod.nodeName ?? ''

/** `now` is the API server's clock. A log that cannot be read only lowers the coverage. */
export async function readLogs(
  session: ClusterSession,
  plan: LogPlan,
  known: KnownLogs = new Map(),
): Promise<{ readonly logs: Logs; readonly now: number }> {
  const reading: Reading = {
    session,
    delivered: new Map(),
    forbiddenNamespaces: new Set(),
    answeringNodes: new Set(),
    silentNodes: new Map(),
    clockSkewMs: 0,
  }
  const { delivered, silentNodes, answeringNodes, forbiddenNamespaces } = reading
  const readFirst = async (request: LogRequest): Promise<void> => {
    if (forbiddenNamespaces.has(request.pod.meta.namespace) || silentNodes.has(nodeOf(request))) return
    if (answeringNodes.size === 0 && silentNodes.size >= parallelRequests) return
    const read = await readTail(reading, request, firstTail)
    if (read !== undefined) delivered.set(request, read)
  }
  // Two requests test each kubelet, so that a lost node cannot take the time of the others. Its pods are not ready.
  const unread = plan.requests.filter((request) => !known.has(keyOfRequest(request)))
  const readyFirst = unread.toSorted((a, b) => Number(b.pod.isReady) - Number(a.pod.isReady))
  const tests = new Set([...groupBy(readyFirst, nodeOf).values()].flatMap((requests) => requests.slice(0, 2)))
  await runPass([...tests], readFirst)
  await runPass(
    unread.filter((request) => !tests.has(request)),
    readFirst,
  )
  await readAgain(reading)
  for (const request of plan.requests) {
    const read = delivered.get(request) ?? known.get(keyOfRequest(request))
    if (read === undefined) continue
    delivered.set(request, read)
    known.set(keyOfRequest(request), read)
  }
  return { logs: logsOf(reading, plan), now: Date.now() + reading.clockSkewMs }
}

async function runPass<T>(pending: T[], work: (item: T) => Promise<void>): Promise<void> {
  const deadline = performance.now() + passTimeoutMs
  const drain = async (): Promise<void> => {
    for (let next = pending.shift(); next !== undefined && performance.now() < deadline; next = pending.shift())
      await work(next)
  }
  await Promise.all(Array.from({ length: parallelRequests }, drain))
}

/** Reads busy logs further back. Those without an error or a part in the question get only what the first read left of the budget. */
async function readAgain(reading: Reading): Promise<void> {
  const { delivered } = reading
  const rankOf = ([{ isWhole }, { log }]: [LogRequest, Delivered]): number =>
    Number(isWhole) + 2 * Number(hasErrors(log))
  const firstBytes = [...delivered.values()].reduce((sum, { bytes }) => sum + bytes, 0)
  let bytesLeft = budgetBytes
  await runPass(
    [...delivered].sort((a, b) => rankOf(b) - rankOf(a)),
    async ([request, first]) => {
      const { log, bytes, lines, lacksEnd } = first
      const wanted = (1.2 * bytes * logWindowMs) / Math.max(1, log.until - log.since)
      const allowed = Math.min(wanted, maxLogBytes, bytesLeft - (rankOf([request, first]) > 0 ? 0 : firstBytes))
      let second: Delivered | undefined = first
      if (!lacksEnd && log.isCut && allowed > bytes) {
        bytesLeft -= allowed
        second = await readTail(reading, request, {
          lines: Math.ceil((lines * allowed) / bytes),
          maxBytes: maxLogBytes,
        })
      }
      // A response that was too slow shows how many lines can arrive in time.
      if (second?.lacksEnd && (lacksEnd || second.lines > 3 * lines))
        second = await readTail(reading, request, { lines: Math.ceil(second.lines / 3), maxBytes: maxLogBytes })
      delivered.set(request, await withNodeClock(reading, request, second?.lacksEnd === false ? second : first))
    },
  )
}

function hasErrors({ errors, otherErrors, hasEnded }: ContainerLog): boolean {
  return !hasEnded && errors.length + otherErrors.length > 0
}

/** Errors seem to have stopped if the node's clock is behind. The kubelet applies sinceSeconds by that clock, which shows it. */
async function withNodeClock(reading: Reading, request: LogRequest, read: Delivered): Promise<Delivered> {
  const { log } = read
  if (!hasErrors(log) || log.until - (log.lines.at(-1)?.time ?? 0) <= minQuietMs) return read
  const recent = await readTail(reading, request, { ...firstTail, seconds: minQuietMs / 1000 })
  const until = recent !== undefined && recent.lines < read.lines ? recent.log.lines.at(-1)?.time : undefined
  return until === undefined ? read : { ...read, log: { ...log, until } }
}

async function readTail(reading: Reading, request: LogRequest, tail: Tail): Promise<Delivered | undefined> {
  const { pod, container, isPrevious, hasEnded, isWhole } = request
  const { maxBytes, seconds = isWhole ? undefined : logWindowMs / 1000 } = tail
  // limitBytes would keep the oldest lines, so the response is cut here instead.
  const query = new URLSearchParams({ container, tailLines: String(tail.lines), timestamps: 'true' })
  if (isPrevious) query.set('previous', 'true')
  if (seconds !== undefined) query.set('sinceSeconds', String(seconds))
  const path = `${podPath(pod.meta)}/log?${query}`
  const asked = Date.now()
  const { status, text, date, ...response } = await requestText(reading.session, path, {
    timeoutMs: requestTimeoutMs,
    maxBytes,
  })
  // The API server ends its response normally if the kubelet's stream breaks. Only a finished run can lack its last line feed.
  const isComplete = response.isComplete && (hasEnded || text === '' || text.endsWith('\n'))
  // The header has whole seconds.
  if (date !== undefined && Math.abs(date - asked) > requestTimeoutMs) reading.clockSkewMs = date - asked
  noteStatus(reading, request, status, text)
  // A line without its start or end can lack the sign that marks a credential. A runtime can also answer with an error text.
  const start = text === '' && isComplete ? 0 : text.search(/^\d{4}-\d\d-\d\dT/m)
  if (status !== 200 || start < 0) return undefined
  const whole = text.slice(start, isComplete ? undefined : text.lastIndexOf('\n') + 1)
  const lines = whole.trimEnd().split('\n')
  const until = isComplete ? asked + reading.clockSkewMs : parseLog(lines.at(-1) ?? '').lines[0]?.time
  if (until === undefined) return undefined
  const isTail = lines.length >= tail.lines || text.length >= maxBytes
  const log = summarizeLog(container, whole, hasEnded, until, isTail)
  return { log, bytes: whole.length, lines: lines.length, lacksEnd: !isComplete }
}

function noteStatus(reading: Reading, request: LogRequest, status: number, text: string): void {
  const node = nodeOf(request)
  const error = status >= 500 ? parseConnectionError(statusMessageOf(text) ?? '') : undefined
  if (status === 403) reading.forbiddenNamespaces.add(request.pod.meta.namespace)
  if (status === 200) reading.answeringNodes.add(node)
  if (reading.answeringNodes.has(node)) reading.silentNodes.delete(node)
  else if (status === 0 || error !== undefined) reading.silentNodes.set(node, error?.text)
}

function logsOf(reading: Reading, { requests, pods, lostNodes = [] }: LogPlan): Logs {
  const { delivered, silentNodes, forbiddenNamespaces } = reading
  const byPod = new Map<string, ContainerLog[]>()
  let missing = 0
  for (const request of requests) {
    const read = delivered.get(request)
    if (read !== undefined) addToGroup(byPod, keyOf(request.pod.meta), read.log)
    else if (!silentNodes.has(nodeOf(request)) && !forbiddenNamespaces.has(request.pod.meta.namespace)) missing++
  }
  const spans = [...delivered.values()].flatMap(({ log }) => (log.isCut ? log.until - log.since : []))
  const unfinished = [...delivered.values()].filter(({ lacksEnd }) => lacksEnd).length
  const cutLines = [...delivered.values()].reduce((sum, { log }) => sum + (log.cutLines ?? 0), 0)
  const silent = [...silentNodes].map(([node, error = 'no response in time']) => `${node} (${error})`).sort()
  const clauses = [
    `${byPod.size} of ${pluralize(pods, 'pod')}`,
    forbiddenNamespaces.size > 0 &&
      `this user lacks get on pods/log in ${pluralize(forbiddenNamespaces.size, 'namespace')}`,
    lostNodes.length > 0 &&
      `none from ${joinWithLimit(lostNodes, 3)}, which ${lostNodes.length > 1 ? 'are' : 'is'} down`,
    silent.length > 0 && `none from the kubelet of ${joinWithLimit(silent, 3)}`,
    missing > 0 && `the API server did not deliver ${pluralize(missing, 'log')}`,
    spans.length > 0 &&
      `${pluralize(spans.length, 'busy log')} read only for the last ${printDuration(Math.min(...spans))}${spans.length > 1 ? ' or more' : ''}`,
    unfinished > 0 && `${pluralize(unfinished, 'log')} cut off before the newest lines`,
    cutLines > 0 && `without ${describeCutLines(cutLines)}`,
  ]
  return {
    byPod,
    coverage: clauses.filter(Boolean).join('; '),
    isSparse: 2 * (delivered.size - unfinished) <= requests.length,
    // Some clusters have no route to any kubelet, so only a contrast shows a fault.
    kubeletErrors: [...silentNodes].flatMap(([node, error]) => (error && byPod.size > 0 ? { node, error } : [])),
  }
}
