/** The /api/v1 types for pods, Services and IP owners. */

import Type, { type Static } from 'typebox'
import { isRecord } from '#base/json'
import { labelsOf, objectField } from '#flows/file/row'
import { type Instant, printInstant } from '#flows/instant'
import type { IpOwner, IpOwnerResult, IpOwnershipPeriod, RejectionReason, ServiceAddressKind } from '#flows/ip-owner'
import type { StoredPod, StoredService } from '#flows/stored-owner'
import { WorkloadRecord } from './flow-record'
import { enumSchema, isPort, nullableFlag, nullableObject, nullableText } from './schema-parts'

const kindOfPeer = enumSchema(['pod', 'node', 'service'], 'node includes host-network pods, which use the node’s IP')

export const PodOwnerRecord = Type.Object(
  {
    namespace: Type.String(),
    name: Type.String(),
    uid: nullableText('Null if not reported'),
    addresses: Type.Array(Type.String()),
    node: nullableText('Node name'),
    workload: WorkloadRecord,
    hostNetwork: nullableFlag('Null if unknown'),
    labels: nullableObject('Labels that survive a rollout'),
    allLabels: Type.Optional(
      Type.Record(Type.String(), Type.String(), {
        description: 'All labels of the pod. Absent if the sender did not post the Pod object.',
      }),
    ),
    startedAt: nullableText('Null if unknown; such a pod is never a peer'),
    firstSeen: Type.String(),
    lastSeen: Type.String({ description: 'Time of the last report' }),
    dead: Type.Boolean(),
    diedAt: nullableText('When it terminated or became stale'),
    deathReason: nullableText('marked, stale, replaced or address-left'),
  },
  { description: 'One pod instance (UID).' },
)

const ServicePortRecord = Type.Object({
  protocol: Type.String(),
  port: Type.Integer(),
  targetPort: Type.Unsafe<number | string>({
    type: ['integer', 'string'],
    description: 'Container port number or name',
  }),
  nodePort: Type.Integer({ description: '0 if there is no NodePort' }),
})

export const ServiceOwnerRecord = Type.Object(
  {
    namespace: Type.String(),
    name: Type.String(),
    uid: nullableText('Null if not reported'),
    addresses: Type.Array(
      Type.Object({
        address: Type.String(),
        kind: enumSchema(['cluster', 'external', 'load-balancer', 'node-port'], 'Address type'),
      }),
    ),
    nodePorts: Type.Array(Type.Object({ protocol: Type.String(), port: Type.Integer() })),
    ports: Type.Array(ServicePortRecord, { description: 'spec.ports; empty if not reported' }),
    selector: nullableObject('spec.selector'),
    labels: nullableObject('Labels that survive a rollout'),
    createdAt: nullableText('Null if unknown'),
    firstSeen: Type.String(),
    lastSeen: Type.String(),
    deletedAt: nullableText('Null unless deleted'),
  },
  { description: 'A Service.' },
)

const IpOwnerRecord = Type.Object(
  {
    kind: kindOfPeer,
    namespace: Type.String(),
    name: Type.String(),
    uid: nullableText('UID'),
    workload: WorkloadRecord,
    addressKind: Type.Union([Type.String(), Type.Null()], { description: 'For a Service: the kind of address' }),
    since: nullableText('Start or creation time; null if unknown'),
    until: nullableText('When it terminated or was deleted, or null'),
    lastSeen: nullableText('Time of the last report'),
    dead: Type.Boolean(),
  },
  { description: 'An IP owner.' },
)

export const AddressRecord = Type.Object(
  {
    address: Type.String(),
    at: Type.String(),
    answer: enumSchema(['resolved', 'rejected', 'never-held'], 'Whether the IP had an owner at that time'),
    because: Type.String({ description: 'Human-readable explanation' }),
    reason: nullableText('started-after, start-unknown, ended-before or end-unknown'),
    holder: Type.Union([IpOwnerRecord, Type.Null()], {
      description: 'The owner, or the nearest candidate if the lookup was rejected',
    }),
  },
  { description: 'The owner of an IP at a given time, with the reason.' },
)

export const OwnershipRecord = Type.Object(
  {
    address: Type.String(),
    kind: kindOfPeer,
    namespace: Type.String(),
    name: Type.String(),
    uid: nullableText('UID'),
    workload: WorkloadRecord,
    addressKind: nullableText('For a Service: cluster, external, load-balancer or node-port'),
    heldFrom: nullableText('Null if unknown'),
    heldUntil: nullableText('Null for the current owner'),
    lastSeen: Type.String(),
    dead: Type.Boolean(),
    deathReason: nullableText('marked, stale, replaced, address-left or deleted'),
  },
  { description: 'A period of IP ownership.' },
)

export type PodOwnerRecord = Static<typeof PodOwnerRecord>
export type ServiceOwnerRecord = Static<typeof ServiceOwnerRecord>
export type AddressRecord = Static<typeof AddressRecord>
export type OwnershipRecord = Static<typeof OwnershipRecord>

export function printPodOwner(pod: StoredPod): PodOwnerRecord {
  const allLabels = isRecord(pod.record) ? labelsOf(objectField(pod.record, 'metadata')?.labels) : null
  return {
    namespace: pod.namespace,
    name: pod.name,
    uid: pod.uid,
    addresses: [...pod.addresses],
    node: pod.nodeName,
    workload: pod.workload,
    hostNetwork: pod.isHostNetwork,
    labels: pod.stableLabels,
    ...(allLabels !== null && { allLabels }),
    startedAt: printOptional(pod.startedAt),
    firstSeen: printInstant(pod.firstSeen),
    lastSeen: printInstant(pod.lastSeen),
    dead: pod.isDead,
    diedAt: printOptional(pod.diedAt),
    deathReason: pod.deathReason,
  }
}

