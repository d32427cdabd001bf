/** Finds the client pods whose every recent attempt at one destination has failed. */
import { groupBy } from '#base/group-by'
import { countOf, minRepeats, type Tally } from './assess-health'
import type { StoredFlow } from './flow'
import { type FlowHistory, failuresOf, openedOf } from './flow-history'
import { dependencyKeyOf } from './group-dependencies'
import { type Instant, microsPerSecond } from './instant'

/** `flow` is the latest failure, and `failures` are those since the pod last opened a connection there. */
export type FailureRun = { readonly flow: StoredFlow; readonly failures: readonly Tally[] }

export type FailureRuns = {
  readonly runs: readonly FailureRun[]
  /** The failures that servers recorded. These attempts arrived, so nothing on the way stopped them. */
  readonly arrivals: readonly StoredFlow[]
}

export const noFailureRuns: FailureRuns = { runs: [], arrivals: [] }

/** A network plugin and kube-proxy need some seconds to program a new pod. */
const minLastingMicros = 20 * microsPerSecond

/** Each pod counts alone: under a stopped plugin, a new replica fails while the old ones work. */
export function findFailureRuns(histories: readonly FlowHistory[]): FailureRuns {
  const calls = groupBy(
    histories.filter(({ flow }) => flow.direction === 'EGRESS'),
    ({ flow }) => `${flow.pod.uid ?? flow.pod.name} ${dependencyKeyOf(flow)}`,
  )
  return {
    runs: [...calls.values()].flatMap((own) => runOf(own) ?? []),
    arrivals: histories.map(({ flow }) => flow).filter(isFailedArrival),
  }
}

function runOf(histories: readonly FlowHistory[]): FailureRun | undefined {
  const failed = histories.filter(({ flow }) => flow.decision === 'DROP')
  const [latest] = failed.toSorted((a, b) => b.flow.lastSeen - a.flow.lastSeen)
  const lastOpened = histories.flatMap(openedOf).reduce((time, { last }) => Math.max(time, last), 0)
  const failures = failuresAfter(failed.flatMap(failuresOf), lastOpened)
  return latest && failures.length > 0 ? { flow: latest.flow, failures } : undefined
}

function isFailedArrival({ direction, decision, detail }: StoredFlow): boolean {
  return direction === 'INGRESS' && decision === 'DROP' && detail?.failure !== 'denied'
}

/** Of a time slot that began earlier, only the last attempt is known to be later. */
export function failuresAfter(failures: readonly Tally[], time: Instant): readonly Tally[] {
  return failures
    .filter(({ last }) => last > time)
    .map((tally) => (tally.first > time ? tally : { first: time, last: tally.last, count: Math.min(1, tally.count) }))
}

export function totalOf(failures: readonly Tally[]): Tally {
  return {
    first: failures.reduce((time, { first }) => Math.min(time, first), Number.POSITIVE_INFINITY),
    last: failures.reduce((time, { last }) => Math.max(time, last), 0),
    count: countOf(failures),
  }
}

/** Whether the failures go on for longer than those of a pod that starts or stops. */
export function isLasting({ first, last, count }: Tally): boolean {
  return count >= minRepeats && last - first >= minLastingMicros
}
