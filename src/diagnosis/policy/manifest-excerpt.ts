/** The YAML of an object, or of one of its rules, as evidence for a verdict. */

import { dump } from 'js-yaml'
import { type ObjectRef, type Origin, printOrigin, printRef } from '#base/finding'
import { isRecord } from '#base/json'
import type { RawObject } from '#manifests/text/raw-object'
import { referenceKind } from '#model/calico'

export type Evidence = { readonly title: string; readonly text: string }

type Citation = { readonly object?: ObjectRef; readonly origin?: Origin; readonly path?: string }

export function excerptOf(manifests: readonly RawObject[], { object, origin, path = '' }: Citation): Evidence[] {
  if (object === undefined) return []
  const found = findManifest(manifests, object)
  const place = origin ?? found?.origin
  const [rulePath, section = '', index] = /^spec\.(\w+)\[(\d+)\]/.exec(path) ?? []
  const rules = isRecord(found?.value.spec) ? found.value.spec[section] : undefined
  const rule: unknown = Array.isArray(rules) ? rules[Number(index)] : undefined
  const title = [printRef(object), rulePath].filter(Boolean).join(' ')
  if (found === undefined)
    return [{ title: place?.line === undefined ? title : `${title} (${printOrigin(place)})`, text: '' }]
  return [
    {
      title,
      text: `# ${printOrigin(place ?? found.origin)}\n${rule === undefined ? printManifest(found) : dump([rule])}`,
    },
  ]
}

export function findManifest(
  manifests: readonly RawObject[],
  { kind, namespace, name }: ObjectRef,
): RawObject | undefined {
  return manifests.findLast(
    ({ kind: own, apiVersion, value: { metadata } }) =>
      referenceKind(own, apiVersion) === kind &&
      isRecord(metadata) &&
      metadata.name === name &&
      (namespace === undefined || (metadata.namespace ?? 'default') === namespace),
  )
}

/** Prints an object as YAML, without its status, its annotations and the fields that the API server sets. */
export function printManifest({ apiVersion, kind, value: { metadata, spec, specs } }: RawObject): string {
  const { name, namespace } = isRecord(metadata) ? metadata : {}
  return dump({ apiVersion, kind, metadata: { name, namespace }, spec, specs }, { skipInvalid: true })
}
