/** Reduces the flows and the objects to the evidence about one namespace. */

import type { Context } from '#diagnosis/context/context'
import { unverifiedNamespace } from '#flows/capture-gaps'
import {
  type Directory,
  joinDirectories,
  joinWorkloads,
  type KnownPod,
  type KnownWorkload,
  type Period,
} from '#flows/directory'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import type { Instant } from '#flows/instant'
import { type LocalEndpoint, localEndpointOf, type PeerEndpoint, peerEndpointOf } from '#flows/intern-endpoints'
import type { ObservedFlow } from '#flows/observed-flow'
import { createRecordedPeriod, describeOneDirection, extendRecordedPeriod } from '#flows/recorded-period'
import { applyObjects } from '#objects/manifests/apply-objects'
import { emptyCluster } from '#objects/model/cluster'
import { measureCoverage } from '#policies/coverage/measure-coverage'
import type { PlainDirectory, Rendering } from '#policies/files/rendering'
import { declaredTraffic } from '#policies/needs/declared-traffic'
import { versionsOf, workloadsOf } from '#policies/needs/deployed-objects'
import { replicaTraffic, sidecarTraffic } from '#policies/needs/implied-traffic'
import { markDroppedDatagrams } from '#policies/record/dropped-datagrams'
import { withCilium, withOnlyPolicies } from '#policies/record/flow-engine'
import type { FlowQuery } from '#policies/record/flow-query'
import { collectedConnections } from '#policies/record/gather-flows'
import { lastingWorkload, ownerOfPod, type PodOwner } from '#policies/record/pod-owners'
import { probePorts } from '#policies/record/probe-ports'
import { buildPodInventory } from '#policies/record/select-pods'
import { dayMicros } from '#policies/record/traffic'
import { addToRecord, createTrafficRecord } from '#policies/record/traffic-record'
import { clusterOptionsOf } from '#policies/rules/cluster-options'
import type { DeclaredTraffic } from '#policies/rules/declared-rules'
import type { Evidence } from './assess-files'

const defaultWindow = 14 * dayMicros

type Scope = {
  readonly namespace: string
  readonly root: string
  readonly rendering?: Rendering | PlainDirectory | undefined
  readonly since?: Instant | undefined
  readonly now?: Instant | undefined
}

/** `doubts` say what the evidence cannot show. */
type Collected = {
  readonly evidence: Evidence
  readonly period: Period | undefined
  readonly doubts: readonly string[]
}

