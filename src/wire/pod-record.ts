/** The pod format of the kguardian-compatible routes, and the compaction of its manifest. */

import Type, { type Static } from 'typebox'
import { isRecord } from '#base/json'
import { labelsOf, objectField, stringField } from '#flows/file/row'
import { type Instant, parseInstant, printWithoutZone } from '#flows/instant'
import type { Workload } from '#flows/ip-owner'
import { workloadOwningPod } from '#flows/pod-workload'
import type { PodUpsert, StoredPod } from '#flows/stored-owner'
import { type JsonObject, nullableFlag, nullableObject, nullableText } from './schema-parts'
import { blankAsNull } from './traffic-row'

export const PostedPod = Type.Object(
  {
    pod_name: Type.String({ description: 'If blank, the report is ignored' }),
    pod_namespace: Type.Optional(nullableText('Defaults to the value in the manifest')),
    pod_ip: Type.Optional(nullableText('Primary pod IP')),
    pod_ips: Type.Optional(
      Type.Unsafe<readonly unknown[] | null>({ type: ['array', 'null'], description: 'All IPv4 and IPv6 addresses' }),
    ),
    pod_obj: Type.Optional(nullableObject('The Pod manifest. Only metadata and spec.hostNetwork are stored')),
    time_stamp: Type.Optional(nullableText('When the sender saw the pod, UTC')),
    node_name: Type.Optional(nullableText('Node name')),
    is_dead: Type.Optional(nullableFlag('If true, marks the pod as terminated, like /pod/mark_dead')),
    pod_identity: Type.Optional(nullableText('Display name')),
    workload_selector_labels: Type.Optional(nullableObject('The workload’s selector labels')),
    workload_kind: Type.Optional(nullableText('Kind of the top-level controller, such as Deployment')),
    workload_name: Type.Optional(nullableText('Name')),
    host_network: Type.Optional(nullableFlag('Defaults to spec.hostNetwork in the manifest')),
    started_at: Type.Optional(nullableText('Defaults to status.startTime in the manifest')),
  },
  { description: 'A running pod. Post it periodically.' },
)

export const PodRecord = Type.Object(
  {
    pod_name: Type.String(),
    pod_ip: Type.String(),
    pod_ips: Type.Array(Type.String()),
    pod_namespace: nullableText('Namespace'),
    pod_obj: nullableObject('The stored part of the manifest'),
    time_stamp: Type.String({ description: 'When it was last reported, UTC' }),
    node_name: Type.String(),
    is_dead: Type.Boolean(),
    pod_identity: nullableText('Display name'),
    workload_selector_labels: nullableObject('The workload’s selector labels'),
    workload_kind: nullableText('Deployment, StatefulSet, …; null for a bare pod'),
    workload_name: nullableText('Name'),
    host_network: nullableFlag('Null if unknown'),
    started_at: nullableText('UTC; null if unknown'),
  },
  { description: 'A running or terminated pod.' },
)

export const PostedTermination = Type.Object(
  {
    pod_name: Type.String({ description: 'If blank, the report is ignored' }),
    pod_ip: Type.Optional(nullableText('Must match the pod’s IP. If blank, the pod is matched by name')),
    pod_namespace: Type.Optional(nullableText('Defaults to all namespaces')),
    pod_uid: Type.Optional(nullableText('Limits the request to this pod instance')),
  },
  { description: 'A terminated pod.' },
)

export type PostedPod = Static<typeof PostedPod>
export type PodRecord = Static<typeof PodRecord>
export type PostedTermination = Static<typeof PostedTermination>

/** A posted pod in the store's terms. Invalid times are reported, and other fields are taken as given. */
export type ParsedPod = PodUpsert & Required<Omit<PodUpsert, 'seenAt' | 'finishedAt'>>

