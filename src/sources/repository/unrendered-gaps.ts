/** Finds the units that were not rendered and can have policies. Those policies can change the result of any query. */

import type { Gap } from '#objects/model/gap'
import { pathIn } from '../path-spelling'
import { type Delivery, isSideline, type RepositoryLayout, type SkippedUnit, type TracedRepository } from './find-units'
import { inspectUnrendered } from './inspect-unrendered'

/** Tests and examples are not deployed beside the other units. As in a review, a remote source only gets a warning. */
export async function gapsOfUnrendered({ deliveries, layout }: TracedRepository): Promise<readonly Gap[]> {
  const main = deliveries.filter(({ entry }) => !isSideline(entry))
  const gaps: Gap[] = []
  for (const delivery of main.length > 0 ? main : deliveries)
    for (const part of delivery.parts) {
      if ('text' in part) continue
      if (isFailedSample(part, delivery, deliveries) || isUnusedOverlay(delivery, deliveries, layout)) continue
      if ((await inspectUnrendered(part, delivery, layout)) !== 'none') gaps.push(gapOf(part))
    }
  return gaps
}

function gapOf({ name, reason }: SkippedUnit): Gap {
  return {
    reason: 'unsupported',
    isTemplate: true,
    kind: 'NetworkPolicy',
    message: `${name === '.' ? 'the directory' : name} can have policies, and is not rendered`,
    hint: `make it render, or list it under exclude in .portolan.yaml (${reason})`,
  }
}

/** True for a chart that fails with the values of one of its own tests, and renders with others. */
function isFailedSample({ given }: SkippedUnit, { by, paths }: Delivery, all: readonly Delivery[]): boolean {
  if (by !== undefined || given !== undefined) return false
  return all.some((other) => other.paths[0] === paths[0] && other.parts.some((part) => 'text' in part))
}

/** True for a kustomization that no Flux or Argo CD object names, while one of them deploys another overlay of its base. */
function isUnusedOverlay(delivery: Delivery, all: readonly Delivery[], layout: RepositoryLayout): boolean {
  const basesOf = ({ paths }: Delivery): readonly string[] =>
    paths.flatMap((name) => layout.fileAt(pathIn(layout.boundary.directory, name)) ?? []).flatMap(layout.basesOf)
  const deployed = new Set(all.filter(({ by }) => by !== undefined).flatMap(basesOf))
  return delivery.by === undefined && basesOf(delivery).some((base) => deployed.has(base))
}
