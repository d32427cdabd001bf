/** The marker after a write: the first one of a directory, or the present one with what it still lacks. */

import { join, relative } from '#system/paths'
import type { GroupedRepository } from '../group-pieces'
import { firstOwnerOf } from './first-owner'
import { markerPathOf, printMarker, readMarker, withMarkerLines } from './marker'
import { firstManifestsOf } from './select-entries'

/** `earlier` is the present text, if the file exists. */
export type NextMarker = { readonly path: string; readonly text: string; readonly earlier?: string }

/** `owner` is that of policies which are already applied. Returns undefined if the marker stays as it is. */
export async function nextMarkerOf(
  { root, directory, entryPoints, earlierLayout }: GroupedRepository,
  { uid, owner }: { readonly uid?: string | undefined; readonly owner?: string | undefined },
): Promise<NextMarker | undefined> {
  if (earlierLayout !== undefined) return undefined
  // An earlier write of the same session can have changed it.
  const marker = readMarker(directory)
  const added = {
    owner: marker?.owner.length ? [] : [owner ?? (await firstOwnerOf(directory))],
    uid: marker?.uid.length || uid === undefined ? [] : [uid],
  }
  const path = markerPathOf(directory)
  const inside = entryPoints.filter(({ isInside }) => isInside)
  const manifests = firstManifestsOf({ root, directory }, entryPoints, inside)
  if (marker === undefined)
    return {
      path,
      text: printMarker({ ...added, manifests: manifests.map((name) => relative(directory, join(root, name))) }),
    }
  const text = withMarkerLines(marker.text, added)
  return text === marker.text ? undefined : { path, text, earlier: marker.text }
}
