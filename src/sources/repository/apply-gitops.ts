/** Applies the target namespace and substitutions of Flux and Argo CD objects to the units that they deploy. */

import { printRef } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { isRecord } from '#base/json'
import { kindTable } from '#objects/manifests/kind-table'
import { hasDeferredRules } from '#objects/manifests/text/defer-rules'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { Gap } from '#objects/model/gap'
import { isNetworkPolicy, keyOfObject, namespaceOf } from '#policies/files/policy-manifest'
import { sourceFinding } from '../findings'
import { digestOf } from '../render-cache'
import type { Unit } from './find-units'
import { networkValues } from './network-values'
import { type GitOpsTarget, listAt, ownerName, valueAtPath } from './targets'

export function deployUnit({ text, ...unit }: Unit, target: GitOpsTarget): Unit {
  return { ...unit, text: { ...text, value: text.value.map((object) => deploy(object, target)) } }
}

const variable = /\$\{(\w+)(?::?[=-]([^}]*))?\}/g
const numberField = /^(?:port|number|replicas)$|Port$/

function deploy(object: RawObject, target: GitOpsTarget): RawObject {
  const { namespace, isFluxKustomization, variables, hiddenVariables = [], labels } = target
  // A default applies only if no Secret or unread ConfigMap can set the variable.
  const isHidden = (name: string): boolean => hiddenVariables === 'any' || hiddenVariables.includes(name)
  const substitute = (value: unknown, key = ''): unknown => {
    if (Array.isArray(value)) return value.map((one) => substitute(one))
    if (isRecord(value))
      return Object.fromEntries(Object.entries(value).map(([own, one]) => [substitute(own), substitute(one, own)]))
    if (typeof value !== 'string') return value
    const text = value.replace(variable, (whole, name: string, fallback?: string) =>
      String(valueAtPath(variables, name) ?? (isHidden(name) ? whole : (fallback ?? whole))),
    )
    // Flux substitutes in the YAML text, so a variable with digits becomes a number.
    return text !== value && numberField.test(key) && /^\d+$/.test(text) ? Number(text) : text
  }
  const value = isFluxKustomization ? substitute(object.value) : object.value
  if (!isRecord(value) || !isRecord(value.metadata)) return object
  const isMoved =
    namespace !== undefined &&
    !/^Namespace$|Cluster|Admin/.test(object.kind) &&
    (isFluxKustomization || value.metadata.namespace === undefined)
  const own = isRecord(value.metadata.labels) ? value.metadata.labels : {}
  const added = { ...(isMoved && { namespace }), ...(isRecord(labels) && { labels: { ...own, ...labels } }) }
  return { ...object, value: { ...value, metadata: { ...value.metadata, ...added } } }
}

/** A variable in a field that Portolan evaluates has its value only at deploy time, so the object is not evaluated. */
export function withoutTemplates(unit: Unit): Unit {
  const templates = new Set(unit.text.value.filter(isTemplate))
  const notes = [...templates].map(({ kind, value, origin }) =>
    sourceFinding('source.unresolved-variable', {
      message: `${printRef({ kind, name: String(valueAtPath(value, 'metadata', 'name')) })} is not checked: it has a variable without a value`,
      origin,
      hint: 'substitute the variables, and pass the result to --from -',
    }),
  )
  const value = unit.text.value.flatMap((object) =>
    templates.has(object) ? asPodCreator(object) : withDefaultReplicas(object),
  )
  const unread = [...templates].map((object) => ({
    name: ownerName(object),
    reason: 'it has a variable without a value',
    digest: digestOf(object.value),
    values: {
      origin: object.origin,
      entries: networkValues({ values: JSON.stringify({ [object.kind]: object.value.spec }) }, []),
    },
  }))
  return {
    ...unit,
    text: { ...unit.text, value, findings: [...unit.text.findings, ...notes] },
    templates: [...(unit.templates ?? []), ...unread],
    templateGaps: [...(unit.templateGaps ?? []), ...[...templates].filter(isNetworkPolicy).map(gapOfPolicy)],
  }
}

/** A policy with a variable can change any result in its namespace, or anywhere if the variable is in the namespace. */
function gapOfPolicy(policy: RawObject): Gap {
  const namespace = namespaceOf(policy) ?? ''
  return {
    reason: 'unsupported',
    isTemplate: true,
    kind: policy.kind,
    ...(/^[a-z\d-]+$/.test(namespace) && { namespace }),
    origin: policy.origin,
    message: `${keyOfObject(policy)} has a variable without a value`,
    hint: 'substitute the variables, and pass the result instead',
  }
}

export function isTemplate({ kind, value }: RawObject): boolean {
  if (!kindTable.has(kind) || valueAtPath(value, 'metadata', 'uid') !== undefined) return false
  return !hasDeferredRules(value) && getOrAdd(templates, value, () => hasPlaceholder(kind, value))
}

/** Each step that reads a repository tests its objects again. */
const templates = new WeakMap<RawObject['value'], boolean>()

function hasPlaceholder(kind: string, value: RawObject['value']): boolean {
  const evaluated = [
    valueAtPath(value, 'metadata', 'name'),
    valueAtPath(value, 'metadata', 'namespace'),
    /^Service$|Policy$|CIDRGroup$/.test(kind) ? [value.spec, value.specs] : [],
    kind === 'Ingress' || kind.endsWith('Route') ? withoutHosts(value.spec) : '',
    listAt(valueAtPath(value.spec, 'template', 'spec'), 'containers').map((container) =>
      valueAtPath(container, 'ports'),
    ),
  ]
  // An uppercase word in place of a port number is for the user or a script to replace.
  const text = JSON.stringify(evaluated)
  const [, field] = /"(port|containerPort)":"[A-Z][A-Z_]+"/.exec(text) ?? []
  return /\$\{|\{\{/.test(text) || field === 'containerPort' || (field === 'port' && kind === 'Service')
}

/** A skipped workload can still supply pods, and a skipped Service a backend. An unknown API group makes Portolan read it as a pod creator. */
function asPodCreator(object: RawObject): readonly RawObject[] {
  return object.kind !== 'Service' && valueAtPath(object.value.spec, 'template') === undefined
    ? []
    : [{ ...object, apiVersion: 'unresolved.variables/v1' }]
}

/** The number of replicas does not change which connections work, so the default replaces a variable. */
function withDefaultReplicas(object: RawObject): RawObject {
  const { spec } = object.value
  if (!isRecord(spec) || !String(spec.replicas).includes('${')) return object
  return { ...object, value: { ...object.value, spec: { ...spec, replicas: 1 } } }
}

function withoutHosts(spec: unknown): string | undefined {
  return JSON.stringify(valueAtPath(spec, 'rules'), (key, value: unknown) => (key === 'host' ? undefined : value))
}
