/** The one reader of a repository: its settings, downloads and values, and the units that result. */

import { badArgument } from '#base/failure'
import { absolutePathOf, basename, posix, relative } from '#system/paths'
import { isDirectory } from '../optional-files'
import { pathIn } from '../path-spelling'
import { findRoot } from '../policies/find-root'
import { kindOfPath, progressFromOptions, type ReadOptions } from '../read-text'
import { readValueFlags } from './chart-variants'
import { findClusterRoot } from './find-cluster-root'
import { findUnitAt, findUnits, type TracedRepository } from './find-units'
import { isAtOrBelow } from './glob'
import { readRepository } from './read-repository'
import { readSettings, type Settings, settingsFileName } from './settings'
import type { SettledUnits } from './settled-units'

export type RepositoryReader = {
  /**
   * Reads the tree or its base: a directory, a kustomization or a Chart.yaml.
   * For the directory of a cluster, it reads everything that this deploys from the repository around it.
   */
  readonly read: (path: string) => Promise<TracedRepository>
  /** Reads a directory as a whole repository, without the paths in `without`. */
  readonly readRoot: (root: string, without?: readonly string[]) => Promise<TracedRepository>
  /** Reads what one file with Flux or Argo CD objects deploys. Its name is relative to `root`. */
  readonly readEntry: (root: string, name: string) => Promise<TracedRepository>
  /** The suppressions of the settings. */
  readonly ignore: readonly string[]
}

/** The settings of a base, which keep a change from allowing a host or suppressing its own findings. They may name missing paths. */
export type BaseSettings = { readonly directory: string; readonly settings: Settings }

export async function openRepository(
  path: string,
  options: ReadOptions & {
    readonly clusterPaths?: readonly string[] | undefined
    readonly settled?: SettledUnits | undefined
  },
  base?: BaseSettings,
): Promise<RepositoryReader> {
  const settings = base?.settings ?? (await readSettings(path))
  const silentHosts = new Set<string>()
  const readWith = async (used: Settings, root: string, entryDirectory?: string): Promise<TracedRepository> => {
    const { allowedHosts, downloadTimeoutSeconds: timeoutSeconds } = used
    const found = (await kindOfPath(root)) === 'folder' ? await findUnits(root, used.exclude) : await findUnitAt(root)
    const layout = {
      ...found,
      readBytes: options.readBytes,
      parse: options.parse,
      omitsAbsentFiles: options.omitsAbsentFiles,
    }
    const tree = entryDirectory === undefined ? path : await findRoot(path)
    const given = await readValueFlags(options.values ?? [], layout, tree)
    return readRepository(layout, {
      options,
      entryDirectory,
      clusterPaths: options.clusterPaths,
      settled: options.settled,
      progress: progressFromOptions(options),
      charts: options.charts,
      download: options.download ? { allowedHosts, timeoutSeconds, silentHosts } : undefined,
      settings: { ...used, values: given.length > 0 ? given : used.values, isStrict: base === undefined },
      rootName: options.rootName ?? basename(absolutePathOf(tree)),
    })
  }
  if (
    options.download === true &&
    settings.allowedHosts === undefined &&
    !['', 'false', '0'].includes(process.env.CI ?? '')
  )
    throw badArgument(
      `in CI, --download requires allowedHosts in ${pathIn(base?.directory ?? path, settingsFileName)}; check without --download lists the hosts`,
    )
  const readRoot: RepositoryReader['readRoot'] = (root, without = []) =>
    readWith({ ...settings, exclude: [...settings.exclude, ...without] }, root)
  const read = async (directory: string): Promise<TracedRepository> => {
    const alone = await readRoot(directory)
    const objects = alone.units.flatMap(({ text }) => text.value)
    const root = isDirectory(directory) ? await findClusterRoot(directory, objects) : undefined
    if (root === undefined) return alone
    const name = relative(root, directory)
    // A change is compared with the same part of its base, and cannot choose its own settings.
    const trustedRoot = base === undefined ? root : await findRoot(base.directory)
    if (relative(trustedRoot, base?.directory ?? directory) !== name) return alone
    return readWith(joinSettings(await readSettings(trustedRoot), settings, name), root, name)
  }
  return { read, readRoot, readEntry: (root, name) => readWith(settings, root, name), ignore: settings.ignore }
}

/** Joins the settings of a repository with those of its directory `name`, whose paths are relative to that. */
function joinSettings(ofRoot: Settings, own: Settings, name: string): Settings {
  const fromRoot = (path: string): string => posix.normalize(`${name}/${path}`)
  const values = own.values.map((set) => ({
    ...set,
    chart: set.chart && fromRoot(set.chart),
    files: set.files.map(fromRoot),
  }))
  return {
    ...own,
    paths: own.paths.map(fromRoot),
    // The user has named the directory, even if the repository excludes it.
    exclude: [...ofRoot.exclude.filter((pattern) => !isAtOrBelow([pattern], name)), ...own.exclude.map(fromRoot)],
    values: [...ofRoot.values, ...values],
    apiVersions: [...ofRoot.apiVersions, ...own.apiVersions],
    allowedHosts: own.allowedHosts ?? ofRoot.allowedHosts,
  }
}
