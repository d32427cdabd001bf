/** Renders a kustomization. One with remote resources or Helm charts is rendered from a copy, so that Kustomize fetches nothing. */
import { existsSync } from 'node:fs'
import { copyFile, mkdir, writeFile } from 'node:fs/promises'
import { basename, dirname, join, relative, sep } from 'node:path'
import { errorCodeOf, Failure } from '#base/failure'
import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import type { Fault } from '#checks/fault'
import type { ParsedText } from '#manifests/parse-text'
import type { RawObject, RawRecord } from '#manifests/text/raw-object'
import { digestFiles, digestOf } from '../render-cache'
import { EmptyRenderFailure, RenderFailure, renderDirectory } from '../render-directory'
import { dropRemotePatches } from './drop-remote-patches'
import { findUnits, type RenderRoot, type SkippedUnit, type Unit } from './find-units'
import { inflateChart, valueFilesOf } from './inflate-chart'
import { chartMarker, type MissingInput, skipForMissing } from './missing-inputs'
import type { LocalContents, RemovedEntry } from './read-kustomizations'
import { readManifest } from './read-manifest'
import { type Renderer, withoutNotes } from './render-chart'
import { withScratchDirectory } from './render-overlay'
import { shouldBuild } from './should-build'
import { listAt, valueAtPath } from './targets'

const maxDepth = 5

export async function renderKustomization(
  { file, blocker }: RenderRoot,
  renderer: Renderer,
): Promise<Unit | SkippedUnit> {
  const { layout } = renderer
  const { directory, nameOf, containsAll } = layout.boundary
  const name = nameOf(dirname(file))
  const inputs = [file, ...layout.includesOf(file), ...layout.dataFilesOf(file)].filter(containsAll)
  const skip = async ({ isBroken, ...skipped }: SkippedUnit): Promise<SkippedUnit> => ({
    ...skipped,
    ...(isBroken === true && (await shouldBuild(file, renderer)) && { isBroken }),
    digest: digestOf(skipped.digest, digestFiles(directory, inputs)),
  })
  const contents = layout.hazardOf(file) === undefined ? layout.localContentsOf(file) : undefined
  if (blocker !== undefined) {
    const part = contents ? await renderInParts(file, contents, renderer) : unbuilt(file, blocker, renderer)
    return 'reason' in part ? skip({ ...part, reason: part.reason || blocker }) : part
  }
  try {
    const text = await renderDirectory(file, { readsOuterFiles: contents?.hasOuterFiles, isOffline: true, inputs })
    return { name, text: await withSources(withoutNotes(text), file, renderer) }
  } catch (error) {
    if (error instanceof EmptyRenderFailure) return { name, text: { value: [], findings: [] } }
    if (!(error instanceof Failure)) throw error
    if (!(error instanceof RenderFailure)) return skip({ name, reason: error.message })
    const { summary, duplicate: object } = error
    if (object === undefined) return skip({ name, reason: summary, isBroken: error.kind === 'files' })
    const fault: Fault = {
      code: 'manifest.duplicate-object',
      object,
      origin: { file },
      message: `the kustomization includes two objects with this name, so Kustomize cannot build it`,
      hint: 'rename or delete one of the two, or include its file only once',
      proof: 'certain',
    }
    return skip({ name, reason: `it includes ${printRef(object)} twice`, fault })
  }
}

/** Kustomize does not run here, so only invalid YAML and an absent resource are known to fail. */
function unbuilt(file: string, blocker: string, { layout }: Renderer): SkippedUnit {
  const { nameOf } = layout.boundary
  const name = nameOf(dirname(file))
  const absent =
    layout.hazardOf(file) === undefined ? layout.sourcesOf(file).find((one) => !existsSync(one)) : undefined
  if (absent !== undefined) return { name, reason: `its resource ${nameOf(absent)} does not exist`, isBroken: true }
  return { name, reason: blocker, isBroken: layout.hasInvalidYaml(file) }
}

async function renderInParts(file: string, contents: LocalContents, renderer: Renderer): Promise<Unit | SkippedUnit> {
  const { layout } = renderer
  const { directory, nameOf, containsAll } = layout.boundary
  const name = nameOf(dirname(file))
  const supplied: (readonly [RemovedEntry, Unit])[] = []
  const missing: (readonly [RemovedEntry, MissingInput])[] = []
  for (const entry of contents.removed) {
    const result = 'url' in entry ? await renderRemoteBase(entry.url, renderer) : await inflateChart(entry, renderer)
    if ('text' in result) supplied.push([entry, result])
    else missing.push([entry, result])
  }
  const absent = layout.absentFileOf(file) ?? layout.remoteFileOf(file)
  const lacking = missing.map(([, input]) => input)
  const generatorGap =
    absent === undefined ? undefined : { name, reason: `its generator file ${absent} is not in the repository` }
  const gap = missing.length > 0 ? skipForMissing(name, 'it includes', lacking) : generatorGap
  const added = groupBy(supplied, ([entry]) => entry.file)
  const objectsFor = (one: string): readonly RawObject[] => added.get(one)?.flatMap(([, { text }]) => text.value) ?? []
  let result = await renderCopy(file, contents, directory, objectsFor)
  if (result.failure !== undefined && missing.length > 0) {
    const known = supplied.flatMap(([, { text }]) => text.value.map(({ value }) => value))
    result = await renderCopy(file, await dropRemotePatches(contents, known), directory, objectsFor)
  }
  // Patches and value files can change a missing part, and the local resources cannot.
  const valueFiles = missing.flatMap(([entry]) => ('chart' in entry ? valueFilesOf(entry) : []))
  const digest = digestOf(
    missing.map(([entry]) => ('url' in entry ? entry.url : entry.chart)),
    [...contents.kustomizations.values()].map(
      ({ resources: _resources, images: _images, ...rest }) => missing.length > 0 && rest,
    ),
    digestFiles(
      directory,
      [...valueFiles, ...(missing.length > 0 ? layout.dataFilesOf(file) : [])].filter(containsAll),
    ),
  )
  const { objects, failure, isBroken = false } = result
  if (objects === undefined) {
    const reason = [gap?.reason ?? [], failure ?? []].flat().join('; for the local part, ')
    return {
      name,
      ...gap,
      reason,
      digest,
      isBroken: isBroken && gap === undefined && supplied.every(([, { omitted = [] }]) => omitted.length === 0),
    }
  }
  const markers = missing.flatMap(([entry]) => ('chart' in entry ? chartMarker(entry.chart.name, entry.namespace) : []))
  const value = [...objects, ...markers].map((object) => ({ ...object, origin: { file } }))
  const inflated = supplied.flatMap(([entry, { text }]) => ('chart' in entry ? text.value : []))
  return {
    name,
    text: await withSources({ value, findings: [] }, file, renderer, inflated),
    releases: supplied.flatMap(([, { releases = [] }]) => releases),
    omitted: [
      ...(gap ? [{ ...gap, name: `part of ${name}`, digest }] : []),
      ...supplied.flatMap(([, { omitted = [] }]) => omitted),
    ],
  }
}

