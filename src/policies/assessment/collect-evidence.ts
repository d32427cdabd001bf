/** Reduces the flows and the objects to the evidence about the cluster, or about one namespace. */

import { getOrAdd } from '#base/get-or-add'
import { once } from '#base/memoize'
import type { Context } from '#diagnosis/context/context'
import { isMeshGap } from '#diagnosis/context/mesh'
import { unverifiedNamespace } from '#flows/capture-gaps'
import { type Directory, joinWorkloads, type KnownPod, type KnownWorkload, type Period } from '#flows/directory'
import { describeLostEvents } from '#flows/export-coverage'
import type { Instant } from '#flows/instant'
import {
  type EndpointPool,
  type LocalEndpoint,
  localEndpointOf,
  type PeerEndpoint,
  peerEndpointOf,
} from '#flows/intern-endpoints'
import { type ObservedFlow, timesOfPods } from '#flows/observed-flow'
import { isTestNamespace } from '#flows/packet-test'
import type { RecordOrigin } from '#flows/record-origin'
import {
  createRecordedPeriod,
  describeOneDirection,
  extendRecordedPeriod,
  type RecordedPeriod,
} from '#flows/recorded-period'
import { applyObjects } from '#objects/manifests/apply-objects'
import type { Cluster } from '#objects/model/cluster'
import { type Coverage, measureCoverage } from '#policies/coverage/measure-coverage'
import { addFlowDays, createFlowDays, findSilentDays } from '#policies/coverage/silent-days'
import type { Deployed } from '#policies/files/deployed-objects'
import { versionsOf, workloadsOf } from '#policies/files/deployed-objects'
import type { NeedEvidence } from '#policies/needs/build-needs'
import { declaredTraffic } from '#policies/needs/declared-traffic'
import { replicaTraffic } from '#policies/needs/implied-traffic'
import { isGone, type Lifetimes } from '#policies/needs/lifetime'
import { listedKindsOf } from '#policies/needs/listed-kinds'
import { markDroppedDatagrams } from '#policies/record/dropped-datagrams'
import { withCilium, withoutPolicies } from '#policies/record/flow-engine'
import type { FlowQuery } from '#policies/record/flow-query'
import { collectedConnections } from '#policies/record/gather-flows'
import { addNamedCall, type NamedCalls } from '#policies/record/named-calls'
import { offerGroups } from '#policies/record/offer-groups'
import { behaviorsOf } from '#policies/record/owner-behavior'
import { membersOfSet } from '#policies/record/pod-groups'
import { lastingWorkload, ownerOfPod, type PodOwner } from '#policies/record/pod-owners'
import { probePorts } from '#policies/record/probe-ports'
import { buildLastingInventory, type PodInventory } from '#policies/record/select-pods'
import { keepMergedName } from '#policies/record/successions'
import { dayMicros } from '#policies/record/traffic'
import { addToRecord, createTrafficRecord } from '#policies/record/traffic-record'
import { activityByOwner, addActivity, type WorkloadActivity } from '#policies/record/workload-activity'
import { clusterOptionsOf } from '#policies/rules/cluster-options'
import type { DeclaredTraffic } from '#policies/rules/declared-rules'
import { deployedMeshOf, futureWaypointsOf } from './deployed-mesh'
import { isSilentTestPod } from './packet-tests'

const defaultWindow = 14 * dayMicros

export type TeamOptions = {
  /** The label of a workload or a namespace that names its team. */
  readonly ownerLabel?: string | undefined
  /** Set if the review is for this team. */
  readonly owner?: string | undefined
}

type EvidenceScope = TeamOptions & {
  /** Without it, the evidence is about every namespace. */
  readonly namespace?: string | undefined
  readonly deployed?: Deployed | undefined
  /** What the base of a change deploys. */
  readonly formerlyDeployed?: Deployed | undefined
  readonly isUnrecorded?: boolean | undefined
  readonly clusterFlags?: string | undefined
  readonly origin?: RecordOrigin | undefined
  readonly since?: Instant | undefined
  readonly now?: Instant | undefined
  readonly clock?: Instant | undefined
  /** Keeps the single flows of every TCP connection, and not only of those that the applied policies deny. */
  readonly keepsAllowedTraffic?: boolean
}

/** Everything that policies are compared with. */
export type Evidence = NeedEvidence &
  TeamOptions & {
    readonly context: Context
    readonly isFromCilium: boolean
    /** Set if the review has neither flows nor a broker. */
    readonly isUnrecorded?: boolean | undefined
    /** The flags that selected the cluster, each after a space. A printed command for that cluster repeats them. */
    readonly clusterFlags: string
    /** Absent for plain files of flows. */
    readonly origin: RecordOrigin | undefined
    /** Set if the whole record is shorter than a day, as that of `portolan record` usually is. */
    readonly isBrief: boolean
    readonly ends: EndpointPool
    /** The present time, or else the end of the record. */
    readonly now: Instant
    /** The present time, also if the record is older. */
    readonly clock: Instant | undefined
    /** When each workload last recorded a flow of its own. */
    readonly lastRecorded: ReadonlyMap<PodOwner, Instant>
    readonly recordOf: (namespace: string) => NamespaceRecord
  }

