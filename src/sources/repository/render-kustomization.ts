/** Renders a kustomization from a copy, in which Portolan supplies the remote resources and Helm charts. */

import { existsSync } from 'node:fs'
import { Failure } from '#base/failure'
import { printRef } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { escapeControlCharacters } from '#base/text'
import type { Fault } from '#diagnosis/checks/fault'
import type { ParsedText } from '#objects/manifests/parse-text'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { dirname, relative } from '#system/paths'
import { pathIn } from '../path-spelling'
import { digestOf, digestSources } from '../render-cache'
import { EmptyRenderFailure, RenderFailure, renderDirectory } from '../render-directory'
import { CopyRefusal, copyKustomization, type KustomizationCopy } from './copy-kustomization'
import { dropRemotePatches } from './drop-remote-patches'
import { findUnits, type RenderRoot, type RepositoryLayout, type SkippedUnit, type Unit } from './find-units'
import { inflateChart, valueFilesOf } from './inflate-chart'
import { chartMarker, type MissingInput, skipForMissing } from './missing-inputs'
import { printRemote } from './print-remote'
import { isRemote, type LocalContents, type RemovedEntry } from './read-kustomizations'
import { type Manifest, readManifest } from './read-manifest'
import { type Renderer, withoutNotes } from './render-chart'
import { renderByChildren } from './render-children'
import { shouldBuild } from './should-build'
import { listAt, valueAtPath } from './targets'

const maxDepth = 5
const secretGenerator = /sops|secret/i

export async function renderKustomization({ file }: RenderRoot, renderer: Renderer): Promise<Unit | SkippedUnit> {
  const { layout } = renderer
  const part = await renderInParts(file, layout.localContentsOf(file), renderer)
  if ('text' in part) return part
  const { isBroken, ...skipped } = part
  const inputs = [file, ...layout.includesOf(file), ...layout.dataFilesOf(file)].filter(isReadableIn(layout))
  return {
    ...skipped,
    ...(isBroken === true && (await shouldBuild(file, renderer)) && { isBroken }),
    digest: digestOf(skipped.digest, digestSources(layout.boundary.directory, inputs)),
  }
}

/** Renders a kustomization as if it listed these components after its own, and had this namespace. */
export function renderEdited(
  { file }: RenderRoot,
  { components, namespace }: { readonly components: readonly RenderRoot[]; readonly namespace: string | undefined },
  renderer: Renderer,
): Promise<Unit | SkippedUnit> {
  const roots = [file, ...components.map((component) => component.file)]
  const parts = roots.map((root) => renderer.layout.localContentsOf(root))
  const kustomizations = new Map(parts.flatMap((part) => [...part.kustomizations]))
  const spec = kustomizations.get(file)
  const added = components.map((component) => relative(dirname(file), dirname(component.file)))
  if (spec !== undefined)
    kustomizations.set(file, {
      ...spec,
      ...(namespace !== undefined && { namespace }),
      components: [...new Set([...listAt(spec, 'components'), ...added])],
    })
  const resources = parts.flatMap((part) => part.resources)
  const removed = parts.flatMap((part) => part.removed)
  return renderInParts(file, { kustomizations, resources, removed }, renderer, roots)
}

/**
 * Renders the remote parts of a kustomization separately, and then a local copy with those that are available.
 * `roots` are the kustomizations whose files define the objects.
 */
