/** Finds the files of a repository that can be the values of a chart's releases. */

import { join, resolve, sep } from 'node:path'
import { getOrAdd } from '#base/get-or-add'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { isNetworkPolicy, mayHavePolicy } from '#policies/files/policy-manifest'
import { isWithin } from '../repository/boundary'
import { valueFilesBeside } from '../repository/chart-variants'
import type { RepositoryLayout } from '../repository/find-units'
import { listBelow } from '../repository/render-chart'

/** `files` are those of environments, and no release is known to use the `unused` ones. Values can change the template `policy`. */
export type ValueFiles = Readonly<Record<'files' | 'unused', readonly string[]>> & {
  readonly policy: string | undefined
}

/** A file that is not named as a value file is one if the chart knows most of its keys. */
export function findValueFiles(
  { boundary, plainFiles, looseFiles }: RepositoryLayout,
  textOf: (file: string) => string | undefined,
  used: readonly string[],
): (chart: string, rendered: readonly RawObject[]) => ValueFiles {
  const keys = new Map<string, readonly string[]>()
  const keysOf = (file: string): readonly string[] =>
    getOrAdd(keys, file, () => [...(textOf(file) ?? '').matchAll(/^["']?([\w-]+)["']?:/gm)].map(([, key = '']) => key))
  return (chart, rendered) => {
    const names = boundary.containsAll(chart) ? listBelow(chart).map((name) => name.replaceAll(sep, '/')) : []
    const pathsOf = (pattern: RegExp): readonly string[] =>
      names.flatMap((name) => (pattern.test(name) ? join(chart, name) : []))
    const templates = pathsOf(/(?:^|\/)templates\//).filter((file) => textOf(file)?.includes('.Values'))
    const known = new Set([
      ...keysOf(join(chart, 'values.yaml')),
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
    const files = [...new Set([...valueFilesBeside(chart), ...fitting])]
    return {
      files,
      unused: files.filter(
        (file) => !used.includes(resolve(file)) && !/(?:example|sample)s?\b/.test(boundary.nameOf(file)),
      ),
      policy:
        templates.find((file) => mayHavePolicy(textOf(file) ?? '')) ??
        // Values can turn off a whole dependency.
        rendered.find((one) => isNetworkPolicy(one) && !isWithin(join(chart, 'templates'), one.origin.file))?.origin
          .file,
    }
  }
}
