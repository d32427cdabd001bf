/** Renders a chart of the repository or a chart archive, with the values of a release. */

import { readFile, writeFile } from 'node:fs/promises'
import { errorMessageOf, Failure, undefinedOnError } from '#base/failure'
import { joinWithLimit } from '#base/text'
import type { ParsedText } from '#objects/manifests/parse-text'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { absolutePathOf, basename, dirname, listRecursively } from '#system/paths'
import { isFile } from '../optional-files'
import { pathIn } from '../path-spelling'
import { digestOf, digestSources } from '../render-cache'
import { EmptyRenderFailure, type HelmReleaseOptions, RenderFailure, renderDirectory } from '../render-directory'
import { withScratchDirectory } from '../run-render-tool'
import { withCredentials } from './absent-credentials'
import { withEmptySections } from './absent-section'
import type { Boundary } from './boundary'
import { findDependencies, renderCopyOfChart } from './chart-dependencies'
import type { RepositoryLayout, SkippedUnit, Unit } from './find-units'
import { matchesGlob } from './glob'
import { chartMarker, skipForMissing } from './missing-inputs'
import { networkValues } from './network-values'
import type { Manifest, ManifestReader } from './read-manifest'
import type { RemoteInputs } from './remote-inputs'
import type { ChartAddition, RenderedChart } from './rendered-chart'
import { isInTemplateDirectory } from './should-build'
import { type GitOpsTarget, type RemoteChart, valueAtPath } from './targets'

export type Renderer = ManifestReader & {
  readonly layout: RepositoryLayout
  readonly remote: RemoteInputs
  readonly apiVersions: readonly string[]
  /** The manifests that were read, by path. Overlays share the files of their bases. */
  readonly sources: Map<string, Promise<Manifest>>
  /** The number of remote bases that lead to this repository. */
  readonly depth: number
  /** The release name of a chart in the root directory. */
  readonly rootName?: string | undefined
}

export type Release = Pick<GitOpsTarget, 'owner' | 'namespace' | 'release' | 'chart' | 'assumptions'>

export async function renderRemoteChart(
  chart: RemoteChart,
  renderer: Renderer,
  target: Release,
): Promise<Unit | SkippedUnit> {
  const found = await renderer.remote.chart(chart)
  if ('file' in found) return renderChart(found.file, renderer, target)
  const { found: files } = findValueFiles(target.release, renderer.layout.boundary)
  const values = { origin: target.chart?.origin, entries: networkValues(target.release, files) }
  const skipped = { ...skipForMissing(target.owner, 'it needs chart', [found]), values }
  return found.failure === undefined ? { ...skipped, reason: 'its chart is not in the repository' } : skipped
}

/**
 * Renders a chart, or returns the reason why it is skipped.
 * `file` is a Chart.yaml or an archive. Without `target`, the chart has its default values.
 */
