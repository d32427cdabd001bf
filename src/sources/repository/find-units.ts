/** Finds the deployable units of a directory tree: leaf kustomizations, charts and plain manifests. */
import { basename, dirname, join, resolve } from 'node:path'
import type { ParsedText } from '#manifests/parse-text'
import { listDirectory } from '../list-directory'
import { isRenderRoot } from '../render-directory'
import { isInDirectoryOf, type Kustomizations, readDocuments, readKustomizations } from './read-kustomizations'

/** `file` is a kustomization or a Chart.yaml. `blocker` is set if rendering all of it needs a download or an absent file. */
export type RenderRoot = { readonly file: string; readonly blocker?: string }

/** Objects that are deployed together. `name` is relative to the repository, so that the units of two checkouts can be paired. */
export type Unit = {
  readonly name: string
  readonly text: ParsedText
  /** The number of directories and releases with network objects that a Flux or Argo CD object combines in this unit. */
  readonly sources?: number
}

/** `pull` is the command that downloads the charts that the unit needs. */
export type SkippedUnit = { readonly name: string; readonly reason: string; readonly pull?: string }
export type Repository = { readonly units: readonly Unit[]; readonly skipped: readonly SkippedUnit[] }

export type RepositoryLayout = Pick<Kustomizations, 'basesOf' | 'includesOf' | 'sourcesOf' | 'localContentsOf'> & {
  readonly roots: readonly RenderRoot[]
  readonly plainFiles: readonly string[]
  /** Files that look like patches, but that no kustomization uses. They are checked only if Flux or Argo CD deploys them. */
  readonly looseFiles: readonly string[]
  /** Returns the kustomization of a directory, even if another one includes it. */
  readonly kustomizationAt: (directory: string) => RenderRoot | undefined
}

const vendored =
  /(?:^|[\\/])(?:node_modules|vendor(?:[_-]\w+)?|third[_-]party|testdata\d*|test-?fixtures|fixtures)[\\/]/
const patchDirectory = /(?:^|[\\/])patch(?:es)?[\\/]/

export async function findUnits(directory: string): Promise<RepositoryLayout> {
  const { files, ignored } = await listDirectory(directory)
  const prefix = join(directory, 'x').length - 1
  const isOwn = (file: string): boolean => !vendored.test(file.slice(prefix))
  const markers = [...files, ...ignored].filter((file) => isRenderRoot(file) && isOwn(file))
  const charts = markers.filter((file) => basename(file) === 'Chart.yaml')
  const isInChart = (file: string): boolean => charts.some((chart) => chart !== file && isInDirectoryOf(chart, file))
  const kustomizations = markers.filter((file) => !charts.includes(file) && !isInChart(file))
  const graph = await readKustomizations(directory, kustomizations)
  const byDirectory = new Map(kustomizations.map((file) => [resolve(dirname(file)), file]))
  const rootOf = (file: string): RenderRoot => {
    const download = graph.downloadOf(file)
    if (download !== undefined) return { file, blocker: `it includes ${download}, and Portolan downloads nothing` }
    const absent = graph.absentFileOf(file)
    return absent === undefined ? { file } : { file, blocker: `its generator file ${absent} is not in the repository` }
  }
  const included = new Set(kustomizations.flatMap((file) => [...graph.includesOf(file), ...graph.dataFilesOf(file)]))
  // Kustomizations that include each other have no leaf above them, and would go unnoticed. Rendering them reports the cycle.
  const isInCycle = (file: string): boolean =>
    graph.includesOf(file).some((one) => graph.includesOf(one).includes(file))
  const roots: RenderRoot[] = []
  for (const file of markers) {
    if (isInChart(file) || (included.has(file) && !isInCycle(file)) || graph.isComponent(file)) continue
    const isLibrary = charts.includes(file) && (await readDocuments(file))[0]?.type === 'library'
    if (!isLibrary) roots.push(rootOf(file))
  }
  // A patch is not a whole object, so it must not be checked as one.
  const mayBePatch = (file: string): boolean =>
    kustomizations.some((one) => isInDirectoryOf(one, file)) ||
    (kustomizations.length > 0 && patchDirectory.test(file.slice(prefix)))
  const others = files.filter((file) => isOwn(file) && !isRenderRoot(file) && !isInChart(file) && !included.has(file))
  return {
    roots,
    plainFiles: others.filter((file) => !mayBePatch(file)),
    looseFiles: others.filter((file) => mayBePatch(file) && !byDirectory.has(resolve(dirname(file)))),
    kustomizationAt: (path) => {
      const file = byDirectory.get(resolve(path))
      return file === undefined ? undefined : rootOf(file)
    },
    basesOf: graph.basesOf,
    includesOf: graph.includesOf,
    sourcesOf: graph.sourcesOf,
    localContentsOf: graph.localContentsOf,
  }
}