async function renderInParts(
  file: string,
  contents: LocalContents,
  renderer: Renderer,
  roots: readonly string[] = [file],
): Promise<Unit | SkippedUnit> {
  const { layout } = renderer
  const { directory, nameOf } = layout.boundary
  const name = nameOf(dirname(file))
  // Nothing is downloaded for a kustomization that cannot be rendered anyway.
  const local = tryCopy(file, contents.kustomizations, layout, () => [])
  if ('reason' in local) return { name, reason: local.reason, isBroken: local.isBroken }
  const plugins = [
    ...new Set(local.generators.map(({ config: { kind } }) => escapeControlCharacters(String(kind).slice(0, 60)))),
  ]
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
    absent === undefined
      ? undefined
      : { name, reason: `its generator file ${printRemote(absent)} is not in the repository` }
  const gap = missing.length > 0 ? skipForMissing(name, 'it includes', lacking) : generatorGap
  const added = groupBy(supplied, ([entry]) => entry.file)
  const objectsFor = (one: string): readonly RawObject[] => added.get(one)?.flatMap(([, { text }]) => text.value) ?? []
  const renderPart = async (specs: Specs): Promise<ParsedText | undefined> => {
    const part = await renderCopy(file, specs, layout, objectsFor)
    return 'reason' in part ? undefined : part
  }
  let result =
    (await renderByChildren(file, contents, { layout, read: (path) => readSource(path, renderer) }, renderPart)) ??
    (await renderCopy(file, contents.kustomizations, layout, objectsFor))
  if ('reason' in result && !result.isRefused && missing.length + plugins.length > 0) {
    const known = supplied.flatMap(([, { text }]) => text.value.map(({ value }) => value))
    result = await renderCopy(file, (await dropRemotePatches(contents, known)).kustomizations, layout, objectsFor)
  }
  const digest = digestOfMissing(
    missing.map(([entry]) => entry),
    contents,
    layout,
  )
  if ('reason' in result) {
    const { reason, isBroken, isRefused, fault } = result
    if (isRefused) return { name, reason, digest, isBroken }
    const isWhole =
      gap === undefined && plugins.length === 0 && supplied.every(([, { omitted = [] }]) => omitted.length === 0)
    return {
      name,
      ...gap,
      reason: [gap?.reason ?? [], reason].flat().join('; for the local part, '),
      digest,
      isBroken: isBroken && isWhole,
      ...(fault && { fault }),
    }
  }
  if (result.value.length === 0 && gap !== undefined) return { ...gap, digest }
  const markers = missing.flatMap(([entry]) => ('chart' in entry ? chartMarker(entry.chart.name, entry.namespace) : []))
  const value = [...result.value, ...markers].map((object) => ({ ...object, origin: { file } }))
  const inflated = supplied.flatMap(([entry, { text }]) => ('chart' in entry ? text.value : []))
  return {
    name,
    text: await withSources({ ...withoutNotes(result), value }, roots, renderer, inflated),
    assumptions: plugins.map(
      (kind) => `the Kustomize generator ${kind}, which is not run, creates nothing that affects a connection`,
    ),
    // A change to a generator is unknown, unless its kind shows that it creates Secrets.
    templates: plugins
      .filter((kind) => !secretGenerator.test(kind))
      .map((kind) => ({
        name: `generator ${kind} of ${name}`,
        reason: 'plugins are not run; render it and pass the output to --from -',
        digest: digestOf(
          local.generators
            .filter(({ config }) => !secretGenerator.test(String(config.kind)))
            .map(({ config, paths }) => [config, digestSources(directory, paths.filter(isReadableIn(layout)))]),
        ),
      })),
    releases: supplied.flatMap(([, { releases = [] }]) => releases),
    charts: supplied.flatMap(([entry, { charts = [] }]) => ('chart' in entry ? charts : [])),
    omitted: [
      ...(gap ? [{ ...gap, name: `part of ${name}`, digest }] : []),
      ...supplied.flatMap(([, { omitted = [] }]) => omitted),
    ],
  }
}

/**
 * Hashes everything that can change the missing parts.
 * Value files and the kustomizations above a missing part can change it. Local resources and the kustomizations beside it cannot.
 */
function digestOfMissing(missing: readonly RemovedEntry[], contents: LocalContents, layout: RepositoryLayout): string {
  const all = missing.length === 0 ? [] : [...contents.kustomizations]
  const owners = new Set(missing.map(({ file }) => file))
  const above = all.filter(
    ([file, { kind }]) => kind === 'Component' || [file, ...layout.includesOf(file)].some((one) => owners.has(one)),
  )
  // These fields copy values from anywhere in the tree.
  const copiesValues = above.some(([, spec]) => 'replacements' in spec) || all.some(([, spec]) => 'vars' in spec)
  const relevant = copiesValues ? all : above
  const files = [
    ...missing.flatMap((entry) => ('chart' in entry ? valueFilesOf(entry) : [])),
    ...relevant.flatMap(([file]) => layout.ownDataFilesOf(file)),
  ]
  return digestOf(
    missing.map((entry) => ('url' in entry ? entry.url : entry.chart)),
    relevant.map(([, { resources: _resources, images: _images, ...rest }]) => rest),
    digestSources(layout.boundary.directory, files.filter(isReadableIn(layout))),
  )
}

/**
 * Returns a test for local paths inside the repository.
 * As a path, a URL would be below the working directory, which is in only one tree of a change.
 */
function isReadableIn({ boundary }: RepositoryLayout): (path: string) => boolean {
  return (path) => !isRemote(path) && boundary.containsAll(path)
}

