/** Waits until every node captures, and at the end until the broker has all that they have captured. */

import { setTimeout as sleep } from 'node:timers/promises'
import { Failure } from '#base/failure'
import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { silentAfterSeconds } from '#flows/agent-coverage'
import type { Recorder } from '#sources/recording/recorder'
import type { ReportFollower } from './follow-reports'

export type Recording = { readonly recorder: Recorder; readonly reports: ReportFollower }

type StartSetting = {
  readonly signal: AbortSignal
  readonly timeoutMs: number
  /** The next step if a node does not start. */
  readonly remedy: string
  readonly say: (line: string) => void
}

const pollMs = 200
const progressIntervalMs = 15_000

/** Throws if a node cannot be recorded, because its pods would then look silent. Returns early if `signal` is aborted. */
export async function waitForCapture({ recorder, reports }: Recording, setting: StartSetting): Promise<void> {
  const { signal, timeoutMs, remedy, say } = setting
  const startedAt = performance.now()
  const reasonOf = (node: string): string =>
    recorder.problemOf(node)?.text ?? reports.nodes.get(node)?.problems[0] ?? 'no report has arrived yet'
  for (let nextProgress = progressIntervalMs; !signal.aborted; await sleep(pollMs)) {
    const nodes = recorder.nodes()
    const waiting = nodes.filter((node) => !reports.nodes.get(node)?.hasCaptured)
    if (nodes.length > 0 && waiting.length === 0) return
    const failed = waiting.filter((node) => reports.nodes.get(node)?.failure !== undefined)
    if (failed.length > 0)
      throw startFailure(
        describe(failed, (node) => reports.nodes.get(node)?.failure ?? ''),
        'The agent needs a Linux kernel with BPF, and a container runtime that is not rootless. Leave other nodes out with --nodes.',
      )
    const elapsedMs = performance.now() - startedAt
    const hopeless = waiting.filter((node) => elapsedMs > timeoutMs || recorder.problemOf(node)?.isLasting)
    if (hopeless.length > 0 || elapsedMs > timeoutMs) throw startFailure(describe(hopeless, reasonOf), remedy)
    if (elapsedMs < nextProgress) continue
    nextProgress += progressIntervalMs
    for (const line of describe(waiting, reasonOf)) say(`Waiting for ${line}`)
  }
}

function describe(nodes: readonly string[], reasonOf: (node: string) => string): readonly string[] {
  return [...groupBy(nodes, reasonOf)].map(([reason, same]) => `${joinWithLimit(same, 3)}: ${reason}`)
}

function startFailure(lines: readonly string[], remedy: string): Failure {
  const headline = 'the recording did not start, because not every node can be recorded:'
  return new Failure('cluster.refused', [headline, ...lines.map((line) => `  ${line}`), remedy].join('\n'))
}

/** An agent reports a connection without a reply as failed after five seconds. */
const lastFlowsMs = 5500

/**
 * Waits until each node has reported past the present, or has been silent for so long that the broker counts a gap.
 * Otherwise the review would take the last seconds of a lost node for silence.
 */
export async function waitForLastReports({ recorder, reports }: Recording, signal: AbortSignal): Promise<void> {
  const endedAt = Date.now()
  const silentMs = (silentAfterSeconds + 2) * 1000
  const isSettled = (node: string): boolean => {
    const { recordedThrough = 0, lastReportAt = 0 } = reports.nodes.get(node) ?? {}
    return recordedThrough >= endedAt + lastFlowsMs || Date.now() - lastReportAt > silentMs
  }
  // A node that still reports, but captures nothing, has a gap already.
  const deadline = endedAt + 2 * silentMs
  while (!signal.aborted && Date.now() < deadline && !recorder.nodes().every(isSettled)) await sleep(pollMs)
  await recorder.drain?.(endedAt, signal)
}
