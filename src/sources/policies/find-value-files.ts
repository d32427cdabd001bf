/** Finds the files of a repository that can be the values of a chart's releases. */

import { getOrAdd } from '#base/get-or-add'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { isNetworkPolicy, mayHavePolicy } from '#policies/files/policy-manifest'
import { basename, extname, join, resolve } from '#system/paths'
import { pathIn } from '../path-spelling'
import { isWithin } from '../repository/boundary'
import { valueFilesBeside } from '../repository/chart-variants'
import type { TracedRepository } from '../repository/find-units'
import { isAtOrBelow } from '../repository/glob'
import { listBelow } from '../repository/render-chart'
import type { Settings, ValueSet } from '../repository/settings'

/**
 * `files` are those of environments, and no release is known to use the `unused` ones. Of those, the `unreleased` ones are more than
 * another environment's version of a used file. `own` are the chart's defaults and templates. Values can change the template `policy`.
 */
export type ValueFiles = Readonly<Record<'files' | 'unused' | 'unreleased' | 'own', readonly string[]>> & {
  readonly policy: string | undefined
}

/**
 * Whether a file could take the place of the only used one whose path differs in one part.
 * If several do, or if that part names the chart, the files are those of several releases.
 */
function isVersion(file: string, used: readonly string[], chart: string): boolean {
  const parts = resolve(file).split('/')
  const [replaced, second] = [...new Set(used)].flatMap((path) => {
    const differing = path.split('/').filter((part, at) => part !== parts[at])
    return path.split('/').length === parts.length && differing.length === 1 ? differing : []
  })
  return (
    replaced !== undefined &&
    second === undefined &&
    !['values', basename(chart)].includes(basename(replaced, extname(replaced)))
  )
}

/**
 * Returns a function that finds the value files of a chart.
 * A file that is not named as a value file is one if the chart knows most of its keys.
 */
export function findValueFiles(
  { layout: { boundary, plainFiles, looseFiles }, deliveries }: TracedRepository,
  settings: Settings,
  flags: readonly string[],
  textOf: (file: string) => string | undefined,
): (chart: string, objects: readonly RawObject[]) => ValueFiles {
  const rendered = deliveries.flatMap(({ parts }) =>
    parts.flatMap(({ installed, given }) => (installed && given) || []),
  )
  const keys = new Map<string, readonly string[]>()
  const keysOf = (file: string): readonly string[] =>
    getOrAdd(keys, file, () => [...(textOf(file) ?? '').matchAll(/^["']?([\w-]+)["']?:/gm)].map(([, key = '']) => key))
  return (chart, objects) => {
    const names = boundary.containsAll(chart) ? listBelow(chart) : []
    const pathsOf = (pattern: RegExp): readonly string[] =>
      names.flatMap((name) => (pattern.test(name) ? join(chart, name) : []))
    const templates = pathsOf(/(?:^|\/)templates\//).filter((file) => textOf(file)?.includes('.Values'))
    const known = new Set([
      ...keysOf(pathIn(chart, 'values.yaml')),
      ...names.flatMap((name) => /^charts\/([\w-]+?)(?:-v?\d.*\.tgz)?$/.exec(name)?.[1] ?? []),
      ...templates.flatMap((file) => [...(textOf(file) ?? '').matchAll(/\.Values\.(\w+)/g)].map(([, key]) => key)),
    ])
    const fitting = [
      ...pathsOf(/^(?!(?:templates|charts|crds|ci|tests?)\/|(?:values|Chart)\.yaml$).*\.ya?ml$/),
      ...plainFiles,
      ...looseFiles,
    ].filter(
      (file) =>
        !keysOf(file).includes('apiVersion') &&
        keysOf(file).filter((key) => known.has(key)).length * 2 > keysOf(file).length,
    )
    const files = [...new Set([...valueFilesBeside(chart), ...fitting])].filter(
      (file) => !isAtOrBelow(settings.exclude, boundary.nameOf(file)),
    )
    const listed = settings.values.filter((set) => set.chart === boundary.nameOf(chart))
    const others = settings.values.flatMap((set) => (listed.length > 1 && listed.includes(set) ? [] : set.files))
    const used = [
      ...others.map((file) => resolve(boundary.directory, file)),
      ...[...rendered, ...flags].map((file) => resolve(file)),
    ]
    const unused = files.filter((file) => !used.includes(resolve(file)) && !/example|sample/.test(basename(file)))
    const pathsIn = (set: ValueSet): readonly string[] => set.files.map((file) => resolve(boundary.directory, file))
    // Two entries for one release are those of two clusters.
    const active = listed.filter((set) => pathsIn(set).some((file) => used.includes(file)))
    const twins = listed.filter((set) =>
      active.some((one) => one.release === set.release && one.namespace === set.namespace),
    )
    const versions = new Set(twins.flatMap(pathsIn))
    return {
      files,
      unused,
      unreleased: unused.filter((file) => !versions.has(resolve(file)) && !isVersion(file, used, chart)),
      own: pathsOf(/(?:^|\/)(?:templates\/|values\.yaml$)/),
      policy:
        templates.find((file) => mayHavePolicy(textOf(file) ?? '')) ??
        // Values can turn off a whole dependency.
        objects.find((one) => isNetworkPolicy(one) && !isWithin(pathIn(chart, 'templates'), one.origin.file))?.origin
          .file,
    }
  }
}
