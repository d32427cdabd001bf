/** Combines sets of objects into units. Two sets that define the same object are alternatives, and stay apart. */
import { groupBy } from '#base/group-by'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { Unit } from './find-units'
import { valueAtPath } from './targets'

/**
 * Combines manifest files into deployable units. Files that define the same object are alternatives, and are split by
 * directory first. Nothing shows which files of one directory with alternatives are deployed together.
 */
export function combineFiles(files: readonly Unit[], directory = ''): readonly Unit[] {
  const name = directory || 'plain manifests'
  const depth = directory === '' ? 0 : directory.split('/').length
  const childOf = (file: Unit): string => {
    const parts = file.name.split('/')
    return parts.length <= depth + 1 ? directory : parts.slice(0, depth + 1).join('/')
  }
  const combined = combineUnits(files, name)
  if (combined.length <= 1) return combined
  if (files.every((file) => childOf(file) === directory))
    return combined.map((unit) => ({ ...unit, undeployed: 'all' }))
  return [...groupBy(files, childOf)].flatMap(([child, own]) => combineFiles(own, child))
}

/** Combines as many parts as do not conflict into one unit called `name`, largest first. The rest stay separate units. */
export function combineUnits(parts: readonly Unit[], name: string): readonly Unit[] {
  const taken = new Set<string>()
  const apart = new Set<Unit>()
  for (const part of parts.toSorted((a, b) => b.text.value.length - a.text.value.length)) {
    const keys = part.text.value.filter(({ kind }) => exclusiveKind.test(kind)).map(identityOf)
    if (keys.some((key) => taken.has(key))) apart.add(part)
    else for (const key of keys) taken.add(key)
  }
  const joined = parts.filter((part) => !apart.has(part))
  const texts = joined.map(({ text }) => text)
  if (texts.length === 0) return []
  const objects = texts.flatMap(({ value }) => value)
  const isShared = ({ kind }: RawObject): boolean => kind === 'Namespace' || kind === 'ConfigMap'
  const labelCount = ({ value }: RawObject): number =>
    Object.keys(valueAtPath(value, 'metadata', 'labels') ?? {}).length
  const shared = [...groupBy(objects.filter(isShared), identityOf).values()].map((copies) =>
    copies.reduce((best, one) => (labelCount(one) > labelCount(best) ? one : best)),
  )
  const text = {
    value: [...shared, ...objects.filter((object) => !isShared(object))],
    findings: texts.flatMap(({ findings }) => findings),
    gaps: texts.flatMap(({ gaps = [] }) => gaps),
  }
  const unit = {
    name,
    text,
    releases: joined.flatMap(({ releases = [] }) => releases),
    charts: joined.flatMap(({ charts = [] }) => charts),
    omitted: joined.flatMap(({ omitted = [] }) => omitted),
    templates: joined.flatMap(({ templates = [] }) => templates),
    templateGaps: joined.flatMap(({ templateGaps = [] }) => templateGaps),
    assumptions: joined.flatMap(({ assumptions = [] }) => assumptions),
  }
  return [unit, ...parts.filter((part) => apart.has(part))]
}

/**
 * Two parts that define the same object of these kinds are alternatives. Other kinds, such as Namespace, are often
 * repeated within one deployment.
 */
const exclusiveKind =
  /^(?:Service|Pod|Deployment|Endpoints|EndpointSlice|Ingress|Kustomization|HelmRelease|Application)$|(?:Set|Job|Policy|Route)$/

function identityOf({ kind, value }: RawObject): string {
  return `${kind} ${valueAtPath(value, 'metadata', 'namespace') ?? 'default'}/${valueAtPath(value, 'metadata', 'name')}`
}
