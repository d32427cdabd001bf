/** Extracts the objects from a document: a single object, an array, a List or nested Lists. */

import { type Finding, type Origin, printOrigin } from '#base/finding'
import { isRecord, recordOf } from '#base/json'
import { manifestFinding } from '#objects/manifests/findings'
import type { Gap } from '#objects/model/gap'
import { unparsableGap } from '../gaps/unparsable-text'
import { intendedKindOf } from '../mistyped-kind'
import { describeValue, type RawObject, type RawRecord } from './raw-object'
import { restoreList } from './restore-list'

/** The objects and findings collected from one file. `seenLists` prevents revisiting a List that a YAML alias repeats. */
export type CollectedObjects = {
  readonly objects: RawObject[]
  readonly findings: Finding[]
  readonly seenLists: Set<unknown>
  /** True if a List was seen. An empty List shows that no such objects exist. */
  hasList: boolean
  readonly listKinds: Set<string>
  readonly gaps: Gap[]
}

/** The kind and version that items inherit from a typed List. A plain List gives no kind. */
type Inherited = { readonly kind: string; readonly apiVersion: string }

type Place = {
  readonly origin: Origin
  /** The enclosing List. */
  readonly list?: Inherited
  readonly depth: number
  readonly itemLines?: readonly number[]
}

const deepest = 20

/** `itemLines` gives the line of each List item, if known. Unreadable items are undefined in `value`. */
export type DocumentContent = {
  readonly value: unknown
  readonly origin: Origin
  readonly itemLines?: readonly number[]
}

/** An empty document is ignored without a finding. */
export function collectObjects({ value, ...place }: DocumentContent, into: CollectedObjects): void {
  if (value !== null && value !== undefined) gather(value, { ...place, depth: 0 }, into)
}

function gather(value: unknown, place: Place, into: CollectedObjects): void {
  if (Array.isArray(value)) gatherItems({ items: value, name: '' }, place, into)
  else if (isRecord(value)) gatherRecord(restoreList(value), place, into)
  else {
    into.findings.push(
      manifestFinding('manifest.not-an-object', {
        message: `${describeValue(value)} is not a Kubernetes object, and is skipped`,
        origin: place.origin,
        hint: 'use the output of kubectl get -o yaml or -o json',
      }),
    )
  }
}

function gatherRecord(value: RawRecord, place: Place, into: CollectedObjects): void {
  const named = kindOf(value, place.list)
  const kind = named ?? kindByShape(value)
  const usual = named === undefined ? 'v1' : (place.list?.apiVersion ?? '')
  const apiVersion = typeof value.apiVersion === 'string' ? value.apiVersion : usual
  if (kind === undefined) reportNoKind(value, place, into)
  else if (isList(kind, value)) {
    if (value.items === undefined) reportOtherCase(kind, value, place, into)
    gatherList({ kind, apiVersion, items: value.items ?? [] }, place, into)
  } else if (kind === 'Status' && value.status === 'Failure') reportStatus(value, place, into)
  else into.objects.push({ kind, apiVersion, value, origin: place.origin })
}

const kindName = /^[A-Za-z][A-Za-z0-9]{0,62}$/

function kindOf(value: RawRecord, list: Inherited | undefined): string | undefined {
  if (typeof value.kind === 'string' && kindName.test(value.kind)) return value.kind
  if (typeof value.kind === 'string' && isMistypedKind(value.kind, value.apiVersion)) return value.kind
  const isAbsent = value.kind === undefined || value.kind === null
  return isAbsent && list !== undefined && list.kind !== '' ? list.kind : undefined
}

/** True for a short, printable kind that a policy API group lacks. The object is kept, so that no render loses a policy silently. */
function isMistypedKind(kind: string, apiVersion: unknown): boolean {
  return (
    typeof apiVersion === 'string' && /^\P{Cc}{1,63}$/u.test(kind) && intendedKindOf(kind, apiVersion) !== undefined
  )
}

/** The typed clients of Go drop the kind of what an API server returns, and tools save it that way. */
function kindByShape(value: RawRecord): string | undefined {
  if (value.kind !== undefined || recordOf(value.metadata).resourceVersion === undefined) return undefined
  if (value.items !== undefined) return 'List'
  if (value.involvedObject !== undefined) return 'Event'
  return recordOf(value.spec).containers === undefined ? undefined : 'Pod'
}