async function renderRemoteBase(url: string, renderer: Renderer): Promise<Unit | MissingInput> {
  if (renderer.depth >= maxDepth) return { title: url, failure: `remote bases are nested more than ${maxDepth} deep` }
  const base = await renderer.remote.base(url)
  if (!('checkout' in base)) return base
  const layout = await findUnits(base.checkout)
  const path = pathIn(base.checkout, base.path)
  const root = layout.kustomizationAt(path)
  if (root !== undefined) {
    const part = await renderKustomization(root, { ...renderer, layout, depth: renderer.depth + 1 })
    if ('reason' in part) return { title: url, failure: part.reason }
    return { ...part, omitted: (part.omitted ?? []).map((one) => ({ ...one, name: `part of ${printRemote(url)}` })) }
  }
  const text = layout.boundary.contains(path) && existsSync(path) ? await readManifest(path, renderer) : undefined
  return text?.value.length
    ? { name: printRemote(url), text }
    : { title: url, failure: 'it has no kustomization and no objects' }
}

/** `isRefused` is set if Kustomize did not run. */
type Unrendered = {
  readonly reason: string
  readonly isBroken: boolean
  readonly isRefused?: true
  readonly fault?: Fault
}
type ObjectsFor = (file: string) => readonly RawObject[]
type Specs = LocalContents['kustomizations']

function tryCopy(
  root: string,
  specs: Specs,
  layout: RepositoryLayout,
  objectsFor: ObjectsFor,
): KustomizationCopy | Unrendered {
  const { boundary, fileAt, resolveEntry, readBytes, omitsAbsentFiles } = layout
  try {
    return copyKustomization(root, {
      boundary,
      fileAt,
      resolveEntry,
      readBytes,
      omitsAbsentFiles,
      specOf: (file) => specs.get(file),
      objectsFor,
    })
  } catch (error) {
    if (!(error instanceof CopyRefusal)) throw error
    return { reason: error.message, isBroken: error.isBroken || layout.hasInvalidYaml(root), isRefused: true }
  }
}

/**
 * Renders a temporary copy of a kustomization.
 * `objectsFor` returns the objects that replace the remote resources and charts of one kustomization.
 */
export async function renderCopy(
  file: string,
  specs: Specs,
  layout: RepositoryLayout,
  objectsFor: ObjectsFor,
): Promise<ParsedText | Unrendered> {
  const copy = tryCopy(file, specs, layout, objectsFor)
  if ('reason' in copy) return copy
  try {
    return await renderDirectory(file, { copy, parse: layout.parse })
  } catch (error) {
    if (error instanceof EmptyRenderFailure) return { value: [], findings: [] }
    if (!(error instanceof Failure)) throw error
    if (!(error instanceof RenderFailure)) return { reason: error.message, isBroken: false }
    const { summary, duplicate: object } = error
    if (object === undefined) return { reason: summary, isBroken: error.kind === 'files' }
    const fault: Fault = {
      code: 'manifest.duplicate-object',
      object,
      origin: { file },
      message: `the kustomization includes two objects with this name, so Kustomize cannot build it`,
      hint: 'rename or delete one of the two, or include its file only once',
      proof: 'certain',
    }
    return { reason: `it includes ${printRef(object)} twice`, isBroken: false, fault }
  }
}

/** Gives each rendered object the position of its source. */
async function withSources(
  text: ParsedText,
  roots: readonly string[],
  renderer: Renderer,
  inflated: readonly RawObject[] = [],
): Promise<ParsedText> {
  const sources = [...inflated]
  const { sourcesOf, boundary } = renderer.layout
  for (const path of new Set(roots.flatMap(sourcesOf).filter(boundary.contains)))
    sources.push(...(await readSource(path, renderer)).value)
  const byName = groupBy(sources, (one) => `${one.kind} ${objectName(one)}`)
  const value = text.value.map((object) => ({ ...object, origin: (sourceOf(object, byName) ?? object).origin }))
  return { ...text, value }
}

function readSource(path: string, renderer: Renderer): Promise<Manifest> {
  return getOrAdd(renderer.sources, path, () => readManifest(path, renderer))
}

const objectName = ({ value }: RawObject): string => String(valueAtPath(value, 'metadata', 'name'))

/** Finds the one source of a rendered object. A kustomization can add a prefix or a suffix to its name. */
function sourceOf(object: RawObject, byName: ReadonlyMap<string, readonly RawObject[]>): RawObject | undefined {
  const words = objectName(object).split('-')
  const names = words.flatMap((_, from) => words.slice(from).map((_, at) => words.slice(from, from + at + 1).join('-')))
  const [longest, next] = [...new Set(names)]
    .toSorted((a, b) => b.length - a.length)
    .flatMap((name) => byName.get(`${object.kind} ${name}`) ?? [])
  return longest && next && objectName(next).length === objectName(longest).length ? undefined : longest
}
