/** Sends spooled reports to the broker in order, one at a time, and measures the offset between the two clocks. */
import { setTimeout as sleep } from 'node:timers/promises'
import { errorMessageOf } from '#base/failure'
import type { PostJson } from '#sources/broker-post'
import type { AgentReport, AgentState, NodeReport, ReportReceipt } from '#wire/agent-report'
import type { CaptureClock } from '../capture-clock'
import type { CaptureHealth } from '../capture-health'
import type { Spool } from './spool'

export type ReportSender = {
  /** Returns false if the spool is full. */
  readonly enqueue: (report: NodeReport) => boolean
  readonly sentFlows: () => number
  /** The number of spooled reports. The one being sent is counted only while the broker is unavailable. */
  readonly queuedReports: () => number
  /** The broker is reachable, but has not yet acknowledged every report. */
  readonly isBehind: () => boolean
  /** The broker's last response, if it shows a wrong token or URL, which retries do not fix. */
  readonly rejection: () => string | undefined
  /** Sends for a short grace period, then stops. Unsent reports stay in the spool. */
  readonly stop: () => Promise<void>
}

type Options = {
  readonly node: string
  readonly stream: string
  readonly post: PostJson
  readonly spool: Spool
  readonly clock: CaptureClock
  readonly health: CaptureHealth
  readonly state: () => AgentState
  /** Receives the broker's requests for node state. */
  readonly take?: ((requests: NonNullable<ReportReceipt['requests']>) => void) | undefined
}

/**
 * A spooled report stores the clock offset from its creation, because the node's clock can be corrected before the report
 * is sent.
 */
type Spooled = {
  readonly report: NodeReport
  readonly clockOffset?: number | undefined
  /** The report as JSON, if it was just written to the spool. */
  readonly json?: string
}

/** Adds a report that is JSON already to an object, so that a report is serialized only once. */
const withReport = (json: string, fields: object): string => `{"report":${json},${JSON.stringify(fields).slice(1)}`

const maxBackoffMs = 4000
const stopTimeoutMs = 3000
/** The broker's and the agent's clocks each have millisecond precision. */
const clockToleranceMicros = 2000
/** With these statuses the broker rejects a report's content, so a retry cannot help. After any other error, the report is kept. */
const permanentStatuses: readonly number[] = [400, 413, 422]
const misconfiguredStatuses: readonly number[] = [401, 403, 404]

export function startReportSender({ node, stream, post, spool, clock, health, state, take }: Options): ReportSender {
  const path = `/api/v1/agents/${encodeURIComponent(node)}/reports`
  const stopping = new AbortController()
  const { signal } = stopping
  let offset: number | undefined
  let sending: Promise<void> | undefined
  /** The spool's oldest report, if it is still in memory. */
  let head: Spooled | undefined
  let sentFlows = 0
  let isUnavailable = false
  let isReachable = true
  let rejection: string | undefined

  async function exchange(
    spooled?: Spooled,
  ): Promise<ReportReceipt | { readonly status: number; readonly error: string }> {
    const earlier = spooled?.report.stream === stream ? undefined : spooled?.clockOffset
    const body: AgentReport = {
      clockOffset: earlier ?? offset ?? 0,
      state: state(),
    }
    const sentAt = clock.now()
    const response = await post(
      path,
      spooled ? withReport(spooled.json ?? JSON.stringify(spooled.report), body) : body,
      signal,
    )
    isReachable = !('error' in response) || response.status === 503
    rejection = 'error' in response && misconfiguredStatuses.includes(response.status) ? response.error : undefined
    if ('error' in response) return response
    const receipt = response.body as ReportReceipt | undefined
    if (!Number.isSafeInteger(receipt?.time) || receipt === undefined)
      return { status: 0, error: '--broker does not point to a Portolan broker' }
    // The broker read its clock between sending and now, which bounds the clock offset. Change the offset only if it is
    // outside those bounds.
    const [min, max] = [receipt.time - clock.now() - clockToleranceMicros, receipt.time - sentAt + clockToleranceMicros]
    offset = Math.min(max, Math.max(min, offset ?? 0))
    if (Array.isArray(receipt.requests)) take?.(receipt.requests)
    return receipt
  }

  /** Sends the oldest spooled report. Returns the error if it must be retried. */
  async function sendOldest(isConnected: boolean): Promise<string | undefined> {
    // Send empty requests first. They measure the clock offset, and prove that a later rejection is about the report and
    // not the connection.
    for (let probes = isConnected ? 0 : 2; probes > 0; probes--) {
      const probe = await exchange()
      if ('error' in probe) return probe.error
      isUnavailable = false
      health.setProblem('broker', undefined)
    }
    head ??= readOldest(spool)
    if (head === undefined) return undefined
    const flows = head.report.flows.length
    const result = await exchange(head)
    if ('error' in result && (isConnected || !permanentStatuses.includes(result.status))) return result.error
    const { rejected, reason } = 'error' in result ? { rejected: Math.max(1, flows), reason: result.error } : result
    if (rejected > 0) health.log.warn({ rejected, reason }, 'the broker rejected flows')
    health.lost.rejected += rejected
    const unverified = 'error' in result ? 0 : (result.unverified ?? 0)
    if (unverified > 0)
      health.log.warn({ unverified }, 'the broker stored flows of unknown pods in namespace _unverified')
    health.lost.unverified_pod += unverified
    sentFlows += Math.max(0, flows - rejected)
    spool.shift()
    head = undefined
    return undefined
  }

  async function sendAll(): Promise<void> {
    for (let failures = 0; spool.length() > 0 && !signal.aborted;) {
      const error = await sendOldest(offset !== undefined && failures === 0).catch(errorMessageOf)
      failures = error === undefined ? 0 : failures + 1
      if (error === undefined || signal.aborted) continue
      isUnavailable = true
      health.setProblem('broker', `reports are queued: ${error}`)
      const delayMs = Math.min(maxBackoffMs, 125 * 2 ** failures) * (0.5 + Math.random() / 2)
      await sleep(delayMs, undefined, { signal }).catch(() => undefined)
    }
    sending = undefined
  }

  const wake = (): void => {
    if (spool.length() > 0) sending ??= sendAll()
  }
  queueMicrotask(wake)
  return {
    enqueue(report) {
      const json = JSON.stringify(report)
      const spooled = offset === undefined ? `{"report":${json}}` : withReport(json, { clockOffset: offset })
      const isQueued = spool.push(spooled, report.flows.length)
      if (isQueued && spool.length() === 1) head = { report, clockOffset: offset, json }
      wake()
      return isQueued
    },
    sentFlows: () => sentFlows,
    rejection: () => rejection,
    isBehind: () => isReachable && spool.length() > 0,
    queuedReports: () => Math.max(0, spool.length() - (isUnavailable ? 0 : 1)),
    async stop() {
      const timer = setTimeout(() => stopping.abort(), stopTimeoutMs)
      await sending
      clearTimeout(timer)
      const flows = spool.flowsInMemory()
      if (flows > 0) health.log.warn({ flows }, 'discarding flows that are neither at the broker nor in --spool')
    },
  }
}

function readOldest(spool: Spool): Spooled | undefined {
  const json = spool.peek()
  return json === undefined ? undefined : (JSON.parse(json) as Spooled)
}
