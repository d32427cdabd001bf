/** Parses object metadata: name, namespace, labels, annotations and owners. */

import { manifestFinding } from '#objects/manifests/findings'
import { hashText, printHash } from '#objects/manifests/hash-text'
import type { Labels, Meta, OwnerReference } from '#objects/model/meta'
import {
  type Fields,
  flagAt,
  hasField,
  mapAt,
  mapsAt,
  nameAt,
  plainNameAt,
  reportFieldProblem,
  reportInvalidName,
  wrongTypeMessage,
} from './fields'
import { explainBadName, hasForbiddenCharacters } from './names'
import { parseFailedConditions, parseLatestWrite } from './reported'
import type { Writable } from './writable'

const noLabels: Labels = {}
const noOwners: readonly OwnerReference[] = []
const nothingAssumed: readonly string[] = []

/** Parses an object's metadata. Reports a finding and returns undefined if the name is missing or has forbidden characters. */
export function parseMeta(root: Fields, isNamespaced: boolean): Meta | undefined {
  const fields = mapAt(root, 'metadata')
  const { reading } = root
  const namespace = isNamespaced ? (nameAt(fields, 'namespace') ?? 'default') : ''
  const generateName = nameAt(fields, 'generateName')
  const name = nameAt(fields, 'name') ?? nameFrom(generateName, root)
  if (name === undefined) {
    reportNoName(root)
    return undefined
  }
  const impossible = hasForbiddenCharacters(name)
    ? nameKey(fields)
    : hasForbiddenCharacters(namespace)
      ? 'namespace'
      : undefined
  if (impossible !== undefined) {
    reportInvalidName(fields, impossible, `the ${reading.kind} is skipped`)
    return undefined
  }
  reading.namespace = namespace
  reading.name = name
  const meta: Writable<Meta> = {
    kind: reading.kind,
    name,
    namespace: reading.namespace,
    labels: labelsAt(fields, 'labels'),
    annotations: annotationsAt(fields),
    ownerReferences: parseOwners(fields),
    origin: reading.origin,
    assumed: hasField(fields, 'name') ? nothingAssumed : ['metadata.name'],
  }
  if (generateName !== undefined) meta.generateName = generateName
  fillTexts(fields, meta)
  if (!withoutReports.has(reading.kind)) fillReports(root, fields, meta)
  checkName(fields, meta)
  return meta
}

/** Large clusters have many of these. Their status has a parser of its own, or none is needed. */
const withoutReports = new Set(['Pod', 'Node', 'Event', 'ReplicaSet', 'EndpointSlice', 'Endpoints', 'CiliumEndpoint'])

function fillReports(root: Fields, metadata: Fields, meta: Writable<Meta>): void {
  const [failedConditions, latestWrite] = [parseFailedConditions(root.values), parseLatestWrite(metadata.values)]
  if (failedConditions.length > 0) meta.failedConditions = failedConditions
  if (latestWrite !== undefined) meta.latestWrite = latestWrite
  const { generation } = metadata.values
  if (typeof generation === 'number' && meta.kind.endsWith('NetworkPolicy')) meta.generation = generation
}

function nameKey(fields: Fields): string {
  return hasField(fields, 'name') ? 'name' : 'generateName'
}

/** Reads labels or a selector map. A number or boolean value is reported and converted to a string. */
export function labelsAt(fields: Fields, key: string): Labels {
  const value = fields.values[key]
  if (value === undefined || value === null) return noLabels
  const map = mapAt(fields, key)
  for (const label in map.values) {
    const text = map.values[label]
    if (typeof text !== 'string' || text.length > 63) return repairLabels(map)
  }
  return map.values as Labels
}

function repairLabels(map: Fields): Labels {
  const labels: Record<string, string> = {}
  for (const [label, value] of Object.entries(map.values)) {
    if (typeof value === 'string') {
      labels[label] = value
      if (value.length > 63) reportLongLabel(map, label, value)
    } else if (value === null) labels[label] = ''
    else if (typeof value === 'number' || typeof value === 'boolean') {
      labels[label] = String(value)
      const message = `${value} is not a string; it is read as "${value}"`
      const hint =
        typeof value === 'boolean'
          ? 'quote the value: kubectl reads true, false, yes, no, on and off as booleans'
          : `put it in quotes: "${value}"`
      reportFieldProblem(map, label, { code: 'manifest.bad-label', message, hint })
    } else {
      map.reading.hasLostField = true
      reportFieldProblem(map, label, { code: 'manifest.bad-label', message: wrongTypeMessage(value, 'a string') })
    }
  }
  return labels
}

