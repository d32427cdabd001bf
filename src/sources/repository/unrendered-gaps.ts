/** Finds the units that were not rendered and can have policies. Those policies can change the result of any query. */

import { existsSync } from 'node:fs'
import type { Gap } from '#objects/model/gap'
import { mayHavePolicy } from '#policies/files/policy-manifest'
import { isFile } from '../optional-files'
import { pathIn } from '../path-spelling'
import { type Delivery, isSideline, type RepositoryLayout, type SkippedUnit, type TracedRepository } from './find-units'
import { readSmallFile } from './read-kustomizations'
import { findValueFiles, listBelow } from './render-chart'

/** Tests and examples are not deployed beside the other units. As in a review, a remote source only gets a warning. */
export async function gapsOfUnrendered({ deliveries, layout }: TracedRepository): Promise<readonly Gap[]> {
  const main = deliveries.filter(({ entry }) => !isSideline(entry))
  const gaps: Gap[] = []
  for (const delivery of main.length > 0 ? main : deliveries)
    for (const part of delivery.parts) {
      if ('text' in part || needsDownload(part) || !isInRepository(delivery, layout)) continue
      if (!isFailedSample(part, delivery, deliveries) && (await mayDeployPolicy(part, delivery, layout)))
        gaps.push(gapOf(part))
    }
  return gaps
}

export function needsDownload(unit: SkippedUnit): boolean {
  return 'hosts' in unit || 'pull' in unit
}

function isInRepository({ by, paths }: Delivery, { boundary }: RepositoryLayout): boolean {
  return by?.blocker === undefined && paths.some((name) => existsSync(pathIn(boundary.directory, name)))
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

/** A kind that a template computes, an object that deploys others, or the dependencies of a chart. */
const leadsElsewhere =
  /^kind:.*(?:\{\{|\$\{)|toolkit\.fluxcd\.io\/v|\bkind["']?:\s*["']?Application|^dependencies:(?! *\[\])/m

/** False only if every source of the unit can be read, and none has a policy or leads to further objects. */
async function mayDeployPolicy(
  { given = [] }: SkippedUnit,
  { by, paths }: Delivery,
  layout: RepositoryLayout,
): Promise<boolean> {
  const { boundary } = layout
  const components = by?.overlays?.flatMap((overlay) => overlay.components) ?? []
  const texts: (string | undefined)[] = [by?.release?.values ?? '', ...(by?.release?.baseValues ?? [])]
  for (const name of [...paths, ...components]) {
    const files = sourcesAt(pathIn(boundary.directory, name), layout)
    if (files === undefined || !files.every(boundary.contains)) return true
    for (const file of files) texts.push(await readSmallFile(file))
  }
  for (const file of [...given, ...findValueFiles(by?.release, boundary).found])
    texts.push(boundary.contains(file) ? await readSmallFile(file) : undefined)
  // An archive and UTF-16 have null bytes.
  return texts.some(
    (text) => text === undefined || text.includes('\0') || mayHavePolicy(text) || leadsElsewhere.test(text),
  )
}

/** Returns the files that define the objects of a kustomization, a chart or a manifest, or undefined if some are unknown. */
function sourcesAt(path: string, layout: RepositoryLayout): readonly string[] | undefined {
  if (isFile(path)) return layout.helmfiles.includes(path) ? undefined : [path]
  const kustomization = layout.fileAt(path)
  if (kustomization !== undefined) {
    const { kustomizations, removed } = layout.localContentsOf(kustomization)
    const sources = layout.sourcesOf(kustomization)
    // The count is lower if a kustomization cannot be parsed, or if a component is remote.
    const isKnown = kustomizations.size + sources.length === layout.includesOf(kustomization).length + 1
    return isKnown && removed.length === 0 ? sources : undefined
  }
  if (!isFile(pathIn(path, 'Chart.yaml')) || !layout.boundary.containsAll(path)) return undefined
  return listBelow(path)
    .filter((name) => !/^\.|\.(?:md|png|jpe?g|svg)$/i.test(name))
    .map((name) => pathIn(path, name))
    .filter(isFile)
}
