/** Lists the files that differ between the two sides of a change, whether or not Portolan reads them. */

import { readFileSync } from 'node:fs'
import { undefinedOnError } from '#base/failure'
import { memoize } from '#base/memoize'
import { join, relative } from '#system/paths'
import { listDirectory } from '../../list-directory'
import { isDirectory } from '../../optional-files'
import { pathIn } from '../../path-spelling'
import { isWithin } from '../../repository/boundary'
import { directoriesOfSet, isUnexpanded } from '../../repository/expand-application-set'
import { settingsFileName } from '../../repository/settings'
import type { GroupedRepository } from '../group-pieces'
import { isFile, type Piece, type Slot } from '../trace-policies'

/** Returns paths relative to the repository. They are below the reviewed directory, or below a directory that it deploys. */
export async function differingFiles(base: GroupedRepository, head: GroupedRepository): Promise<readonly string[]> {
  const names = new Set([...(await filesOf(base)), ...(await filesOf(head))])
  return [...names].filter((name) => !isSameFile(name, base, head)).sort()
}

export function relatedPiecesOf({ entryPoints }: GroupedRepository): readonly Piece[] {
  return entryPoints.filter(({ isRelated }) => isRelated).flatMap(({ pieces }) => pieces)
}

type UnfollowedDirectory = { readonly directory: string; readonly owner: string }

/** The directories outside the reviewed one from which an ApplicationSet that was not expanded can deploy. */
export const unfollowedDirectoriesOf = memoize((repository: GroupedRepository): readonly UnfollowedDirectory[] =>
  relatedPiecesOf(repository)
    .flatMap(({ by }) => (by !== undefined && isUnexpanded(by) ? by : []))
    .flatMap(({ definition, owner }) =>
      directoriesOfSet(definition).map((path) => ({ directory: pathIn(repository.root, path), owner })),
    )
    .filter(({ directory }) => !isWithin(repository.directory, directory) && !isWithin(directory, repository.root)),
)

/** The files that a renderer reads, besides those of a chart. */
export function inputsOfPiece(
  { root }: Pick<GroupedRepository, 'root'>,
  { slots, by, values }: Piece,
): readonly string[] {
  return [
    ...slots.flatMap((slot) => [...slot.files, ...filesOfKustomization(slot)]),
    ...(by?.release?.valueFiles ?? []).map((file) => join(root, file)),
    ...(values?.given ?? []),
  ]
}

/** Patches, generators and transformers each name their files in another field. A generator can put `KEY=` before one. */
function filesOfKustomization({ kustomization, directory, spec }: Slot): readonly string[] {
  if (kustomization === undefined) return []
  const { resources: _, ...others } = spec ?? {}
  const named = textsIn(others).filter((text) => !text.includes('\n'))
  return [kustomization, ...named.map((text) => join(directory, text.replace(/^[^/]*=/, ''))).filter(isFile)]
}

function textsIn(value: unknown): readonly string[] {
  if (typeof value === 'string') return [value]
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(textsIn) : []
}

async function filesOf(repository: GroupedRepository): Promise<readonly string[]> {
  const { root, directory, layout } = repository
  if (layout === undefined) return []
  const pieces = relatedPiecesOf(repository)
  const all = [
    ...new Set([
      directory,
      ...[...pieces.flatMap(({ slots }) => slots), ...unfollowedDirectoriesOf(repository)].map((one) => one.directory),
    ]),
  ]
  const outside = all.filter((one) => one === directory || !isWithin(directory, one))
  const isRead = (path: string): boolean => layout.boundary.contains(path) && !layout.isExcluded(path)
  const paths = [join(root, settingsFileName), ...pieces.flatMap((piece) => inputsOfPiece(repository, piece))]
  for (const one of outside.filter((path) => isDirectory(path) && layout.boundary.contains(path))) {
    const { files, ignored } = await listDirectory(one, isRead)
    for (const path of files.concat(ignored)) paths.push(path)
  }
  return [...new Set(paths)].filter((path) => isFile(path) && isRead(path)).map((path) => relative(root, path))
}

/** Git can change the line ends of a checkout. A file that cannot be read counts as different, unless that is so on both sides. */
function isSameFile(name: string, base: GroupedRepository, head: GroupedRepository): boolean {
  if (isFile(join(base.root, name)) !== isFile(join(head.root, name))) return false
  const [old, next] = [base, head].map(({ root, layout }) =>
    undefinedOnError(() => (layout?.readBytes ?? readFileSync)(join(root, name))),
  )
  if (old === undefined || next === undefined) return old === next
  return old.equals(next) || (Math.max(old.length, next.length) < maxTextBytes && textOf(old) === textOf(next))
}

const maxTextBytes = 64 * 2 ** 20

const textOf = (content: Buffer): string => content.toString('latin1').replaceAll('\r\n', '\n')
