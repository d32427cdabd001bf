/** Finds the deployable units of a directory tree: leaf kustomizations, charts and plain manifests. */

import { existsSync, statSync } from 'node:fs'
import type { UnitContext } from '#diagnosis/checks/change/pair-units'
import type { SkippedInput, Template } from '#diagnosis/checks/repository-coverage'
import type { ParsedText } from '#objects/manifests/parse-text'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { Gap } from '#objects/model/gap'
import { absolutePathOf, basename, dirname } from '#system/paths'
import { listDirectory, manifestFileName } from '../list-directory'
import { pathIn } from '../path-spelling'
import type { InstalledRelease, ReadOptions } from '../read-text'
import { isRenderRoot } from '../render-directory'
import type { ReadBytes } from '../tree-reader'
import { type Boundary, createBoundary, rememberRealPaths } from './boundary'
import { isAtOrBelow } from './glob'
import {
  isInDirectoryOf,
  type Kustomizations,
  localChartPaths,
  readDocuments,
  readKustomizations,
} from './read-kustomizations'
import type { RenderedChart } from './rendered-chart'
import type { GitOpsTarget } from './targets'

/** `file` is a kustomization or a Chart.yaml. `isIncomplete` is set if it needs a download or an absent generator file. */
export type RenderRoot = { readonly file: string; readonly isIncomplete?: true }

/** Objects that are deployed together. `name` is relative to the repository, so that the units of two checkouts can be paired. */
export type Unit = {
  readonly name: string
  readonly text: ParsedText
  /** The number of directories and releases with network objects that a Flux or Argo CD object combines in this unit. */
  readonly sources?: number
  /** The Helm releases that were rendered for the unit. */
  readonly releases?: readonly string[]
  /** The charts whose objects it has. */
  readonly charts?: readonly RenderedChart[]
  /** The parts that were left out, such as a remote base or a chart dependency. */
  readonly omitted?: readonly SkippedUnit[]
  /** The objects and files that are templates, and the optional files of a chart. */
  readonly templates?: readonly Template[]
  /** What its templates hide if the unit is read as part of one cluster. */
  readonly templateGaps?: readonly Gap[]
  /** Set for a file whose encoding Kustomize cannot read. It ends a sentence that starts with the file's name. */
  readonly encodingProblem?: string | undefined
  readonly assumptions?: readonly string[]
  readonly values?: UnitContext['values']
  /** The files that nothing is known to deploy with the rest of the unit. */
  readonly undeployed?: 'all' | ReadonlySet<string> | undefined
  /** The release of the cluster that a chart was rendered as. */
  readonly installed?: InstalledRelease
  /** The paths of the value files that the user gave a chart. */
  readonly given?: readonly string[] | undefined
  readonly isUnreached?: UnitContext['isUnreached']
  /** Set for a settled unit, which has no objects. These are the objects of its files, as they are written. */
  readonly outline?: readonly RawObject[]
}

export type SkippedUnit = SkippedInput & Pick<Unit, 'installed' | 'given'>
export type UnitOrSkipped = Unit | SkippedUnit

export type Repository = { readonly units: readonly Unit[]; readonly skipped: readonly SkippedUnit[] }

/** What an entry point is itself, or one of its targets deploys. `paths` name its kustomizations, charts or plain files. */
export type Delivery = {
  /** The file that has the Kustomization, HelmRelease or Application, or the ApplicationSet that generates it. */
  readonly definedIn?: string | undefined
  /** The name of the entry point. */
  readonly entry: string
  readonly by?: GitOpsTarget
  readonly paths: readonly string[]
  readonly parts: readonly (Unit | SkippedUnit)[]
}

export type TracedRepository = Repository & {
  readonly layout: RepositoryLayout
  readonly deliveries: readonly Delivery[]
  /** The targets of the files that no kustomization includes, whether anything deploys those files or not. */
  readonly writtenTargets: readonly GitOpsTarget[]
}

export type RepositoryLayout = Omit<Kustomizations, 'isComponent' | 'downloadOf'> & {
  readonly boundary: Boundary
  readonly omitsAbsentFiles?: boolean | undefined
  readonly readBytes?: ReadBytes | undefined
  readonly parse?: ReadOptions['parse'] | undefined
  readonly isExcluded: (path: string) => boolean
  /** True for a manifest that the listing has found, and that is not a link. It is a file inside the boundary, and has the letter case of the disk. */
  readonly isListed: (path: string) => boolean
  readonly roots: readonly RenderRoot[]
  /** The file of every kustomization, even if another one includes it. */
  readonly kustomizations: readonly string[]
  readonly plainFiles: readonly string[]
  /** Files that look like patches, but that no kustomization uses. They are checked only if Flux or Argo CD deploys them. */
  readonly looseFiles: readonly string[]
  /** The files outside charts whose extension is that of a template. */
  readonly templateFiles: readonly string[]
  readonly helmfiles: readonly string[]
  /** The `.txt` files, which include the access files and the decisions files. */
  readonly textFiles: readonly string[]
  /** Symbolic links to manifests and directories outside the repository. They are not followed. */
  readonly outerLinks: readonly string[]
  /** Returns the kustomization of a directory, even if another one includes it. */
  readonly kustomizationAt: (directory: string) => RenderRoot | undefined
}

const vendored =
  /(?:^|[\\/])(?:node_modules|vendor(?:[_-]\w+)?|third[_-]party|testdata\d*|test-?fixtures|fixtures)[\\/]/
