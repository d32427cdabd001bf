/** The one reader of a repository: its settings, downloads and values, and the units that result. */

import { badArgument } from '#base/failure'
import { absolutePathOf, basename } from '#system/paths'
import { pathIn } from '../path-spelling'
import { kindOfPath, progressFromOptions, type ReadOptions } from '../read-text'
import { readValueFlags } from './chart-variants'
import { findUnitAt, findUnits, type TracedRepository } from './find-units'
import { readRepository } from './read-repository'
import { readSettings, type Settings, settingsFileName } from './settings'

export type RepositoryReader = {
  /** Reads the tree or its base: a directory, a kustomization or a Chart.yaml. It leaves out the paths in `without`. */
  readonly read: (root: string, without?: readonly string[]) => Promise<TracedRepository>
  /** The suppressions of the settings. */
  readonly ignore: readonly string[]
}

/** The settings of a base, which keep a change from allowing a host or suppressing its own findings. They may name missing paths. */
export type BaseSettings = { readonly directory: string; readonly settings: Settings }

export async function openRepository(
  path: string,
  options: ReadOptions,
  base?: BaseSettings,
): Promise<RepositoryReader> {
  const settings = base?.settings ?? (await readSettings(path))
  const { allowedHosts, downloadTimeoutSeconds: timeoutSeconds, ignore } = settings
  if (options.download === true && allowedHosts === undefined && !['', 'false', '0'].includes(process.env.CI ?? ''))
    throw badArgument(
      `in CI, --download requires allowedHosts in ${pathIn(base?.directory ?? path, settingsFileName)}; check without --download lists the hosts`,
    )
  const download = options.download ? { allowedHosts, timeoutSeconds, silentHosts: new Set<string>() } : undefined
  const read = async (root: string, without?: readonly string[]): Promise<TracedRepository> => {
    const layout =
      (await kindOfPath(root)) === 'folder'
        ? await findUnits(root, settings.exclude.concat(without ?? []))
        : await findUnitAt(root)
    const given = await readValueFlags(options.values ?? [], layout, path)
    return readRepository(layout, {
      options,
      progress: progressFromOptions(options),
      charts: options.charts,
      download,
      settings: { ...settings, values: given.length > 0 ? given : settings.values, isStrict: base === undefined },
      rootName: basename(absolutePathOf(path)),
    })
  }
  return { read, ignore }
}