async function renderRemoteBase(url: string, renderer: Renderer): Promise<Unit | MissingInput> {
  if (renderer.depth >= maxDepth) return { title: url, failure: `remote bases are nested more than ${maxDepth} deep` }
  const base = await renderer.remote.base(url)
  if (!('checkout' in base)) return base
  const layout = await findUnits(base.checkout)
  const path = join(base.checkout, base.path)
  const root = layout.kustomizationAt(path)
  if (root !== undefined) {
    const part = await renderKustomization(root, { ...renderer, layout, depth: renderer.depth + 1 })
    if ('reason' in part) return { title: url, failure: part.reason }
    return { ...part, omitted: (part.omitted ?? []).map((one) => ({ ...one, name: `part of ${url}` })) }
  }
  const text = layout.boundary.contains(path) && existsSync(path) ? await readManifest(path, renderer) : undefined
  return text?.value.length ? { name: url, text } : { title: url, failure: 'it has no kustomization and no objects' }
}

/** Without `objects` and `failure`, the copy is empty or cannot be made. */
type Copy = { readonly objects?: readonly RawObject[]; readonly failure?: string; readonly isBroken?: boolean }

/** `objectsFor` returns the objects that replace the remote resources and charts of one kustomization. */
function renderCopy(
  root: string,
  contents: LocalContents,
  directory: string,
  objectsFor: (file: string) => readonly RawObject[],
): Promise<Copy> {
  const paths = [...contents.kustomizations.keys(), ...contents.files]
  // A path can leave the tree and return to it, and its copy would then be outside the scratch directory.
  if (paths.some((path) => relative(directory, path).startsWith('..'))) return Promise.resolve({})
  return withScratchDirectory(async (scratch) => {
    const copyOf = (path: string): string => join(scratch, relative(directory, path))
    const withObjects = async (file: string, spec: RawRecord): Promise<RawRecord> => {
      const objects = objectsFor(file).map(({ value }) => JSON.stringify(value))
      if (objects.length === 0) return spec
      const added = `${copyOf(file)}.objects.yaml`
      await writeFile(added, objects.join('\n---\n'))
      return { ...spec, resources: [...listAt(spec, 'resources'), basename(added)] }
    }
    try {
      for (const parent of new Set(paths.map((path) => dirname(copyOf(path))))) await mkdir(parent, { recursive: true })
      for (const file of contents.files) await copyFile(file, copyOf(file))
      for (const [file, spec] of contents.kustomizations)
        await writeFile(copyOf(file), JSON.stringify(await withObjects(file, spec)))
      const options = { readsOuterFiles: contents.hasOuterFiles, isOffline: true, inputs: [scratch] }
      return { objects: (await renderDirectory(copyOf(root), options)).value }
    } catch (error) {
      if (error instanceof RenderFailure)
        return { failure: error.summary.replaceAll(`${scratch}${sep}`, ''), isBroken: error.kind === 'files' }
      if (error instanceof Failure || errorCodeOf(error) !== undefined) return {}
      throw error
    }
  })
}

/** Gives each rendered object the position of its source. */
async function withSources(
  text: ParsedText,
  file: string,
  renderer: Renderer,
  inflated: readonly RawObject[] = [],
): Promise<ParsedText> {
  const sources = [...inflated]
  for (const path of renderer.layout.sourcesOf(file)) {
    const source = renderer.sources.get(path) ?? readManifest(path, renderer)
    renderer.sources.set(path, source)
    sources.push(...(await source).value)
  }
  const byKind = groupBy(sources, ({ kind }) => kind)
  const value = text.value.map((object) => ({
    ...object,
    origin: (sourceOf(object, byKind.get(object.kind) ?? []) ?? object).origin,
  }))
  return { ...text, value }
}

/** Finds the one source of a rendered object. A kustomization can add a prefix or a suffix to its name. */
function sourceOf(object: RawObject, sources: readonly RawObject[]): RawObject | undefined {
  const objectName = (one: RawObject): string => String(valueAtPath(one.value, 'metadata', 'name'))
  const name = `-${objectName(object)}-`
  const [longest, next] = sources
    .filter((one) => name.includes(`-${objectName(one)}-`))
    .toSorted((a, b) => objectName(b).length - objectName(a).length)
  return longest && next && objectName(next).length === objectName(longest).length ? undefined : longest
}
