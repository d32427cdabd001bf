/** Finds the charts of a registry in a directory into which the user has pulled them. */

import { readdir } from 'node:fs/promises'
import { satisfies, validRange } from 'semver'
import { errorMessageOf, Failure } from '#base/failure'
import { pathIn } from '../path-spelling'
import type { RemoteChart } from './targets'

/** Returns the path of a chart's archive. */
export type ChartFinder = (chart: RemoteChart) => string | undefined

export async function readPulledCharts(directory: string | undefined): Promise<ChartFinder> {
  if (directory === undefined) return () => undefined
  const files = await readdir(directory).catch((error: unknown) => {
    throw new Failure(
      'input.unreadable',
      `cannot read the directory of --charts ${directory}: ${errorMessageOf(error)}`,
      error,
    )
  })
  const newestFirst = files.toSorted((a, b) => b.localeCompare(a, 'en', { numeric: true }))
  return ({ name, version = '*' }) => {
    const file = newestFirst.find((one) => {
      const own = one.startsWith(`${name}-`)
        ? /^v?(\d+\.\d+\.\d+.*)\.tgz$/.exec(one.slice(name.length + 1))?.[1]
        : undefined
      return own !== undefined && isWanted(own, version)
    })
    return file && pathIn(directory, file)
  }
}

/** Whether a version is in a range. `*`, or a text that is no range, such as a variable, accepts the version that the user pulled. */
function isWanted(version: string, wanted: string): boolean {
  // An OCI tag has an underscore in place of the plus sign.
  const plain = wanted.replace(/^v/, '').replace('_', '+')
  if (/^\d+\.\d+\.\d+(?:[-+]\S+)?$/.test(plain)) return version.replace('_', '+') === plain
  // Helm also joins constraints with commas.
  const range = validRange(plain.replaceAll(',', ' ')) ?? '*'
  return range === '*' || satisfies(version.replace('_', '+'), range)
}

/** Returns the `helm pull` command for a chart, unless its source is unknown or a shell or Helm could misread a word. */
export function pullCommand({ name, version, repository }: RemoteChart): string | undefined {
  if (repository === undefined || ![name, repository].every((word) => /^\w[\w.:/-]*$/.test(word))) return undefined
  if (version !== undefined && !/^[\w .*^~<>=,|+-]+$/.test(version)) return undefined
  const source = repository.startsWith('oci://')
    ? `${repository.replace(/\/$/, '')}/${name}`
    : `${name} --repo ${repository}`
  const flag = version === undefined ? '' : ` --version ${/^[\w.+-]+$/.test(version) ? version : `'${version}'`}`
  return `helm pull ${source}${flag}`
}