export type NamespaceRecord = {
  /** The times of the first and the last flow. A namespace without workloads has those of the whole record. */
  readonly period: Period | undefined
  readonly coverage: Coverage
  /** The flows are probably an export that leaves out every connection that a rule allows. */
  readonly hasOnlyAudits: boolean
  /** What the evidence cannot show. */
  readonly doubts: readonly string[]
}

/** The times of the flows of one namespace, of each of its pods, and of each of them as Hubble saw it from other nodes. */
type NamespaceTimes = RecordedPeriod & {
  readonly podTimes: Map<LocalEndpoint, Period>
  readonly peerTimes: Map<PeerEndpoint, Period>
}

/**
 * Returns a query that adds up flows into the evidence of a review.
 * `known` joins the objects and what the source of the flows knows.
 */
export function collectEvidence(context: Context, scope: EvidenceScope, known: Directory): FlowQuery<Evidence> {
  const later = versionsOf(scope.deployed).flatMap(({ objects }) =>
    context.hasObjects && objects.length > 0
      ? applyObjects(context.cluster, { value: objects, findings: [] }, scope.namespace ?? 'default').value
      : [],
  )
  const mesh = deployedMeshOf(context.cluster, later, scope.deployed, scope.formerlyDeployed)
  const { added, unlisted } = undeployedWorkloads(known, scope, futureWaypointsOf(mesh))
  const record = createTrafficRecord(
    withIdlePods({ ...known, workloads: joinWorkloads(known.workloads, added) }, added),
    context,
    scope.keepsAllowedTraffic,
  )
  const { collector } = record
  const { ends } = collector
  const times = new Map<string, NamespaceTimes>()
  const timesOf = (namespace: string): NamespaceTimes =>
    getOrAdd(times, namespace, () => ({ ...createRecordedPeriod(), podTimes: new Map(), peerTimes: new Map() }))
  const namedCalls = new Map<string, NamedCalls>()
  const elsewhere: WorkloadActivity = new Map()
  const flowDays = createFlowDays()
  let isFromCilium = false
  let [from, until] = [Number.POSITIVE_INFINITY, 0]
  return {
    add(flows) {
      for (const flow of flows) {
        // The record is as long for one namespace as for all of them.
        from = Math.min(from, flow.firstSeen)
        until = Math.max(until, flow.lastSeen)
        addFlowDays(flowDays, flow)
        const namespaces = namespacesOfFlow(ends, flow, scope.namespace ?? '')
        if (scope.namespace !== undefined && !namespaces.includes(scope.namespace)) {
          if (flow.pod.namespace !== unverifiedNamespace) addNamedCall(namedCalls, ends, flow)
          addActivity(elsewhere, flow)
          continue
        }
        for (const namespace of namespaces) extendRecordedPeriod(timesOf(namespace), [flow])
        for (const ofPod of timesOfPods(flow))
          extendTimes(timesOf(flow.pod.namespace ?? '').podTimes, localEndpointOf(ends, ofPod), ofPod)
        const { peer, decision, direction } = flow
        // The node of a peer has events of its own, unless the packet did not get there.
        const isRemote = flow.isFromCilium && peer?.kind === 'pod' && !peer.isLocal && !peer.isUnnamed && !peer.cluster
        if (isRemote && (decision !== 'DROP' || direction === 'INGRESS'))
          extendTimes(timesOf(peer.namespace).peerTimes, peerEndpointOf(ends, flow), flow)
        isFromCilium ||= flow.isFromCilium === true
        addToRecord(record, flow)
      }
    },
    finish(findings) {
      markDroppedDatagrams(collectedConnections(collector))
      const { ciliumLabels } = clusterOptionsOf(isFromCilium ? withCilium(context) : context)
      const owners = {
        ...buildLastingInventory(collector, 'networkpolicy', ciliumLabels),
        listedKinds: listedKindsOf(context, known),
        mesh,
      }
      const groups = offerGroups({
        inventory: owners,
        cluster: context.cluster,
        behaviors: behaviorsOf(owners, collector),
      })
      for (const group of groups.flatMap((one) => one.parts ?? one)) keepMergedName(owners, membersOfSet(owners, group))
      const inventory = { ...owners, groups }
      const names =
        scope.namespace === undefined ? [...inventory.byKey.values()].map((one) => one.namespace) : [scope.namespace]
      // A broker stores no connection of `policy verify`, so a flow shows that something else uses its namespace.
      const hasOnlyTest = (name: string): boolean =>
        isTestNamespace(name) || inventory.byLabel.get(name)?.every(isSilentTestPod) === true
      const isReviewed = (name: string): boolean =>
        name !== unverifiedNamespace && (!hasOnlyTest(name) || times.has(name) || name === scope.namespace)
      const namespaces = new Set(names.filter((name) => inventory.byLabel.has(name) && isReviewed(name)).sort())
      const now = scope.now ?? until
      const since = scope.since ?? now - defaultWindow
      const silentDays = findSilentDays(flowDays)
      const records = new Map<string, NamespaceRecord>()
      const measure = (namespace: string): NamespaceRecord => ({
        period:
          until > 0 && isVacant(context, { inventory, unlisted }, namespace)
            ? { from, until: Math.max(until, now) }
            : timesOf(namespace).period,
        coverage: measureCoverage({
          ...timesOf(namespace),
          context,
          namespace,
          inventory,
          since,
          findings,
          silentDays,
        }),
        hasOnlyAudits: timesOf(namespace).hasOnlyAudits,
        doubts: [...doubtsOf(context, inventory, timesOf(namespace)), ...describeLostEvents(findings)],
      })
      return {
        context,
        namespaces,
        isFromCilium,
        isUnrecorded: scope.isUnrecorded,
        clusterFlags: scope.clusterFlags ?? '',
        origin: scope.origin,
        isBrief: until > 0 && now - from < dayMicros,
        inventory,
        ends,
        record,
        namedCallsElsewhere: [...namedCalls.values()],
        activityElsewhere: activityByOwner(elsewhere, inventory),
        probePortsOf: probePorts(context, inventory),
        declaredTraffic: once(() => [
          ...declaredIn(context, later),
          ...[...namespaces].flatMap((name) => replicaTraffic(context, name)),
        ]),
        lastRecorded: lastRecordedOf(inventory, times.values()),
        later,
        unlisted,
        recordOf: (namespace) => getOrAdd(records, namespace, () => measure(namespace)),
        since,
        isSinceGiven: scope.since !== undefined,
        until,
        now,
        clock: scope.now ?? scope.clock,
        ownerLabel: scope.ownerLabel,
        owner: scope.owner,
      }
    },
  }
}

