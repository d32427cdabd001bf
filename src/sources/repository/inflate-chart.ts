/** Renders an entry of a kustomization's `helmCharts`. Mirrors HelmChartInflationGenerator of Kustomize 5. */

import { existsSync } from 'node:fs'
import { dirname } from '#system/paths'
import { pathIn } from '../path-spelling'
import type { Unit } from './find-units'
import type { MissingInput } from './missing-inputs'
import { localChartPaths, type RemovedEntry, readSmallFile } from './read-kustomizations'
import { type Renderer, renderChart } from './render-chart'
import { listAt, textAt } from './targets'

type ChartEntry = Extract<RemovedEntry, { readonly chart: unknown }>

const knownFields =
  'name version repo releaseName namespace valuesFile additionalValuesFiles valuesInline valuesMerge includeCRDs skipHooks skipTests apiVersions kubeVersion debug devel'.split(
    ' ',
  )

export async function inflateChart(entry: ChartEntry, renderer: Renderer): Promise<Unit | MissingInput> {
  const { chart, file } = entry
  const { boundary } = renderer.layout
  const [name, version] = [String(chart.name), textAt(chart, 'version')]
  const input = { title: `Helm chart ${name}`, name }
  const unknown = Object.keys(chart).find((key) => !knownFields.includes(key))
  const field = unknown ?? ((chart.valuesMerge ?? 'override') === 'override' ? undefined : 'valuesMerge')
  if (field !== undefined) return { ...input, failure: `Portolan does not apply its field ${field}` }
  const local = localChartPaths(entry).find((path) => boundary.contains(path) && existsSync(path))
  const found = local
    ? { file: local }
    : await renderer.remote.chart({ name, version, repository: textAt(chart, 'repo') })
  if (!('file' in found)) return { ...found, ...input }
  const [main, ...additional] = [
    textAt(chart, 'valuesFile'),
    ...listAt(chart, 'additionalValuesFiles').map(String),
  ].map((path) => path && boundary.nameOf(pathIn(dirname(file), path)))
  // The inline values override the main file, and the additional files override both.
  const texts = await Promise.all(additional.map((path = '') => readValues(pathIn(boundary.directory, path), renderer)))
  if (texts.includes(undefined)) return { ...input, failure: 'an additional value file is not in the repository' }
  const part = await renderChart(found.file, renderer, {
    owner: `${input.title} in ${boundary.nameOf(dirname(file))}`,
    namespace: textAt(chart, 'namespace'),
    ...(local === undefined && { chart: { name, version, repository: undefined, origin: { file } } }),
    release: {
      name: textAt(chart, 'releaseName') ?? 'release-name',
      valueFiles: main ? [main] : [],
      baseValues: [JSON.stringify(chart.valuesInline ?? {}), ...texts.map(String)],
      values: '',
      parameters: [],
      apiVersions: listAt(chart, 'apiVersions').map(String),
      kubeVersion: textAt(chart, 'kubeVersion'),
    },
  })
  if (!('text' in part)) return { ...input, failure: part.reason }
  const lastFile = additional.at(-1) ?? (chart.valuesInline === undefined ? main : undefined)
  const valuesPlace = lastFile
    ? { file: pathIn(boundary.directory, lastFile), field: null }
    : { file, field: `valuesInline of the chart ${name}` }
  return { ...part, charts: (part.charts ?? []).map((one) => ({ ...one, valuesPlace })) }
}

async function readValues(path: string, { layout }: Renderer): Promise<string | undefined> {
  return layout.boundary.contains(path) ? readSmallFile(path) : undefined
}

export function valueFilesOf({ chart, file }: ChartEntry): readonly string[] {
  const entries = [textAt(chart, 'valuesFile') ?? [], listAt(chart, 'additionalValuesFiles')].flat()
  return entries.map((entry) => pathIn(dirname(file), String(entry)))
}
