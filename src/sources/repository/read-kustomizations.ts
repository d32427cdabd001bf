/** Reads kustomizations and every kustomization that they include, to learn which files belong to each. */

import { existsSync, readFileSync, statSync } from 'node:fs'
import { getOrAdd } from '#base/get-or-add'
import { isRecord } from '#base/json'
import { parseYaml } from '#objects/manifests/text/parse-yaml'
import type { RawRecord } from '#objects/manifests/text/raw-object'
import { splitYaml } from '#objects/manifests/text/split-yaml'
import { absolutePathOf, dirname, isAbsolute, resolveLinks } from '#system/paths'
import { isDirectory, isFile } from '../optional-files'
import { correctSpelling, pathIn } from '../path-spelling'
import { type Boundary, realPathOf } from './boundary'

/** The part of a kustomization that is in the repository. */
export type LocalContents = {
  /** The kustomizations by path, without their remote resources, remote or absent generator files and `helmCharts`. */
  readonly kustomizations: ReadonlyMap<string, RawRecord>
  /** The files that define objects. */
  readonly resources: readonly string[]
  /** The resources and `helmCharts` entries that were removed. */
  readonly removed: readonly RemovedEntry[]
}

/** `file` is the kustomization that has the entry. `namespace` is the one that the objects of the chart get. */
export type RemovedEntry = { readonly file: string } & (
  | { readonly url: string }
  | { readonly chart: RawRecord; readonly home: string; readonly namespace: unknown }
)

/** `spelling` is the entry as it must be written for Linux. */
type ResolvedEntry = { readonly spelling: string; readonly path: string }

/** Each function takes the path of a kustomization file, and covers its bases and components too. */
export type Kustomizations = {
  readonly isComponent: (file: string) => boolean
  /** Returns the kustomizations and manifest files that the kustomization includes. */
  readonly includesOf: (file: string) => readonly string[]
  /** Returns only the kustomizations that it names itself, without components. */
  readonly basesOf: (file: string) => readonly string[]
  /** Returns the manifest files that it includes. */
  readonly sourcesOf: (file: string) => readonly string[]
  /** Returns the patches and other files that are not resources. */
  readonly dataFilesOf: (file: string) => readonly string[]
  /** Returns only those that it names itself. */
  readonly ownDataFilesOf: (file: string) => readonly string[]
  /** Returns the kustomization file of a directory that a kustomization names. */
  readonly fileAt: (path: string) => string | undefined
  /** Resolves an entry even if it has backslashes or the wrong letter case. Rendering refuses such an entry. */
  readonly resolveEntry: (file: string, entry: string) => ResolvedEntry
  /** Whether one of the kustomization files cannot be parsed. */
  readonly hasInvalidYaml: (file: string) => boolean
  /** Returns the first URL or Helm chart that a render would download. */
  readonly downloadOf: (file: string) => string | undefined
  /** Returns the first URL of a generator file, which is left out even with downloads. */
  readonly remoteFileOf: (file: string) => string | undefined
  /** Returns the first file of a generator that does not exist, such as a `.env` file that Git ignores. */
  readonly absentFileOf: (file: string) => string | undefined
  /** Leaves out a kustomization that is not valid YAML. */
  readonly localContentsOf: (file: string) => LocalContents
}

/** Mirrors api/internal/git/repospec.go of Kustomize 5, which ignores case and accepts `USER@HOST:PATH`. */
const remote = /^(?:[a-z+]+:\/\/|[a-z][a-z\d-]*@[^/]*[:/]|git::|(?:(?:github|gitlab)\.com|bitbucket\.org)[/:])/i
const fileNames = ['kustomization.yaml', 'kustomization.yml', 'Kustomization']
const generatorKeys = ['configMapGenerator', 'secretGenerator']
const pluginKeys = ['generators', 'transformers', 'validators']

export const isRemote = (entry: string): boolean => remote.test(entry)

/** Whether the entry of a patch or a plugin is the object itself instead of a path. */
export const isInline = (entry: string): boolean => entry.includes('\n') || entry.startsWith('{')

/**
 * Reads these kustomizations and all that they include.
 * An included kustomization can be in a vendored or hidden directory, or outside the input.
 */
