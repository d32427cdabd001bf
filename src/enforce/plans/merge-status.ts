/** Merges status patches into objects like server-side apply: each field manager replaces only its own part. */
import { groupBy } from '#base/group-by'
import { compareText } from '#base/text'
import type { KindWithConditions } from '#objects/model/traffic-policy/condition-schema'
import type { TrafficPolicyBinding } from '#objects/model/traffic-policy/traffic-policy'
import type { TrafficObjects } from './compute-conditions'
import { type Condition, controllerConditionTypes } from './condition'
import type { StatusEntry } from './status-entry'

type Named = { readonly namespace: string; readonly name: string; readonly uid?: string }

export type NodeStatusPatch = { readonly metadata: Named; readonly status: { readonly nodes: readonly StatusEntry[] } }

export type ControllerStatusPatch = {
  readonly kind: KindWithConditions
  readonly metadata: Named
  readonly status: { readonly conditions: readonly Condition[] }
}

export type StatusContribution = {
  readonly nodes: readonly NodeStatusPatch[]
  readonly conditions: readonly ControllerStatusPatch[]
}

/** Applies status updates to the objects. A node's entry replaces its previous entry, and new conditions replace all old ones. */
export function mergeStatuses<T extends TrafficObjects>(objects: T, { nodes, conditions }: StatusContribution): T {
  const conditionsOf = (kind: KindWithConditions) => groupByKey(conditions.filter((one) => one.kind === kind))
  const entries = groupByKey(nodes)
  const bindings = withConditions(objects.trafficPolicyBindings, conditionsOf('TrafficPolicyBinding'))
  return {
    ...objects,
    trafficPolicies: withConditions(objects.trafficPolicies, conditionsOf('TrafficPolicy')),
    trafficPolicyBindings: mapValues(bindings, (key, binding) => withEntries(binding, entries.get(key) ?? [])),
    edgeServices: withConditions(objects.edgeServices, conditionsOf('EdgeService')),
  }
}

function groupByKey<T extends { readonly metadata: Named }>(all: readonly T[]): ReadonlyMap<string, readonly T[]> {
  return groupBy(all, ({ metadata }) => `${metadata.namespace}/${metadata.name}`)
}

function mapValues<T>(map: ReadonlyMap<string, T>, change: (key: string, value: T) => T): ReadonlyMap<string, T> {
  return new Map([...map].map(([key, value]) => [key, change(key, value)]))
}

type Evaluated = {
  readonly meta: { readonly uid?: string }
  readonly status?: { readonly conditions?: readonly Condition[] }
}

/** A patch with a different UID belongs to a deleted object. */
function isAbout({ metadata }: { readonly metadata: Named }, { meta }: Evaluated): boolean {
  return metadata.uid === undefined || meta.uid === undefined || metadata.uid === meta.uid
}

function withConditions<T extends Evaluated>(
  objects: ReadonlyMap<string, T>,
  reported: ReadonlyMap<string, readonly ControllerStatusPatch[]>,
): ReadonlyMap<string, T> {
  return mapValues(objects, (key, object) => {
    const own = (reported.get(key) ?? [])
      .filter((one) => isAbout(one, object))
      .flatMap(({ status }) => status.conditions)
    if (own.length === 0) return object
    const others = (object.status?.conditions ?? []).filter(({ type }) => !controllerConditionTypes.includes(type))
    return { ...object, status: { ...object.status, conditions: [...others, ...own] } }
  })
}

/** Sorts by node. Of two entries for one node, the one with the later heartbeat wins. */
function withEntries(binding: TrafficPolicyBinding, reported: readonly NodeStatusPatch[]): TrafficPolicyBinding {
  const own = reported.filter((one) => isAbout(one, binding)).flatMap(({ status }) => status.nodes)
  if (own.length === 0) return binding
  const entries = new Map<string, StatusEntry>()
  for (const entry of [...(binding.status?.nodes ?? []), ...own]) {
    const known = entries.get(entry.node)
    if (known === undefined || beatOf(known) <= beatOf(entry)) entries.set(entry.node, entry)
  }
  const nodes = [...entries.values()].sort((one, other) => compareText(one.node, other.node))
  return { ...binding, status: { ...binding.status, nodes } }
}

function beatOf({ heartbeatTime }: StatusEntry): number {
  const beat = Date.parse(heartbeatTime ?? '')
  return Number.isNaN(beat) ? Number.NEGATIVE_INFINITY : beat
}
