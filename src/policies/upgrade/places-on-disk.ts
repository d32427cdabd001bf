/** A message must name the line that a person finds in the file, and not that of its conversion in memory. */

import { groupBy } from '#base/group-by'
import { isRecord } from '#base/json'
import type { StoredFile } from '#policies/store/decision-store'
import type { Decisions, Wait } from '#policies/store/decisions'
import { decisionsPathOf } from '#policies/store/decisions'

/** Returns a function that rewrites the places in the texts of a value. `unwritten` are the files that keep their format on disk. */
export function placesOnDisk(
  given: Decisions,
  upgraded: Decisions,
  unwritten: readonly StoredFile[],
): <Value>(value: Value) => Value {
  const fileOf = (place: string): string => decisionsPathOf(place.replace(/:\d+$/, ''))
  const givenById = groupBy(placesOf(given), ({ id }) => id)
  const moved = [...groupBy(placesOf(upgraded), ({ place }) => place)].flatMap(([place, same]) => {
    if (!unwritten.some(({ path }) => path === fileOf(place))) return []
    const former = same.flatMap(({ id }) => givenById.get(id) ?? []).map((one) => one.place)
    // The comment of a rule has no line.
    return [
      [place, former.find((one) => fileOf(one) === fileOf(place)) ?? former[0] ?? `${place} (once converted)`] as const,
    ]
  })
  const formerByPlace = new Map(moved)
  const files = new Set(moved.map(([place]) => place.replace(/:\d+$/, '').replaceAll(/[^\w/-]/g, '\\$&')))
  const anyPlace = new RegExp(String.raw`(?:${[...files].join('|')}):\d+`, 'g')
  const rewrite = (value: unknown): unknown => {
    if (typeof value === 'string') return value.replaceAll(anyPlace, (place) => formerByPlace.get(place) ?? place)
    if (Array.isArray(value)) return value.map(rewrite)
    return isRecord(value) ? Object.fromEntries(Object.entries(value).map(([key, one]) => [key, rewrite(one)])) : value
  }
  return <Value>(value: Value) => rewrite(value) as Value
}

function placesOf({ waits, all, groups, patterns, access }: Decisions): readonly Pick<Wait, 'id' | 'place'>[] {
  return [
    ...waits,
    ...all,
    ...groups,
    ...patterns.flatMap(({ id, places }) => places.map((place) => ({ id, place }))),
    ...access.lines.flatMap(({ id, place }) => (place === undefined ? [] : { id, place })),
  ]
}
