/** Applies the Kustomize fields of a Flux or Argo CD object with kubectl kustomize. */
import { mkdtemp, realpath, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { Failure } from '#base/failure'
import type { RawObject } from '#manifests/text/raw-object'
import { digestFiles } from '../render-cache'
import { EmptyRenderFailure, RenderFailure, renderDirectory } from '../render-directory'
import type { RenderRoot, RepositoryLayout, SkippedUnit, Unit } from './find-units'
import { readDocuments } from './read-kustomizations'
import { type GitOpsTarget, type Overlay, valueAtPath } from './targets'

export async function withScratchDirectory<T>(use: (directory: string) => Promise<T>): Promise<T> {
  const directory = await realpath(await mkdtemp(join(tmpdir(), 'portolan-render-')))
  try {
    return await use(directory)
  } finally {
    await rm(directory, { recursive: true, force: true })
  }
}

/** Applies the overlays of a target in order. */
export async function renderOverlays(
  unit: Unit,
  target: GitOpsTarget,
  layout: RepositoryLayout,
): Promise<Unit | SkippedUnit> {
  let result: Unit | SkippedUnit = unit
  for (const overlay of target.overlays ?? [])
    if ('text' in result) result = await renderOverlay(result, overlay, target, layout)
  return result
}

async function renderOverlay(
  unit: Unit,
  overlay: Overlay,
  { owner: name, path: own }: GitOpsTarget,
  layout: RepositoryLayout,
): Promise<Unit | SkippedUnit> {
  const { directory } = layout.boundary
  const { patches, fields } = overlay
  const rootAt = (path: string): RenderRoot | undefined => layout.kustomizationAt(join(directory, path))
  const components = overlay.components.filter((path) => !overlay.ignoresMissingComponents || rootAt(path))
  const missing = components.find((path) => rootAt(path) === undefined || rootAt(path)?.blocker !== undefined)
  if (missing !== undefined) return { name, reason: `its component ${missing} is not fully in the repository` }
  // The controller overwrites these fields of the kustomization, and a second kustomization would add to them.
  const [spec = {}] = await readDocuments((own === undefined ? undefined : rootAt(own))?.file ?? '')
  const replaced = ['namePrefix', 'nameSuffix'].find((key) => key in fields && key in spec)
  if (replaced !== undefined) return { name, reason: `it replaces the ${replaced} of its kustomization` }
  const componentFiles = components
    .flatMap((path) => rootAt(path)?.file ?? [])
    .flatMap((file) => [file, ...layout.includesOf(file), ...layout.dataFilesOf(file)])
    .filter(layout.boundary.containsAll)
  const keyOf = ({ kind, value }: RawObject): string => `${kind} ${valueAtPath(value, 'metadata', 'name')}`
  const renamed = ({ kind, value }: RawObject): string =>
    `${kind} ${fields.namePrefix ?? ''}${valueAtPath(value, 'metadata', 'name')}${fields.nameSuffix ?? ''}`
  const origins = new Map(
    unit.text.value.flatMap((object) => [keyOf, renamed].map((key) => [key(object), object.origin] as const)),
  )
  const root = await realpath(directory)
  return withScratchDirectory(async (scratch) => {
    const file = join(scratch, 'kustomization.yaml')
    // Kustomize rejects absolute paths.
    const paths = components.map((path) => relative(scratch, join(root, path)))
    await writeFile(file, JSON.stringify({ ...fields, resources: ['objects.yaml'], patches, components: paths }))
    await writeFile(
      join(scratch, 'objects.yaml'),
      unit.text.value.map(({ value }) => JSON.stringify(value)).join('\n---\n'),
    )
    // The cache key leaves out the location of the checkout, so that the base of a change shares the result.
    await writeFile(join(scratch, 'key'), JSON.stringify([overlay, digestFiles(directory, componentFiles)]))
    const inputs = ['key', 'objects.yaml'].map((one) => join(scratch, one))
    try {
      const added = { file: join(directory, components[0] ?? unit.name) }
      const { value: objects } = await renderDirectory(file, { isOffline: true, inputs })
      const value = objects.map((object) => ({ ...object, origin: origins.get(keyOf(object)) ?? added }))
      return { ...unit, text: { ...unit.text, value } }
    } catch (error) {
      if (error instanceof EmptyRenderFailure) return { ...unit, text: { ...unit.text, value: [] } }
      if (!(error instanceof Failure)) throw error
      const reason = error instanceof RenderFailure ? error.summary : error.message
      // A patch can be meant for a part that was left out.
      const isBroken = error instanceof RenderFailure && error.kind === 'files' && !unit.omitted?.length
      return {
        name,
        reason: `its patches or components cannot be applied: ${reason.replaceAll(scratch, unit.name)}`,
        ...(isBroken && { isBroken }),
      }
    }
  })
}
