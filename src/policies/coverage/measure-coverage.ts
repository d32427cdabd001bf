/** The one model of coverage: for each workload, the gaps in its capture, and the starts of its pods that were captured. */
import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { pluralize } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { isCaptureGap, presentGapsOf } from '#flows/capture-gaps'
import type { GapReason, KnownPod, Period } from '#flows/directory'
import {
  type ExportCoverage,
  exportCoverageOf,
  maxSilenceMicros,
  mergePeriods,
  silencesIn,
} from '#flows/export-coverage'
import { type Instant, microsPerSecond, parseInstant, printDay } from '#flows/instant'
import type { LocalEndpoint, PeerEndpoint } from '#flows/intern-endpoints'
import { printPeriod } from '#flows/recorded-period'
import { isFromManifest, type Pod } from '#objects/model/pod'
import { type OwnedPod, ownerOfPod, type PodOwner, printOwner } from '#policies/record/pod-owners'
import type { PodInventory } from '#policies/record/select-pods'

export type WorkloadCoverage = {
  /** Why the record can lack its connections. A gap ends when a pod is captured from a later start. */
  readonly gaps: readonly string[]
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

type Sources = {
  readonly context: Context
  readonly namespace: string
  readonly inventory: PodInventory
  readonly period: Period | undefined
  readonly since: Instant
  /** The first and the last flow of each pod. */
  readonly podTimes: ReadonlyMap<LocalEndpoint, Period>
  /** The same for the pods that Hubble saw from other nodes. */
  readonly peerTimes: ReadonlyMap<PeerEndpoint, Period>
  readonly findings: readonly Finding[]
}

/** A gap without `until` lasts. One in the long memory counts however old it is. */
type Gap = { readonly reason: string; readonly until?: Instant; readonly isInMemory?: boolean }
type Measured = {
  readonly gaps: readonly Gap[]
  readonly starts: readonly Instant[]
  readonly rollouts: readonly Instant[]
}
/** `pods` come from the objects, and `known` from them and from a broker. */
type Workload = { readonly owner: PodOwner; readonly pods: readonly Pod[]; readonly known: readonly KnownPod[] }
type Life = Period & { readonly name: string }

export function measureCoverage(sources: Sources): Coverage {
  const { context, namespace, inventory, since, findings } = sources
  const { history, podsByNamespace } = inventory.index
  const exported = exportCoverageOf(findings)
  const ownerOf = (one: Parameters<typeof ownerOfPod>[1]): PodOwner => ownerOfPod(inventory, one)
  const known = groupBy(
    (podsByNamespace.get(namespace) ?? []).filter(({ isDead }) => !isDead),
    ownerOf,
  )
  const records = groupBy(
    (history?.workloads ?? []).filter((one) => one.namespace === namespace),
    (workload) => ownerOf({ ...workload, workload }),
  )
  const livesOf = (
    times: readonly (Period & Omit<OwnedPod, 'namespace'>)[],
  ): ((owner: PodOwner) => readonly Life[]) => {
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
  // An earlier broker reports its gaps only as findings. Those without an object concern a whole file.
  const reported = groupBy(
    history?.agents || exported ? [] : findings.filter(isCaptureGap),
    ({ object }) =>
      object &&
      ownerOf({ ...object, namespace: object.namespace ?? '', workload: object.kind === 'Pod' ? null : object }),
  )
  const unusable = findings.filter(({ code }) => code === 'flows.not-a-flow')
  const workloads = (inventory.byLabel.get(namespace) ?? []).map((owner) => {
    const own = known.get(owner) ?? []
    const pods = own.flatMap(({ name }) => context.cluster.pods.get(`${namespace}/${name}`) ?? [])
    const workload = { owner, known: own, pods: [...new Set(pods)] }
    const { gaps, starts, rollouts } = history
      ? ofAgents(sources, workload, records.get(owner) ?? [])
      : ofFlows(sources, workload, { lives: recorded(owner), seen: seen(owner) }, exported)
    const lastStart = starts.reduce((latest, start) => Math.max(latest, start), 0)
    const reasons = [
      ...gaps.flatMap(({ reason, until, isInMemory }) =>
        until === undefined || ((isInMemory || until >= since) && until > lastStart) ? reason : [],
      ),
      ...[...(reported.get(owner) ?? []), ...(reported.get(undefined) ?? [])].map(({ message }) => message),
      ...unusable
        .slice(0, 1)
        .map(
          ({ message }) =>
            `${unusable.length < 20 ? pluralize(unusable.length, 'record') : 'at least 20 records'} cannot be used (${message})`,
        ),
    ]
    return [owner, { gaps: [...new Set(reasons)], hasStart: starts.length > 0, rollouts, pods: workload.pods }] as const
  })
  return { workloads: new Map(workloads), exported }
}

const gapTexts = new Map<string | undefined, string>(
  Object.entries({
    outage: 'an agent was down',
    restart: 'a pod started while its agent restarted',
    lost: 'an agent lost events',
    restore: 'a restore lost the record',
  } satisfies Record<GapReason, string>),
)

function ofAgents(
  { inventory: { index } }: Sources,
  { pods, known }: Workload,
  records: NonNullable<PodInventory['index']['history']>['workloads'],
): Measured {
  const { agents, since = 0 } = index.history ?? {}
  // Only the loss of a day moves the start of the memory past a period that it still lists.
  const forgotten = records.some(({ captured }) => captured.some(({ from }) => from < since))
    ? [
        {
          reason: `the broker’s disk was full, so it lost the flows of a day before ${printDay(since)}`,
          until: since,
          isInMemory: true,
        },
      ]
    : []
  const past = records.flatMap(({ uncaptured = [], gapReason }) =>
    uncaptured.slice(-1).map((gap) => ({
      reason: `${gapTexts.get(gapReason) ?? 'a pod was not captured'} from ${printPeriod(gap)}`,
      until: gap.until,
    })),
  )
  const running = pods.filter((pod) => !isFromManifest(pod)).map(({ meta }) => meta.name)
  const present = (agents === undefined ? [] : known).flatMap((pod) => {
    const agent = agents?.find(({ node }) => node === pod.nodeName)
    // The broker cannot learn from a silent agent that its node and pods are gone.
    const isGone = agent?.health === 'silent' && running.length > 0 && !running.includes(pod.name)
    return isGone ? [] : presentGapsOf(pod, agent)
  })
  return {
    gaps: [...present, ...past, ...forgotten],
    starts: records.flatMap(({ lastStart }) => lastStart ?? []),
    rollouts: records.flatMap(({ rollouts = [] }) => rollouts),
  }
}

const minuteMicros = 60 * microsPerSecond
/** A pod that appears later than this after a sibling, which then ends, has replaced it. */
const replaceMicros = 10 * minuteMicros

/** Without agents, a start is recorded if the objects date it within the record, or if the flows show one pod replace another. */
function ofFlows(
  { context, period }: Sources,
  workload: Workload,
  { lives, seen }: Readonly<Record<'lives' | 'seen', readonly Life[]>>,
  exported: ExportCoverage | undefined,
): Measured {
  const { owner, pods, known } = workload
  // A silence can be an outage, so the export needs an event soon after `time`.
  const isCovered = (time: Instant, length: number, node?: string | null): boolean =>
    (exported ? periodsOn(exported, node) : [period ?? []].flat()).some(
      ({ from, until }) => from <= time && time <= until,
    ) && exported?.hasEvent(node, { from: time, until: time + length }) !== false
  const dated = new Map<string, { readonly time: Instant | undefined; readonly nodeName: string | null | undefined }>([
    ...known.map(({ name, startedAt, nodeName }) => [name, { time: startedAt ?? undefined, nodeName }] as const),
    ...pods.flatMap(({ meta, startTime, nodeName }) =>
      startTime ? [[meta.name, { time: parseInstant(startTime), nodeName }] as const] : [],
    ),
  ])
  const ended = lives.filter(({ name, until }) => !dated.has(name) && until < (period?.until ?? 0) - replaceMicros)
  const firstEnd = ended.reduce<Life | undefined>(
    (first, one) => (first && first.from < one.from ? first : one),
    undefined,
  )
  const pending = new Set(pods.flatMap(({ meta, phase }) => (phase === 'Pending' ? meta.name : [])))
  const started = [
    ...[...dated].flatMap(([name, { time, nodeName }]) =>
      time !== undefined && !pending.has(name) && isCovered(time, minuteMicros, nodeName) ? { name, time } : [],
    ),
    ...lives.flatMap(({ name, from, until }) =>
      dated.get(name)?.time === undefined &&
      firstEnd &&
      from > firstEnd.from + replaceMicros &&
      until > firstEnd.until &&
      isCovered(from - replaceMicros, replaceMicros - 2 * minuteMicros)
        ? { name, time: from }
        : [],
    ),
  ]
  const replicaSetOf = ({ name }: { readonly name: string }): string => name.replace(/-[^-]*$/, '')
  // A later pod of the same ReplicaSet is a scale-up or a replacement.
  const firstStarts = [...groupBy(started, replicaSetOf).values()].map((same) =>
    Math.min(...same.map(({ time }) => time)),
  )
  const replicaSets = new Set([...lives, ...known].map(replicaSetOf))
  const created = parseInstant(context.cluster.workloads.get(printOwner(owner))?.meta.creationTimestamp ?? '') ?? 0
  const hasNewRevision =
    replicaSets.size > 1 || owner.labelSets.size > 1 || created >= (period?.from ?? Number.POSITIVE_INFINITY)
  return {
    gaps: exported ? [...gapsOfExport(context, workload, exported), ...gapsOfGonePods(pods, lives, seen)] : [],
    starts: started.map(({ time }) => time),
    rollouts: hasNewRevision ? firstStarts : [],
  }
}

/** The node of a pod that is gone is unknown. It had no export while only other nodes saw the pod. */
function gapsOfGonePods(pods: readonly Pod[], lives: readonly Life[], seen: readonly Life[]): readonly Gap[] {
  // A workload without any flow has an item of its own.
  if (lives.length === 0) return []
  const own = new Map(lives.map((life) => [life.name, life]))
  return seen.flatMap(({ name, from, until }) => {
    const life = own.get(name)
    const missed =
      life === undefined
        ? [{ from, until }]
        : [
            { from, until: life.from },
            { from: life.until, until },
          ].filter((one) => one.until - one.from > maxSilenceMicros)
    return pods.some(({ meta, nodeName }) => meta.name === name && nodeName !== undefined)
      ? []
      : missed.map((gap) => ({
          reason: `only other nodes have events of pod ${name} from ${printPeriod(gap)}`,
          until: gap.until,
        }))
  })
}

/** An unknown node is covered when any node is. */
function periodsOn({ nodes, periods }: ExportCoverage, node: string | null | undefined): readonly Period[] {
  return !node || nodes.has('') ? periods : (nodes.get(node) ?? [])
}

function gapsOfExport({ cluster }: Context, { pods }: Workload, exported: ExportCoverage): readonly Gap[] {
  const [from, until] = [exported.periods[0]?.from ?? 0, exported.periods.at(-1)?.until ?? 0]
  const placed = pods.filter((pod) => !isFromManifest(pod) && pod.nodeName !== undefined)
  const silent = (placed.length > 0 ? placed : [undefined]).flatMap((pod): readonly Gap[] => {
    const [node, start] = [pod?.nodeName, Math.max(from, parseInstant(pod?.startTime ?? '') ?? 0)]
    const periods = periodsOn(exported, node)
    if (start > until) return []
    if (periods.length === 0) return [{ reason: `the export has no event of node ${node}` }]
    return silencesIn({ from: start, until }, periods)
      .slice(-1)
      .map((gap) => ({
        reason: `the export has no event${node ? ` of node ${node}` : ''} from ${printPeriod(gap)}`,
        until: gap.until,
      }))
  })
  const isElsewhere = (node: string): boolean =>
    placed.length > 0 && cluster.nodes.has(node) && placed.every(({ nodeName }) => nodeName !== node)
  const reported = [...groupBy(exported.gaps, ({ node, reason }) => `${node} ${reason}`).values()].flatMap((same) => {
    const [{ node, reason }] = same
    const gap = mergePeriods(same).at(-1)
    const what =
      reason === 'lost' ? `Hubble lost events${node && ` on node ${node}`}` : `Hubble could not read node ${node}`
    return gap === undefined || isElsewhere(node)
      ? []
      : { reason: `${what} from ${printPeriod(gap)}`, until: gap.until + 1 }
  })
  return [...reported, ...silent]
}