export async function readKustomizations(boundary: Boundary, found: readonly string[]): Promise<Kustomizations> {
  const unread = new Set<string>()
  const invalid = new Set<string>()
  const pluginEntries = new Map<string, readonly string[]>()
  const specs = new Map<string, RawRecord>()
  const includes = new Map<string, readonly string[]>()
  const dataFiles = new Map<string, readonly string[]>()
  // A symbolic link can give one directory an unlimited number of paths.
  const byRealPath = new Map(found.map((file) => [realDirectoryOf(file), file]))
  const queue = new Set(found)
  const filesOfDirectories = new Map<string, readonly string[]>()
  const fileAt = (path: string): string | undefined => {
    const [file] = getOrAdd(filesOfDirectories, path, () =>
      isDirectory(path) ? fileNames.map((name) => pathIn(path, name)).filter(isFile) : [],
    )
    if (file === undefined || !boundary.contains(path)) return undefined
    return boundary.contains(file) ? (byRealPath.get(realDirectoryOf(file)) ?? file) : file
  }
  const entries = new Map<string, ResolvedEntry>()
  const resolveEntry = (file: string, entry: string): ResolvedEntry =>
    getOrAdd(entries, `${file}\0${entry}`, () => {
      const spelling = correctEntry(file, entry)
      return { spelling, path: pathFrom(file, spelling) }
    })
  const follow = (path: string): string => {
    const file = fileAt(path)
    if (file === undefined || !boundary.contains(file)) return file ?? path
    byRealPath.set(realDirectoryOf(file), file)
    queue.add(file)
    return file
  }
  for (const file of queue) {
    const locate = (entry: string): string => (remote.test(entry) ? entry : resolveEntry(file, entry).path)
    const spec = await readKustomization(file)
    if (spec === undefined) unread.add(file)
    if (spec === undefined && splitYaml((await readSmallFile(file)) ?? '').some((one) => !('value' in parseYaml(one))))
      invalid.add(file)
    const own = entriesOf(spec ?? {}).map((entry) => (remote.test(entry) ? entry : follow(locate(entry))))
    const plugins = textsAt(spec ?? {}, pluginKeys)
    specs.set(file, spec ?? {})
    includes.set(file, own)
    dataFiles.set(file, [...dataEntriesOf(spec ?? {}), ...plugins.flatMap(pathsInPlugins)].map(locate))
    pluginEntries.set(
      file,
      plugins.flatMap((entry) => (isInline(entry) || remote.test(entry) ? [] : follow(locate(entry)))),
    )
  }
  const withIncludes = (file: string): readonly string[] => {
    const all = new Set([file])
    for (const one of all) for (const path of includes.get(one) ?? []) all.add(path)
    return [...all]
  }
  // The paths in the configuration of a plugin are relative to the kustomization that uses the plugin.
  for (const [file, entries] of pluginEntries) {
    for (const path of entries.flatMap(withIncludes).filter((one) => !remote.test(one) && boundary.contains(one))) {
      const spec = specs.get(path)
      const text = spec === undefined ? ((await readSmallFile(path)) ?? '') : ''
      const named = pathsInPlugins(text).map((entry) => (remote.test(entry) ? entry : pathFrom(file, entry)))
      dataFiles.set(file, [...(dataFiles.get(file) ?? []), ...named])
    }
  }
  const ownDataFilesOf = (file: string): readonly string[] => dataFiles.get(file) ?? []
  const dataFilesOf = (file: string): readonly string[] => withIncludes(file).flatMap(ownDataFilesOf)
  const specsOf = (file: string): readonly (readonly [string, RawRecord])[] =>
    withIncludes(file).flatMap((one) => (specs.has(one) ? [[one, specs.get(one) ?? {}] as const] : []))
  const contents = new Map<string, LocalContents>()
  return {
    isComponent: (file) => specs.get(file)?.kind === 'Component',
    includesOf: (file) => withIncludes(file).slice(1),
    basesOf: (file) =>
      (includes.get(file) ?? []).filter((one) => specs.has(one) && specs.get(one)?.kind !== 'Component'),
    sourcesOf: (file) => withIncludes(file).filter((path) => path !== file && !specs.has(path) && !remote.test(path)),
    dataFilesOf,
    ownDataFilesOf,
    fileAt,
    resolveEntry,
    hasInvalidYaml: (file) => withIncludes(file).some((one) => invalid.has(one)),
    remoteFileOf: (file) => dataFilesOf(file).find((path) => remote.test(path)),
    downloadOf: (file) =>
      [...withIncludes(file).slice(1), ...dataFilesOf(file)].find((path) => remote.test(path)) ??
      specsOf(file).flatMap(([, spec]) => chartsOf(spec).map(({ name }) => `Helm chart ${name}`))[0],
    absentFileOf: (file) =>
      specsOf(file).flatMap(([one, spec]) =>
        generatorKeys
          .flatMap((key) => spec[key])
          .flatMap(pathsIn)
          .filter((entry) => isAbsent(one, entry)),
      )[0],
    localContentsOf: (file) =>
      getOrAdd(contents, file, () =>
        localContents(
          boundary,
          specsOf(file).filter(([one]) => !unread.has(one)),
          resolveEntry,
        ),
      ),
  }
}

