/** The mesh of a cluster, with the enrollment and the mesh objects that the repository deploys. */

import { isRecord } from '#base/json'
import { compareText } from '#base/text'
import type { KnownWorkload } from '#flows/directory'
import { type Mesh, meshOf } from '#network/istio/enrollment'
import { revisionLabel } from '#network/istio/membership'
import { gatewayNameLabel, waypointsOf } from '#network/istio/waypoints'
import { buildCluster } from '#objects/manifests/build-cluster'
import type { Cluster } from '#objects/model/cluster'
import type { Labels } from '#objects/model/meta'
import type { PlatformObject } from '#objects/model/platform-object'
import type { Deployed, DeployedObjects } from '#policies/files/deployed-objects'
import { versionsOf } from '#policies/files/deployed-objects'
import { isMeshManifest } from '#policies/needs/mesh-configuration'

/**
 * Returns the mesh, if any, in its present state and after the deployment.
 * `later` has the repository's workloads. `former` is what the base of a change deploys.
 */
export function deployedMeshOf(
  present: Cluster,
  later: readonly Cluster[],
  deployed: Deployed | undefined,
  former: Deployed | undefined,
): Mesh | undefined {
  const states = versionsOf(deployed).flatMap((version, at) => {
    const state = withoutDeleted(withNamespaces(later[at] ?? present, version, former), version, former)
    return former === undefined ? [state, ...withReplacedModes(present, state, version)] : [state]
  })
  const mesh = meshOf(present, states)
  if (mesh === undefined) return undefined
  const next = authorizationOf(states[0] ?? present)
  if (textOf(next) === textOf(authorizationOf(present))) return mesh
  const platformObjects = new Map([
    ...[...present.platformObjects].filter(([, { type }]) => !authorizingTypes.includes(type)),
    ...next,
  ])
  const applied = { present, later: [present] }
  return { present: { ...present, platformObjects }, later: states, applied }
}

const authorizingTypes: readonly PlatformObject['type'][] = [
  'authorization-policy',
  'peer-authentication',
  'linkerd-server',
]

function authorizationOf({ platformObjects }: Cluster): Cluster['platformObjects'] {
  return new Map([...platformObjects].filter(([, { type }]) => authorizingTypes.includes(type)))
}

function textOf(objects: Cluster['platformObjects']): string {
  const contents = new Map([...objects].map(([key, object]) => [key, { ...object, meta: undefined }]))
  return JSON.stringify(contents, withSortedEntries)
}

/** A JSON replacer that also prints a Map, and ignores the order of keys. */
function withSortedEntries(_key: string, value: unknown): unknown {
  if (!isRecord(value)) return value
  const entries = value instanceof Map ? [...value] : Object.entries(value)
  return Object.fromEntries(entries.sort(([a], [b]) => compareText(String(a), String(b))))
}

/** Returns the cluster without the objects of the mesh that only the former files have. */
function withoutDeleted(cluster: Cluster, deployed: DeployedObjects, former: DeployedObjects | undefined): Cluster {
  if (former === undefined) return cluster
  const parse = ({ objects }: DeployedObjects): Cluster['platformObjects'] =>
    buildCluster(objects.filter(isMeshManifest)).value.platformObjects
  const [old, next] = [parse(former), parse(deployed)]
  const platformObjects = new Map([...cluster.platformObjects].filter(([key]) => next.has(key) || !old.has(key)))
  return platformObjects.size === cluster.platformObjects.size ? cluster : { ...cluster, platformObjects }
}

/** Each of these labels of a Namespace overrides the following ones. */
const modeLabels = ['istio-injection', revisionLabel, 'istio.io/dataplane-mode']

/** Returns the state in which each new mode label takes effect, if a label that the files lack would override it. */
function withReplacedModes(present: Cluster, state: Cluster, deployed: DeployedObjects): readonly Cluster[] {
  const replaced = [...state.namespaces].flatMap(([name, { meta }]) => {
    const stated = deployed.namespaces.get(name)?.meta.labels ?? {}
    const mode = modeLabels.find((key) => key in stated)
    if (mode === undefined || stated[mode] === present.namespaces.get(name)?.meta.labels[mode]) return []
    const overriding = modeLabels.slice(0, modeLabels.indexOf(mode)).filter((key) => key in meta.labels)
    const labels = Object.fromEntries(Object.entries(meta.labels).filter(([key]) => !overriding.includes(key)))
    return overriding.length === 0 ? [] : [[name, { meta: { ...meta, labels } }] as const]
  })
  return replaced.length === 0 ? [] : [{ ...state, namespaces: new Map([...state.namespaces, ...replaced]) }]
}

/** Returns the Deployment that Istio will create for each waypoint that has no pod yet. */
export function futureWaypointsOf(mesh: Mesh | undefined): readonly KnownWorkload[] {
  const assumed = (mesh?.later ?? []).flatMap(waypointsOf).filter(({ isAssumed }) => isAssumed)
  return assumed.map(({ name, pod: { meta } }) => ({
    namespace: meta.namespace,
    kind: 'Deployment',
    name,
    labels: meta.labels,
    selector: { matchLabels: { [gatewayNameLabel]: name }, matchExpressions: [] },
    isHostNetwork: false,
    ports: [],
  }))
}

/** Returns the cluster with the deployed Namespaces. An apply removes only the labels and annotations that the former files have set. */
export function withNamespaces(
  cluster: Cluster,
  deployed: DeployedObjects | undefined,
  former?: DeployedObjects,
): Cluster {
  if (deployed === undefined || deployed.namespaces.size === 0) return cluster
  const namespaces = new Map(cluster.namespaces)
  for (const [name, { meta }] of deployed.namespaces) {
    const merge = (field: 'labels' | 'annotations'): Labels => {
      const removable = former?.namespaces.get(name)?.meta[field] ?? {}
      const kept = Object.entries(cluster.namespaces.get(name)?.meta[field] ?? {}).filter(
        ([key]) => !(key in removable),
      )
      return { ...Object.fromEntries(kept), ...meta[field] }
    }
    namespaces.set(name, { meta: { ...meta, labels: merge('labels'), annotations: merge('annotations') } })
  }
  return { ...cluster, namespaces }
}
