/**
 * Writes the copy of a kustomization that Kustomize gets. The copy has only known fields, and Portolan chooses every path
 * in it, so it does not matter how Kustomize would read a path or a URL of the original.
 */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { errorMessageOf, undefinedOnError } from '#base/failure'
import { isRecord } from '#base/json'
import { escapeControlCharacters } from '#base/text'
import type { RawObject, RawRecord } from '#objects/manifests/text/raw-object'
import { basename, dirname } from '#system/paths'
import { pathIn } from '../path-spelling'
import type { RenderCopy } from '../render-directory'
import type { ReadBytes } from '../tree-reader'
import { type Boundary, findGitRoot, isWithin, realPathOf } from './boundary'
import { whyExcessive } from './excessive-file'
import { printRemote } from './print-remote'
import { isInline, isRemote, isValidYaml, type Kustomizations, parseDocuments, pathFrom } from './read-kustomizations'

export type CopySource = {
  readonly readBytes?: ReadBytes | undefined
  readonly omitsAbsentFiles?: boolean | undefined
  readonly boundary: Boundary
  readonly fileAt: Kustomizations['fileAt']
  readonly resolveEntry: Kustomizations['resolveEntry']
  /** Undefined if the kustomization is not valid YAML. */
  readonly specOf: (file: string) => RawRecord | undefined
  /** The objects that a kustomization has beside its own resources. */
  readonly objectsFor: (file: string) => readonly RawObject[]
}

/** The reason why a kustomization is not rendered. `isBroken` is set if Kustomize would reject it too. */
export class CopyRefusal extends Error {
  readonly isBroken: boolean

  constructor(reason: string, isBroken = false) {
    super(escapeControlCharacters(reason))
    this.isBroken = isBroken
  }
}

/** `data` is passed on, and Kustomize reads no path from it. A table stands for objects with these fields. */
type Field = 'data' | 'file' | 'keyed-file' | 'patch' | 'base' | 'plugin' | 'generator' | Fields
type Fields = ReadonlyMap<string, Field>

function fields(data: string, others: Readonly<Record<string, Field>> = {}): Fields {
  const all = [...data.split(' ').map((name) => [name, 'data'] as const), ...Object.entries(others)]
  return new Map(all.map(([name, field]) => [name.toLowerCase(), field]))
}

// These tables mirror api/types/kustomization.go and api/internal/builtins of Kustomize 5.
const generatorFiles = { files: 'keyed-file', envs: 'file', env: 'file' } as const
const generator = 'name namespace behavior literals options type'
const replacements = fields('source sourceValue targets', { path: 'file' })
const patch = fields('patch target options', { path: 'file' })
const kustomization = fields(
  'apiVersion kind metadata namePrefix nameSuffix namespace commonLabels labels commonAnnotations images imageTags replicas vars sortOptions generatorOptions buildMetadata',
  {
    resources: 'base',
    bases: 'base',
    components: 'base',
    crds: 'file',
    configurations: 'file',
    openapi: fields('version', { path: 'file' }),
    patches: patch,
    patchesJson6902: patch,
    patchesStrategicMerge: 'patch',
    replacements,
    configMapGenerator: fields(generator, generatorFiles),
    secretGenerator: fields(generator, generatorFiles),
    generators: 'generator',
    transformers: 'plugin',
    validators: 'plugin',
  },
)
const builtinPlugin = fields(
  `apiVersion kind metadata ${generator} annotations labels fieldSpecs prefix suffix imageTag replica unsetOnly setRoleBindingSubjects sortOptions patch patches jsonOp target targets value cloud kubernetesService serviceAccount`,
  { ...generatorFiles, path: 'file', paths: 'patch', targetFilePath: 'file', replacements },
)
const builtinKinds =
  /^(?:(?:ConfigMap|Secret|IAMPolicy)Generator|(?:Annotations|Hash|ImageTag|Label|Namespace|Patch|PatchJson6902|PatchStrategicMerge|Prefix|PrefixSuffix|Replacement|ReplicaCount|SortOrder|Suffix|ValueAdd)Transformer)$/

/** The copy in progress. `names` has the original name of each generated one. */
type CopyDraft = CopySource & {
  readonly files: Map<string, string | Buffer>
  readonly names: Map<string, string>
  readonly directories: Map<string, string>
  readonly generators: GeneratorPlugin[]
}

/** `paths` are the files and directories that the strings of the configuration can name. */
type GeneratorPlugin = { readonly config: RawRecord; readonly paths: readonly string[] }

/** `generators` are the generator plugins that the copy leaves out. */
export type KustomizationCopy = RenderCopy & { readonly generators: readonly GeneratorPlugin[] }

/** One kustomization, and its directory in the copy. */
type KustomizationInCopy = { readonly draft: CopyDraft; readonly file: string; readonly directory: string }

