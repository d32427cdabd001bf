/** Renders a repository, and traces each network policy to its file and to the kustomization that lists it. */

import { existsSync, readFileSync, statSync } from 'node:fs'
import { undefinedOnError } from '#base/failure'
import { groupBy } from '#base/group-by'
import { recordOf } from '#base/json'
import { parseManifestText } from '#objects/manifests/parse-text'
import type { RawObject, RawRecord } from '#objects/manifests/text/raw-object'
import {
  inNamespace,
  isGenerated,
  isNetworkPolicy,
  mayHavePolicy,
  namespaceOf,
  refOfManifest,
} from '#policies/files/policy-manifest'
import { isRenderedAsWritten } from '#policies/files/rendering'
import { dirname, join, relative } from '#system/paths'
import { isExactFile, pathIn } from '../path-spelling'
import type { InstalledRelease, ReadOptions } from '../read-text'
import type { Delivery, RepositoryLayout, SkippedUnit, TracedRepository } from '../repository/find-units'
import { isAtOrBelow } from '../repository/glob'
import { inspectUnrendered, needsDownload } from '../repository/inspect-unrendered'
import { type BaseSettings, openRepository } from '../repository/open-repository'
import { listBelow } from '../repository/render-chart'
import type { RenderedChart } from '../repository/rendered-chart'
import { readSettings } from '../repository/settings'
import type { SettledUnits } from '../repository/settled-units'
import { readTemplateFiles, type TemplateFile } from '../repository/template-files'
import { textOfBytes } from '../tree-reader'
import { findValueFiles, type ValueFiles } from './find-value-files'

/** The namespace of a chart that no release deploys. */
export const unplaced = 'portolan-unplaced'

/** A kustomization, a chart or a plain directory, as one delivery uses it. `namespace` replaces that of each object. */
export type Slot = {
  readonly kind: 'kustomization' | 'component' | 'chart' | 'plain'
  readonly directory: string
  readonly kustomization?: string
  readonly spec?: RawRecord
  readonly namespace: string | undefined
  readonly files: readonly string[]
  readonly parent?: Slot | undefined
}

export type TracedPolicy = { readonly object: RawObject; readonly source?: RawObject; readonly slot?: Slot }

/** What is rendered in one piece. `failures` are the reasons why some of it is missing. */
export type Piece = Pick<Delivery, 'entry' | 'by' | 'definedIn'> & {
  readonly installed?: InstalledRelease | undefined
  /** Set for a chart that no object of the repository deploys. `given` are the user's value files. */
  readonly values: (ValueFiles & { readonly given: readonly string[] | undefined }) | undefined
  readonly slots: readonly Slot[]
  readonly objects: readonly RawObject[]
  readonly policies: readonly TracedPolicy[]
  readonly charts: readonly RenderedChart[]
  readonly failures: readonly {
    readonly reason: string
    readonly file?: string | undefined
    readonly hint?: string | undefined
    readonly isRemote?: boolean
    /** Where `--download` would get it. */
    readonly hosts?: readonly string[] | undefined
    /** Set for a kustomization or a chart whose sources can have a policy. */
    readonly mayHavePolicies?: boolean
    readonly digest?: string | undefined
  }[]
  /** The remote bases and chart dependencies that it was rendered without. */
  readonly omitted: readonly SkippedUnit[]
  readonly isSample: boolean
  /** Set for a folder of the cluster's directory that no entry point has. The user applies it. */
  readonly isOwn?: true
  /** Set if it is settled: it was not rendered, because the cluster has its objects. These are the ones in its files. */
  readonly outline?: readonly RawObject[] | undefined
  /** Set if it was not read in full, and a change edits only the image tags and the resources in its values. */
  readonly changesOnlyImages?: true
  /** Set if nothing deploys it, it fails as it does in the base, and other pieces render all that a change edits in it. */
  readonly isLeftover?: true
}

/** `without` has the paths in the repository that do not belong to it. */
export type TraceOptions = ReadOptions & {
  readonly baseSettings?: BaseSettings | undefined
  readonly without?: readonly string[]
  readonly settled?: SettledUnits | undefined
  /** The cluster's directory and the globs of its manifests, relative to the repository. */
  readonly clusterPaths?: readonly string[]
}

/** `textOf` returns a file as it was when it was first read, and nothing for one that is absent or outside the repository. */
export type Traced = Pick<TracedRepository, 'writtenTargets'> & {
  /** Absent if no repository was read. */
  readonly layout?: RepositoryLayout
  /** The YAML and JSON files that no kustomization or chart includes. */
  readonly separateFiles: readonly string[]
  readonly templateFiles: readonly TemplateFile[]
  readonly pieces: readonly Piece[]
  /** Set if `pieces` leaves out owners whose files remain, because a change prunes them. */
  readonly hasPruned?: true
  readonly textOf: (file: string) => string | undefined
  readonly isExcluded: (path: string) => boolean
}

const maxSlots = 5000