export function printServiceOwner(service: StoredService): ServiceOwnerRecord {
  return {
    namespace: service.namespace,
    name: service.name,
    uid: service.uid,
    addresses: service.addresses.map(({ address, kind }) => ({ address, kind })),
    nodePorts: service.nodePorts.map(({ protocol, port }) => ({ protocol, port })),
    ports: servicePortsOf(service.record),
    selector: service.selector,
    labels: service.stableLabels,
    createdAt: printOptional(service.createdAt),
    firstSeen: printInstant(service.firstSeen),
    lastSeen: printInstant(service.lastSeen),
    deletedAt: printOptional(service.deletedAt),
  }
}

/** Reads the ports from the stored manifest and applies the API defaults. */
export function servicePortsOf(record: unknown): Static<typeof ServicePortRecord>[] {
  const spec = isRecord(record) ? record.spec : undefined
  const listed = isRecord(spec) && Array.isArray(spec.ports) ? spec.ports.filter(isRecord) : []
  return listed.flatMap(({ protocol, port, targetPort, nodePort }) => {
    if (!isPort(port)) return []
    const isTarget = isPort(targetPort) || (typeof targetPort === 'string' && targetPort !== '')
    return [
      {
        protocol: typeof protocol === 'string' ? protocol : 'TCP',
        port,
        targetPort: isTarget && targetPort !== 0 ? targetPort : port,
        nodePort: isPort(nodePort) ? nodePort : 0,
      },
    ]
  })
}

export function printOwnership(ownership: IpOwnershipPeriod): OwnershipRecord {
  const { holder } = ownership
  return {
    address: ownership.address,
    ...holder,
    workload: ownership.workload,
    addressKind: ownership.addressKind,
    heldFrom: printOptional(ownership.heldFrom),
    heldUntil: printOptional(ownership.heldUntil),
    lastSeen: printInstant(ownership.lastSeen),
    dead: ownership.isDead,
    deathReason: ownership.deathReason,
  }
}

export function printAddressRecord(address: string, at: Instant, answer: IpOwnerResult): AddressRecord {
  const owner = answer.kind === 'resolved' ? answer.holder : answer.kind === 'rejected' ? answer.nearest : undefined
  return {
    address,
    at: printInstant(at),
    answer: answer.kind,
    because: explainIpOwner(address, at, answer),
    reason: answer.kind === 'rejected' ? answer.reason : null,
    holder: owner === undefined ? null : printIpOwner(owner),
  }
}

function printIpOwner(owner: IpOwner): Static<typeof IpOwnerRecord> {
  const isPod = owner.kind === 'pod'
  return {
    kind: isPod ? (owner.isHostNetwork ? 'node' : 'pod') : 'service',
    namespace: owner.namespace,
    name: owner.name,
    uid: owner.uid,
    workload: isPod ? owner.workload : null,
    addressKind: isPod ? null : owner.addressKind,
    since: printOptional(isPod ? owner.startedAt : owner.createdAt),
    until: printOptional(owner.diedAt),
    lastSeen: printOptional(owner.lastSeen),
    dead: owner.isDead,
  }
}

/** Returns `namespace/name`, or just the name for a node. */
export function ownerName({ namespace, name }: Readonly<Record<'namespace' | 'name', string>>): string {
  return namespace === '' ? name : `${namespace}/${name}`
}

export const rejectionReasonTexts: Readonly<Record<RejectionReason, string>> = {
  'started-after': 'started later',
  'start-unknown': 'has an unknown start time',
  'ended-before': 'had already terminated',
  'end-unknown': 'terminated at an unknown time',
}

/** Returns one sentence that names the owner and the evidence. */
function explainIpOwner(address: string, at: Instant, answer: IpOwnerResult): string {
  const when = printInstant(at)
  if (answer.kind === 'never-held') return `${address} had no known owner at ${when}`
  const owner = answer.kind === 'resolved' ? answer.holder : answer.nearest
  const name = ownerName(owner)
  if (answer.kind === 'rejected')
    return `${name} is the closest known owner of ${address}, but it ${rejectionReasonTexts[answer.reason]}`
  if (owner.kind === 'service') return `${address} is ${addressWords[owner.addressKind]} of Service ${name}`
  const since = owner.startedAt === null ? '' : ` since ${printInstant(owner.startedAt)}`
  if (owner.namespace === '') return `node ${name} ${owner.isDead ? 'had' : 'has had'} this IP${since}`
  const end = owner.isDead ? `, and had not terminated at ${when}` : ' and is running'
  return `${answer.peerKind === 'node' ? 'host-network pod' : 'pod'} ${name} ${owner.isDead ? 'had' : 'has had'} this IP${since}${end}`
}

const addressWords: Readonly<Record<ServiceAddressKind, string>> = {
  cluster: 'the ClusterIP',
  external: 'an external IP',
  'load-balancer': 'a load balancer IP',
  'node-port': 'a node IP, and the port is a NodePort',
}

function printOptional(instant: Instant | null): string | null {
  return instant === null ? null : printInstant(instant)
}
