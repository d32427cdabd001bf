/** Follows the reports on their way to the broker, to know which nodes capture and how far their record reaches. */

import { parseJsonOrUndefined, recordOf } from '#base/json'
import { escapeControlCharacters } from '#base/text'
import { createBrokerPoster } from '#sources/broker-post'
import type { RecorderHooks } from '#sources/recording/recorder'
import type { AgentReport } from '#wire/agent-report'
import type { LocalBroker } from './local-broker'

export type NodeProgress = {
  readonly hasCaptured: boolean
  /** Set if the agent runs, and its capture cannot start. */
  readonly failure: string | undefined
  /** The record of the node is complete up to this time, in milliseconds on this machine's clock. */
  readonly recordedThrough: number
  readonly lastReportAt: number
  readonly isInterrupted: boolean
  readonly problems: readonly string[]
  /** Set if no conntrack table has the connections that were open before the recording. */
  readonly lacksOpenConnections: boolean
}

export type ReportFollower = RecorderHooks & {
  readonly nodes: ReadonlyMap<string, NodeProgress>
  readonly flowCount: () => number
}

export function followReports(
  broker: Pick<LocalBroker, 'url' | 'ingestToken'>,
  warn: (message: string) => void,
): ReportFollower {
  const nodes = new Map<string, NodeProgress>()
  let flowCount = 0

  function interrupted(node: string, reason: string): void {
    const progress = nodes.get(node)
    if (!progress?.hasCaptured || progress.isInterrupted) return
    nodes.set(node, { ...progress, isInterrupted: true })
    warn(`node ${node} is not being recorded: ${reason}; reconnecting`)
  }

  /** The broker has accepted the report, so it has this shape. */
  function note(node: string, { state, report, clockOffset }: AgentReport): void {
    if (report === undefined) return
    flowCount += report.flows.length
    const before = nodes.get(node)
    const problems = state.problems.map(escapeControlCharacters)
    const isCapturing = state.source !== 'none' && state.interruptedSince === undefined && report.through > 0
    const through = (report.through + clockOffset) / 1000
    if (before?.isInterrupted && isCapturing) {
      const seconds = Math.max(1, Math.round((through - before.recordedThrough) / 1000))
      warn(`node ${node} is recorded again, after a gap of about ${seconds} s`)
    }
    if (isCapturing && before?.hasCaptured)
      for (const problem of problems) if (!before.problems.includes(problem)) warn(`node ${node}: ${problem}`)
    nodes.set(node, {
      hasCaptured: isCapturing || before?.hasCaptured === true,
      failure: state.source === 'none' ? problems.join('; ') : undefined,
      // A large conntrack table takes several reports.
      recordedThrough: isCapturing && state.openConnections !== 'reading' ? through : (before?.recordedThrough ?? 0),
      lastReportAt: Date.now(),
      lacksOpenConnections: state.openConnections === 'missing',
      isInterrupted: !isCapturing && before?.isInterrupted === true,
      // The problems of the first report are printed with the second, if they last.
      problems: isCapturing && !before?.hasCaptured ? [] : problems,
    })
    if (state.interruptedSince !== undefined) interrupted(node, problems[0] ?? 'Hubble delivers none of its events')
  }

  return {
    nodes,
    flowCount: () => flowCount,
    interrupted,
    warn,
    createPoster() {
      const post = createBrokerPoster(broker.url, () => broker.ingestToken)
      return async (path, body, signal) => {
        const result = await post(path, body, signal)
        const sent = typeof body === 'string' ? parseJsonOrUndefined(body) : body
        if ('body' in result) note(decodeURIComponent(path.split('/').at(-2) ?? ''), recordOf(sent) as AgentReport)
        return result
      }
    },
  }
}
