/** Finds the overlays that have an access file, and that fail to render. */

import { accessFile } from '#policies/access/access-line'
import { join } from '#system/paths'
import { deployedPiecesOf } from './deployed-pieces'
import type { GroupedRepository } from './group-pieces'
import { isFile } from './trace-policies'

export function unrenderedDirectoriesOf(
  repository: GroupedRepository,
): readonly { readonly directory: string; readonly reason: string }[] {
  return deployedPiecesOf(repository).flatMap(({ failures, slots, by }) => {
    const failure = failures.find(({ isRemote }) => !isRemote)
    const directories = [
      ...slots.map(({ directory }) => directory),
      ...(by?.path === undefined ? [] : [join(repository.root, by.path)]),
    ]
    const directory = failure && directories.find((one) => isFile(join(one, accessFile)))
    if (failure === undefined || directory === undefined) return []
    return { directory, reason: failure.file === undefined ? failure.reason : `${failure.file}: ${failure.reason}` }
  })
}
