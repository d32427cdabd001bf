/** `mesh-changed`: a change edits a service mesh's own configuration, whose effect Portolan does not judge. */

import { type ObjectRef, printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { type JsonRecord, recordOf, sortedJson } from '#base/json'
import { memoize } from '#base/memoize'
import { statesOfMesh } from '#network/istio/enrollment'
import { nameOfWaypoint, waypointsOf } from '#network/istio/waypoints'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { isFromManifest } from '#objects/model/pod'
import { versionsOf } from '#policies/files/deployed-objects'
import { refOfManifest } from '#policies/files/policy-manifest'
import type { ListedItem } from '#policies/items/item'
import {
  contentOfMeshManifest,
  isMeshManifest,
  isWaypointGateway,
  unmodeledAnnotationsOf,
} from '#policies/needs/mesh-configuration'
import type { Change } from '../assess-change'
import { onlyIn } from '../compare-sides'
import { riskItem } from '../risk-item'
import type { ChangeSide } from '../side'

export type MeshChanged = {
  readonly kind: 'mesh-changed'
  readonly object: string
  /** The keys of the changed annotations, unless the whole object belongs to the mesh. */
  readonly annotations: readonly string[]
}

/** Returns one item for each changed object. An object of a namespace that is not reviewed can affect those that are. */
export function changedMeshItems(change: Change): readonly ListedItem<MeshChanged>[] {
  const { workspace, decisions } = change.after.lasting
  const [first = ''] = workspace.keys()
  return meshEditsOf(change).flatMap(({ object, home, verb, annotations, contents }) => {
    const namespace = workspace.has(home) ? home : first
    return riskItem<MeshChanged>(
      { namespace, decisions },
      {
        kind: 'unseen',
        meaning: `mesh ${object} ${contents}`,
        isCommon: true,
        title: `the change ${verb} mesh configuration: ${object}`,
        situation: { kind: 'mesh-changed', object, annotations },
      },
    )
  })
}

type MeshEdit = Omit<MeshChanged, 'kind'> & {
  /** The object's namespace, or the name of a Namespace. */
  readonly home: string
  readonly verb: 'adds' | 'edits' | 'removes'
  /** The old and the new configuration. The old one distinguishes two deletions. */
  readonly contents: string
}

/** Returns the objects whose mesh configuration differs between the two sides, accepted or not. */
export const meshEditsOf = memoize((change: Change): readonly MeshEdit[] => {
  if (change.withObjects.size === 0 || isKnownToLackMesh(change)) return []
  const [inBase, inHead] = [configurationsOf(change.base), configurationsOf(change.head)]
  return [...new Map([...inBase, ...inHead])].flatMap(([object, [{ ref, form }]]) => {
    const [old, next] = [inBase.get(object) ?? [], inHead.get(object) ?? []]
    const [oldText, nextText] = [textOf(old), textOf(next)]
    if (oldText === nextText) return []
    // Other items judge a deleted workload or Service, and the labels that put a new waypoint to use.
    if (form === 'annotations' && next.length === 0) return []
    if (form === 'waypoint' && old.length === 0 && !wasWaypointNamed(change, ref)) return []
    return {
      object,
      home: ref.namespace ?? ref.name,
      verb: oldText === '' ? 'adds' : nextText === '' ? 'removes' : 'edits',
      annotations: changedAnnotations(old, next),
      contents: JSON.stringify([oldText, nextText]),
    }
  })
})

/** Whether no pod is in a mesh on either side. Only running pods show that, because an injector can enroll by default. */
function isKnownToLackMesh({ states, before, after }: Change): boolean {
  const hasRunningPods = [...states.applied.pods.values()].some((pod) => !isFromManifest(pod))
  return hasRunningPods && [before, after].every(({ lasting }) => lasting.inventory.mesh === undefined)
}

function wasWaypointNamed({ before }: Change, { namespace, name }: ObjectRef): boolean {
  const { mesh } = before.lasting.inventory
  const waypoints = mesh === undefined ? [] : statesOfMesh(mesh).flatMap(waypointsOf)
  return waypoints.some(({ pod }) => nameOfWaypoint(pod) === `${namespace}/${name}`)
}

/** The mesh configuration in one version of an object. `content` is empty if it has none. */
type Configuration = {
  readonly ref: ObjectRef
  readonly form: 'object' | 'waypoint' | 'annotations'
  readonly content: JsonRecord
}

function configurationsOf({ deployed }: ChangeSide): ReadonlyMap<string, readonly [Configuration, ...Configuration[]]> {
  const all = versionsOf(deployed).flatMap(({ objects, namespaces }) => [
    ...objects.map(configurationOf),
    ...[...namespaces].map(([name, { meta }]) => ofAnnotations({ kind: 'Namespace', name }, meta.annotations)),
  ])
  return groupBy(all, ({ ref }) => printRef(ref))
}

function configurationOf(object: RawObject): Configuration {
  const { kind, value } = object
  const ref = refOfManifest(object)
  if (isMeshManifest(object))
    return { ref, form: isWaypointGateway(object) ? 'waypoint' : 'object', content: contentOfMeshManifest(object) }
  const workload = recordOf(recordOf(value.spec).jobTemplate ?? value)
  const { metadata } = kind === 'Pod' || kind === 'Service' ? value : recordOf(recordOf(workload.spec).template)
  return ofAnnotations(ref, recordOf(metadata).annotations)
}

function ofAnnotations(ref: ObjectRef, annotations: unknown): Configuration {
  return { ref, form: 'annotations', content: unmodeledAnnotationsOf(annotations) }
}

/** Returns the distinct configurations as one text, which is empty if no version has any. */
function textOf(versions: readonly Configuration[]): string {
  if (versions.every(({ content }) => Object.keys(content).length === 0)) return ''
  return [...new Set(versions.map(({ content }) => sortedJson(content)))].sort().join()
}

function changedAnnotations(...sides: readonly (readonly Configuration[])[]): readonly string[] {
  const [old = [], next = []] = sides.map((versions) =>
    versions.flatMap(({ form, content }) => (form === 'annotations' ? Object.entries(content) : [])),
  )
  const changed = [...onlyIn(old, next, sortedJson), ...onlyIn(next, old, sortedJson)]
  return [...new Set(changed.map(([key]) => key))].sort()
}