type Tracer = Pick<Traced, 'textOf'> & {
  readonly layout: RepositoryLayout
  /** The unrendered parts that can have a policy. */
  readonly withPolicies: ReadonlySet<SkippedUnit>
  readonly valueFilesOf: ReturnType<typeof findValueFiles>
  readonly parse: ReadOptions['parse']
}

const nothing: Traced = {
  pieces: [],
  writtenTargets: [],
  separateFiles: [],
  templateFiles: [],
  textOf: () => undefined,
  isExcluded: () => false,
}

export async function tracePolicies(root: string, options: TraceOptions): Promise<Traced> {
  if (!existsSync(root)) return nothing
  const reader = await openRepository(root, { ...options, namespace: unplaced }, options.baseSettings)
  const repository = await reader.readRoot(root, options.without)
  const { layout, deliveries } = repository
  const { readBytes = readFileSync } = layout
  const texts = new Map<string, string | undefined>()
  const textOf = (file: string): string | undefined => {
    if (!texts.has(file))
      texts.set(
        file,
        layout.isListed(file) || (layout.boundary.contains(file) && isExactFile(file))
          ? textOfBytes(readBytes(file))
          : undefined,
      )
    return texts.get(file)
  }
  const settings = options.baseSettings?.settings ?? (await readSettings(root))
  const valueFilesOf = findValueFiles(repository, settings, options.values ?? [], textOf)
  const withPolicies = new Set<SkippedUnit>()
  for (const delivery of deliveries)
    for (const part of delivery.parts)
      if ('reason' in part && (await inspectUnrendered(part, delivery, layout)) === 'policies') withPolicies.add(part)
  const tracer = { layout, withPolicies, textOf, valueFilesOf, parse: options.parse }
  const pieces = deliveries.flatMap((delivery) => piecesOf(delivery, tracer))
  return {
    pieces,
    textOf,
    writtenTargets: repository.writtenTargets,
    layout,
    separateFiles: [...layout.plainFiles, ...layout.looseFiles],
    templateFiles: await readTemplateFiles(layout),
    isExcluded: (path) => isAtOrBelow(settings.exclude, layout.boundary.nameOf(path)),
  }
}

function piecesOf(delivery: Delivery, tracer: Tracer): readonly Piece[] {
  const root = tracer.layout.boundary.directory
  const slots = slotsOf(delivery, tracer.layout)
  const objects = objectsOf(delivery)
  if (delivery.by !== undefined || slots.some(({ kind }) => kind !== 'plain'))
    return [pieceOf(delivery, { slots, objects }, tracer)]
  const slotOf = new Map(slots.flatMap((slot) => slot.files.map((file) => [file, slot] as const)))
  const bySlot = groupBy(objects, ({ origin }) => slotOf.get(origin.file))
  // Nothing shows that the plain files of two directories are applied together.
  return slots.map((slot) => ({
    ...pieceOf(delivery, { slots: [slot], objects: bySlot.get(slot) ?? [] }, tracer, new Set(slot.files)),
    entry: `${relative(root, slot.directory) || '.'}/`,
  }))
}

function objectsOf({ parts }: Delivery): readonly RawObject[] {
  return parts
    .filter((part) => 'text' in part)
    .flatMap(({ text, installed }) =>
      text.value.map((one) =>
        installed && !namespaceOf(one) && one.kind !== 'Namespace' ? inNamespace(one, installed.namespace) : one,
      ),
    )
}

/** Builds the piece of a delivery. With `files`, the piece has only their failures. */
function pieceOf(
  { entry, by, definedIn, parts }: Delivery,
  { slots, objects }: Pick<Piece, 'slots' | 'objects'>,
  tracer: Tracer,
  files?: ReadonlySet<string | undefined>,
): Piece {
  const units = parts.filter((part) => 'text' in part)
  const unrendered = parts.flatMap((part) =>
    'reason' in part
      ? {
          reason: part.reason,
          digest: part.digest,
          isRemote: needsDownload(part),
          hosts: part.hosts,
          mayHavePolicies: tracer.withPolicies.has(part),
        }
      : [],
  )
  const unreadable = units
    .flatMap(({ text }) => text.findings)
    .filter(
      ({ code, origin }) =>
        (files?.has(origin?.file) ?? true) && /^(?:source\.un|manifest\.(?:broken|dupl))/.test(code),
    )
    .map(({ message, hint, origin }) => ({ reason: message, hint, file: origin?.file }))
  const outline = units.find((unit) => unit.outline)?.outline
  const chart = !by && slots[0]?.kind === 'chart' ? slots[0].directory : undefined
  return {
    entry,
    ...(by && { by, definedIn }),
    outline,
    installed: parts[0]?.installed,
    values:
      chart === undefined || outline !== undefined
        ? undefined
        : { ...tracer.valueFilesOf(chart, objects), given: parts[0]?.given },
    slots,
    objects,
    policies: trace(objects, slots, tracer.textOf, tracer.parse),
    charts: units.flatMap(({ charts = [] }) => charts),
    failures: [...unrendered, ...unreadable],
    omitted: units.flatMap(({ omitted = [] }) => omitted),
    isSample: units.some(({ undeployed, values }) => undeployed === 'all' && values !== undefined),
  }
}

