/** Lists the objects that the two sides of a change render differently. */

import { groupBy } from '#base/group-by'
import { sortedJson } from '#base/json'
import { memoize } from '#base/memoize'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { keyOfObject } from '#policies/files/policy-manifest'
import type { GroupedRepository } from '../group-pieces'
import type { Piece } from '../trace-policies'
import { relatedPiecesOf } from './differing-files'

export type RenderedObject = {
  readonly object: RawObject
  readonly piece: Piece
  readonly repository: GroupedRepository
}

/** `latest` is the version after the change, or else the deleted one. */
export type ObjectDifference = {
  readonly before: RenderedObject | undefined
  readonly after: RenderedObject | undefined
  readonly latest: RenderedObject
}

/** Several overlays can render one object, so each version counts as often as it occurs. */
export function differingObjects(base: GroupedRepository, head: GroupedRepository): readonly ObjectDifference[] {
  const [before, after] = [objectsByKey(base), objectsByKey(head)]
  return [...new Set([...after.keys(), ...before.keys()])].flatMap((key) => {
    const [old, next] = [before.get(key) ?? [], after.get(key) ?? []]
    const [removed, added] = [without(old, next), without(next, old)]
    return [
      ...added.map((latest, at) => ({ before: removed[at], after: latest, latest })),
      ...removed.slice(added.length).map((latest) => ({ before: latest, after: undefined, latest })),
    ]
  })
}

function objectsByKey(repository: GroupedRepository): ReadonlyMap<string, readonly RenderedObject[]> {
  const all = relatedPiecesOf(repository).flatMap((piece) =>
    piece.objects.map((object) => ({ object, piece, repository })),
  )
  return groupBy(all, ({ object }) => keyOfObject(object))
}

/** Removes one version for each equal one among `others`. */
function without(versions: readonly RenderedObject[], others: readonly RenderedObject[]): readonly RenderedObject[] {
  const unmatched = others.map(({ object }) => object.value)
  return versions.filter(({ object: { value } }) => {
    // The two sides share the value of a manifest whose file is the same.
    const at = unmatched.findIndex((other) => other === value || textOf(other) === textOf(value))
    if (at >= 0) unmatched.splice(at, 1)
    return at < 0
  })
}

const textOf = memoize((value: RawObject['value']) => sortedJson(value))
