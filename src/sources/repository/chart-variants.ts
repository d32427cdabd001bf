/** Renders a chart that no release deploys with the values that the user names, or else with each of its own value files. */

import { readdirSync } from 'node:fs'
import { badArgument, Failure } from '#base/failure'
import { recordOf } from '#base/json'
import type { Template } from '#diagnosis/checks/repository-coverage'
import { referenceKinds } from '#objects/manifests/reference-kinds'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { refOfManifest } from '#policies/files/policy-manifest'
import { basename, dirname, relative } from '#system/paths'
import { pathIn } from '../path-spelling'
import { digestOf } from '../render-cache'
import { isWithin } from './boundary'
import type { RepositoryLayout, UnitOrSkipped } from './find-units'
import { isCheckedKind } from './follow-targets'
import { placeObjects } from './place-objects'
import { readDocuments, readSmallFile } from './read-kustomizations'
import { defaultReleaseName, listBelow, type Renderer, renderChart } from './render-chart'
import { type Settings, settingsFileName, type ValueSet } from './settings'

/**
 * Renders a chart for each of its releases, or else with each set of values.
 * `plain` is the chart with its default values.
 */
export async function renderVariants(
  plain: UnitOrSkipped,
  file: string,
  settings: Settings,
  renderer: Renderer,
): Promise<readonly UnitOrSkipped[]> {
  const { boundary } = renderer.layout
  const render = async (
    sets: readonly ValueSet[],
    isSample: boolean,
    assumptions: readonly string[] = [],
  ): Promise<readonly UnitOrSkipped[]> => {
    const parts: UnitOrSkipped[] = []
    for (const {
      files,
      texts = [],
      paths = files.map((one) => pathIn(boundary.directory, one)),
      title = files.join(', '),
      namespace,
      release = defaultReleaseName(dirname(file), renderer),
    } of sets) {
      const part = await renderChart(file, renderer, {
        owner: `${plain.name === '.' ? 'the chart' : plain.name} with ${title}`,
        namespace,
        assumptions,
        release: { name: release, valueFiles: files, baseValues: texts, values: '', parameters: [] },
      })
      // The chart and its dependencies count once, however many sets of values it has.
      const omitted = ('text' in part && part.omitted?.map((one) => ({ ...one, name: `part of ${plain.name}` }))) || []
      parts.push(
        'text' in part
          ? {
              ...part,
              text: { ...part.text, value: placeObjects(part.text.value, namespace) },
              given: paths,
              releases: [plain.name],
              omitted,
              values: title,
              undeployed: isSample ? 'all' : undefined,
            }
          : isSample
            ? { ...part, releases: 0, isBroken: false }
            : { ...part, given: paths, releases: 1 },
      )
    }
    return parts
  }
  const named = settings.values.filter(({ chart }) => (chart ?? plain.name) === plain.name)
  const withTemplates = async (
    parts: readonly UnitOrSkipped[],
    more: readonly Template[] = [],
  ): Promise<readonly UnitOrSkipped[]> => {
    const templates = [...(await readOptionalFiles(dirname(file), parts, renderer, named.length > 0)), ...more]
    return parts.map((part) => (part === parts.find(isRendered) ? { ...part, templates } : part))
  }
  const installed: UnitOrSkipped[] = []
  const [{ name: own, dependencies } = {}] = await readDocuments(file)
  const inner = [dependencies].flat().map((one) => String(recordOf(one).alias ?? recordOf(one).name))
  const { releases = [] } = renderer.options
  const isSingle = releases.filter(({ charts }) => charts.includes(String(own))).length < 2
  for (const one of releases) {
    const { owner, name, namespace, charts, objects } = one
    const isLabeled = charts.includes(String(own))
    // The objects of an umbrella chart have the labels of its dependencies. Most Applications are not charts.
    const isOpen = owner.startsWith('Release') && (charts.length === 0 || charts.some((chart) => inner.includes(chart)))
    if (!isLabeled && !isOpen && ![own, basename(dirname(file))].includes(name)) continue
    // Values that name no release belong to only one.
    const given = named.filter(
      (set) =>
        (set.release ?? name) === name &&
        (set.namespace ?? namespace) === namespace &&
        (isSingle || one.isReviewed || (set.release ?? set.namespace) !== undefined),
    )
    const sets = (given.length > 0 ? given : [{ files: [], title: `release ${name}` }]).map((set) => ({
      ...set,
      release: name,
      namespace,
    }))
    const [{ release, namespace: place, paths, files } = {}] = given
    const valueIds = files && release === undefined ? (paths ?? [`${plain.name} ${place} ${files}`]) : undefined
    const isApplied = (object: RawObject): boolean => objects.includes(`${object.kind} ${refOfManifest(object).name}`)
    for (const part of await render(sets, false, [`the values of release ${name} are not known`]))
      if (isLabeled || ('text' in part && part.text.value.some(isApplied)))
        installed.push({ ...part, given: files && part.given, installed: { ...one, valueIds } })
  }
  // The settings can name a release that the cluster does not have yet.
  const planned = named.filter(
    (set) =>
      set.namespace &&
      !installed.some(
        ({ installed: one }) => one?.namespace === set.namespace && one?.name === (set.release ?? one?.name),
      ),
  )
  for (const set of renderer.options.releases ? planned : []) {
    const { release: name = defaultReleaseName(dirname(file), renderer), namespace = '' } = set
    const release = {
      owner: `Release ${name}`,
      name,
      namespace,
      charts: [],
      objects: [],
      isPlanned: true,
    }
    installed.push(...(await render([set], false)).map((part) => ({ ...part, installed: release })))
  }
  if (installed.length > 0) return installed
  if (named.length > 0) return withTemplates(await render(named, false))
  // chart-testing installs a chart once with each of these files.
  const directory = pathIn(dirname(file), 'ci')
  const names = boundary.containsAll(directory) ? listBelow(directory) : []
  const tested = await render(
    names
      .filter((name) => /^[^\\/]*values\.ya?ml$/.test(name))
      .map((name) => ({ files: [boundary.nameOf(pathIn(directory, name))], title: `ci/${name}` })),
    true,
  )
  const beside = await render(
    valueFilesBeside(dirname(file)).map((path) => ({ files: [boundary.nameOf(path)], title: basename(path) })),
    true,
  )
  // A chart with required values has no default rendering. One that always fails is listed once.
  const parts = [...[plain].filter(isRendered), ...tested, ...beside.filter(isRendered)]
  if (!parts.some(isRendered)) return [plain]
  // A value file can need another one, so its failure matters only to a change.
  const failed = beside.filter((part) => 'reason' in part)
  return withTemplates(parts, failed)
}

