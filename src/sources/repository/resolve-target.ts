/** Renders what one Flux or Argo CD object deploys, or returns the reason why that is not possible. */

import { kindTable } from '#objects/manifests/kind-table'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { combineUnits } from './combine-units'
import type { UnitOrSkipped } from './find-units'
import type { RepositoryParts } from './repository-parts'
import { type GitOpsTarget, gitOpsTargetsOf } from './targets'

/** `found` are the parts at its path. */
export async function resolveTarget(
  parts: RepositoryParts,
  target: GitOpsTarget,
  found: readonly UnitOrSkipped[],
): Promise<readonly UnitOrSkipped[]> {
  const { owner: name, path, blocker, overlays = [] } = target
  const settled = await parts.settle(target)
  if (settled !== undefined) return [settled]
  if (blocker !== undefined) return [{ name, reason: blocker, ...(path === undefined && { releases: 1 }) }]
  if (path !== undefined && !parts.isDirectory(path)) return [{ name, reason: `${path} is not in the repository` }]
  const release = await parts.renderRelease(target)
  if (release !== undefined) return ['reason' in release ? release : await parts.renderOverlays(release, target)]
  if (path === undefined) return [{ name, reason: 'its chart is not in the repository', releases: 1 }]
  // Another target can have settled the same path.
  const rendered = found.filter((part) => !('outline' in part))
  const base = rendered.length === 0 && (path !== '.' || found.length > 0) ? await parts.renderBase(path) : undefined
  const own = base === undefined ? await withNestedRendered(parts, found) : [base]
  const extended = await parts.renderEdited(target, own)
  if (extended !== undefined) return [extended]
  if (overlays.length === 0) return own
  const units = own.filter((part) => 'text' in part)
  const [whole, ...apart] = combineUnits(units, units.length === 1 ? (units[0]?.name ?? path) : path)
  const matters = (object: RawObject): boolean =>
    kindTable.has(object.kind) || gitOpsTargetsOf(object).some((one) => one.path !== undefined || parts.hasRemoteCharts)
  // Many repositories patch every release, including those whose charts are not available.
  if (
    whole === undefined ||
    (overlays.every(({ components }) => components.length === 0) && !whole.text.value.some(matters))
  )
    return own
  return [await parts.renderOverlays(whole, target), ...apart, ...own.filter((part) => 'reason' in part)]
}

function withNestedRendered(
  parts: RepositoryParts,
  found: readonly UnitOrSkipped[],
): Promise<readonly UnitOrSkipped[]> {
  return Promise.all(found.map((part) => ('outline' in part ? (parts.renderBase(part.name) ?? part) : part)))
}
