/** Applies the Kustomize fields of a Flux or Argo CD object with kubectl kustomize. */

import type { RawObject } from '#objects/manifests/text/raw-object'
import { pathIn } from '../path-spelling'
import type { RenderRoot, RepositoryLayout, SkippedUnit, Unit, UnitOrSkipped } from './find-units'
import { readDocuments } from './read-kustomizations'
import type { Renderer } from './render-chart'
import { renderCopy, renderEdited } from './render-kustomization'
import { type GitOpsTarget, type Overlay, valueAtPath } from './targets'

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

/**
 * Returns the kustomization of a target as its controller edits it, or undefined if no edit matters or it does not build so.
 * The controller adds its components to that kustomization, whose patches and namespace then apply to their objects too.
 * Flux also sets its namespace there, and Kustomize resolves a generated name only within one namespace.
 */
export async function renderEditedByTarget(
  target: GitOpsTarget,
  found: readonly UnitOrSkipped[],
  renderer: Renderer,
): Promise<UnitOrSkipped | undefined> {
  const { layout } = renderer
  const { path, overlays: [overlay, ...later] = [] } = target
  const root = path === undefined ? undefined : rootAt(layout, path)
  if (root === undefined) return undefined
  const { components = [], missing } = overlay === undefined ? {} : findComponents(overlay, layout)
  const added = components.flatMap((one) => rootAt(layout, one) ?? [])
  const needsNamespace =
    target.isFluxKustomization &&
    hasGenerators([root, ...added], layout) &&
    (added.length > 0 || !hasOneNamespace(found))
  const namespace = needsNamespace ? target.namespace : undefined
  if (missing !== undefined || (added.length === 0 && namespace === undefined)) return undefined
  const unit = await renderEdited(root, { components: added, namespace }, renderer)
  if ('reason' in unit) return undefined
  const isComplete = overlay === undefined || overlay.patches.length + Object.keys(overlay.fields).length === 0
  const overlays = isComplete ? later : [{ ...overlay, components: [] }, ...later]
  return renderOverlays(unit, { ...target, overlays }, layout)
}

function hasGenerators(roots: readonly RenderRoot[], layout: RepositoryLayout): boolean {
  return roots
    .flatMap(({ file }) => [...layout.localContentsOf(file).kustomizations.values()])
    .some((spec) => 'configMapGenerator' in spec || 'secretGenerator' in spec)
}

function hasOneNamespace(parts: readonly UnitOrSkipped[]): boolean {
  const objects = parts.flatMap((part) => ('text' in part ? part.text.value : []))
  const namespaced = objects.filter(({ kind }) => !/^Namespace$|Cluster|Admin/.test(kind))
  return new Set(namespaced.map(({ value }) => valueAtPath(value, 'metadata', 'namespace'))).size === 1
}

function rootAt(layout: RepositoryLayout, path: string): RenderRoot | undefined {
  return layout.kustomizationAt(pathIn(layout.boundary.directory, path))
}

/** Returns the components that apply, and the first of them that is not fully in the repository. */
function findComponents(
  overlay: Overlay,
  layout: RepositoryLayout,
): { readonly components: readonly string[]; readonly missing: string | undefined } {
  const components = overlay.components.filter((path) => !overlay.ignoresMissingComponents || rootAt(layout, path))
  const missing = components.find((path) => rootAt(layout, path) === undefined || rootAt(layout, path)?.isIncomplete)
  return { components, missing }
}

async function renderOverlay(
  unit: Unit,
  overlay: Overlay,
  { owner: name, path: own }: GitOpsTarget,
  layout: RepositoryLayout,
): Promise<Unit | SkippedUnit> {
  const { directory } = layout.boundary
  const { patches, fields } = overlay
  const { components, missing } = findComponents(overlay, layout)
  if (missing !== undefined) return { name, reason: `its component ${missing} is not fully in the repository` }
  // The controller overwrites these fields of the kustomization, and a second kustomization would add to them.
  const [spec = {}] = await readDocuments((own === undefined ? undefined : rootAt(layout, own))?.file ?? '')
  const replaced = ['namePrefix', 'nameSuffix'].find((key) => key in fields && key in spec)
  if (replaced !== undefined) return { name, reason: `it replaces the ${replaced} of its kustomization` }
  const keyOf = ({ kind, value }: RawObject): string => `${kind} ${valueAtPath(value, 'metadata', 'name')}`
  const renamed = ({ kind, value }: RawObject): string =>
    `${kind} ${fields.namePrefix ?? ''}${valueAtPath(value, 'metadata', 'name')}${fields.nameSuffix ?? ''}`
  const origins = new Map(
    unit.text.value.flatMap((object) => [keyOf, renamed].map((key) => [key(object), object.origin] as const)),
  )
  // The kustomization exists only in the copy.
  const file = pathIn(directory, 'overlay')
  const specs = new Map([
    [file, { ...fields, patches, components }],
    ...components.flatMap((path) => [...layout.localContentsOf(rootAt(layout, path)?.file ?? '').kustomizations]),
  ])
  const result = await renderCopy(file, specs, layout, (one) => (one === file ? unit.text.value : []))
  if ('reason' in result) {
    // A patch can be meant for a part that was left out.
    const isBroken = (result.isBroken || result.fault !== undefined) && !unit.omitted?.length
    return {
      name,
      reason: `its patches or components cannot be applied: ${result.reason}`,
      ...(isBroken && { isBroken }),
    }
  }
  const added = { file: pathIn(directory, components[0] ?? unit.name) }
  const value = result.value.map((object) => ({ ...object, origin: origins.get(keyOf(object)) ?? added }))
  return { ...unit, text: { ...unit.text, value } }
}