/**
 * Resolves an entry of the kustomization `file`.
 * Kustomize resolves the links in the directory of a kustomization before it applies `..`.
 */
export function pathFrom(file: string, entry: string): string {
  if (isAbsolute(entry)) return entry
  const written = pathIn(dirname(file), entry)
  if (!entry.includes('..')) return written
  const actual = pathIn(realDirectoryOf(file), entry)
  return realPathOf(written) === realPathOf(actual) ? written : actual
}

/** Resolves an entry even if it has backslashes or the wrong letter case. Rendering refuses such an entry. */
function intendedPathFrom(file: string, entry: string): string {
  return pathFrom(file, correctEntry(file, entry))
}

/** Returns an entry of the kustomization `file` as it must be written for Linux. */
function correctEntry(file: string, entry: string): string {
  return correctSpelling(realDirectoryOf(file), entry)
}

async function readKustomization(file: string): Promise<RawRecord | undefined> {
  const text = (await readSmallFile(file)) ?? ''
  const spec = withKnownKeys(parseDocuments(text)[0] ?? {})
  return isValidYaml(text) && isRecord(spec) ? spec : undefined
}

/** True if every document parses and has no repeated key, whose value would be undefined. */
export function isValidYaml(text: string): boolean {
  return splitYaml(text)
    .map(parseYaml)
    .every((parsed) => 'value' in parsed && (parsed.duplicates ?? []).length === 0)
}

function pathsInPlugins(text: string): readonly string[] {
  return parseDocuments(text).map(withKnownKeys).flatMap(pathsIn)
}

/**
 * Gives each known key its usual spelling.
 * Kustomize ignores the case of a key. Of two lists whose keys differ in case, either can apply, so both are kept.
 */
function withKnownKeys(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withKnownKeys)
  if (!isRecord(value)) return value
  const entries = new Map<string, unknown>()
  for (const [written, own] of Object.entries(value)) {
    const key = knownKeys.get(written.toUpperCase().toLowerCase())
    const [earlier, next] = key === undefined ? [undefined, own] : [entries.get(key), withKnownKeys(own)]
    entries.set(key ?? written, earlier === undefined ? next : [earlier, next].flat())
  }
  return Object.fromEntries(entries)
}

function localContents(
  boundary: Boundary,
  specs: readonly (readonly [string, RawRecord])[],
  resolveEntry: Kustomizations['resolveEntry'],
): LocalContents {
  const writtenPathOf = (file: string, entry: string): string => {
    const { spelling, path } = resolveEntry(file, entry)
    return spelling === entry ? path : pathFrom(file, entry)
  }
  const kustomizations = new Map(specs.map(([file, spec]) => [file, withoutDownloads(file, spec)]))
  return {
    kustomizations,
    resources: [...kustomizations]
      .flatMap(([file, spec]) => entriesOf(spec).map((entry) => writtenPathOf(file, entry)))
      .filter(boundary.contains),
    removed: specs.flatMap(([file, spec]): readonly RemovedEntry[] => [
      ...textsAt(spec, ['resources', 'bases']).flatMap((url) => (remote.test(url) ? { file, url } : [])),
      ...chartsOf(spec).map((chart) => ({
        file,
        chart: { ...chart, namespace: chart.namespace ?? spec.namespace },
        home: pathFrom(file, String((isRecord(spec.helmGlobals) && spec.helmGlobals.chartHome) || 'charts')),
        namespace: specs[0]?.[1].namespace ?? spec.namespace ?? chart.namespace,
      })),
    ]),
  }
}

function textsAt(spec: RawRecord, keys: readonly string[]): readonly string[] {
  return keys.flatMap((key) => spec[key]).filter((entry) => typeof entry === 'string')
}

