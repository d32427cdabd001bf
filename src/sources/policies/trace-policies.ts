/** Renders a repository, and traces each network policy to its file and to the kustomization that lists it. */

import { existsSync, readFileSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { groupBy } from '#base/group-by'
import { parseManifestText } from '#objects/manifests/parse-text'
import type { RawObject, RawRecord } from '#objects/manifests/text/raw-object'
import {
  inNamespace,
  isNetworkPolicy,
  mayHavePolicy,
  namespaceOf,
  refOfManifest,
} from '#policies/files/policy-manifest'
import { isRenderedAsWritten } from '#policies/files/rendering'
import type { InstalledRelease, ReadOptions } from '../read-text'
import type { Delivery, RepositoryLayout } from '../repository/find-units'
import { isAtOrBelow } from '../repository/glob'
import { openRepository } from '../repository/open-repository'
import { pathFrom } from '../repository/read-kustomizations'
import { listBelow } from '../repository/render-chart'
import { readSettings } from '../repository/settings'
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
export type Piece = Pick<Delivery, 'entry' | 'by'> & {
  readonly installed?: InstalledRelease | undefined
  /** Set for a chart that no object of the repository deploys. `given` are the user's value files. */
  readonly values: (ValueFiles & { readonly given: readonly string[] | undefined }) | undefined
  readonly slots: readonly Slot[]
  readonly objects: readonly RawObject[]
  readonly policies: readonly TracedPolicy[]
  readonly failures: readonly {
    readonly reason: string
    readonly file?: string | undefined
    readonly isRemote?: boolean
  }[]
  readonly isWhole: boolean
  readonly isSample: boolean
}

/** `textOf` returns a file as it was when it was first read, and nothing for one that is absent or outside the repository. */
export type Traced = {
  readonly pieces: readonly Piece[]
  readonly textOf: (file: string) => string | undefined
  readonly isExcluded: (path: string) => boolean
}

const maxSlots = 5000

export async function tracePolicies(root: string, options: ReadOptions): Promise<Traced> {
  const repository = await (await openRepository(root, { ...options, namespace: unplaced })).read(root)
  const { layout, deliveries } = repository
  const texts = new Map<string, string | undefined>()
  const textOf = (file: string): string | undefined => {
    if (!texts.has(file))
      texts.set(file, layout.boundary.contains(file) && isFile(file) ? readFileSync(file, 'utf8') : undefined)
    return texts.get(file)
  }
  const settings = await readSettings(root)
  const valueFilesOf = findValueFiles(repository, settings, options.values ?? [], textOf)
  const pieces = deliveries.flatMap((delivery) => {
    const { entry, by, parts } = delivery
    const slots = slotsOf(delivery, layout)
    const units = parts.filter((part) => 'text' in part)
    const piece = (own: readonly Slot[], has: (file: string | undefined) => boolean): Piece => {
      const objects = units
        .flatMap(({ text, installed }) =>
          text.value.map((one) =>
            installed && !namespaceOf(one) && one.kind !== 'Namespace' ? inNamespace(one, installed.namespace) : one,
          ),
        )
        .filter(({ origin }) => has(origin.file))
      const failures = [
        ...parts.flatMap((part) =>
          'reason' in part ? { reason: part.reason, isRemote: 'hosts' in part || 'pull' in part } : [],
        ),
        ...units
          .flatMap(({ text }) => text.findings)
          .filter(({ code, origin }) => has(origin?.file) && /^(?:source\.un|manifest\.(?:broken|dupl))/.test(code))
          .map(({ message, origin }) => ({ reason: message, file: origin?.file })),
      ]
      const isWhole = failures.length === 0 && units.every(({ omitted = [] }) => omitted.length === 0)
      const isSample = units.some(({ undeployed, values }) => undeployed === 'all' && values !== undefined)
      const chart = !by && own[0]?.kind === 'chart' ? own[0].directory : undefined
      return {
        entry,
        ...(by && { by }),
        installed: parts[0]?.installed,
        values: chart === undefined ? undefined : { ...valueFilesOf(chart, objects), given: parts[0]?.given },
        slots: own,
        objects,
        policies: trace(objects, own, textOf, options.parse),
        failures,
        isWhole,
        isSample,
      }
    }
    if (by !== undefined || slots.some(({ kind }) => kind !== 'plain')) return piece(slots, () => true)
    // Nothing shows that the plain files of two directories are applied together.
    return slots.map((slot) => ({
      ...piece([slot], (file = '') => slot.files.includes(file)),
      entry: `${slot.directory}/`,
    }))
  })
  return { pieces, textOf, isExcluded: (path) => isAtOrBelow(settings.exclude, layout.boundary.nameOf(path)) }
}

export const isFile = (path: string): boolean => existsSync(path) && statSync(path).isFile()

function slotsOf({ by, paths }: Delivery, layout: RepositoryLayout): readonly Slot[] {
  const { boundary } = layout
  const overlay = by?.overlays?.findLast(({ fields }) => 'namespace' in fields)?.fields.namespace
  const namespace = by?.isFluxKustomization ? by.namespace : overlay === undefined ? undefined : String(overlay)
  const slots: Slot[] = []
  const walk = (file: string, specs: ReadonlyMap<string, RawRecord>, parents: readonly Slot[]): void => {
    if (slots.length > maxSlots || parents.some((one) => one.kustomization === file)) return
    const [spec = {}, parent] = [specs.get(file), parents.at(-1)]
    const entries = [spec.resources, spec.bases, spec.components]
      .flat()
      .flatMap((one) => (typeof one === 'string' ? pathFrom(file, one) : []))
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
  for (const path of [...paths, ...components]
    .map((name) => join(boundary.directory, name))
    .filter(boundary.contains)) {
    const [file, directory] = [layout.fileAt(path), join(path, 'templates')]
    if (file !== undefined) walk(file, layout.localContentsOf(file).kustomizations, [])
    else if (isFile(path)) plain.push(path)
    else if (isFile(join(path, 'Chart.yaml')))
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

/** A kustomization can add a prefix or a suffix to a name, and several directories can use the same name. */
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
    return { object: { ...object, origin: found.source.origin }, source: found.source, slot: found.slot }
  })
}
