/** The Service format of the kguardian-compatible routes, with one record per address, and the compaction of its manifest. */

import Type, { type Static } from 'typebox'
import { isRecord } from '#base/json'
import { labelsOf, listIn, objectField, stringField } from '#flows/file/row'
import { parseInstant, printWithoutZone } from '#flows/instant'
import type { ServiceAddressKind } from '#flows/ip-owner'
import type { ServiceUpsert, StoredService } from '#flows/stored-owner'
import { compactMetadata } from './pod-record'
import { isPort, type JsonObject, nullableObject, nullableText } from './schema-parts'
import { blankAsNull } from './traffic-row'

export const PostedService = Type.Object(
  {
    svc_ip: Type.String({ description: 'If blank or None, the report is ignored' }),
    svc_name: Type.Optional(nullableText('Defaults to the value in the manifest')),
    svc_namespace: Type.Optional(nullableText('Defaults to the value in the manifest')),
    service_spec: Type.Optional(nullableObject('The Service manifest; status and managedFields are not kept')),
    time_stamp: Type.Optional(nullableText('When the sender saw the Service, UTC')),
  },
  { description: 'One address of a Service.' },
)

export const ServiceRecord = Type.Object(
  {
    svc_ip: Type.String(),
    svc_name: nullableText('Name'),
    svc_namespace: nullableText('Namespace'),
    service_spec: nullableObject('The stored part of the manifest'),
    time_stamp: Type.String({ description: 'When it was last reported, UTC' }),
  },
  { description: 'One address of a Service.' },
)

export const PostedDeletion = Type.Object(
  {
    namespace: Type.String({ minLength: 1 }),
    name: Type.String({ minLength: 1 }),
    uid: Type.Optional(Type.String({ minLength: 1, description: 'Limits the request to this Service instance' })),
  },
  { description: 'A deleted Service.' },
)

export type PostedService = Static<typeof PostedService>
export type ServiceRecord = Static<typeof ServiceRecord>
export type PostedDeletion = Static<typeof PostedDeletion>

type AddressKind = Exclude<ServiceAddressKind, 'node-port'>

export type ParsedService = ServiceUpsert & Required<Omit<ServiceUpsert, 'seenAt'>>

/** Headless and ExternalName Services have no address. */
export function hasServiceAddress({ svc_ip }: PostedService): boolean {
  const text = svc_ip.trim()
  return text !== '' && text !== 'None'
}

/** Reads a posted Service. With a manifest, the post lists all of the Service's addresses. Without one, it has only `svc_ip`. */
export function readPostedService(post: PostedService): ParsedService {
  const manifest = post.service_spec ?? null
  const metadata = objectField(manifest, 'metadata')
  const spec = objectField(manifest, 'spec')
  const seenAt = parseInstant(post.time_stamp?.trim() ?? '')
  return {
    namespace: blankAsNull(post.svc_namespace) ?? stringField(metadata, 'namespace') ?? '',
    name: blankAsNull(post.svc_name) ?? stringField(metadata, 'name') ?? '',
    uid: stringField(metadata, 'uid'),
    addresses: [{ address: post.svc_ip, kind: 'cluster' }, ...addressesOf(spec, objectField(manifest, 'status'))],
    isComplete: spec !== undefined,
    nodePorts: nodePortsOf(spec),
    labels: labelsOf(metadata?.labels),
    selector: labelsOf(spec?.selector),
    createdAt: parseInstant(stringField(metadata, 'creationTimestamp') ?? '') ?? null,
    record: compactService(manifest),
    ...(seenAt !== undefined && { seenAt }),
  }
}

function addressesOf(
  spec: JsonObject | undefined,
  status: JsonObject | undefined,
): readonly { readonly address: string; readonly kind: AddressKind }[] {
  const ingress = objectField(status, 'loadBalancer')?.ingress
  const balanced = Array.isArray(ingress) ? ingress.filter(isRecord).map(({ ip }) => ip) : []
  return [
    ...textsIn([spec?.clusterIP, ...listIn(spec, 'clusterIPs')]).map((address) => ({
      address,
      kind: 'cluster' as const,
    })),
    ...textsIn(listIn(spec, 'externalIPs')).map((address) => ({ address, kind: 'external' as const })),
    ...textsIn(balanced).map((address) => ({ address, kind: 'load-balancer' as const })),
  ]
}

function nodePortsOf(spec: JsonObject | undefined): readonly { readonly protocol: string; readonly port: number }[] {
  return listIn(spec, 'ports')
    .filter(isRecord)
    .flatMap(({ nodePort, protocol }) =>
      isPort(nodePort) && nodePort > 0
        ? [{ protocol: typeof protocol === 'string' ? protocol : 'TCP', port: nodePort }]
        : [],
    )
}

function textsIn(values: readonly unknown[]): readonly string[] {
  return values.filter((value): value is string => typeof value === 'string' && value.trim() !== '' && value !== 'None')
}

function compactService(manifest: JsonObject | null): JsonObject | null {
  if (manifest === null) return null
  const { status: _status, metadata, ...kept } = manifest
  return { ...(isRecord(metadata) ? { metadata: compactMetadata(metadata) } : {}), ...kept }
}

export function printServiceRecord(service: StoredService, address: string): ServiceRecord {
  return {
    svc_ip: address,
    svc_name: blankAsNull(service.name),
    svc_namespace: blankAsNull(service.namespace),
    service_spec: isRecord(service.record) ? service.record : null,
    time_stamp: printWithoutZone(service.lastSeen),
  }
}
