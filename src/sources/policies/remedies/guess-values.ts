/** Guesses which values can turn off a chart's policies. A guess only orders the renders that test it. */

import { isRecord, type JsonRecord, recordsIn } from '#base/json'
import type { ChartValue } from '#policies/files/policy-release'
import { parseDocuments } from '../../repository/read-kustomizations'
import { valueAtPath } from '../../repository/targets'
import type { ChartFiles } from './read-chart-files'

type ValuePath = readonly string[]

/** A chart or one of its dependencies. `prefix` is the path of its values in those of the release. */
type Subchart = { readonly directory: string; readonly prefix: ValuePath }

const namesPolicy = /net(?:work)?[-_.]?pol/i
const isSwitch = /(?:enabled?|create|deploy|install|polic(?:y|ies))$/i

/**
 * Returns the candidates, the most likely first. `given` has the texts of the release's own values, of which the last wins.
 * A candidate is a value that is named after network policies, or that a condition above a policy's `kind` reads.
 */
export function guessValues(files: ChartFiles, given: readonly string[]): readonly ChartValue[] {
  const subcharts = subchartsOf(files, { directory: '', prefix: [] })
  const defaults = subcharts.toReversed().flatMap(({ directory, prefix }) => {
    const [values = {}] = parseDocuments(files.get(`${directory}values.yaml`) ?? '')
    return [nestedValue(prefix, values), ...('global' in values ? [{ global: values.global }] : [])]
  })
  const layers = [...defaults, ...given.flatMap(parseDocuments)]
  const currentValue = (path: ValuePath): unknown =>
    layers.map((layer) => valueAtPath(layer, ...path)).findLast((value) => value !== undefined)
  const named = layers
    .flatMap((layer) => pathsOfTrue(layer, []))
    .filter((path) => namesPolicy.test(path.join('.')) && isSwitch.test(path.at(-1) ?? ''))
    .map((path): ChartValue => ({ path, value: false }))
  const guards = subcharts.flatMap((subchart) => guardsOf(files, subchart))
  const isChange = ({ path, value }: ChartValue): boolean => (currentValue(path) ?? false) === !value
  const isNamed = ({ path }: ChartValue): boolean => namesPolicy.test(path.join('.'))
  const ordered = [...guards.filter(isNamed), ...named, ...guards].filter(isChange)
  return [...new Map(ordered.map((candidate) => [JSON.stringify(candidate.path), candidate])).values()]
}

function nestedValue(path: ValuePath, value: unknown): unknown {
  return path.reduceRight((inner, key) => ({ [key]: inner }), value)
}

/** Returns a chart, and then its dependencies. One dependency can be installed under several aliases. */
function subchartsOf(files: ChartFiles, chart: Subchart): readonly Subchart[] {
  const read = (path: string): JsonRecord => parseDocuments(files.get(path) ?? '')[0] ?? {}
  const dependencies = ['Chart.yaml', 'requirements.yaml'].flatMap((name) =>
    recordsIn(read(chart.directory + name).dependencies),
  )
  const children = [...files.keys()].filter(
    (path) =>
      path.startsWith(chart.directory) && /^charts\/[^/]+\/Chart\.yaml$/.test(path.slice(chart.directory.length)),
  )
  const below = children.flatMap((path) => {
    const { name } = read(path)
    const keys = dependencies.flatMap((one) => (one.name === name ? String(one.alias ?? name) : []))
    const directory = path.slice(0, -'Chart.yaml'.length)
    return (keys.length > 0 ? keys : [String(name)]).flatMap((key) =>
      subchartsOf(files, { directory, prefix: [...chart.prefix, key] }),
    )
  })
  return [chart, ...below]
}

/** YAML anchors can nest values without end. */
const maxDepth = 8

function pathsOfTrue(value: unknown, path: ValuePath): readonly ValuePath[] {
  if (value === true) return [path]
  if (!isRecord(value) || path.length >= maxDepth) return []
  return Object.entries(value).flatMap(([key, inner]) => pathsOfTrue(inner, [...path, key]))
}

/** Returns the values that the conditions above the `kind` of each policy read. Only `not` asks for `true`. */
function guardsOf(files: ChartFiles, { directory, prefix }: Subchart): readonly ChartValue[] {
  const heads = [...files].flatMap(([path, text]) => {
    if (!path.startsWith(`${directory}templates/`)) return []
    return text.split(/^---/m).flatMap((document) => {
      const end = document.search(/^kind: *["']?\w*NetworkPolicy\b/m)
      // A condition at the top of the file can enclose all of its documents.
      return end < 0 ? [] : [document.slice(0, end), text.slice(0, Math.max(0, text.search(/^(?:apiVersion|kind):/m)))]
    })
  })
  const conditions = heads.flatMap((head) => head.match(/\{\{-?\s*(?:else )?if\s[^}]*/g) ?? [])
  return conditions.flatMap((condition) =>
    [...condition.matchAll(/(not\s+\(?)?\$?\.Values\.([\w.]+)/g)].map(([, negation, name = '']) => ({
      path: [...(name.startsWith('global.') ? [] : prefix), ...name.split('.')],
      value: negation !== undefined,
    })),
  )
}
