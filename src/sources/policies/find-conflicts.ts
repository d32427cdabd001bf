/** Finds the merge conflicts in Portolan's own policies, which one command can repair. */

import { readdirSync, readFileSync } from 'node:fs'
import { Failure, undefinedOnError } from '#base/failure'
import { joinWithLimit } from '#base/text'
import type { PolicyFiles } from '#policies/files/parse-policies'
import { hasMarkers } from '#policies/merge/merge-lines'
import { isWithin } from '#sources/repository/boundary'
import { join } from '#system/paths'
import type { GroupedRepository } from './group-pieces'
import { isFile } from './trace-policies'
import { unrenderedDirectoriesOf } from './unrendered-lines'

export class PolicyConflict extends Failure {
  constructor(paths: readonly string[]) {
    super(
      'input.unreadable',
      `${joinWithLimit(paths, 3)} ${paths.length === 1 ? 'has' : 'have'} an unresolved merge conflict`,
    )
  }
}

/** `files` are those below `directory`, by their path in it. An overlay outside it fails to render if it has a conflict. */
export function rejectConflictedPolicies(
  directory: string,
  files: PolicyFiles,
  overlays: { readonly repository: GroupedRepository; readonly mayRead: (path: string) => boolean },
): void {
  const isConflicted = (text: string): boolean => text.includes('managed-by: portolan') && hasMarkers(text)
  const inside = [...files].flatMap(([path, text]) => (isYaml(path) && isConflicted(text) ? join(directory, path) : []))
  const outside = unrenderedDirectoriesOf(overlays.repository)
    .filter(({ directory: own }) => !isWithin(directory, own))
    .flatMap(({ directory: own }) => (undefinedOnError(() => readdirSync(own)) ?? []).map((name) => join(own, name)))
    .filter(
      (path) => isYaml(path) && isFile(path) && overlays.mayRead(path) && isConflicted(readFileSync(path, 'utf8')),
    )
  const paths = [...new Set([...inside, ...outside])]
  if (paths.length > 0) throw new PolicyConflict(paths)
}

const isYaml = (path: string): boolean => /\.ya?ml$/.test(path)