/** Throws `CopyRefusal`. Each kustomization gets a directory with its own files, so Kustomize's load restrictions stay on. */
export function copyKustomization(root: string, source: CopySource): KustomizationCopy {
  const draft: CopyDraft = { ...source, files: new Map(), names: new Map(), directories: new Map(), generators: [] }
  const directory = directoryFor(root, draft)
  // The loop also visits the directories that it adds.
  for (const [file, own] of draft.directories) {
    const place = { draft, file, directory: own }
    const spec = copyFields(specOf(file, draft), kustomization, place)
    const objects = source.objectsFor(file).map(({ value }) => JSON.stringify(value))
    const added = objects.length === 0 ? [] : [addFile(objects.join('\n---\n'), 'its included objects', place)]
    const resources = added.length > 0 && { resources: [spec.resources ?? [], added].flat() }
    draft.files.set(`${own}/kustomization.yaml`, JSON.stringify({ ...spec, ...resources }))
  }
  return {
    directory,
    files: draft.files,
    generators: draft.generators,
    restoreNames: (text) =>
      text.replaceAll(
        /(?:\.\.\/|_base\d+_\/(?=_file))?(_(?:base|file)\d+_)/g,
        (whole, name) => draft.names.get(name) ?? whole,
      ),
  }
}

function directoryFor(file: string, { directories, names, boundary }: CopyDraft): string {
  const name = directories.get(file) ?? `_base${directories.size}_`
  directories.set(file, name)
  names.set(name, boundary.nameOf(dirname(file)))
  return name
}

function specOf(file: string, draft: CopyDraft): RawRecord {
  const spec = draft.specOf(file)
  if (spec === undefined) throw new CopyRefusal(`${draft.boundary.nameOf(file)} is not valid YAML`)
  return spec
}

function malformed({ draft, file }: KustomizationInCopy, problem: string): CopyRefusal {
  return new CopyRefusal(`${draft.boundary.nameOf(file)} has ${problem}`, true)
}

/** Copies the known fields, and throws for any other. Kustomize ignores the case of a key. */
function copyFields(record: RawRecord, known: Fields, place: KustomizationInCopy): RawRecord {
  return Object.fromEntries(
    Object.entries(record).map(([written, value]) => {
      const key = written.toUpperCase().toLowerCase()
      const field = known.get(key)
      if (key === 'helmchartinflationgenerator') throw new CopyRefusal(`Portolan does not apply its field ${written}`)
      if (field === undefined) throw malformed(place, `the unknown field ${written.slice(0, 60)}`)
      if (field === 'data') return [written, value]
      const copy = (one: unknown): unknown => copyValue(one, field, place)
      return [key, Array.isArray(value) ? value.map(copy) : copy(value)]
    }),
  )
}

function copyValue(value: unknown, field: Exclude<Field, 'data'>, place: KustomizationInCopy): unknown {
  if (value === null || value === undefined || value === '') return value
  if (typeof field !== 'string' && isRecord(value)) return copyFields(value, field, place)
  // Kustomize 3 also took the entries of `patches` as paths.
  if (typeof value !== 'string' || (typeof field !== 'string' && field !== patch))
    throw malformed(place, 'an entry of the wrong type')
  switch (field) {
    case 'base':
      return copyBase(value, place)
    case 'generator':
    case 'plugin': {
      const configs = pluginConfigs(value, place, []).flatMap((config) => {
        const kind = String(config.kind)
        if (config.apiVersion === 'builtin' && builtinKinds.test(kind))
          return JSON.stringify(copyFields(config, builtinPlugin, place))
        // A generator only adds objects. Any other plugin can change them.
        if (field === 'plugin' || config.apiVersion === 'builtin')
          throw new CopyRefusal(`it needs the Kustomize plugin ${kind.slice(0, 60)}, and plugins are not run`)
        const origins = isInline(value) ? [place.file] : [place.file, locate(value, place)]
        const paths = stringsOf(config, place).flatMap((text) => origins.map((from) => pathFrom(from, text)))
        place.draft.generators.push({ config, paths: paths.filter(existsSync) })
        return []
      })
      return addFile(configs.join('\n---\n'), 'a plugin configuration', place)
    }
    case 'keyed-file': {
      const [, key = basename(value), path = value] = /^([^=]+)=([^=]+)$/.exec(value) ?? []
      const name = copyFile(locate(path, place), place)
      if (key.includes('=')) throw malformed(place, 'a generator file with = in its key')
      return `${key}=${name}`
    }
    default:
      return field === 'patch' && isInline(value)
        ? addFile(value, 'an inline patch', place)
        : copyFile(locate(value, place), place)
  }
}

