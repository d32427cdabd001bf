/** Metadata common to all objects: name, source location and assumed fields. */
import type { ObjectRef, Origin } from '#base/finding'
import type { FailedCondition, LatestWrite } from './reported'

export type Labels = Readonly<Record<string, string>>

export type OwnerReference = {
  readonly kind: string
  readonly name: string
  readonly uid?: string
  readonly controller?: boolean
}

/**
 * `assumed` lists the field paths that Portolan filled in, such as `spec.clusterIP`, or `*` for a placeholder object. API
 * defaults are not listed.
 */
export type Meta = {
  readonly kind: string
  readonly name: string
  /** Empty for cluster-scoped kinds. */
  readonly namespace: string
  readonly uid?: string
  readonly labels: Labels
  readonly annotations: Labels
  readonly deletionTimestamp?: string
  readonly creationTimestamp?: string
  readonly generateName?: string
  readonly ownerReferences: readonly OwnerReference[]
  readonly origin: Origin
  readonly assumed: readonly string[]
  /** These two are not read for pods and nodes. */
  readonly failedConditions?: readonly FailedCondition[]
  readonly latestWrite?: LatestWrite
  /** Counts the versions of the spec. It is read only for network policies. */
  readonly generation?: number
}

/** The fields of a finding that name the object and its source. */
export function locationOf(meta: Meta): { readonly object: ObjectRef; readonly origin: Origin } {
  return { object: refOf(meta), origin: meta.origin }
}

export function refOf(meta: Meta): ObjectRef {
  return meta.namespace === ''
    ? { kind: meta.kind, name: meta.name }
    : { kind: meta.kind, namespace: meta.namespace, name: meta.name }
}

/** Returns an object's index key: `namespace/name`, or `name` for a cluster-scoped kind. */
export function keyOf(meta: { readonly namespace: string; readonly name: string }): string {
  return meta.namespace === '' ? meta.name : `${meta.namespace}/${meta.name}`
}

/** True when every label of the selector is on the object; an empty selector selects everything. */
export function labelsMatchSelector(selector: Labels, labels: Labels): boolean {
  for (const key in selector) if (labels[key] !== selector[key]) return false
  return true
}
