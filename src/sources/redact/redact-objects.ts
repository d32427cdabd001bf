/** Reduces the objects that go into an archive to what Portolan reads. The parsers decide, so a new field needs no change here. */

import { isRecord } from '#base/json'
import { buildCluster, createClusterBuilder } from '#objects/manifests/build-cluster'
import { deployerKinds, isAppliedDeployer } from '#objects/manifests/deployer-kinds'
import { reduceConfigMap } from '#objects/manifests/kinds/config-map'
import { referenceKinds } from '#objects/manifests/reference-kinds'
import type { RawObject, RawRecord } from '#objects/manifests/text/raw-object'
import type { AddressFilter } from '#objects/model/reduce-setting'
import { isConfirmed, type ServicePorts } from '#objects/model/setting-addresses'
import { clusterKinds, optionalClusterKinds, unsupportedClusterKinds } from '../cluster/kinds'
import { reduceAnnotations, reduceContainer } from './reduce-free-text'
import { reduceMessages } from './reduce-messages'
import { reduceNetworkConfig } from './reduce-network-config'
import { reduceRouteFields } from './reduce-routes'
import { createReadTracker } from './track-reads'

/** The object that a field is in. */
type Place = { readonly kind: string; readonly namespace: string; readonly isKept: AddressFilter }

const readKinds = [clusterKinds, unsupportedClusterKinds, optionalClusterKinds].flatMap((kinds) => [...kinds.values()])

/** Leaves out Secrets, the ConfigMaps that no pod uses, and every kind that Portolan does not read. */
export function redactObjects(objects: readonly RawObject[]): readonly RawRecord[] {
  const read = reduceNetworkConfigs(objects.filter(isRead))
  const services = servicePortsOf(read)
  const placeOf = ({ kind, value }: RawObject): Place => {
    const namespace = namespaceOf(value)
    return { kind, namespace, isKept: (address) => isConfirmed(address, namespace, services) }
  }
  const reduced = [...read, ...reducePodConfigMaps(objects, read, placeOf)].map((object) => ({
    ...object,
    value: reduceFreeText(reduceMessages(object.value, object.kind), placeOf(object)) as RawRecord,
  }))
  const { track, readAll, copyRead } = createReadTracker()
  readAll(buildCluster(reduced.map((object) => ({ ...object, value: track(object.value) }))).value)
  return reduced.map(({ kind, apiVersion, value }) => ({
    ...(copyRead(value) as RawRecord),
    kind,
    apiVersion: apiVersion === '' ? undefined : apiVersion,
  }))
}

function reduceNetworkConfigs(objects: readonly RawObject[]): readonly RawObject[] {
  const dataOf = ({ kind, value: { data } }: RawObject) => (kind === 'ConfigMap' && isRecord(data) ? data : undefined)
  const corefiles = objects.flatMap((object) => Object.values(dataOf(object) ?? {}).map(String))
  return objects.map((object) => {
    const data = dataOf(object)
    const name = String(isRecord(object.value.metadata) && object.value.metadata.name)
    return data ? { ...object, value: { ...object.value, data: reduceNetworkConfig(name, data, corefiles) } } : object
  })
}

function namespaceOf({ metadata }: RawRecord): string {
  return String((isRecord(metadata) && metadata.namespace) || 'default')
}

function servicePortsOf(objects: readonly RawObject[]): ServicePorts {
  return buildCluster(objects.filter(({ kind }) => kind === 'Service')).value.services
}

function reducePodConfigMaps(
  objects: readonly RawObject[],
  read: readonly RawObject[],
  placeOf: (object: RawObject) => Place,
): readonly RawObject[] {
  const builder = createClusterBuilder()
  for (const object of read) builder.add(object)
  const used = builder.missingConfigMaps()
  return objects.flatMap((object) => {
    const { metadata, data } = object.value
    const { namespace = 'default', name, uid } = isRecord(metadata) ? metadata : {}
    const uses = object.kind === 'ConfigMap' ? used.get(`${namespace}/${name}`) : undefined
    return uses
      ? {
          ...object,
          value: { metadata: { namespace, name, uid }, data: reduceConfigMap(data, uses, placeOf(object).isKept) },
        }
      : []
  })
}

function isRead(object: RawObject): boolean {
  const { kind, value } = object
  if (deployerKinds.has(kind)) return isAppliedDeployer(object)
  if (kind === 'Event') return value.type === 'Warning'
  const name = isRecord(value.metadata) ? value.metadata.name : undefined
  return (
    referenceKinds.has(kind) ||
    // Discovery adds the policy kinds of every project.
    kind.endsWith('NetworkPolicy') ||
    readKinds.some((one) => one.kind === kind && one.names?.some((own) => own.name === name) !== false)
  )
}

/** The parsers take annotations, arguments and variables whole, so tracking their reads would keep all of them. */
function reduceFreeText(value: unknown, place: Place, key = ''): unknown {
  const { kind } = place
  if (Array.isArray(value)) return value.map((item) => reduceFreeText(item, place, key))
  if (key === 'managedFields' || key === 'description') return undefined
  if (!isRecord(value)) return value
  if (key === 'annotations') return reduceAnnotations(value, kind)
  const fields = /^(init)?containers$/i.test(key)
    ? reduceContainer(value, place.namespace, place.isKept)
    : reduceRouteFields(value, kind, key)
  return Object.fromEntries(Object.entries(fields).map(([name, field]) => [name, reduceFreeText(field, place, name)]))
}