export async function renderChart(file: string, renderer: Renderer, target?: Release): Promise<Unit | SkippedUnit> {
  const { boundary } = renderer.layout
  const isArchive = file.endsWith('.tgz')
  const chart = isArchive ? file : dirname(file)
  const name = target?.owner ?? boundary.nameOf(chart)
  const outerLink = isArchive ? undefined : boundary.outerLinkIn(chart)
  if (outerLink !== undefined)
    return {
      name,
      reason: boundary.describe(outerLink),
      releases: 1,
      digest: digestSources(chart, [chart], boundary.contains),
    }
  const { found: valueFiles, absent } = findValueFiles(target?.release, boundary)
  const { additions, missing } = isArchive
    ? { additions: [], missing: [] }
    : await findDependencies(chart, { boundary, remote: renderer.remote })
  const copied = additions.flatMap((one) => ('from' in one ? one.from : []))
  const unreadValues = (): NonNullable<SkippedUnit['values']> => {
    const files = [...(isArchive ? [] : [pathIn(chart, 'values.yaml')]), ...valueFiles].filter(isFile)
    const file = files.at(-1)
    return {
      origin: file === undefined ? target?.chart?.origin : { file },
      entries: networkValues(target?.release, files),
    }
  }
  const skip = (skipped: SkippedUnit): SkippedUnit => ({
    ...skipped,
    values: unreadValues(),
    digest: digestOf(target?.release, ...[chart, ...copied, ...valueFiles].map((path) => digestSources(path, [path]))),
  })
  if (absent !== undefined)
    return skip({ name, reason: `its value file ${absent} is not in the repository`, releases: 1 })
  const given = target?.release ?? { name: defaultReleaseName(chart, renderer), values: '', parameters: [] }
  const apiVersions = [...(target?.release?.apiVersions ?? []), ...renderer.apiVersions]
  const namespace = target?.namespace ?? renderer.options.namespace
  let sections: readonly string[] = []
  const assumptions = [...(target?.assumptions ?? [])]
  // A chart can require values that only its users have.
  const hasAllValues = target !== undefined && assumptions.length === 0
  // The last attempt is the one that succeeds.
  let options: HelmReleaseOptions = { ...given, valueFiles, apiVersions }
  const render = async (root: string): Promise<ParsedText> => {
    const renderWith = (placeholders: readonly string[]) =>
      withEmptySections((empty) => {
        options = { ...options, baseValues: [...empty, ...placeholders, ...(target?.release?.baseValues ?? [])] }
        return renderWithValues(root, namespace, options)
      })
    const rendered =
      hasAllValues || isArchive
        ? { ...(await renderWith([])), credentials: [] }
        : await withCredentials(file, renderWith)
    if (rendered.credentials.length > 0)
      assumptions.push(`${name} is rendered with a placeholder for ${joinWithLimit(rendered.credentials, 3)}`)
    sections = rendered.sections
    return rendered.result
  }
  const replaced = target?.release?.replacesDefaults && valueFiles.length > 0 ? [{ to: 'values.yaml', text: '' }] : []
  const changes = [...additions, ...replaced]
  const bare = { name, releases: [name], assumptions }
  try {
    const text = await (isArchive ? render(file) : renderCopyOfChart(file, changes, render))
    const rendered = renderedChart({ file, additions: changes, namespace, options }, text.value)
    const unit = { ...bare, charts: [{ ...rendered, release: { name: given.name, namespace: target?.namespace } }] }
    const markers = text.value.filter(({ kind }) => kind === chartMarker('', '').kind)
    const enabled = missing.filter((one) =>
      markers.some(({ value }) => valueAtPath(value, 'metadata', 'name') === one.name),
    )
    const origin = target?.chart?.origin
    const value = origin === undefined ? text.value : text.value.map((object) => ({ ...object, origin }))
    const findings = origin === undefined ? text.findings : text.findings.map((one) => ({ ...one, origin }))
    const gaps = (text.gaps ?? []).map((one) => (origin === undefined ? one : { ...one, origin }))
    const own = withoutNotes({ ...text, value, findings, gaps })
    const reason = `its values lack ${joinWithLimit(sections, 3)}, so helm fails; the chart is checked as if that were empty`
    const lacking =
      sections.length === 0 ? [] : [{ name, reason, digest: digestOf(sections), isBroken: missing.length === 0 }]
    if (enabled.length === 0) return { ...unit, text: own, omitted: lacking }
    if (markers.length === value.length) return skip(skipForMissing(name, 'it depends on', enabled))
    // A change to the chart's own templates is checked, so only the dependencies and the values count.
    const values = [pathIn(chart, 'values.yaml'), ...valueFiles].map((path) => digestSources(path, [path]))
    const digest = digestOf(target?.release, enabled, values)
    const omitted = [{ ...skipForMissing(`part of ${name}`, 'it depends on', enabled), digest, values: unreadValues() }]
    return { ...unit, text: own, omitted: [...omitted, ...lacking] }
  } catch (error) {
    if (error instanceof EmptyRenderFailure) return { ...bare, text: { value: [], findings: [] } }
    if (!(error instanceof Failure)) throw error
    const reason = error instanceof RenderFailure ? error.summary : error.message
    const kind = error instanceof RenderFailure && !isInTemplateDirectory(name) ? error.kind : undefined
    const isBroken =
      kind === 'syntax' || (missing.length === 0 && (kind === 'files' || (kind === 'values' && hasAllValues)))
    if (missing.length === 0 || isBroken) return skip({ name, reason, releases: 1, ...(isBroken && { isBroken }) })
    const skipped = skipForMissing(name, 'it depends on', missing)
    return skip({ ...skipped, reason: `${skipped.reason}; without that, ${reason}`, releases: 1 })
  }
}

type HelmRun = {
  readonly file: string
  readonly additions: readonly ChartAddition[]
  readonly namespace: string | undefined
  readonly options: HelmReleaseOptions
}

