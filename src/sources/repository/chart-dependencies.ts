/** Renders a chart from a copy that has its local and pulled dependencies. */

import { existsSync } from 'node:fs'
import { cp, mkdir, readdir, realpath, writeFile } from 'node:fs/promises'
import { errorCodeOf, errorMessageOf } from '#base/failure'
import type { Origin } from '#base/finding'
import { isRecord } from '#base/json'
import { shellCommand } from '#base/shell-command'
import { escapeControlCharacters } from '#base/text'
import type { ParsedText } from '#objects/manifests/parse-text'
import { absolutePathOf, basename, dirname, isAbsolute, posix } from '#system/paths'
import { pathIn } from '../path-spelling'
import { unrelatedNames } from '../render-cache'
import { RenderFailure } from '../render-directory'
import { withScratchDirectory } from '../run-render-tool'
import type { Boundary } from './boundary'
import { chartMarker, type MissingInput } from './missing-inputs'
import { readDocuments } from './read-kustomizations'
import type { RemoteInputs } from './remote-inputs'
import type { ChartAddition } from './rendered-chart'
import { listAt, type RemoteChart } from './targets'

type Dependencies = { readonly additions: readonly ChartAddition[]; readonly missing: readonly MissingInput[] }
type Finder = { readonly boundary: Boundary; readonly remote: RemoteInputs }

/**
 * Finds the dependencies that are not in the chart's `charts` directory. One that is not available is replaced by a chart
 * that renders only a marker, so that Helm still evaluates its condition. `parents` ends a cycle of local charts.
 */
export async function findDependencies(
  chart: string,
  finder: Finder,
  parents: readonly string[] = [],
): Promise<Dependencies> {
  const additions: ChartAddition[] = []
  const missing: MissingInput[] = []
  const chain = [...parents, await realpath(chart)]
  for (const dependency of await unbuiltDependencies(chart)) {
    const { name, repository = '', version = '' } = dependency
    // Helm reads the name of a subchart from its Chart.yaml, so the directory name only has to be safe.
    const to = posix.join('charts', name.replaceAll(/[^\w-]/g, '-'))
    const local = localPathOf(repository, chart)
    const isUsable =
      local !== undefined &&
      finder.boundary.containsAll(local) &&
      existsSync(pathIn(local, 'Chart.yaml')) &&
      !chain.includes(await realpath(local))
    if (isUsable) {
      const nested = await findDependencies(local, finder, chain)
      additions.push({ from: local, to }, ...nested.additions.map((one) => ({ ...one, to: posix.join(to, one.to) })))
      missing.push(...nested.missing)
      continue
    }
    const found = local === undefined ? await finder.remote.chart(dependency) : { title: name, name }
    if ('file' in found) {
      additions.push({ from: found.file, to: posix.join('charts', basename(found.file)) })
      continue
    }
    missing.push(found)
    const [major = 0, minor = 0, patch = 0] = /\d+(?:\.\d+){0,2}/.exec(version)?.[0].split('.') ?? []
    const stub = {
      apiVersion: 'v2',
      name,
      version: /^\d+\.\d+\.\d+-\S+$/.test(version) ? version : `${major}.${minor}.${patch}`,
    }
    additions.push(
      { to: posix.join(to, 'Chart.yaml'), text: JSON.stringify(stub) },
      {
        to: posix.join(to, 'templates', 'marker.yaml'),
        text: JSON.stringify(chartMarker(name, '{{ .Release.Namespace }}').value),
      },
    )
  }
  return { additions, missing }
}

/** Returns the absolute path that a `file://` repository names. */
function localPathOf(repository: string, chart: string): string | undefined {
  if (!repository.startsWith('file://')) return undefined
  const path = repository.slice('file://'.length)
  return absolutePathOf(isAbsolute(path) ? path : pathIn(chart, path))
}

async function unbuiltDependencies(chart: string): Promise<readonly RemoteChart[]> {
  const built: unknown[] = []
  for (const entry of await readdir(pathIn(chart, 'charts')).catch(() => [])) {
    const [subchart] = await readDocuments(pathIn(chart, 'charts', entry, 'Chart.yaml'))
    built.push(subchart?.name ?? entry.replace(/(?:-v?\d+\.\d+\.\d+.*)?\.tgz$/, ''))
  }
  const [spec] = await readDocuments(pathIn(chart, 'Chart.yaml'))
  const [requirements] = await readDocuments(pathIn(chart, 'requirements.yaml'))
  const textOf = (value: unknown): string | undefined => (typeof value === 'string' ? value : undefined)
  return listAt(requirements ?? spec, 'dependencies')
    .filter(isRecord)
    .filter(({ name }) => !built.includes(name))
    .map(({ name, version, repository }) => ({
      name: String(name),
      version: textOf(version),
      repository: textOf(repository),
    }))
}

/**
 * Renders a temporary copy of a chart with these additions.
 * `file` is the Chart.yaml. The origins in the result are the original files.
 */
export function renderCopyOfChart(
  file: string,
  additions: readonly ChartAddition[],
  render: (file: string) => Promise<ParsedText>,
): Promise<ParsedText> {
  return withScratchDirectory(async (scratch) => {
    // The directory name is the default release name.
    const root = pathIn(scratch, basename(absolutePathOf(dirname(file))))
    const placed = additions.map((one) => ({ ...one, to: pathIn(root, one.to) }))
    const all = [{ from: dirname(file), to: root }, ...placed.filter((one) => 'from' in one)]
    // Links are followed, so that no later copy can write through one into the repository.
    const options = {
      recursive: true,
      dereference: true,
      // A schema can refer to any file or URL.
      filter: (path: string) => ![...unrelatedNames, 'values.schema.json'].includes(basename(path)),
    }
    try {
      for (const { from, to } of all) await cp(from, to, options)
      for (const { to, text } of placed.filter((one) => 'text' in one)) {
        await mkdir(dirname(to), { recursive: true })
        await writeFile(to, text)
      }
    } catch (error) {
      if (errorCodeOf(error) === undefined) throw error
      const message = escapeControlCharacters(`its files cannot be copied: ${errorMessageOf(error)}`)
      throw new RenderFailure(message, error, { summary: message, duplicate: undefined, kind: 'environment' })
    }
    const original = (origin: Origin | undefined): Origin => {
      const paths = all.flatMap(({ from, to }) =>
        origin?.file.startsWith(to) ? pathIn(from, origin.file.slice(to.length)) : [],
      )
      const found = paths.findLast((path) => existsSync(path))
      return found === undefined ? { file } : { ...origin, file: found }
    }
    // The copy is gone by the time that the user reads the message.
    const restore = (message: string): string =>
      message.replaceAll(shellCommand`${root}`, () => escapeControlCharacters(shellCommand`${dirname(file)}`))
    const text = await render(pathIn(root, 'Chart.yaml')).catch((error: unknown) => {
      if (!(error instanceof RenderFailure)) throw error
      const { summary, duplicate, kind } = error
      throw new RenderFailure(restore(error.message), error, { summary: restore(summary), duplicate, kind })
    })
    return {
      ...text,
      value: text.value.map((object) => ({ ...object, origin: original(object.origin) })),
      findings: text.findings.map((one) => ({ ...one, message: restore(one.message), origin: original(one.origin) })),
      gaps: (text.gaps ?? []).map((one) => ({ ...one, message: restore(one.message), origin: original(one.origin) })),
    }
  })
}
