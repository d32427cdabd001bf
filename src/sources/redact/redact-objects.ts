/** Reduces the objects that go into an archive to what Portolan reads. The parsers decide, so a new field needs no change here. */

import { isRecord } from '#base/json'
import { buildCluster } from '#manifests/build-cluster'
import { referenceKinds } from '#manifests/reference-kinds'
import type { RawObject, RawRecord } from '#manifests/text/raw-object'
import { sandboxFailureReason } from '#model/platform-object'
import { clusterKinds, optionalClusterKinds, unsupportedClusterKinds } from '../cluster/kinds'
import { reduceAnnotations, reduceContainer } from './reduce-free-text'
import { createReadTracker } from './track-reads'

const readKinds = [clusterKinds, unsupportedClusterKinds, optionalClusterKinds].flatMap((kinds) => [...kinds.values()])

/** Leaves out Secrets, other applications' ConfigMaps and every kind that Portolan does not read. */
export function redactObjects(objects: readonly RawObject[]): readonly RawRecord[] {
  const reduced = objects
    .filter(isRead)
    .map((object) => ({ ...object, value: reduceFreeText(object.value, object.kind) as RawRecord }))
  const { track, readAll, copyRead } = createReadTracker()
  readAll(buildCluster(reduced.map((object) => ({ ...object, value: track(object.value) }))).value)
  return reduced.map(({ kind, apiVersion, value }) => ({
    ...(copyRead(value) as RawRecord),
    kind,
    apiVersion: apiVersion === '' ? undefined : apiVersion,
  }))
}

function isRead({ kind, value }: RawObject): boolean {
  // Other Events can quote anything, such as the URL and the output of a probe.
  if (kind === 'Event') {
    const subject = value.involvedObject ?? value.regarding
    return (
      value.reason === sandboxFailureReason || (isRecord(subject) && /^(Service|Ingress)$/.test(String(subject.kind)))
    )
  }
  const name = isRecord(value.metadata) ? value.metadata.name : undefined
  return (
    referenceKinds.has(kind) ||
    // Discovery adds the policy kinds of every project.
    kind.endsWith('NetworkPolicy') ||
    readKinds.some((one) => one.kind === kind && one.names?.some((own) => own.name === name) !== false)
  )
}

/** The parsers take annotations, arguments and variables whole, so tracking their reads would keep all of them. */
function reduceFreeText(value: unknown, kind: string, key = ''): unknown {
  if (Array.isArray(value)) return value.map((item) => reduceFreeText(item, kind, key))
  if (!isRecord(value)) return value
  if (key === 'annotations') return reduceAnnotations(value, kind)
  const fields = /^(init)?containers$/i.test(key) ? reduceContainer(value) : value
  return Object.fromEntries(Object.entries(fields).map(([name, field]) => [name, reduceFreeText(field, kind, name)]))
}