/** Whether the objects show that a namespace has no workload, and no job that can run again. Its silence is then no lack of evidence. */
function isVacant(
  { cluster }: Context,
  lifetimes: Pick<Lifetimes, 'inventory' | 'unlisted'>,
  namespace: string,
): boolean {
  const { byLabel, listedKinds } = lifetimes.inventory
  const isListed = cluster.namespaces.has(namespace) && cluster.pods.size > 0
  const hasEnded = ({ running, isScheduled, kind }: PodOwner): boolean =>
    isListed && running.size === 0 && !isScheduled && (kind === 'Pod' || listedKinds?.has(kind) === true)
  return (
    (byLabel.get(namespace) ?? []).every((owner) => isGone(lifetimes, owner) || hasEnded(owner)) &&
    byLabel.has(namespace)
  )
}

/** Returns the namespaces at both ends of a flow. A flow without a namespace is assumed to be in `usual`. */
function namespacesOfFlow(ends: EndpointPool, flow: ObservedFlow, usual: string): readonly string[] {
  const { pod, detail } = flow
  const { identity } = peerEndpointOf(ends, flow)
  const namespaces = [(pod.namespace === unverifiedNamespace ? pod.name.split('.')[0] : pod.namespace) ?? usual]
  for (const other of ['namespace' in identity && identity.namespace, detail?.backend?.namespace])
    if (other && !namespaces.includes(other)) namespaces.push(other)
  return namespaces
}

/**
 * Returns the workloads that the repository adds, so that they count as unseen.
 * It adds none if no other workloads are known, because the running ones would then look deleted.
 */