export function collectEvidence(
  context: Context,
  { namespace, root, rendering, since: given, now }: Scope,
  directory: Directory,
): FlowQuery<Collected> {
  const known = joinDirectories(directoryOfCluster(context.cluster), directory)
  // A workload that only the repository has is unseen. Where no others are known, it would make them look deleted.
  const listed = new Set(known.workloads.map((one) => one.namespace))
  const versions = versionsOf(rendering?.deployed)
  // A Rollout of the repository is a ReplicaSet here.
  const running = new Set(
    known.pods.flatMap(({ namespace, workload }) =>
      workload && /^(?:ReplicaSet|Rollout)$/.test(workload.kind)
        ? `${namespace}/${lastingWorkload(workload).name}`
        : [],
    ),
  )
  const added = workloadsOf(rendering?.deployed).filter(
    (one) => listed.has(namespace) && (one.kind !== 'ReplicaSet' || !running.has(`${one.namespace}/${one.name}`)),
  )
  const record = createTrafficRecord(
    withIdlePods({ ...known, workloads: joinWorkloads(known.workloads, added) }, added),
  )
  const { collector } = record
  const { ends } = collector
  const recorded = createRecordedPeriod()
  const podTimes = new Map<LocalEndpoint, Period>()
  const peerTimes = new Map<PeerEndpoint, Period>()
  let isFromCilium = false
  return {
    add(all) {
      const flows = all.filter((flow) => {
        const { identity } = peerEndpointOf(ends, flow)
        return (
          (flow.pod.namespace ?? namespace) === namespace ||
          (flow.pod.namespace === unverifiedNamespace && flow.pod.name.startsWith(`${namespace}.`)) ||
          ('namespace' in identity && identity.namespace === namespace) ||
          flow.detail?.backend?.namespace === namespace
        )
      })
      extendRecordedPeriod(recorded, flows)
      for (const flow of flows) {
        extendTimes(podTimes, localEndpointOf(ends, flow), flow)
        const { peer, decision, direction } = flow
        // The node of a peer has events of its own, unless the packet did not get there.
        const isRemote = flow.isFromCilium && peer?.kind === 'pod' && !peer.isLocal && !peer.isUnnamed && !peer.cluster
        if (isRemote && (decision !== 'DROP' || direction === 'INGRESS'))
          extendTimes(peerTimes, peerEndpointOf(ends, flow), flow)
        isFromCilium ||= flow.isFromCilium === true
        addToRecord(record, flow)
      }
    },
    finish(parseFindings) {
      markDroppedDatagrams(collectedConnections(collector))
      const inventory = {
        ...buildPodInventory(
          collector,
          'networkpolicy',
          clusterOptionsOf(isFromCilium ? withCilium(context) : context).ciliumLabels,
        ),
        usesLastingSelectors: true,
      }
      const lastRecorded = new Map<PodOwner, Instant>()
      for (const [end, { until }] of podTimes) {
        const owner = ownerOfPod(inventory, { ...end, namespace: end.namespace ?? '' })
        lastRecorded.set(owner, Math.max(lastRecorded.get(owner) ?? 0, until))
      }
      const since = given ?? (now ?? recorded.period?.until ?? 0) - defaultWindow
      const later = versions.flatMap(({ objects }) =>
        context.hasObjects && objects.length > 0
          ? applyObjects(context.cluster, { value: objects, findings: [] }, namespace).value
          : [],
      )
      // The files decide what is allowed, so the applied policies must not shape the dependencies.
      const [present = [], ...next] = (context.hasObjects ? [context.cluster, ...later] : []).map((cluster) =>
        declaredTraffic(withOnlyPolicies({ ...context, cluster }, emptyCluster), { usesFqdns: true, hasFlows: true }),
      )
      const declared = [...present]
      for (const more of next) {
        const keys = new Set(declared.map(keyOfDeclared))
        for (const one of more) if (!keys.has(keyOfDeclared(one))) declared.push(one)
      }
      const evidence: Evidence = {
        context,
        namespace,
        root,
        rendering,
        isFromCilium,
        inventory,
        ends,
        record,
        probePortsOf: probePorts(context, inventory),
        period: recorded.period,
        declared: [...declared, ...sidecarTraffic(inventory, namespace), ...replicaTraffic(context, namespace)],
        lastRecorded,
        later,
        unlisted: new Set(added.flatMap((one) => (listed.has(one.namespace) ? [] : one.namespace))),
        coverage: measureCoverage({
          context,
          namespace,
          inventory,
          period: recorded.period,
          since,
          podTimes,
          peerTimes,
          findings: parseFindings,
        }),
        since,
        isSinceGiven: given !== undefined,
      }
      const doubts = [
        !context.hasObjects &&
          'without --context or --from, the review sees neither the applied policies nor the declared dependencies',
        inventory.index.workloads.length === 0 &&
          'no workload objects are known, so a job that did not run is missing, and selectors are guessed from labels',
        inventory.index.history === undefined && describeOneDirection(recorded),
      ].filter((text) => typeof text === 'string')
      return {
        evidence,
        period: recorded.period && recorded.period.until >= since ? recorded.period : undefined,
        doubts,
      }
    },
  }
}

function keyOfDeclared({ comment, port, sourceRanges, source, target }: DeclaredTraffic): string {
  const ends = [source, target].map((end) => (end.kind === 'pod' ? [end.pod.namespace, end.pod.workload] : end))
  return JSON.stringify([comment, port, sourceRanges, ends])
}

/** A workload without replicas is a backend of its Services as soon as it has one, and a Job of the repository runs again. Each gets a pod without an address. */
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
