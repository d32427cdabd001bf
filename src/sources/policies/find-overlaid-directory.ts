/** Tells whether a directory is in a base that several clusters share, and has the lines of its namespaces itself. */

import { ownFilesOf, parseAccessOf } from '#policies/store/decision-store'
import { isWithin } from '../repository/boundary'
import type { EntryDirectory } from './open-entry-directory'

/** Returns the directory of that base. Opened as a repository of its own, it has one version of each namespace. */
export function findOverlaidDirectory({ store, namespaces }: EntryDirectory): string | undefined {
  const { repository, filesOf, ambiguityOf } = store
  const hasLine = (namespace: string): boolean =>
    ownFilesOf(filesOf(namespace).store).some(
      (file) => isWithin(repository.directory, file.path) && parseAccessOf(file).namespaces.includes(namespace),
    )
  if (!namespaces.some((namespace) => ambiguityOf(namespace) !== undefined && hasLine(namespace))) return undefined
  const bases = repository.pieces
    .flatMap(({ slots }) => slots)
    .filter(({ kind, parent }) => kind === 'kustomization' && parent !== undefined)
    .map(({ directory }) => directory)
  return bases.filter((base) => isWithin(base, repository.directory)).sort((a, b) => b.length - a.length)[0]
}
