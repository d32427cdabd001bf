/** Reads `.portolan.yaml`, the settings of `check` for one repository. */

import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { decodeEditable } from '#base/decode-bytes'
import { Failure } from '#base/failure'
import { isRecord } from '#base/json'
import { escapeControlCharacters } from '#base/text'
import { parseYaml } from '#objects/manifests/text/parse-yaml'
import type { RawRecord } from '#objects/manifests/text/raw-object'
import { splitYaml } from '#objects/manifests/text/split-yaml'
import { isFile } from '../optional-files'
import { pathIn } from '../path-spelling'
import { createBoundary } from './boundary'
import { normalize } from './targets'

export const settingsFileName = '.portolan.yaml'

/** One rendering of a chart. `chart` and `files` are relative to the repository. Without `chart`, it applies to every chart. */
export type ValueSet = {
  readonly chart?: string | undefined
  readonly files: readonly string[]
  /** The contents of further value files, and their paths as the user gave them. */
  readonly texts?: readonly string[]
  readonly paths?: readonly string[]
  readonly title?: string
  readonly namespace?: string | undefined
  readonly release?: string | undefined
}

export type Settings = {
  readonly paths: readonly string[]
  /** It includes `alsoDeployed`, because the repository does not deploy those files. */
  readonly exclude: readonly string[]
  /** The files with the workloads that something else deploys. */
  readonly alsoDeployed: readonly string[]
  readonly values: readonly ValueSet[]
  readonly apiVersions: readonly string[]
  readonly allowedHosts: readonly string[] | undefined
  readonly downloadTimeoutSeconds: number
  /** In the form of `--ignore`. */
  readonly ignore: readonly string[]
  /** The label of a workload or a namespace that names its team, for `policy review`. */
  readonly ownerLabel: string | undefined
  /** Whether a path that names nothing is an error. A change can remove a path that the settings of its base name. */
  readonly isStrict?: boolean
}

export const defaultSettings: Settings = {
  paths: [],
  exclude: [],
  alsoDeployed: [],
  values: [],
  apiVersions: [],
  allowedHosts: undefined,
  downloadTimeoutSeconds: 60,
  ignore: [],
  ownerLabel: undefined,
}

export async function readSettings(directory: string): Promise<Settings> {
  const file = pathIn(directory, settingsFileName)
  if (!existsSync(file)) return defaultSettings
  const mayRead = createBoundary(directory).contains(file) && isFile(file)
  const text = mayRead
    ? await readFile(file).then(
        (bytes) => decodeEditable(bytes, file),
        () => undefined,
      )
    : undefined
  return text === undefined
    ? rejectIn(file)('it must be a readable file in the repository')
    : parseSettingsText(text, file)
}

function rejectIn(file: string): (problem: string) => never {
  return (problem) => {
    throw new Failure('usage.bad-argument', escapeControlCharacters(`${file}: ${problem}`))
  }
}

export function parseSettingsText(text: string, file: string): Settings {
  const reject = rejectIn(file)
  const [parsed = { value: {}, duplicates: [] }] = splitYaml(text).map(parseYaml)
  if (!('value' in parsed)) return reject(`line ${parsed.line}: ${parsed.reason}`)
  for (const { key, line } of parsed.duplicates ?? [])
    reject(`line ${line}: ${key} appears twice; merge the two values`)
  return parseSettings(parsed.value ?? {}, reject)
}

function parseSettings(document: unknown, reject: (problem: string) => never): Settings {
  const mapOf = (value: unknown, path: string, keys: readonly string[]): RawRecord => {
    if (!isRecord(value)) return reject(`${path} must be a map with the keys ${keys.join(', ')}`)
    const unknown = Object.keys(value).find((key) => !keys.includes(key))
    return unknown === undefined ? value : reject(`${path} has the unknown key ${unknown}; use ${keys.join(', ')}`)
  }
  const textOf = (value: unknown, path: string): string =>
    typeof value === 'string' && value.trim() !== '' ? value : reject(`${path} must be a string that is not empty`)
  const optional = (value: unknown, path: string): string | undefined =>
    value === undefined ? value : textOf(value, path)
  const listOf = <T>(value: unknown, path: string, parse: (item: unknown, path: string) => T): readonly T[] =>
    Array.isArray(value)
      ? value.map((item, index) => parse(item, `${path}[${index}]`))
      : value === undefined
        ? []
        : reject(`${path} must be a list`)
  const pathOf = (value: unknown, path: string): string => normalize(textOf(value, path).replaceAll('\\', '/'))
  const own = mapOf(document, 'the file', Object.keys(defaultSettings))
  const { downloadTimeoutSeconds: seconds = defaultSettings.downloadTimeoutSeconds } = own
  const hosts = listOf(own.allowedHosts, 'allowedHosts', (item, path) =>
    /^(?:(?:\*\.)?[a-z\d][a-z\d.-]*|\[[a-f\d:]+\])(?::\d+)?$/i.test(textOf(item, path))
      ? String(item)
      : reject(`${path} must be HOST, HOST:PORT or *.DOMAIN, without a scheme or a path`),
  )
  const alsoDeployed = listOf(own.alsoDeployed, 'alsoDeployed', pathOf)
  return {
    paths: listOf(own.paths, 'paths', pathOf),
    exclude: [...listOf(own.exclude, 'exclude', pathOf), ...alsoDeployed],
    alsoDeployed,
    ownerLabel: optional(own.ownerLabel, 'ownerLabel'),
    apiVersions: listOf(own.apiVersions, 'apiVersions', textOf),
    allowedHosts: own.allowedHosts === undefined ? undefined : hosts,
    downloadTimeoutSeconds:
      typeof seconds === 'number' && seconds >= 1 && seconds <= 3600
        ? Math.round(seconds)
        : reject('downloadTimeoutSeconds must be a number from 1 to 3600'),
    values: listOf(own.values, 'values', (item, path) => {
      const { chart, files, namespace, release } = mapOf(item, path, ['chart', 'files', 'namespace', 'release'])
      const paths = listOf(files, `${path}.files`, pathOf)
      return {
        chart: pathOf(chart, `${path}.chart`),
        files: paths,
        title: paths.join(', ') || 'its default values',
        namespace: optional(namespace, `${path}.namespace`),
        release: optional(release, `${path}.release`),
      }
    }),
    ignore: listOf(own.ignore, 'ignore', (item, path) => {
      const { code, object, reason } = mapOf(item, path, ['code', 'object', 'reason'])
      if (reason === undefined) reject(`${path} needs a reason, which explains why the finding is acceptable`)
      textOf(reason, `${path}.reason`)
      return [textOf(code, `${path}.code`), optional(object, `${path}.object`) ?? []].flat().join('=')
    }),
  }
}
