/** A unit is settled if the cluster has what it would render. The reader then returns an empty unit in its place. */

import type { RawObject } from '#objects/manifests/text/raw-object'
import { basename, dirname } from '#system/paths'
import { isFile } from '../optional-files'
import { pathIn } from '../path-spelling'
import type { RenderRoot, Unit } from './find-units'
import { readSmallFile } from './read-kustomizations'
import { readManifest } from './read-manifest'
import { listBelow, type Renderer } from './render-chart'
import type { GitOpsTarget } from './targets'

export type SettledUnits = {
  /** Takes the directory of a kustomization or a chart, relative to the repository. */
  readonly hasPath: (path: string) => boolean
  readonly hasTarget: (target: GitOpsTarget) => boolean
}

export function settledUnit(name: string, outline: readonly RawObject[] = []): Unit {
  return { name, text: { value: [], findings: [] }, outline }
}

/** Returns undefined if the root defines a Kustomization or an Application, because only its render shows where those lead. */
export async function settleRoot({ file }: RenderRoot, renderer: Renderer): Promise<Unit | undefined> {
  const { boundary, sourcesOf } = renderer.layout
  const name = boundary.nameOf(dirname(file))
  if (basename(file) === 'Chart.yaml')
    return (await hasDeployerTemplate(dirname(file), renderer)) ? undefined : settledUnit(name)
  const outline: RawObject[] = []
  for (const path of sourcesOf(file).filter((source) => boundary.contains(source) && isFile(source))) {
    const source = renderer.sources.get(path) ?? readManifest(path, renderer)
    renderer.sources.set(path, source)
    outline.push(...(await source).value)
  }
  return outline.some(({ kind }) => /^(?:Kustomization|Application(?:Set)?)$/.test(kind))
    ? undefined
    : settledUnit(name, outline)
}

async function hasDeployerTemplate(chart: string, { layout }: Renderer): Promise<boolean> {
  const directory = pathIn(chart, 'templates')
  const names = layout.boundary.containsAll(directory) ? listBelow(directory) : []
  const texts = await Promise.all(names.map((name) => readSmallFile(pathIn(directory, name))))
  return texts.some((text = '') => /\bkind["']?: *["']?(?:Kustomization|Application|HelmRelease)/.test(text))
}
