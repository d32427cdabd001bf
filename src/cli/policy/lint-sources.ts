/** Chooses what `policy lint DIR` reads. */

import { isDirectory } from '#sources/optional-files'
import { findManifests } from '#sources/policies/find-manifests'
import { openEntryDirectory } from '#sources/policies/open-entry-directory'
import type { ContextFlags } from '../input/read-context'
import { namesObjects } from './names-objects'

/** Most mistakes show only beside the workloads, which a directory of policies can have in the repository around it. */
export async function lintSourcesOf(directory: string, flags: ContextFlags): Promise<readonly string[]> {
  if (namesObjects(flags) || !isDirectory(directory)) return [...(flags.from ?? []), directory]
  const { charts, download, values } = flags
  const { store } = await openEntryDirectory(directory, { charts, download, values, mayBePart: true })
  return [findManifests(store.repository) ?? directory]
}
