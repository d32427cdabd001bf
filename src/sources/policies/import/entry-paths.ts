/** The paths by which a command or a marker names an entry point, and the command that imports some of them. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { shellCommand } from '#base/shell-command'
import { basename, dirname, relative, resolve } from '#system/paths'
import { isDirectory } from '../../optional-files'
import { isWithin, realPathOf } from '../../repository/boundary'
import type { EntryPoint, GroupedRepository } from '../group-pieces'
import { lineageOf } from '../lineage'
import type { Piece } from '../trace-policies'

export function pathsOfEntry({ root, entryPoints }: GroupedRepository, entry: EntryPoint): readonly string[] {
  const others = entryPoints.filter((other) => other !== entry && other.isDeclared)
  // One Argo CD can deploy to several clusters, which only their own overlays tell apart.
  const neighbors = others.filter(({ pieces }) => pieces[0]?.entry === entry.pieces[0]?.entry)
  if (neighbors.some(({ pieces }) => pieces.some(hasPolicies))) {
    const taken = new Set(neighbors.flatMap(({ pieces }) => pieces.map(topOf)))
    const own = entry.pieces.filter(hasPolicies).flatMap((piece) => topOf(piece) ?? [])
    const exclusive = own.find((top) => !taken.has(top))
    if (exclusive !== undefined) return [exclusive]
  }
  if (isDirectory(entry.location)) return [entry.location]
  const foreign = others.flatMap(rootFilesOf)
  const widened = [...groupBy(rootFilesOf(entry), (file) => dirname(file))].flatMap(([folder, files]) =>
    isWithin(folder, root) || foreign.some((file) => isWithin(folder, file)) ? files : folder,
  )
  const outermost = widened.filter((path) => !widened.some((other) => other !== path && isWithin(other, path)))
  return outermost.length > 0 ? outermost : [entry.location]
}

const hasPolicies = ({ policies }: Piece): boolean => policies.length > 0

const topOf = ({ slots: [top] }: Piece): string | undefined => top?.directory

/** The files with the deployers that no other deployer applies. */
function rootFilesOf({ pieces }: EntryPoint): readonly string[] {
  return [...new Set(pieces.flatMap((piece) => lineageOf(pieces, piece).at(-1)?.definedIn ?? []))]
}

/** Returns the name of the cluster that an entry point suggests, such as `prod` for `overlays/prod`. */
export function clusterNameOf(repository: GroupedRepository, entry: EntryPoint): string {
  const [path = entry.location, second] = pathsOfEntry(repository, entry)
  if (second !== undefined || relative(repository.root, path) === '') return 'cluster'
  const name = basename(resolve(path)).replace(/\.(?:ya?ml|json)$/, '')
  return /^(?:apps|applications|argo-?(?:cd)?|bootstrap|flux(?:-system)?|root)$/.test(name) ? 'cluster' : name
}

export type FileUse = { readonly entry: EntryPoint; readonly piece: Piece }

/** Returns the pieces that read a file, by its real path. They need not render. */
export const usesOfFiles = memoize(({ entryPoints }: GroupedRepository): ReadonlyMap<string, readonly FileUse[]> => {
  const uses = entryPoints.flatMap((entry) =>
    entry.pieces.flatMap((piece) => piece.slots.flatMap(({ files }) => files.map((file) => ({ entry, piece, file })))),
  )
  return groupBy(uses, ({ file }) => realPathOf(file))
})

export function importCommand(paths: readonly string[], namespaces: readonly string[] = []): string {
  const words = [...new Set(paths)].map((path) => shellCommand` ${path}`)
  return ['portolan policy import', ...words, ...namespaces.map((name) => shellCommand` -n ${name}`)].join('')
}
