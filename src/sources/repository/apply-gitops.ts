/** Applies the target namespace and substitutions of Flux Kustomizations and Argo CD Applications to their units. */
import { posix } from 'node:path'
import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { isRecord, type RawObject } from '#manifests/text/raw-object'
import { sourceFinding } from '../findings'
import type { Unit } from './find-units'

type Target = {
  readonly path: string
  readonly namespace: unknown
  /** Flux replaces the namespace of every object. Argo CD only fills in a missing one. */
  readonly overrides: boolean
  readonly variables: unknown
}

export function applyGitOps(units: readonly Unit[]): readonly Unit[] {
  const targets = groupBy(
    units.flatMap(({ text }) => text.value.flatMap(targetOf)),
    ({ path }) => path,
  )
  return units.flatMap((unit) => {
    const variants = [...new Map(targets.get(unit.name)?.map((one) => [JSON.stringify(one), one])).values()]
    if (variants.length === 0) return withoutTemplates(unit)
    return variants.map((target, index) => {
      const value = unit.text.value.map((object) => deploy(object, target))
      const name = index === 0 ? unit.name : `${unit.name} (${index + 1})`
      return withoutTemplates({ name, text: { ...unit.text, value } })
    })
  })
}

function targetOf({ kind, apiVersion, value }: RawObject): readonly Target[] {
  const isFlux = kind === 'Kustomization' && apiVersion.startsWith('kustomize.toolkit.fluxcd.io/')
  if (!isFlux && !(kind === 'Application' && apiVersion.startsWith('argoproj.io/'))) return []
  const path = isFlux ? at(value, 'spec', 'path') : at(value, 'spec', 'source', 'path')
  if (typeof path !== 'string') return []
  return [
    {
      path: posix.join('.', path, '.').replace(/\/$/, ''),
      namespace: isFlux ? at(value, 'spec', 'targetNamespace') : at(value, 'spec', 'destination', 'namespace'),
      overrides: isFlux,
      variables: at(value, 'spec', 'postBuild', 'substitute'),
    },
  ]
}

const variable = /\$\{(\w+)(?::?[=-]([^}]*))?\}/g

function deploy(object: RawObject, { namespace, overrides, variables }: Target): RawObject {
  const substitute = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(substitute)
    if (isRecord(value))
      return Object.fromEntries(Object.entries(value).map(([key, one]) => [substitute(key), substitute(one)]))
    if (typeof value !== 'string') return value
    return value.replace(variable, (whole, name: string, fallback?: string) =>
      String(at(variables, name) ?? fallback ?? whole),
    )
  }
  const value = overrides ? substitute(object.value) : object.value
  if (!isRecord(value) || !isRecord(value.metadata)) return object
  const isMoved =
    typeof namespace === 'string' &&
    !/^Namespace$|Cluster|Admin/.test(object.kind) &&
    (overrides || value.metadata.namespace === undefined)
  return { ...object, value: isMoved ? { ...value, metadata: { ...value.metadata, namespace } } : value }
}

/** A variable in a field that Portolan evaluates has its value only at deploy time, so the object is not evaluated. */
function withoutTemplates(unit: Unit): Unit {
  const isTemplate = ({ kind, value }: RawObject): boolean => {
    const spec = /^Service$|Policy$|CIDRGroup$/.test(kind) ? [value.spec, value.specs] : []
    const backends = kind === 'Ingress' || kind.endsWith('Route') ? withoutHosts(value.spec) : ''
    return JSON.stringify([at(value, 'metadata', 'name'), at(value, 'metadata', 'namespace'), spec, backends]).includes(
      '${',
    )
  }
  const notes = unit.text.value.filter(isTemplate).map(({ kind, value, origin }) =>
    sourceFinding('source.unresolved-variable', {
      message: `${printRef({ kind, name: String(at(value, 'metadata', 'name')) })} is not checked: it has a variable without a value`,
      origin,
      hint: 'substitute the variables, and pass the result to --from -',
    }),
  )
  const value = unit.text.value.filter((object) => !isTemplate(object))
  return { ...unit, text: { ...unit.text, value, findings: [...unit.text.findings, ...notes] } }
}

function withoutHosts(spec: unknown): string | undefined {
  return JSON.stringify(at(spec, 'rules'), (key, value: unknown) => (key === 'host' ? undefined : value))
}

function at(value: unknown, ...keys: readonly string[]): unknown {
  return keys.reduce((parent, key) => (isRecord(parent) && Object.hasOwn(parent, key) ? parent[key] : undefined), value)
}