function stringsOf(config: RawRecord, place: KustomizationInCopy): readonly string[] {
  const strings: string[] = []
  try {
    JSON.stringify(config, (key, value: unknown) => {
      if (typeof value === 'string' && value !== '' && !/^name(?:space)?$/.test(key)) strings.push(value)
      return value
    })
  } catch {
    throw malformed(place, 'a generator with a YAML alias that contains itself')
  }
  return strings
}

/** True if the path is in a submodule that is not checked out. Git leaves an empty directory only for a submodule. */
function isInAbsentSubmodule(path: string, boundary: Boundary): boolean {
  if (!existsSync(path)) return isInAbsentSubmodule(dirname(path), boundary)
  const list = pathIn(findGitRoot(boundary.directory) ?? boundary.directory, '.gitmodules')
  return existsSync(list) && statSync(path).isDirectory() && readdirSync(path).length === 0
}

function copyBase(entry: string, place: KustomizationInCopy): string {
  const path = locate(entry, place)
  const base = place.draft.fileAt(path)
  if (place.draft.omitsAbsentFiles && /\.(?:ya?ml|json)$/.test(path) && !existsSync(path))
    return addFile('', place.draft.boundary.nameOf(path), place)
  if (base === undefined) return copyFile(path, place, 'resource')
  if (!place.draft.boundary.contains(base)) throw new CopyRefusal(place.draft.boundary.describe(base))
  if (isWithin(realPathOf(path), realPathOf(dirname(place.file))))
    throw malformed(place, 'a base that contains it, which Kustomize rejects as a cycle')
  return `../${directoryFor(base, place.draft)}`
}

/** The plugins that an entry configures: inline, in a file, or in the resources of a kustomization. */
function pluginConfigs(entry: string, place: KustomizationInCopy, parents: readonly string[]): readonly RawRecord[] {
  const { draft } = place
  const unreadable = `${draft.boundary.nameOf(place.file)} has a plugin whose configuration cannot be inspected`
  const path = isInline(entry) ? undefined : locate(entry, place)
  const file = path === undefined ? undefined : draft.fileAt(path)
  if (file !== undefined) {
    if (!draft.boundary.contains(file)) throw new CopyRefusal(draft.boundary.describe(file))
    const { apiVersion: _version, kind: _kind, resources = [], ...others } = specOf(file, draft)
    if (Object.keys(others).length > 0 || !Array.isArray(resources) || parents.length > 2)
      throw new CopyRefusal(unreadable)
    return [...new Set(resources)].flatMap((one) => pluginConfigs(String(one), { ...place, file }, [...parents, file]))
  }
  const text = path === undefined ? entry : readApproved(path, place, 'file').toString()
  if (!isValidYaml(text)) throw new CopyRefusal(unreadable)
  const configs = parseDocuments(text).flatMap((one) => (Array.isArray(one.items) ? one.items.filter(isRecord) : [one]))
  if (configs.length === 0 && path === undefined) throw new CopyRefusal(unreadable)
  return configs
}

function locate(entry: string, place: KustomizationInCopy): string {
  const { boundary } = place.draft
  if (isRemote(entry)) throw new CopyRefusal(`it includes ${printRemote(entry)}, which is not in the repository`)
  const { spelling: correct, path } = place.draft.resolveEntry(place.file, entry)
  if (!boundary.contains(path)) throw new CopyRefusal(boundary.describe(path))
  if (correct !== entry)
    throw malformed(place, `the path ${entry}, which must be written as ${correct} to work on Linux`)
  return path
}

function copyFile(path: string, place: KustomizationInCopy, noun = 'file'): string {
  const name = place.draft.boundary.nameOf(path)
  const excess = undefinedOnError(() => whyExcessive(path, place.draft.readBytes))
  if (excess !== undefined) throw new CopyRefusal(`its ${noun} ${name} ${excess}`)
  return addFile(readApproved(path, place, noun), name, place)
}

/** Reads a regular file, and throws for anything else. Reading a pipe or a device could block. */
function readApproved(path: string, { draft }: KustomizationInCopy, noun: string): Buffer {
  const title = `its ${noun} ${draft.boundary.nameOf(path)}`
  let problem: string
  try {
    const stats = statSync(path, { throwIfNoEntry: false })
    if (stats?.isFile() === true) return (draft.readBytes ?? readFileSync)(path)
    problem = stats === undefined ? 'does not exist' : 'is neither a file nor a kustomization'
    if (isInAbsentSubmodule(path, draft.boundary)) problem = 'is in a Git submodule that is not checked out'
  } catch (error) {
    throw new CopyRefusal(`${title} cannot be read: ${errorMessageOf(error)}`)
  }
  throw new CopyRefusal(`${title} ${problem}`, true)
}

function addFile(content: string | Buffer, original: string, { draft, directory }: KustomizationInCopy): string {
  const name = `_file${draft.files.size}_`
  draft.files.set(`${directory}/${name}`, content)
  draft.names.set(name, original)
  return name
}