/** Takes the start time from `started_at`, or from the manifest before it is compacted. */
export function readPostedPod(post: PostedPod): ParsedPod {
  const manifest = post.pod_obj ?? null
  const metadata = objectField(manifest, 'metadata')
  const status = objectField(manifest, 'status')
  const seenAt = parseInstant(post.time_stamp?.trim() ?? '')
  const startedAt =
    parseInstant(post.started_at?.trim() ?? '') ?? parseInstant(stringField(status, 'startTime') ?? '') ?? null
  const finishedAt = finishTimeOf(status, startedAt)
  const listed = (post.pod_ips ?? []).filter((address) => typeof address === 'string')
  return {
    namespace: blankAsNull(post.pod_namespace) ?? stringField(metadata, 'namespace') ?? '',
    name: post.pod_name,
    uid: stringField(metadata, 'uid'),
    addresses: [post.pod_ip ?? '', ...listed],
    hostAddresses: hostAddressesOf(status),
    nodeName: blankAsNull(post.node_name) ?? stringField(objectField(manifest, 'spec'), 'nodeName'),
    startedAt,
    ...(finishedAt !== undefined && { finishedAt }),
    isHostNetwork: post.host_network ?? hostNetworkOf(manifest),
    labels: labelsOf(metadata?.labels),
    workload: workloadOf(post) ?? ownerIn(metadata),
    identity: blankAsNull(post.pod_identity),
    selectorLabels: labelsOf(post.workload_selector_labels),
    record: compactPod(manifest),
    ...(seenAt !== undefined && { seenAt }),
  }
}

/** A finished pod keeps its IP in its status but no longer owns it. Without container times, only its start is certain. */
function finishTimeOf(status: JsonObject | undefined, startedAt: Instant | null): Instant | undefined {
  if (status?.phase !== 'Succeeded' && status?.phase !== 'Failed') return undefined
  const containers = [status.initContainerStatuses, status.containerStatuses].flat().filter(isRecord)
  const times = containers.flatMap(
    (one) => parseInstant(stringField(objectField(objectField(one, 'state'), 'terminated'), 'finishedAt') ?? '') ?? [],
  )
  return times.reduce((latest, time) => Math.max(latest, time), startedAt ?? 0)
}

export function printPodRecord(pod: StoredPod): PodRecord {
  return {
    pod_name: pod.name,
    pod_ip: pod.addresses[0] ?? '',
    pod_ips: [...pod.addresses],
    pod_namespace: blankAsNull(pod.namespace),
    pod_obj: isRecord(pod.record) ? pod.record : null,
    time_stamp: printWithoutZone(pod.lastSeen),
    node_name: pod.nodeName ?? '',
    is_dead: pod.isDead,
    pod_identity: pod.identity ?? pod.workload?.name ?? null,
    workload_selector_labels: pod.selectorLabels ?? (pod.workload && pod.stableLabels) ?? null,
    workload_kind: pod.workload?.kind ?? null,
    workload_name: pod.workload?.name ?? null,
    host_network: pod.isHostNetwork,
    started_at: pod.startedAt === null ? null : printWithoutZone(pod.startedAt),
  }
}

/** Keeps metadata without managedFields, and spec.hostNetwork. The status changes constantly, and the rest is never read. */
function compactPod(manifest: JsonObject | null): JsonObject | null {
  if (manifest === null) return null
  const { hostNetwork } = objectField(manifest, 'spec') ?? {}
  return {
    ...(isRecord(manifest.metadata) && { metadata: compactMetadata(manifest.metadata) }),
    ...(hostNetwork !== undefined && { spec: { hostNetwork } }),
  }
}

/** kubectl's last-applied annotation repeats the whole manifest, including environment values. */
export function compactMetadata(metadata: JsonObject): JsonObject {
  const { managedFields: _managedFields, ...kept } = metadata
  if (!isRecord(kept.annotations)) return kept
  const { 'kubectl.kubernetes.io/last-applied-configuration': _lastApplied, ...annotations } = kept.annotations
  return { ...kept, annotations }
}

/** An absent field means false, but an absent manifest means unknown. */
function hostNetworkOf(manifest: JsonObject | null): boolean | null {
  return manifest === null ? null : objectField(manifest, 'spec')?.hostNetwork === true
}

function hostAddressesOf(status: JsonObject | undefined): readonly string[] {
  const listed = Array.isArray(status?.hostIPs) ? status.hostIPs : []
  const addresses = [status?.hostIP, ...listed.map((entry) => (isRecord(entry) ? entry.ip : entry))]
  return addresses.filter((address) => typeof address === 'string')
}

function workloadOf({ workload_kind, workload_name }: PostedPod): Workload | null {
  const [kind, name] = [blankAsNull(workload_kind), blankAsNull(workload_name)]
  return kind === null || name === null ? null : { kind, name }
}

function ownerIn(metadata: JsonObject | undefined): Workload | null {
  const references = Array.isArray(metadata?.ownerReferences) ? metadata.ownerReferences.filter(isRecord) : []
  const owners = references.map((owner) => ({
    kind: stringField(owner, 'kind') ?? '',
    name: stringField(owner, 'name') ?? '',
    isController: owner.controller === true,
  }))
  return workloadOwningPod({ owners, labels: labelsOf(metadata?.labels) ?? {} })
}