/** A kind that ends in List but has a name is an ordinary object. Go serializes an empty list as null. */
function isList(kind: string, value: RawRecord): boolean {
  const hasName = isRecord(value.metadata) && value.metadata.name !== undefined
  return kind.endsWith('List') && (kind === 'List' || 'items' in value || !hasName)
}

/** Field names are case-sensitive, so `Items` would otherwise be ignored silently. */
function reportOtherCase(kind: string, value: RawRecord, { origin }: Place, into: CollectedObjects): void {
  const key = Object.keys(value).find((name) => name.toLowerCase() === 'items')
  if (key === undefined) return
  into.gaps.push(unparsableGap('', origin))
  const message = `a ${kind} has ${describeValue(key)} instead of items; the field is ignored, as in the API server`
  into.findings.push(manifestFinding('manifest.wrong-type', { message, path: key, origin, hint: 'write items' }))
}

type List = Inherited & { readonly items: unknown }

function gatherList(list: List, place: Place, into: CollectedObjects): void {
  if (place.list !== undefined) {
    into.findings.push(
      manifestFinding('manifest.nested-list', {
        message: `a ${list.kind} is nested in another list; its items are read as top-level objects`,
        origin: place.origin,
      }),
    )
  }
  const kind = list.kind.slice(0, -'List'.length)
  const inherited = { kind, apiVersion: kind === '' ? '' : list.apiVersion }
  const { items } = list
  if (!Array.isArray(items)) {
    const message = `${describeValue(items)} is not valid as the items of a ${list.kind}; it is skipped`
    const hint = 'write the items as a list'
    into.gaps.push(unparsableGap('', place.origin))
    into.findings.push(manifestFinding('manifest.wrong-type', { message, path: 'items', origin: place.origin, hint }))
    return
  }
  into.hasList = true
  into.listKinds.add(list.kind)
  gatherItems({ items, name: 'items' }, { ...place, list: inherited }, into)
}

type Items = { readonly items: readonly unknown[]; readonly name: string }

function gatherItems({ items, name }: Items, place: Place, into: CollectedObjects): void {
  if (into.seenLists.has(items) || place.depth >= deepest) {
    const reason = place.depth >= deepest ? `lists are nested more than ${deepest} deep` : 'an alias repeats a list'
    into.findings.push(
      manifestFinding('manifest.nested-list', {
        message: `${reason}; it is skipped here`,
        origin: place.origin,
        hint: 'put the objects in one flat list',
      }),
    )
    return
  }
  into.seenLists.add(items)
  const { file, line: outerLine, index: outer } = place.origin
  const { list, itemLines } = place
  const prefix = outer === undefined ? name : `${outer}${name === '' ? '' : `.${name}`}`
  for (let at = 0; at < items.length; at++) {
    if (items[at] === undefined) continue
    const index = `${prefix}[${at}]`
    const line = itemLines?.[at] ?? outerLine
    const origin = line === undefined ? { file, index } : { file, line, index }
    gather(items[at], { origin, depth: place.depth + 1, ...(list && { list }) }, into)
  }
}

function reportNoKind(value: RawRecord, place: Place, into: CollectedObjects): void {
  // A support bundle lists CustomResourceDefinitions without their kind.
  if (isRecord(value.spec) && 'group' in value.spec && 'names' in value.spec) return
  if ('metadata' in value || 'spec' in value) into.gaps.push(unparsableGap('', place.origin))
  const isHalfObject = 'apiVersion' in value || 'metadata' in value || 'kind' in value
  const message = isHalfObject
    ? `the object has no readable kind (${describeValue(value.kind)}), and is skipped`
    : 'the map is not a Kubernetes object (it has neither kind nor apiVersion), and is skipped'
  into.findings.push(
    manifestFinding(isHalfObject ? 'manifest.no-kind' : 'manifest.not-an-object', {
      message,
      origin: place.origin,
      hint: isHalfObject ? 'add kind and apiVersion' : 'use the output of kubectl get -o yaml or -o json',
    }),
  )
}

function reportStatus(value: RawRecord, place: Place, into: CollectedObjects): void {
  into.gaps.push({
    reason: 'unreadable',
    origin: place.origin,
    message: `${printOrigin(place.origin)} contains an API error instead of objects`,
    hint: 'run the kubectl command again',
  })
  into.findings.push(
    manifestFinding('manifest.api-error', {
      message: `this is an API server error (${describeValue(value.message)}), not the objects`,
      origin: place.origin,
      hint: 'run the kubectl command again',
    }),
  )
}
