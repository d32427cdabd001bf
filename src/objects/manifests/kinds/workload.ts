/** Parses the fields of Deployment, ReplicaSet, StatefulSet, DaemonSet, Job and CronJob that determine their pods. */

import { isRecord } from '#base/json'
import type { Labels, Meta } from '#objects/model/meta'
import { type LabelSelector, matchesSelector } from '#objects/model/selector'
import { attachmentAnnotation } from '#objects/model/traffic-policy/pod-attachment'
import type { Workload as ModelWorkload, WorkloadKind } from '#objects/model/workload'
import {
  conditionAt,
  type Fields,
  flagAt,
  hasField,
  itemsAt,
  mapAt,
  mapsAt,
  type NumberBounds,
  nameAt,
  numberAt,
  plainNameAt,
  reportFieldProblem,
} from './fields'
import { selectorAt } from './label-selector'
import { labelsAt } from './meta'
import { type PodSpec, parsePodSpec } from './pod'
import { parsePodSettings } from './pod-settings'
import { statusReasonOf } from './reason'
import type { Writable } from './writable'

/** `spec` is the parsed pod spec, and `placement` is the raw one, for scheduling constraints. */
export type PodTemplate = {
  readonly labels: Labels
  /** Only Portolan's attachment annotation and those of service meshes are kept. */
  readonly annotations: Labels
  /** The names in annotations that list ports as `NAME:NUMBER`. */
  readonly annotatedPorts: readonly string[]
  readonly spec: PodSpec
  readonly placement: Fields
}

export type Workload = {
  readonly kind: WorkloadKind
  readonly meta: Meta
  /** The steady-state number of pods, from the status if there is one. A DaemonSet has one per node. */
  readonly count: number | 'each-node'
  /** The number of ready pods. When absent, all are assumed ready. */
  readonly readyCount?: number
  readonly selector?: LabelSelector
  readonly template: PodTemplate
  /** The headless Service of a StatefulSet. */
  readonly serviceName?: string
  readonly firstOrdinal: number
  readonly isIndexed: boolean
  readonly isScaledToZero: boolean
  /** True for objects from an API server, which always adds a status. */
  readonly hasStatus: boolean
  /** The fields that the model takes over unchanged. */
  readonly facts: Pick<ModelWorkload, 'settings' | 'schedule' | 'lacksPods' | 'creationError'>
}

/** There is no upper bound here, because an excessive replica count is reported when placeholder pods are created. */
const counts: NumberBounds = { from: 0, to: Number.MAX_VALUE, noun: 'a whole number of 0 or more' }

export function parseWorkload(root: Fields, meta: Meta, kind: WorkloadKind): Workload {
  const spec = mapAt(root, 'spec')
  const status = mapAt(root, 'status')
  const jobSpec = kind === 'CronJob' ? mapAt(mapAt(spec, 'jobTemplate'), 'spec') : spec
  const template = parseTemplate(mapAt(jobSpec, 'template'))
  const parts = { spec, status, jobSpec }
  const count = countPods(parts, kind)
  const workload: Writable<Workload> = {
    kind,
    meta,
    count: hasTemplate(jobSpec) ? count : 0,
    template,
    firstOrdinal: countAt(mapAt(spec, 'ordinals'), 'start', 0),
    isIndexed: nameAt(jobSpec, 'completionMode') === 'Indexed',
    isScaledToZero: spec.values.replicas === 0,
    hasStatus: hasField(root, 'status'),
    facts: factsOf(parts, meta, template),
  }
  const selector = selectorAt(jobSpec, 'selector')
  const readyCount = countReady(status, kind)
  const serviceName = plainNameAt(spec, 'serviceName')
  if (selector !== undefined) workload.selector = selector
  if (readyCount !== undefined) workload.readyCount = readyCount
  if (serviceName !== undefined) workload.serviceName = serviceName
  if (hasTemplate(jobSpec)) checkSelector(spec, workload)
  else reportNoTemplate(jobSpec)
  return workload
}

function factsOf(
  { spec, status }: Reported,
  { kind, namespace, ownerReferences }: Meta,
  { placement }: PodTemplate,
): Workload['facts'] {
  const isOwned = ownerReferences.some((owner) => owner.kind === 'Deployment' || owner.kind === 'CronJob')
  const settings = isOwned ? undefined : parsePodSettings(placement.values, namespace)
  const failure = mapsAt(status, 'conditions').find(
    ({ values }) => values.type === 'ReplicaFailure' && values.status === 'True',
  )
  const { replicas = 0, desiredNumberScheduled, currentNumberScheduled, active, succeeded, failed } = status.values
  const lacksPods =
    kind === 'Job'
      ? hasField(status, 'startTime') && (active ?? succeeded ?? failed) === undefined
      : isSeen(status) &&
        Number(currentNumberScheduled ?? replicas) < Number(desiredNumberScheduled ?? spec.values.replicas)
  return {
    ...(settings && { settings }),
    ...(typeof spec.values.schedule === 'string' && { schedule: spec.values.schedule }),
    ...(lacksPods && { lacksPods }),
    ...(failure && { creationError: statusReasonOf(failure) }),
  }
}