function renderedChart(
  { file, additions, namespace, options }: HelmRun,
  objects: readonly RawObject[],
): Omit<RenderedChart, 'release'> {
  const isArchive = file.endsWith('.tgz')
  const inline = [...(options.baseValues ?? []), options.values]
  return {
    path: isArchive ? file : dirname(file),
    additions,
    objects,
    readValues: async () => [...(await Promise.all(options.valueFiles.map(readValues))).map(String), ...inline],
    async renderWith(values) {
      const render = (root: string): Promise<ParsedText> =>
        renderWithValues(root, namespace, { ...options, baseValues: inline, values })
      try {
        return (await (isArchive ? render(file) : renderCopyOfChart(file, additions, render))).value
      } catch (error) {
        if (error instanceof EmptyRenderFailure) return []
        if (error instanceof Failure) return undefined
        throw error
      }
    },
  }
}

/**
 * Returns the name of the chart's directory, or `rootName` for a chart at the root.
 * The two checkouts of a change are in directories with different names, and must get the same release name.
 */
export function defaultReleaseName(chart: string, { layout, rootName }: Renderer): string {
  return (layout.boundary.nameOf(chart) === '.' ? rootName : undefined) ?? basename(absolutePathOf(chart))
}

export function withoutNotes(text: ParsedText): ParsedText {
  const findings = text.findings.filter(
    ({ code, severity }) => severity !== 'info' || code === 'manifest.duplicate-key',
  )
  return { ...text, findings }
}

/** Expands glob patterns. `absent` is the first required file that is not in the repository. */
export function findValueFiles(
  release: GitOpsTarget['release'],
  boundary: Boundary,
): { readonly found: readonly string[]; readonly absent: string | undefined } {
  const matches = (release?.valueFiles ?? []).map((pattern) => {
    const [, parent = '', glob] = /^((?:[^*?[/]*\/)*)(.*[*?[].*)$/.exec(pattern) ?? []
    const start = pathIn(boundary.directory, parent)
    const paths =
      glob === undefined
        ? [pathIn(boundary.directory, pattern)]
        : (boundary.containsAll(start) ? listBelow(start) : [])
            .filter((path) => matchesGlob(glob, path.replaceAll('\\', '/')))
            .map((path) => pathIn(start, path))
    const isUnsafe = !paths.every(boundary.contains)
    const files = isUnsafe ? [] : paths.filter(isFile)
    return { pattern, files, isAbsent: isUnsafe || (files.length === 0 && release?.ignoresMissingFiles !== true) }
  })
  return { found: matches.flatMap(({ files }) => files), absent: matches.find(({ isAbsent }) => isAbsent)?.pattern }
}

export function listBelow(directory: string): readonly string[] {
  return undefinedOnError(() => listRecursively(directory).sort()) ?? []
}

/**
 * Runs Helm with the values of a release.
 * Helm gets copies of the value files, because it reads commas and URLs in their names.
 */
async function renderWithValues(
  file: string,
  namespace: string | undefined,
  release: HelmReleaseOptions,
): Promise<ParsedText> {
  const options = { namespace, release, inputs: [file.endsWith('.tgz') ? file : dirname(file)] }
  const texts = [...(await Promise.all(release.valueFiles.map(readValues))), ...(release.baseValues ?? [])]
  if (texts.length === 0) return renderDirectory(file, options)
  return withScratchDirectory(async (scratch) => {
    const pathOf = (index: number): string => pathIn(scratch, `values-${index}.yaml`)
    for (const [index, text] of texts.entries()) await writeFile(pathOf(index), text)
    const valueFiles = texts.map((_text, index) => pathOf(index))
    return renderDirectory(file, { ...options, release: { ...release, valueFiles } }).catch((error: unknown) => {
      if (!(error instanceof RenderFailure)) throw error
      const summary = error.summary.replaceAll(
        /\S*values-(\d+)\.yaml/g,
        (_, index) => release.valueFiles[index] ?? 'the inline values',
      )
      throw new RenderFailure(error.message, error, { summary, duplicate: undefined, kind: error.kind })
    })
  })
}

function readValues(path: string): Promise<Buffer> {
  return readFile(path).catch((error: unknown) => {
    throw new Failure('input.unreadable', `its value file cannot be read: ${errorMessageOf(error)}`, error)
  })
}
