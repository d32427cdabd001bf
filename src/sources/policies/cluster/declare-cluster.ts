/** Reads what the directory of a cluster declares, and refuses a repository in which a file of Portolan's would be ignored. */

import { badArgument, undefinedOnError } from '#base/failure'
import { shellCommand } from '#base/shell-command'
import { escapeControlCharacters, joinWithLimit } from '#base/text'
import { dirname, join, relative, resolve } from '#system/paths'
import { isWithin } from '../../repository/boundary'
import { isAtOrBelow } from '../../repository/glob'
import { settingsFileName } from '../../repository/settings'
import { listPortolanFiles, type PortolanFiles } from './list-portolan-files'
import { expandPath } from './manifest-paths'
import { type Marker, type MarkerLine, markerPathOf, readMarker, valuesOf, withoutGlob } from './marker'

export type Declaration = {
  /** Undefined until the first write. */
  readonly marker: Marker | undefined
  /** Globs, relative to the repository. Without a marker, the contents of the directory decide. */
  readonly manifests: readonly string[] | undefined
  /** The directories whose two text files apply too. */
  readonly includes: readonly string[]
  readonly files: PortolanFiles
}

type DeclaredPlace = {
  readonly root: string
  readonly directory: string
  readonly exclude: readonly string[]
  /** Set for the base of a change, which nobody can repair. */
  readonly isBase: boolean
  /** Set if the repository around the directory is not read, as for the output of a pipeline. */
  readonly isDetached: boolean
  readonly isMigrating?: boolean | undefined
  /** The marker of a change, for a base that has none yet. */
  readonly laterMarker?: Marker | undefined
}

export function readDeclaration(place: DeclaredPlace): Declaration {
  const { root, directory, isBase } = place
  const marker = readMarker(directory) ?? place.laterMarker
  // The user has named the directory, even if the settings exclude it.
  const exclude = place.exclude.filter((pattern) => !isAtOrBelow([pattern], relative(root, directory) || '.'))
  const files = listPortolanFiles(root, exclude)
  if (!isBase && !place.isDetached) rejectIgnoredFiles(files, place, marker)
  const pathsOf = (lines: readonly MarkerLine[]): readonly string[] =>
    lines.flatMap((line) => pathOf(line, place) ?? [])
  return {
    marker,
    manifests: marker && pathsOf(marker.manifests),
    includes: pathsOf(marker?.include ?? []).map((name) => join(root, name)),
    files,
  }
}

/** Returns the path of a line, relative to the repository. A path that matches nothing would hide policies without a word. */
function pathOf(
  { value, place }: MarkerLine,
  { root, directory, isBase, isDetached }: DeclaredPlace,
): string | undefined {
  const path = join(directory, value)
  const name = relative(root, path) || '.'
  if (isWithin(path, root)) return '.'
  const isInside = isWithin(root, withoutGlob(path))
  if (isInside && expandPath(root, name).length > 0) return name
  if (isBase || isDetached) return undefined
  const problem = isInside
    ? 'matches nothing; correct the path, which is relative to this file'
    : 'is outside the repository'
  throw badArgument(escapeControlCharacters(`${place}: ${value} ${problem}`))
}

function rejectIgnoredFiles(
  files: PortolanFiles,
  { root, directory, isMigrating }: DeclaredPlace,
  marker: Marker | undefined,
): void {
  const { marked } = files
  if (marked.length === 0 || (isMigrating && marker === undefined)) return
  const others = marked.filter((one) => resolve(one) !== resolve(directory))
  const inner = others.find((one) => isWithin(directory, one))
  const outer = others.find((one) => isWithin(one, directory))
  if ((inner ?? outer) !== undefined)
    throw badArgument(
      `${markerPathOf(inner ?? directory)} is inside the cluster ${inner === undefined ? outer : directory}; move that directory out of it, or delete one marker`,
    )
  if (marker === undefined) throw undeclared(directory, files, root)
  rejectSharedOwner(marker, marked)
  const [stray] = strayFilesOf(files)
  if (stray !== undefined && !isMigrating)
    throw badArgument(
      [
        `${stray} belongs to no declared cluster, so its lines would be ignored.`,
        `If no cluster runs it, list it under exclude in ${join(root, settingsFileName)}.`,
        'Otherwise declare each further cluster with portolan policy init, and then move the files:',
        migrateCommand(root),
      ].join('\n'),
    )
}

/** The access files and decisions files that are in no marked directory, and that no marker includes. */
export function strayFilesOf({ marked, texts }: PortolanFiles): readonly string[] {
  const outside = texts.filter((path) => !marked.some((directory) => isWithin(directory, path)))
  if (outside.length === 0) return []
  const included = marked.flatMap((one) => valuesOf(readMarker(one)?.include).map((value) => resolve(one, value)))
  return outside.filter((path) => !included.includes(resolve(dirname(path))))
}

export function migrateCommand(root: string): string {
  return `  portolan policy migrate${root === '.' ? '' : shellCommand` ${root}`}`
}

function undeclared(directory: string, files: PortolanFiles, root: string): Error {
  const hasStrays = strayFilesOf(files).some((path) => isWithin(directory, path))
  return badArgument(
    [
      `${directory} belongs to no declared cluster. The repository has ${joinWithLimit(files.marked, 5)}.`,
      'Name one of those, or declare a further cluster with the manifests that it runs:',
      shellCommand`  portolan policy init ${directory} --manifests PATH`,
      ...(hasStrays ? ["If a declared cluster already runs it, move Portolan's files:", migrateCommand(root)] : []),
    ].join('\n'),
  )
}

/** Each of the two would delete the applied policies of the other. */
function rejectSharedOwner(marker: Marker, marked: readonly string[]): void {
  const [own] = marker.owner
  for (const directory of marked.filter((one) => resolve(markerPathOf(one)) !== resolve(marker.path))) {
    const [other] = undefinedOnError(() => readMarker(directory))?.owner ?? []
    if (own !== undefined && other?.value === own.value)
      throw badArgument(
        `${own.place} and ${other.place} have the same owner, as after a copy; in the copy, write another name after owner, and delete the uid line`,
      )
  }
}