const sideDirectory =
  /^(?:.*?\/)??(?<!(?:clusters|overlays|envs?|environments)\/)(?:tests?|e2e|examples?|extras?|samples?|hack|docs?)(?:[-_]?(?:manifests|apps?|data))?(?=\/|$)/

/** The directory of tests, examples or documents that a path of a repository is in. An environment can be called `test` too. */
export const sidelineOf = (name: string): string | undefined => sideDirectory.exec(name)?.[0]
export const isSideline = (name: string): boolean => sideDirectory.test(name)

const patchDirectory = /(?:^|[\\/])patch(?:es)?[\\/]/
const templateFile = /\.(?:tpl|tmpl|gotmpl|tftpl|template|j2|jinja2?|erb|envsubst|ya?ml\.in)$/i
const helmfile = /(?:^|[\\/])helmfile(?:\.d[\\/][^\\/]+)?\.ya?ml(?:\.gotmpl)?$/

/**
 * Finds the charts, kustomizations and plain files of a repository.
 * `exclude` has glob patterns, relative to `directory`.
 */
export async function findUnits(directory: string, exclude: readonly string[] = []): Promise<RepositoryLayout> {
  const boundary = createBoundary(directory, rememberRealPaths())
  const links: string[] = []
  const innerLinks = new Set<string>()
  const { files, ignored } = await listDirectory(directory, (path) => {
    const isInside = boundary.contains(path)
    if (isInside) innerLinks.add(path)
    else links.push(path)
    return isInside
  })
  const prefix = pathIn(directory, '_').length - 1
  const isExcluded = (path: string): boolean => isAtOrBelow(exclude, boundary.nameOf(path))
  const isOwn = (file: string): boolean => !vendored.test(file.slice(prefix)) && !isExcluded(file)
  const markers = [...files, ...ignored].filter((file) => isRenderRoot(file) && isOwn(file))
  const charts = markers.filter((file) => basename(file) === 'Chart.yaml')
  const isInChart = (file: string): boolean => charts.some((chart) => chart !== file && isInDirectoryOf(chart, file))
  const kustomizations = markers.filter((file) => !charts.includes(file) && !isInChart(file))
  const graph = await readKustomizations(boundary, kustomizations)
  const byDirectory = new Map(kustomizations.map((file) => [absolutePathOf(dirname(file)), file]))
  const rootOf = (file: string): RenderRoot =>
    (graph.downloadOf(file) ?? graph.absentFileOf(file)) === undefined ? { file } : { file, isIncomplete: true }
  const included = new Set(kustomizations.flatMap((file) => [...graph.includesOf(file), ...graph.dataFilesOf(file)]))
  for (const entry of kustomizations.flatMap((file) => graph.localContentsOf(file).removed))
    if ('chart' in entry) for (const chart of localChartPaths(entry)) included.add(chart)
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
  // A kustomization in the root directory does not own the whole repository.
  const owns = (one: string, file: string): boolean =>
    one.length - basename(one).length === prefix ? dirname(one) === dirname(file) : isInDirectoryOf(one, file)
  const mayBePatch = (file: string): boolean =>
    kustomizations.some((one) => owns(one, file)) ||
    (kustomizations.length > 0 && patchDirectory.test(file.slice(prefix)))
  const others = files.filter(
    (file) => isOwn(file) && !isRenderRoot(file) && !isInChart(file) && !included.has(file) && !helmfile.test(file),
  )
  const mayHaveObjects = (link: string): boolean =>
    manifestFileName.test(link) || statSync(link, { throwIfNoEntry: false })?.isDirectory() === true
  const listed = new Set(files)
  return {
    ...graph,
    boundary,
    isExcluded,
    isListed: (path) => listed.has(path) && !innerLinks.has(path),
    roots,
    kustomizations,
    helmfiles: [...files, ...ignored].filter((file) => helmfile.test(file) && isOwn(file) && !isInChart(file)),
    textFiles: ignored.filter((file) => file.endsWith('.txt') && isOwn(file)),
    templateFiles: ignored
      .filter((file) => templateFile.test(file) && isOwn(file) && !isInChart(file) && !included.has(file))
      .filter((file) => existsSync(file) && statSync(file).isFile()),
    outerLinks: links.filter(
      (link) => isOwn(pathIn(link, '_')) && !isInChart(link) && !included.has(link) && mayHaveObjects(link),
    ),
    plainFiles: others.filter((file) => !mayBePatch(file)),
    looseFiles: others.filter((file) => mayBePatch(file) && !byDirectory.has(absolutePathOf(dirname(file)))),
    kustomizationAt: (path) => {
      const file = byDirectory.get(absolutePathOf(path))
      return file === undefined ? undefined : rootOf(file)
    },
  }
}

/** The layout in which a kustomization or a Chart.yaml is the only unit. */
export async function findUnitAt(file: string): Promise<RepositoryLayout> {
  const layout = await findUnits(dirname(file))
  const root =
    layout.kustomizationAt(dirname(file)) ??
    layout.roots.find((one) => absolutePathOf(one.file) === absolutePathOf(file))
  const outerLinks = root === undefined ? [file] : []
  return {
    ...layout,
    roots: root ? [root] : [],
    kustomizations: [],
    plainFiles: [],
    looseFiles: [],
    templateFiles: [],
    helmfiles: [],
    outerLinks,
  }
}
