/** Waits until the nodes capture, and at the end until the broker has all that they have captured. */

import { setTimeout as sleep } from 'node:timers/promises'
import { Failure } from '#base/failure'
import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { silentAfterSeconds } from '#flows/agent-coverage'
import type { Recorder } from '#sources/recording/recorder'
import type { Field } from '../own-pod-options'
import type { ReportFollower } from './follow-reports'

export type Recording = { readonly recorder: Recorder; readonly reports: ReportFollower }

type StartSetting = {
  readonly signal: AbortSignal
  readonly timeoutMs: number
  /** The next step if a node does not start, and its problem has no remedy of its own. */
  readonly remedy: string
  /** Whether the recording starts without the nodes that hold it up. */
  readonly skipsNodes: boolean
  readonly say: (line: string) => void
}

const pollMs = 200
const progressIntervalMs = 15_000

/** A node is skipped after this time, so that one stuck kubelet delays the recording by less than a minute. */
const skipAfterMs = 45_000
/** If all nodes are slow to pull the image, the others get this long after the first. */
const laggardMs = 20_000
/** Kubernetes rounds the start time of a pod down to the second. */
const startTimeRoundingMs = 1000

/**
 * Resolves with the nodes that the recording starts without. Throws if it cannot start, because all pods would then look silent.
 * Returns early if `signal` is aborted.
 */
export async function waitForCapture(recording: Recording, setting: StartSetting): Promise<readonly string[]> {
  const skipped = await waitForFirstReports(recording, setting)
  // A pod that starts in the same second as its agent seems older than the capture, and the review would report a gap.
  if (!setting.signal.aborted) await sleep(startTimeRoundingMs)
  return skipped
}

async function waitForFirstReports(recording: Recording, setting: StartSetting): Promise<readonly string[]> {
  const { recorder, reports } = recording
  const { signal, timeoutMs, remedy, skipsNodes, say } = setting
  const startedAt = performance.now()
  let skipAtMs: number | undefined
  for (let nextProgress = progressIntervalMs; !signal.aborted; await sleep(pollMs)) {
    const refusal = recorder.refusal?.()
    if (refusal !== undefined) throw refusal
    const nodes = recorder.nodes()
    const waiting = nodes.filter((node) => !reports.nodes.get(node)?.hasCaptured)
    if (nodes.length > 0 && waiting.length === 0) break
    const elapsedMs = performance.now() - startedAt
    const hopeless = waiting.filter((node) => elapsedMs > timeoutMs || isHopeless(recording, node))
    if (skipsNodes && waiting.length < nodes.length) {
      skipAtMs ??= Math.max(skipAfterMs, elapsedMs + laggardMs)
      if (hopeless.length === waiting.length || elapsedMs > skipAtMs) return waiting
    } else if (elapsedMs > timeoutMs || (hopeless.length > 0 && (!skipsNodes || hopeless.length === nodes.length)))
      throw startFailure(recording, hopeless, remedy)
    if (elapsedMs < nextProgress) continue
    nextProgress += progressIntervalMs
    for (const line of describe(recording, waiting)) say(`Waiting for ${line}`)
  }
  return []
}

/**
 * Prints the skipped nodes, and then each node that starts to capture late or joins without capturing.
 * Returns the function that stops it.
 */
export function followLateNodes(
  recording: Recording,
  skipped: readonly string[],
  print: (field: Field) => void,
): () => void {
  const { recorder, reports } = recording
  const hasCaptured = (node: string): boolean => reports.nodes.get(node)?.hasCaptured === true
  const captured = new Set(recorder.nodes().filter(hasCaptured))
  const named = new Set<string>()
  const joinedAt = new Map<string, number>()

  function printSkipped(nodes: readonly string[]): void {
    if (nodes.length === 0) return
    for (const node of nodes) named.add(node)
    const consequence = 'The review reports a gap for the pods of a skipped node. The command keeps trying it.'
    print(['Skipped', ...describe(recording, nodes), consequence])
  }

  function poll(): void {
    const late = recorder.nodes().filter((node) => !captured.has(node))
    for (const node of late.filter(hasCaptured)) {
      captured.add(node)
      print(['Added', `Node ${node} is recorded from now on.`])
    }
    const isOverdue = (node: string): boolean =>
      performance.now() - getOrAdd(joinedAt, node, () => performance.now()) > skipAfterMs || isHopeless(recording, node)
    printSkipped(late.filter((node) => !captured.has(node) && !named.has(node) && isOverdue(node)))
  }

  printSkipped(skipped)
  const timer = setInterval(poll, pollMs)
  return () => clearInterval(timer)
}

function isHopeless({ recorder, reports }: Recording, node: string): boolean {
  return reports.nodes.get(node)?.failure !== undefined || recorder.problemOf(node)?.isLasting === true
}

function describe({ recorder, reports }: Recording, nodes: readonly string[]): readonly string[] {
  const reasonOf = (node: string): string => {
    const { failure, problems = [] } = reports.nodes.get(node) ?? {}
    return failure ?? recorder.problemOf(node)?.text ?? problems[0] ?? 'no report has arrived yet'
  }
  return [...groupBy(nodes, reasonOf)].map(([reason, same]) => `${joinWithLimit(same, 3)}: ${reason}`)
}

function startFailure(recording: Recording, nodes: readonly string[], usualRemedy: string): Failure {
  const remedyOf = (node: string): string =>
    recording.reports.nodes.get(node)?.failure === undefined
      ? (recording.recorder.problemOf(node)?.remedy ?? usualRemedy)
      : 'The agent needs a Linux kernel with BPF, and a container runtime that is not rootless.'
  const lines = [
    'the recording did not start, because these nodes cannot be recorded:',
    ...describe(recording, nodes).map((line) => `  ${line}`),
    ...new Set(nodes.length === 0 ? [usualRemedy] : nodes.map(remedyOf)),
  ]
  return new Failure('cluster.refused', lines.join('\n'))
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