function hasTemplate(jobSpec: Fields): boolean {
  return hasField(mapAt(jobSpec, 'template'), 'spec')
}

function reportNoTemplate(jobSpec: Fields): void {
  const key = hasField(jobSpec, 'template') ? 'template.spec' : 'template'
  reportFieldProblem(mapAt(jobSpec, 'template'), hasField(jobSpec, 'template') ? 'spec' : '', {
    code: 'workload.no-template',
    message: `there is no ${key}, so no pods are assumed`,
    hint: 'add a pod template',
  })
}

/** A negative count is read as zero, and a non-integer as `otherwise`. */
function countAt(fields: Fields, key: string, otherwise: number): number {
  const value = fields.values[key]
  const isBelow = typeof value === 'number' && value < 0
  return numberAt(fields, key, counts, `it is treated as ${isBelow ? 0 : otherwise}`) ?? (isBelow ? 0 : otherwise)
}

function parseTemplate(template: Fields): PodTemplate {
  const placement = mapAt(template, 'spec')
  const metadata = mapAt(template, 'metadata')
  const given = metadata.values.annotations
  const isKept = (key: string): boolean =>
    key === attachmentAnnotation ||
    /(?:istio|linkerd|kuma)\.io\/|^consul\..*inject$|^prometheus\.io\/(?:scrape|port)$/.test(key)
  const annotations = Object.fromEntries(
    Object.entries(isRecord(given) ? given : {}).flatMap(([key, value]) =>
      isKept(key) && typeof value === 'string' ? [[key, value]] : [],
    ),
  )
  const annotatedPorts = Object.entries(isRecord(given) ? given : {})
    .flatMap(([key, value]) => (/ports?$/i.test(key) && typeof value === 'string' ? value.split(',') : []))
    .flatMap((entry) => /^ *([a-z][a-z\d-]*):\d/.exec(entry)?.[1] ?? [])
  return { labels: labelsAt(metadata, 'labels'), annotations, annotatedPorts, spec: parsePodSpec(placement), placement }
}

/** Jobs generate their own selector. Other kinds need one that matches their template. */
function checkSelector(spec: Fields, { kind, selector, template }: Workload): void {
  if (kind === 'Job' || kind === 'CronJob' || selector === undefined) return
  if (matchesSelector(selector, template.labels)) return
  reportFieldProblem(spec, 'selector', {
    code: 'manifest.bad-value',
    message:
      'the API server would reject a selector that does not match the labels of spec.template; its pods are still assumed',
    hint: 'make them agree',
  })
}

/** True once the controller has observed the object, which makes the status authoritative. */
function isSeen(status: Fields): boolean {
  return hasField(status, 'observedGeneration')
}

/** `jobSpec` is the spec that contains the pod template. */
type Reported = { readonly spec: Fields; readonly status: Fields; readonly jobSpec: Fields }

function countPods({ spec, status, jobSpec }: Reported, kind: WorkloadKind): number | 'each-node' {
  if (kind === 'Job') return countJob(spec, status)
  if (kind === 'CronJob') return countCronJob({ spec, status, jobSpec })
  if (kind === 'DaemonSet') {
    return isSeen(status) && countAt(status, 'currentNumberScheduled', 0) === 0 ? 0 : 'each-node'
  }
  return isSeen(status) ? countAt(status, 'replicas', 0) : countAt(spec, 'replicas', 1)
}

/** A CronJob's pod is not ready unless the status lists an active Job. */
function countReady(status: Fields, kind: WorkloadKind): number | undefined {
  if (kind === 'CronJob') return itemsAt(status, 'active').length > 0 ? undefined : 0
  if (kind === 'Job' || !isSeen(status)) return undefined
  return countAt(status, kind === 'DaemonSet' ? 'numberReady' : 'readyReplicas', 0)
}

function countJob(spec: Fields, status: Fields): number {
  if (flagAt(spec, 'suspend', 'it is treated as false') === true) return 0
  if (conditionAt(status, 'Complete') === true || conditionAt(status, 'Failed') === true) return 0
  return hasField(status, 'startTime') ? countAt(status, 'active', 0) : countJobSpec(spec)
}

function countJobSpec(spec: Fields): number {
  const parallelism = countAt(spec, 'parallelism', 1)
  return Math.min(parallelism, countAt(spec, 'completions', parallelism))
}

/** A CronJob that has never run is assumed to have one Job. Otherwise its status lists the active Jobs. */
function countCronJob({ spec, status, jobSpec }: Reported): number {
  if (flagAt(spec, 'suspend', 'it is treated as false') === true) return 0
  const hasRun = hasField(status, 'lastScheduleTime') || hasField(status, 'active')
  if (hasRun && itemsAt(status, 'active').length === 0) return 0
  return Math.min(1, countJobSpec(jobSpec))
}