function undeployedWorkloads(
  known: Directory,
  { namespace, deployed }: EvidenceScope,
  waypoints: readonly KnownWorkload[],
): { readonly added: readonly KnownWorkload[]; readonly unlisted: ReadonlySet<string> } {
  const listed = new Set(known.workloads.map((one) => one.namespace))
  const inScope = known.pods.filter((pod) => namespace === undefined || pod.namespace === namespace)
  const hasOnlyBarePods = inScope.length > 0 && inScope.every(({ workload }) => workload === null)
  const isListed = hasOnlyBarePods || (namespace === undefined ? listed.size > 0 : listed.has(namespace))
  const podNames = new Set(known.pods.map((pod) => `${pod.namespace}/${pod.name}`))
  // A Rollout or a ReplicationController of the repository is a ReplicaSet here.
  const running = new Set(
    known.pods.flatMap(({ namespace: own, workload }) =>
      workload && /^(?:ReplicaSet|Rollout|ReplicationController)$/.test(workload.kind)
        ? `${own}/${lastingWorkload(workload).name}`
        : [],
    ),
  )
  const ofFiles = workloadsOf(isListed ? deployed : undefined).filter((one) => {
    const key = `${one.namespace}/${one.name}`
    return one.kind === 'Pod' ? !podNames.has(key) : one.kind !== 'ReplicaSet' || !running.has(key)
  })
  const added = joinWorkloads(
    ofFiles,
    waypoints.filter((one) => listed.has(one.namespace)),
  )
  return { added, unlisted: new Set(added.flatMap((one) => (listed.has(one.namespace) ? [] : one.namespace))) }
}

function lastRecordedOf(inventory: PodInventory, times: Iterable<NamespaceTimes>): ReadonlyMap<PodOwner, Instant> {
  const lastRecorded = new Map<PodOwner, Instant>()
  for (const { podTimes } of times)
    for (const [end, { until }] of podTimes) {
      const owner = ownerOfPod(inventory, { ...end, namespace: end.namespace ?? '' })
      lastRecorded.set(owner, Math.max(lastRecorded.get(owner) ?? 0, until))
    }
  return lastRecorded
}

/** What the objects declare now, and after the deployment. The applied policies must not shape that. */
function declaredIn(context: Context, later: readonly Cluster[]): readonly DeclaredTraffic[] {
  if (!context.hasObjects) return []
  const trafficIn = (state: Context): readonly DeclaredTraffic[] =>
    declaredTraffic(withoutPolicies(state), { usesFqdns: true, hasFlows: true })
  const declared = [...trafficIn(context)]
  for (const cluster of later) {
    const keys = new Set(declared.map(keyOfDeclared))
    for (const one of trafficIn({ ...context, cluster })) if (!keys.has(keyOfDeclared(one))) declared.push(one)
  }
  return declared
}

function doubtsOf(context: Context, { index, mesh }: PodInventory, recorded: RecordedPeriod): readonly string[] {
  return [
    !context.hasObjects &&
      'without --context or --from, the review sees neither the applied policies nor the declared dependencies',
    index.workloads.length === 0 &&
      'no workload objects are known, so a job that did not run is missing, and selectors are guessed from labels',
    mesh !== undefined &&
      context.gaps.some(isMeshGap) &&
      'a policy of the mesh can still deny a connection that the network policies allow',
    index.history === undefined && describeOneDirection(recorded),
    recorded.hasOnlyAudits &&
      'every flow has the verdict AUDIT, so the export is assumed to omit the allowed flows, and no rule is reported as unused',
  ].filter((text) => typeof text === 'string')
}

function keyOfDeclared({ comment, port, sourceRanges, source, target }: DeclaredTraffic): string {
  const ends = [source, target].map((end) => (end.kind === 'pod' ? [end.pod.namespace, end.pod.workload] : end))
  return JSON.stringify([comment, port, sourceRanges, ends])
}

/**
 * Adds a pod without an address for each workload that has none running.
 * A workload is a backend of its Services as soon as it has a replica, and a Job of the repository runs again.
 */
function withIdlePods(directory: Directory, deployed: readonly KnownWorkload[]): Directory {
  const running = new Set(
    directory.pods.flatMap(({ namespace, workload, isDead }) =>
      isDead ? [] : `${namespace} ${workload?.kind} ${workload?.name}`,
    ),
  )
  const idle = [
    ...directory.workloads.filter(({ kind }) => kind === 'Deployment' || kind === 'StatefulSet'),
    ...deployed.filter(({ kind }) => kind === 'Job' || kind === 'ReplicaSet'),
  ]
    .filter(({ namespace, kind, name }) => !running.has(`${namespace} ${kind} ${name}`))
    .map(
      ({ namespace, kind, name, labels, isHostNetwork, ports }): KnownPod => ({
        ...{ namespace, name: `${name}-idle`, workload: { kind, name }, labels, isHostNetwork, ports, addresses: [] },
        ...{ uid: null, nodeName: null, startedAt: null, lastSeen: null, diedAt: null, deathReason: null },
        hasAllLabels: true,
        isDead: false,
      }),
    )
  return { ...directory, pods: [...directory.pods, ...idle] }
}

function extendTimes<End>(times: Map<End, Period>, end: End, { firstSeen, lastSeen }: ObservedFlow): void {
  const { from = firstSeen, until = 0 } = times.get(end) ?? {}
  times.set(end, { from: Math.min(from, firstSeen), until: Math.max(until, lastSeen) })
}