export const isFile = (path: string): boolean =>
  undefinedOnError(() => statSync(path, { throwIfNoEntry: false })?.isFile()) === true

export function slotsOf({ by, paths }: Delivery, layout: RepositoryLayout): readonly Slot[] {
  const { boundary } = layout
  const overlay = by?.overlays?.findLast(({ fields }) => 'namespace' in fields)?.fields.namespace
  const namespace = by?.isFluxKustomization ? by.namespace : overlay === undefined ? undefined : String(overlay)
  const slots: Slot[] = []
  const walk = (file: string, specs: ReadonlyMap<string, RawRecord>, parents: readonly Slot[]): void => {
    if (slots.length > maxSlots || parents.some((one) => one.kustomization === file)) return
    const [spec = {}, parent] = [specs.get(file), parents.at(-1)]
    const entries = [spec.resources, spec.bases, spec.components]
      .flat()
      .flatMap((one) => (typeof one === 'string' ? layout.resolveEntry(file, one).path : []))
    const slot: Slot = {
      kind: spec.kind === 'Component' ? 'component' : 'kustomization',
      directory: dirname(file),
      kustomization: file,
      spec,
      namespace: parent?.namespace ?? namespace ?? (typeof spec.namespace === 'string' ? spec.namespace : undefined),
      files: entries.filter((path) => layout.fileAt(path) === undefined),
      parent,
    }
    slots.push(slot)
    for (const base of entries.flatMap((path) => layout.fileAt(path) ?? [])) walk(base, specs, [...parents, slot])
  }
  const plain: string[] = []
  const components = by?.overlays?.flatMap((overlay) => overlay.components) ?? []
  for (const name of [...paths, ...components]) {
    const isListed = layout.isListed(join(boundary.directory, name))
    const path = isListed ? join(boundary.directory, name) : pathIn(boundary.directory, name)
    if (!isListed && !boundary.contains(path)) continue
    if (isListed || isFile(path)) {
      plain.push(path)
      continue
    }
    const [file, directory] = [layout.fileAt(path), join(path, 'templates')]
    if (file !== undefined) walk(file, layout.localContentsOf(file).kustomizations, [])
    else if (isFile(pathIn(path, 'Chart.yaml')))
      slots.push({
        kind: 'chart',
        directory: path,
        namespace,
        files: boundary.containsAll(directory) ? listBelow(directory).map((one) => join(directory, one)) : [],
      })
    else if (existsSync(path) && by?.path !== '.') slots.push({ kind: 'plain', directory: path, namespace, files: [] })
  }
  for (const [directory, files] of groupBy(plain, (path) => dirname(path)))
    slots.push({ kind: 'plain', directory, namespace, files })
  return slots
}

/**
 * Finds the source file of each rendered policy.
 * A kustomization can add a prefix or a suffix to a name, and several directories can use the same name.
 */
function trace(
  objects: readonly RawObject[],
  slots: readonly Slot[],
  textOf: Traced['textOf'],
  parse = parseManifestText,
): readonly TracedPolicy[] {
  const sources = slots.flatMap((slot) =>
    slot.files.flatMap((file) => {
      const text = textOf(file) ?? ''
      if (!mayHavePolicy(text) || (slot.kind === 'chart' && text.includes('{{'))) return []
      return parse(text, file)
        .value.filter(isNetworkPolicy)
        .map((source) => ({ source, slot, name: refOfManifest(source).name }))
    }),
  )
  const byName = groupBy(sources, ({ name }) => name)
  return objects.filter(isNetworkPolicy).map((object) => {
    const { name, namespace } = refOfManifest(object)
    const fits = ({ source, slot }: (typeof sources)[number]): boolean =>
      source.kind === object.kind &&
      (slot.kind !== 'chart' || source.origin.file === object.origin.file) &&
      (namespace === undefined || (slot.namespace ?? namespaceOf(source) ?? namespace) === namespace)
    const exact = byName.get(name)?.filter(fits) ?? []
    const named = exact.length > 0 ? exact : sources.filter((one) => name.includes(one.name) && fits(one))
    const [found, other] = (
      named.length > 1 ? named.filter(({ source }) => isRenderedAsWritten(source, object)) : named
    ).toSorted((a, b) => b.name.length - a.name.length)
    if (found === undefined || other?.name.length === found.name.length)
      return { object, ...(slots[0]?.kind === 'chart' && { slot: slots[0] }) }
    return { object: asTraced(object, found.source), source: found.source, slot: found.slot }
  })
}

/** The common labels of an overlay can replace the label by which Portolan knows its policies. */
function asTraced(object: RawObject, source: RawObject): RawObject {
  const traced = { ...object, origin: source.origin }
  if (!isGenerated(source) || isGenerated(object)) return traced
  const metadata = recordOf(object.value.metadata)
  const labels = { ...recordOf(metadata.labels), ...recordOf(recordOf(source.value.metadata).labels) }
  return { ...traced, value: { ...object.value, metadata: { ...metadata, labels } } }
}
