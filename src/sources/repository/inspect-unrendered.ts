/** Decides for every command whether a unit that was not rendered can have policies. */

import { existsSync, readdirSync } from 'node:fs'
import { undefinedOnError } from '#base/failure'
import { mayHavePolicy } from '#policies/files/policy-manifest'
import { dirname } from '#system/paths'
import { isDirectory, isFile } from '../optional-files'
import { pathIn } from '../path-spelling'
import { isWithin } from './boundary'
import type { Delivery, RepositoryLayout, SkippedUnit } from './find-units'
import { readSmallFile } from './read-kustomizations'
import { findValueFiles, listBelow } from './render-chart'

/**
 * - `policies`: one of its sources has a policy or a subchart, or is too large to search.
 * - `unknown`: a source is missing, or leads to further objects.
 * - `none`: neither is so, or the unit is not in the repository.
 */
export type UnrenderedContent = 'policies' | 'unknown' | 'none'

/** A kind that a template computes, or an object that deploys others. */
const leadsElsewhere = /^kind:.*(?:\{\{|\$\{)|toolkit\.fluxcd\.io\/v|\bkind["']?:\s*["']?Application/m

export async function inspectUnrendered(
  unit: SkippedUnit,
  { by, paths }: Delivery,
  layout: RepositoryLayout,
): Promise<UnrenderedContent> {
  const { boundary } = layout
  const pathOf = (name: string): string => pathIn(boundary.directory, name)
  if (needsDownload(unit) || by?.blocker !== undefined || !paths.map(pathOf).some(existsSync)) return 'none'
  const components = by?.overlays?.flatMap((overlay) => overlay.components) ?? []
  const sources = await Promise.all([...paths, ...components].map((name) => sourcesAt(pathOf(name), layout)))
  if (sources.some(({ hasSubcharts }) => hasSubcharts)) return 'policies'
  const files = [
    ...sources.flatMap((one) => one.files),
    ...(unit.given ?? []),
    ...findValueFiles(by?.release, boundary).found,
  ]
  const present = files.filter((file) => boundary.contains(file) && isFile(file))
  const texts = [by?.release?.values ?? '', ...(by?.release?.baseValues ?? [])]
  for (const file of present) {
    const text = await readSmallFile(file)
    if (text === undefined) return 'policies'
    texts.push(text)
  }
  // An archive and UTF-16 have null bytes.
  if (texts.some((text) => mayHavePolicy(text.replaceAll('\0', '')))) return 'policies'
  const isRead = present.length === files.length && sources.every(({ isComplete }) => isComplete)
  return isRead && !texts.some((text) => text.includes('\0') || leadsElsewhere.test(text)) ? 'none' : 'unknown'
}

export function needsDownload(unit: SkippedUnit): boolean {
  return 'hosts' in unit || 'pull' in unit
}

/** The files that define the objects of a kustomization, a chart or a manifest. */
type UnitSources = { readonly files: readonly string[]; readonly isComplete: boolean; readonly hasSubcharts?: boolean }

async function sourcesAt(path: string, layout: RepositoryLayout): Promise<UnitSources> {
  if (isFile(path)) return { files: [path], isComplete: !layout.helmfiles.includes(path) }
  const kustomization = layout.fileAt(path)
  if (kustomization !== undefined) {
    const { kustomizations, removed } = layout.localContentsOf(kustomization)
    const sources = layout.sourcesOf(kustomization)
    const included = layout.includesOf(kustomization)
    const directories = [kustomization, ...included.filter((file) => layout.kustomizations.includes(file))].map(
      (file) => dirname(file),
    )
    return {
      files: [...new Set([...sources, ...directories.flatMap((directory) => manifestsBeside(directory, layout))])],
      // The count is lower if a kustomization cannot be parsed, or if a component is remote.
      isComplete: kustomizations.size + sources.length === included.length + 1 && removed.length === 0,
      hasSubcharts: [...kustomizations.values()].some(({ helmCharts }) => helmCharts !== undefined),
    }
  }
  const chart = pathIn(path, 'Chart.yaml')
  if (!isFile(chart) || !layout.boundary.contains(chart)) return { files: [], isComplete: false }
  // A link out of the repository must not be searched.
  const folder = [path, pathIn(path, 'templates')].find(layout.boundary.containsAll)
  const names =
    folder === undefined ? [] : listBelow(folder).filter((name) => !/^\.|\.(?:md|png|jpe?g|svg)$/i.test(name))
  return {
    files: names.map((name) => pathIn(folder ?? path, name)).filter(isFile),
    isComplete: folder === path,
    hasSubcharts:
      isDirectory(pathIn(path, 'charts')) || /^dependencies:(?! *\[\])/m.test((await readSmallFile(chart)) ?? ''),
  }
}

/** The fault of a kustomization can be in its list of files, so the unlisted files in and below its directory count too. */
export function manifestsBeside(
  directory: string,
  { plainFiles, looseFiles, isExcluded }: RepositoryLayout,
): readonly string[] {
  const names = undefinedOnError(() => readdirSync(directory)) ?? []
  return [
    ...names
      .map((name) => pathIn(directory, name))
      .filter((file) => /\.(?:ya?ml|json)$/i.test(file) && !isExcluded(file)),
    ...[...plainFiles, ...looseFiles].filter((file) => isWithin(directory, file)),
  ]
}