export function valueFilesBeside(chart: string): readonly string[] {
  return readdirSync(chart).flatMap((name) =>
    /^(?:values[._-].+|.+[._-]values)\.ya?ml$/.test(name) ? pathIn(chart, name) : [],
  )
}

const isRendered = (part: UnitOrSkipped): boolean => 'text' in part

/**
 * Lists the chart's templates that values or APIs can turn on.
 * A change to a template that can be turned on must not pass unseen. With `hasOwnValues`, only the cluster's APIs can do that.
 */
async function readOptionalFiles(
  chart: string,
  parts: readonly UnitOrSkipped[],
  { layout: { boundary }, apiVersions }: Renderer,
  hasOwnValues: boolean,
): Promise<readonly Template[]> {
  const objects = parts.flatMap((part) => ('text' in part ? part.text.value : []))
  const rendered = new Set(objects.map(({ origin }) => boundary.nameOf(origin.file)))
  const found: Template[] = []
  const templates = listBelow(pathIn(chart, 'templates')).filter(
    (one) => !/(?:^|[\\/])(?:_|tests?[\\/]|NOTES)/.test(one),
  )
  for (const path of templates.map((one) => pathIn(chart, 'templates', one))) {
    const text = (await readSmallFile(path)) ?? ''
    const kinds = [...text.matchAll(/^kind: *["']?(?:\w*(?=\{))?(\{\{|\w+)/gm)].map(([, kind = '']) => kind)
    if (!kinds.some((kind) => kind === '{{' || isCheckedKind(kind) || referenceKinds.has(kind))) continue
    const name = boundary.nameOf(path)
    const absentApi = requiredApis(text).find((api) => !apiVersions.includes(api))
    if (hasOwnValues && absentApi === undefined) continue
    const reason = absentApi
      ? `this template needs the API ${absentApi}; add that to apiVersions in ${settingsFileName}, and turn the template on`
      : 'the values of the chart turn this template off; turn it on in a file in ci/, or add --values FILE'
    found.push({ name, reason, digest: digestOf(text), ...(rendered.has(name) && { isExamined: true }) })
  }
  return found
}

/** The APIs of custom resources that a template asks `.Capabilities` for before its first object. */
function requiredApis(text: string): readonly string[] {
  const [head = ''] = text.split(/^(?:apiVersion|kind):/m, 1)
  return [...head.matchAll(/APIVersions\.Has "(?!networking\.k8s\.io)([\w-]+\.[\w./-]+)"/g)].map(([, api = '']) => api)
}

/**
 * Reads the files of `--values`. A file in a chart's directory applies to that chart, and any other file to every chart.
 * `tree` is the new tree of a change. Its base has its own version of a file in that tree.
 */
export async function readValueFlags(
  files: readonly string[],
  layout: RepositoryLayout,
  tree: string,
): Promise<readonly ValueSet[]> {
  const { directory, nameOf, contains } = layout.boundary
  const charts = layout.roots.filter(({ file }) => basename(file) === 'Chart.yaml').map(({ file }) => dirname(file))
  if (files.length > 0 && charts.length === 0 && directory === tree)
    throw badArgument(`--values needs a chart, and ${directory} has none`)
  const read = await Promise.all(
    files.map(async (file) => {
      const isOwn = isWithin(tree, file)
      const path = isOwn ? pathIn(directory, relative(tree, file)) : file
      const text = !isOwn || contains(path) ? await readSmallFile(path) : undefined
      if (text === undefined && directory === tree)
        throw new Failure(
          'input.unreadable',
          `cannot read --values ${file}; it must be a file, and not a link that leaves ${tree}`,
        )
      return { file, text: text ?? '', owner: charts.find((chart) => isWithin(chart, path)) }
    }),
  )
  return charts.flatMap((chart) => {
    const own = read.filter(({ owner = chart }) => owner === chart)
    const [paths, texts] = [own.map(({ file }) => file), own.map(({ text }) => text)]
    const title = paths.map((path) => basename(path)).join(', ')
    return own.length === 0 ? [] : { chart: nameOf(chart), files: [], texts, paths, title }
  })
}
