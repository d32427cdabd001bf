/** The one model of coverage: for each workload, the gaps in its capture, and the starts of its pods that were captured. */
import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { pluralize } from '#base/text'
import { isCaptureGap } from '#flows/capture-gaps'
import type { History, Period } from '#flows/directory'
import { type ExportCoverage, exportCoverageOf } from '#flows/export-coverage'
import type { Instant } from '#flows/instant'
import type { Pod } from '#objects/model/pod'
import { type OwnedPod, ownerOfPod, type PodOwner } from '#policies/record/pod-owners'
import { type CoverageGap, standingGap } from './coverage-gap'
import { measureAgentRecord } from './measure-agent-record'
import { measureFlowRecord, type PodLife } from './measure-flow-record'
import type { CoverageSources } from './measured-workload'
import { gapsOfTraceSettings } from './trace-settings'

export type WorkloadCoverage = {
  /** Why the record can lack its connections. Gaps that are a small share of its time are left out. */
  readonly gaps: readonly CoverageGap[]
  readonly hasStart: boolean
  /** The captured starts that were those of a new revision. */
  readonly rollouts: readonly Instant[]
  /** Its pods among the objects. */
  readonly pods: readonly Pod[]
}

export type Coverage = {
  readonly workloads: ReadonlyMap<PodOwner, WorkloadCoverage>
  /** Set if the flows are an export of Hubble. */
  readonly exported: ExportCoverage | undefined
}

/** Measures one namespace. What concerns the whole cluster is indexed by the first call. */
export function measureCoverage(sources: CoverageSources): Coverage {
  const { context, namespace, inventory, findings } = sources
  const { history, podsByNamespace } = inventory.index
  const { exported, captureGaps, unusable } = indexFindings(findings)
  const ownerOf = (one: Parameters<typeof ownerOfPod>[1]): PodOwner => ownerOfPod(inventory, one)
  const known = groupBy(
    (podsByNamespace.get(namespace) ?? []).filter(({ isDead }) => !isDead),
    ownerOf,
  )
  const stale = groupBy(
    (podsByNamespace.get(namespace) ?? []).filter(({ deathReason }) => deathReason === 'stale'),
    ownerOf,
  )
  const records = groupBy((history && recordsByNamespace(history).get(namespace)) ?? [], (workload) =>
    ownerOf({ ...workload, workload }),
  )
  const livesOf = (
    times: readonly (Period & Omit<OwnedPod, 'namespace'>)[],
  ): ((owner: PodOwner) => readonly PodLife[]) => {
    const byOwner = groupBy(times, (pod) => ownerOf({ ...pod, namespace }))
    return (owner) =>
      [...groupBy(byOwner.get(owner) ?? [], ({ name }) => name)].map(([name, same]) => ({
        name,
        from: Math.min(...same.map(({ from }) => from)),
        until: Math.max(...same.map(({ until }) => until)),
      }))
  }
  const recorded = livesOf(
    [...sources.podTimes].flatMap(([end, times]) => (end.namespace === namespace ? { ...end, ...times } : [])),
  )
  const seen = livesOf(
    [...sources.peerTimes].flatMap(([{ identity }, times]) =>
      identity.kind === 'pod' && identity.namespace === namespace ? { ...identity, ...times } : [],
    ),
  )
  // A record without the history of its agents has its gaps only as findings. Those without an object concern a whole file.
  const reported = groupBy(
    history?.agents || exported ? [] : [namespace, undefined].flatMap((key) => captureGaps.get(key) ?? []),
    ({ object }) =>
      object &&
      ownerOf({ ...object, namespace: object.namespace ?? '', workload: object.kind === 'Pod' ? null : object }),
  )
  const hubbleNodes = new Set(history?.agents?.flatMap(({ node, source }) => (source === 'hubble' ? node : [])))
  const workloads = (inventory.byLabel.get(namespace) ?? []).map((owner) => {
    const own = known.get(owner) ?? []
    const pods = own.flatMap(({ name }) => context.cluster.pods.get(`${namespace}/${name}`) ?? [])
    const workload = { owner, known: own, stale: stale.get(owner) ?? [], pods: [...new Set(pods)] }
    const { gaps, starts, rollouts } = history
      ? measureAgentRecord(sources, history, workload, records.get(owner) ?? [])
      : measureFlowRecord(sources, workload, { lives: recorded(owner), seen: seen(owner) }, exported)
    const messages = [...(reported.get(owner) ?? []), ...(reported.get(undefined) ?? [])].map(({ message }) => message)
    const standing = [...new Set([...messages, ...unusable])].map(standingGap)
    const isFromHubble = exported !== undefined || own.some(({ nodeName }) => hubbleNodes.has(nodeName ?? ''))
    const untraced = isFromHubble ? gapsOfTraceSettings(context.cluster) : []
    return [
      owner,
      { gaps: [...gaps, ...standing, ...untraced], hasStart: starts.length > 0, rollouts, pods: workload.pods },
    ] as const
  })
  return { workloads: new Map(workloads), exported }
}

const recordsByNamespace = memoize(({ workloads }: History) => groupBy(workloads, ({ namespace }) => namespace))

/** A flow with an unknown verdict counts as a failed attempt, so the record can lack a connection that worked. */
const unusableCodes: ReadonlySet<string> = new Set(['flows.not-a-flow', 'flows.unknown-decision'])

const indexFindings = memoize((findings: readonly Finding[]) => {
  const unusable = findings.filter(({ code }) => unusableCodes.has(code))
  const count = unusable.length < 20 ? pluralize(unusable.length, 'record') : 'at least 20 records'
  return {
    exported: exportCoverageOf(findings),
    captureGaps: groupBy(findings.filter(isCaptureGap), ({ object }) => object && (object.namespace ?? '')),
    unusable: unusable.slice(0, 1).map(({ message }) => `${count} cannot be used (${message})`),
  }
})
