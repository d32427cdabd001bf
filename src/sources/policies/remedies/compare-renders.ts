/** Finds what differs between two renders of a chart. */

import { isRecord } from '#base/json'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { isNetworkPolicy, refOfManifest } from '#policies/files/policy-manifest'

export type RenderDifference = {
  /** The policies that the second render lacks, each as `KIND NAME`. */
  readonly removedPolicies: readonly string[]
  /** Set if it has a policy that the first lacks, or if other objects come or go. */
  readonly hasOtherObjects: boolean
  /** The objects that both have, by each field in which they differ. */
  readonly changedFields: ReadonlyMap<string, string>
}

export const titleOfObject = (object: RawObject): string => `${object.kind} ${refOfManifest(object).name}`

/** Helm prints the objects in a fixed order. They are paired by their places, because a name can be random. */
export function compareRenders(first: readonly RawObject[], second: readonly RawObject[]): RenderDifference {
  const remaining = new Set(second.filter(isNetworkPolicy).map(titleOfObject))
  const removed = first.filter((object) => isNetworkPolicy(object) && !remaining.has(titleOfObject(object)))
  const kept = first.filter((object) => !removed.includes(object))
  const hasOtherObjects = kept.length !== second.length || kept.some(({ kind }, at) => second[at]?.kind !== kind)
  const changes = (hasOtherObjects ? [] : kept).flatMap((object, at) =>
    differingPaths(object.value, second[at]?.value, String(first.indexOf(object))).map(
      (path) => [path, titleOfObject(object)] as const,
    ),
  )
  return { removedPolicies: removed.map(titleOfObject), hasOtherObjects, changedFields: new Map(changes) }
}

function differingPaths(first: unknown, second: unknown, path: string): readonly string[] {
  if (Array.isArray(first) && Array.isArray(second) && first.length === second.length)
    return first.flatMap((item, at) => differingPaths(item, second[at], `${path}[${at}]`))
  if (isRecord(first) && isRecord(second))
    return Object.keys({ ...first, ...second }).flatMap((key) =>
      differingPaths(first[key], second[key], `${path}.${key}`),
    )
  return JSON.stringify(first) === JSON.stringify(second) ? [] : [path]
}