function reportLongLabel(map: Fields, label: string, value: string): void {
  const message = `the value has ${value.length} characters, but a label allows at most 63; it is still used`
  reportFieldProblem(map, label, { code: 'manifest.bad-label', message, hint: 'shorten it' })
}

/** Annotations can have any length. Non-string values are reported and skipped. */
function annotationsAt(fields: Fields): Labels {
  const value = fields.values.annotations
  if (value === undefined || value === null) return noLabels
  const map = mapAt(fields, 'annotations')
  const isText = Object.values(map.values).every((text) => typeof text === 'string')
  if (isText) return map.values as Labels
  const annotations: Record<string, string> = {}
  for (const key of Object.keys(map.values)) {
    const text = nameAt(map, key)
    if (text !== undefined) annotations[key] = text
  }
  return annotations
}

function parseOwners(fields: Fields): readonly OwnerReference[] {
  const entries = mapsAt(fields, 'ownerReferences')
  if (entries.length === 0) return noOwners
  const owners: OwnerReference[] = []
  for (const entry of entries) {
    const kind = plainNameAt(entry, 'kind')
    const name = plainNameAt(entry, 'name')
    if (kind === undefined || name === undefined) {
      reportFieldProblem(entry, '', { message: 'the owner has no kind or no name; it is skipped' })
      continue
    }
    const owner: Writable<OwnerReference> = { kind, name }
    const uid = nameAt(entry, 'uid')
    const controller = flagAt(entry, 'controller')
    if (uid !== undefined) owner.uid = uid
    if (controller !== undefined) owner.controller = controller
    owners.push(owner)
  }
  return owners.slice()
}

function fillTexts(fields: Fields, meta: Writable<Meta>): void {
  const uid = nameAt(fields, 'uid')
  const deletionTimestamp = nameAt(fields, 'deletionTimestamp')
  const creationTimestamp = nameAt(fields, 'creationTimestamp')
  if (uid !== undefined) meta.uid = uid
  if (deletionTimestamp !== undefined) meta.deletionTimestamp = deletionTimestamp
  if (creationTimestamp !== undefined) meta.creationTimestamp = creationTimestamp
}

/** `kubectl create` appends five random characters to `generateName`. Portolan derives them from the object's location. */
function nameFrom(generateName: string | undefined, { reading, values }: Fields): string | undefined {
  if (generateName === undefined) return undefined
  const { file, line = 0, index = '' } = reading.origin
  // The directory is left out, so that the object has the same name in two checkouts.
  const seed = `${file.split(/[/\\]/).at(-1)} ${line} ${index} ${JSON.stringify(values.metadata)}`
  return generateName.slice(0, 58) + printHash(hashText(seed), 5)
}

function checkName(fields: Fields, { kind, name, namespace }: Meta): void {
  const badName = explainBadName(kind, name)
  if (badName !== undefined) {
    reportFieldProblem(fields, 'name', {
      code: 'manifest.bad-name',
      message: `the API server would reject this name: ${badName}`,
      hint: 'rename it',
    })
  }
  const badNamespace = namespace === '' ? undefined : explainBadName('Namespace', namespace)
  if (badNamespace !== undefined) {
    const message = `the API server would reject this name: ${badNamespace}`
    reportFieldProblem(fields, 'namespace', { code: 'manifest.bad-name', message, hint: 'rename it' })
  }
}

function reportNoName({ reading, values }: Fields): void {
  const what = hasField({ reading, values, parent: undefined, key: '', index: -1 }, 'metadata')
    ? 'metadata.name'
    : 'metadata'
  reading.findings.push(
    manifestFinding('manifest.no-name', {
      message: `${/^[AEIO]/.test(reading.kind) ? 'an' : 'a'} ${reading.kind} has no ${what}, and is skipped`,
      path: 'metadata.name',
      origin: reading.origin,
      hint: 'add metadata.name',
    }),
  )
}
