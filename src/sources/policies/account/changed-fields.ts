/** Lists the fields in which two values differ. */

import { isRecord, recordOf, sortedJson } from '#base/json'

/** Each is a path with dots, which has no positions of lists. A value that only one side has yields all of its fields. */
export function changedFields(before: unknown, after: unknown): readonly string[] {
  return [...new Set(pathsOf(before, after, []))]
}

function pathsOf(before: unknown, after: unknown, path: readonly string[]): readonly string[] {
  if (sortedJson(before ?? null) === sortedJson(after ?? null)) return []
  const below = childrenOf(before, after).flatMap(({ key, old, next }) =>
    pathsOf(old, next, key === undefined ? path : [...path, key]),
  )
  return below.length > 0 ? below : [path.join('.')]
}

type Child = { readonly key?: string; readonly old: unknown; readonly next: unknown }

function childrenOf(before: unknown, after: unknown): readonly Child[] {
  if (isRecord(before) || isRecord(after)) {
    const [old, next] = [recordOf(before), recordOf(after)]
    return Object.keys({ ...old, ...next }).map((key) => ({ key, old: old[key], next: next[key] }))
  }
  const [old = [], next = []] = [before, after].map((value): readonly unknown[] => (Array.isArray(value) ? value : []))
  return Array.from({ length: Math.max(old.length, next.length) }, (_, at) => ({ old: old[at], next: next[at] }))
}