function entriesOf(spec: RawRecord): readonly string[] {
  return textsAt(spec, ['resources', 'bases', 'components', ...pluginKeys]).filter((entry) => !isInline(entry))
}

function chartsOf({ helmCharts }: RawRecord): readonly RawRecord[] {
  return Array.isArray(helmCharts) ? helmCharts.filter(isRecord) : []
}

/**
 * Returns a kustomization without its charts, its remote resources and the generator files that are not here.
 * Remote components and patches stay, because they change the local objects.
 */
function withoutDownloads(file: string, { helmCharts: _charts, helmGlobals: _globals, ...spec }: RawRecord): RawRecord {
  const filter = (parent: RawRecord, keys: readonly string[], change: (entry: unknown) => unknown): RawRecord =>
    Object.fromEntries(
      Object.entries(parent).map(([key, value]) => [
        key,
        keys.includes(key) && Array.isArray(value) ? value.flatMap(change) : value,
      ]),
    )
  const local = (entry: unknown): unknown => (remote.test(withoutKey(String(entry))) ? [] : entry)
  const present = (entry: unknown): unknown => (isAbsent(file, withoutKey(String(entry))) ? [] : local(entry))
  return filter(filter(spec, ['resources', 'bases'], local), generatorKeys, (generator) =>
    isRecord(generator) ? filter(generator, ['files', 'envs'], present) : generator,
  )
}

/** The places where Kustomize looks for the chart of a `helmCharts` entry before it downloads one. */
export function localChartPaths({
  chart: { name, version },
  home,
}: Extract<RemovedEntry, { readonly chart: unknown }>): readonly string[] {
  return [pathIn(home, `${name}-${version}`), home].map((parent) => pathIn(parent, String(name), 'Chart.yaml'))
}

function isAbsent(file: string, entry: string): boolean {
  return !remote.test(entry) && !existsSync(intendedPathFrom(file, entry))
}

const dataKeys = [
  ...generatorKeys,
  'patches',
  'patchesJson6902',
  'patchesStrategicMerge',
  'replacements',
  'crds',
  'configurations',
  'openapi',
]

const pathKeys = ['path', 'paths', 'files', 'envs', 'env', 'targetFilePath', 'replacements', 'items']
const knownKeys = new Map(
  [...dataKeys, ...pathKeys, ...pluginKeys, 'resources', 'bases', 'components', 'helmCharts', 'helmGlobals'].map(
    (key) => [key.toLowerCase(), key],
  ),
)

/** Returns the files of generators and patches. These can be URLs too, which Kustomize downloads. */
function dataEntriesOf(spec: RawRecord): readonly string[] {
  return dataKeys.flatMap((key) => spec[key]).flatMap(pathsIn)
}

/** Returns the paths in a patch, a generator or the configuration of a built-in plugin. */
function pathsIn(entry: unknown): readonly string[] {
  if (typeof entry === 'string') return isInline(entry) ? [] : [entry]
  if (!isRecord(entry)) return []
  return pathKeys.flatMap((key) => {
    const paths = [entry[key]].flat().flatMap(pathsIn)
    return key === 'files' ? paths.map(withoutKey) : paths
  })
}

/** Returns the path of a generator's file, which can have the form `KEY=PATH`. */
function withoutKey(entry: string): string {
  return entry.replace(/^[\w.-]+=/, '')
}

/** Whether `path` is in the directory that contains `file`, at any depth. */
export function isInDirectoryOf(file: string, path: string): boolean {
  return absolutePathOf(path).startsWith(`${absolutePathOf(dirname(file))}/`)
}

function realDirectoryOf(file: string): string {
  return resolveLinks(dirname(file))
}

/** Reads the YAML documents of a file. An unreadable file has none, and the tool that renders it reports the cause. */
export async function readDocuments(file: string): Promise<readonly RawRecord[]> {
  return parseDocuments((await readSmallFile(file)) ?? '')
}

/** Returns the text of a readable, regular file. Reading a pipe or a device could block. An asynchronous read would cost several times the CPU time. */
export async function readSmallFile(file: string): Promise<string | undefined> {
  try {
    return statSync(file).isFile() ? readFileSync(file, 'utf8') : undefined
  } catch {
    return undefined
  }
}

export function parseDocuments(text: string): readonly RawRecord[] {
  return splitYaml(text).flatMap((document) => {
    const parsed = parseYaml(document)
    return 'value' in parsed && isRecord(parsed.value) ? [parsed.value] : []
  })
}
