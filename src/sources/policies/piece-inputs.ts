/** Lists everything in the repository that the render of a piece reads, without rendering it. */

import { dirname, join, relative } from '#system/paths'
import { isDirectory } from '../optional-files'
import { pathIn } from '../path-spelling'
import type { RepositoryLayout } from '../repository/find-units'
import { isRemote, localChartPaths, parseDocuments } from '../repository/read-kustomizations'
import { findValueFiles, listBelow } from '../repository/render-chart'
import { listAt, textAt } from '../repository/targets'
import { inputsOfPiece } from './account/differing-files'
import type { GroupedRepository } from './group-pieces'
import { isFile, type Piece } from './trace-policies'

/** The paths are relative to the repository. `files` can be absent, and includes all that are below the `directories`. */
export type PieceInputs = { readonly files: readonly string[]; readonly directories: readonly string[] }

type ReadRepository = Pick<GroupedRepository, 'root' | 'layout' | 'textOf'>

export function listInputs(repository: ReadRepository, piece: Piece): PieceInputs {
  const { root, layout } = repository
  if (layout === undefined) return { files: [], directories: [] }
  const kustomizations = piece.slots.flatMap(({ kustomization, parent }) => (parent ? [] : (kustomization ?? [])))
  const charts = [
    ...piece.slots.flatMap(({ kind, directory }) => (kind === 'chart' ? directory : [])),
    ...kustomizations.flatMap((file) => inflatedChartsOf(file, layout)),
  ]
  // Without a kustomization, a deployer takes every file that it finds.
  const path = piece.by?.path === undefined ? undefined : pathIn(root, piece.by.path)
  const searched = path !== undefined && layout.fileAt(path) === undefined && piece.by?.path !== '.' ? [path] : []
  const directories = [...new Set([...withDependencies(repository, charts), ...searched])].filter(
    (directory) => isDirectory(directory) && layout.boundary.containsAll(directory),
  )
  const files = [
    ...inputsOfPiece(repository, piece),
    ...kustomizations.flatMap((file) => [...layout.includesOf(file), ...layout.dataFilesOf(file)]),
    ...findValueFiles(piece.by?.release, layout.boundary).found,
  ]
  return namedInputs(root, files, directories)
}

/** The inputs of a release that the cluster names by these paths: its chart, and its value files. */
export function listInputsAt(repository: ReadRepository, paths: readonly string[]): PieceInputs {
  const { root, layout } = repository
  const inside = paths.map((path) => pathIn(root, path)).filter((path) => layout?.boundary.containsAll(path))
  const directories = withDependencies(repository, inside.filter(isDirectory)).filter(isDirectory)
  return namedInputs(
    root,
    inside.filter((path) => !isDirectory(path)),
    directories.filter((one) => layout?.boundary.containsAll(one)),
  )
}

function namedInputs(root: string, files: readonly string[], directories: readonly string[]): PieceInputs {
  const below = directories
    .flatMap((directory) => listBelow(directory).map((name) => join(directory, name)))
    .filter(isFile)
  const namesOf = (paths: readonly string[]): readonly string[] =>
    [...new Set(paths.filter((one) => !isRemote(one)).map((one) => relative(root, one)))].sort()
  return {
    files: namesOf([...files, ...below]).filter((name) => !name.startsWith('.git/')),
    directories: namesOf(directories),
  }
}

/** The local charts that the `helmCharts` of a kustomization name. */
function inflatedChartsOf(kustomization: string, layout: RepositoryLayout): readonly string[] {
  return layout
    .localContentsOf(kustomization)
    .removed.flatMap((entry) => ('chart' in entry ? localChartPaths(entry) : []))
    .map((file) => dirname(file))
}

function withDependencies({ textOf }: ReadRepository, charts: readonly string[]): readonly string[] {
  const all = new Set(charts)
  for (const chart of all)
    for (const list of ['Chart.yaml', 'requirements.yaml'])
      for (const dependency of listAt(parseDocuments(textOf(join(chart, list)) ?? '')[0], 'dependencies')) {
        const path = /^file:\/\/(.+)/.exec(textAt(dependency, 'repository') ?? '')?.[1]
        if (path !== undefined) all.add(join(chart, path))
      }
  return [...all]
}
