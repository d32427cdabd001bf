/** The workloads and Services that a repository deploys, and the policies of its other namespaces. */

import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { recordOf } from '#base/json'
import { memoize, once } from '#base/memoize'
import { namespaceOfDirectory } from '#base/portable-name'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { replicaSetOfRollout } from '#objects/manifests/argo-rollout'
import { buildCluster, parseAlone } from '#objects/manifests/build-cluster'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { Namespace } from '#objects/model/cluster'
import { isExposed } from '#objects/model/service'
import type { Deployed, DeployedObjects, DeployedWorkload } from '#policies/files/deployed-objects'
import { hookPhaseOf } from '#policies/files/deployed-state'
import { inNamespace, keyOfObject, namespaceOf, refOfManifest } from '#policies/files/policy-manifest'
import { isMeshManifest } from '#policies/needs/mesh-configuration'
import { basename, dirname } from '#system/paths'
import { isTemplate } from '../repository/apply-gitops'
import { isWithin } from '../repository/boundary'
import { claims, type EntryPoint, type GroupedRepository, isUnplaced, type NamespaceScope, place } from './group-pieces'
import type { Piece, TracedPolicy } from './trace-policies'

const results = memoize((_repository: GroupedRepository) => new Map<string, Deployed>())
const indexesOf = memoize(({ entryPoints }: GroupedRepository) => new Map(entryPoints.map((entry, at) => [entry, at])))
const hasUnplaced = memoize(({ objects }: Piece) =>
  objects.some((one) => isDeployed(one) && one.kind !== 'Namespace' && isUnplaced(one)),
)

/** The entry points that define an object which another defines too. Only their order matters. */
const disputedOf = memoize(({ entryPoints }: GroupedRepository) => {
  const definitions = entryPoints.flatMap((entry) =>
    entry.pieces.flatMap(({ objects }) => objects.map((object) => ({ entry, name: nameOf(object) }))),
  )
  const repeated = [...groupBy(definitions, ({ name }) => name).values()].filter(({ length }) => length > 1)
  return new Set(repeated.flat().map(({ entry }) => entry))
})

/**
 * Returns the objects that these entry points deploy.
 * Namespaces that are deployed together get the same object, so a review of all of them reads each manifest once.
 */
export function deployedBy(
  repository: GroupedRepository,
  possible: readonly (readonly EntryPoint[])[],
  certain: readonly EntryPoint[],
  scope: NamespaceScope,
): Deployed {
  const idsOf = (entries: readonly EntryPoint[]): string =>
    entries
      .map((entry) => indexesOf(repository).get(entry))
      .sort()
      .join()
  const hasOwnObjects = possible
    .flat()
    .some(({ pieces }) => pieces.some((one) => hasUnplaced(one) && claims(repository, one, scope)))
  const key = JSON.stringify([
    hasOwnObjects && scope,
    idsOf(possible.flat()),
    idsOf(certain),
    possible.map((group) => idsOf(group.filter((entry) => disputedOf(repository).has(entry)))).filter(Boolean),
  ])
  return getOrAdd(results(repository), key, () => collectVersions(repository, possible, certain, scope))
}

/**
 * Collects the deployed objects in each of their versions.
 * The first group that defines an object counts. Each further version of it in that group is in a variant.
 */
function collectVersions(
  repository: GroupedRepository,
  possible: readonly (readonly EntryPoint[])[],
  certain: readonly EntryPoint[],
  scope: NamespaceScope,
): Deployed {
  const versions = new Map<string, readonly RawObject[]>()
  for (const group of possible) {
    const objects = group
      .flatMap(({ pieces }) => pieces)
      .flatMap((piece) =>
        piece.objects.flatMap(
          (one) =>
            (isDeployed(one) &&
              phaseOf(one) !== 'test' &&
              (one.kind === 'Namespace' ? one : place(repository, piece, one, scope))) ||
            [],
        ),
      )
    for (const [key, same] of groupBy(objects, nameOf))
      if (!versions.has(key)) versions.set(key, same.length === 1 ? same : firstOf(same, textOf))
  }
  const count = [...versions.values()].reduce((most, { length }) => Math.max(most, length), 1)
  const version = (at: number): DeployedObjects =>
    objectsOf([...versions.values()].flatMap((same) => same[at] ?? same[0] ?? []))
  // A copy of the first version would read its workloads.
  return Object.assign(version(0), {
    neighbors: neighborsOf(
      repository,
      certain.flatMap(({ pieces }) => pieces),
    ),
    variants: Array.from({ length: count - 1 }, (_, at) => version(at + 1)),
  })
}

const nameOf = memoize(keyOfObject)
const textOf = memoize(({ value }: RawObject) => JSON.stringify(value))
const firstOf = (all: readonly RawObject[], keyOf = nameOf): readonly RawObject[] =>
  [...groupBy(all, keyOf).values()].map(([one]) => one)

function objectsOf(objects: readonly RawObject[]): DeployedObjects {
  const first = objects.map((one) => {
    if (one.kind === 'ReplicationController') return replicaSetOfController(one)
    return one.kind === 'Rollout' ? replicaSetOf(one, objects) : one
  })
  const byNamespace = groupBy(first, (one) => namespaceOf(one) ?? 'default')
  const workloadsAmong = (some: readonly RawObject[]): readonly DeployedWorkload[] =>
    some.flatMap((one) => (one.kind === 'Service' ? [] : directoryOf(one).workloads))
  const workloads = once(() => workloadsAmong(first))
  const services = once(() => first.flatMap((one) => directoryOf(one).services))
  return {
    get workloads() {
      return workloads()
    },
    get services() {
      return services()
    },
    workloadsIn: (namespace) => workloadsAmong(byNamespace.get(namespace) ?? []),
    namespaces: new Map(first.flatMap((one) => (one.kind === 'Namespace' ? directoryOf(one).namespaces : []))),
    objects: first.filter(({ kind }) => kind !== 'Namespace'),
  }
}

function neighborsOf(repository: GroupedRepository, pieces: readonly Piece[]): Deployed['neighbors'] {
  const isNeighbor = (one: RawObject): boolean =>
    namespaceOf(one) !== undefined && !isWithin(repository.directory, one.origin.file)
  // A policy without a namespace goes to the one that its folder names.
  const placed = ({ object }: TracedPolicy): RawObject =>
    isUnplaced(object) ? inNamespace(object, namespaceOfDirectory(basename(dirname(object.origin.file)))) : object
  const neighbors = firstOf(pieces.flatMap(({ policies }) => policies.map(placed).filter(isNeighbor)))
  return neighbors.flatMap((one) => (!isTemplate(one) && validCluster(one)) || [])
}

const deployedKind =
  /^(?:Deployment|StatefulSet|DaemonSet|CronJob|Job|Rollout|Service|Namespace|ConfigMap|Secret|Ingress|HTTPRoute|(?:Pod|Service)Monitor|(?:Validating|Mutating)WebhookConfiguration|APIService)$/

/**
 * True for an object whose deployment the review evaluates.
 * A Pod or a ReplicaSet counts only if a user has written it, and not if it is part of an export.
 */
export function isDeployed(object: RawObject): boolean {
  const { kind, value } = object
  if (!/^(?:Pod|ReplicaSet|ReplicationController)$/.test(kind)) return deployedKind.test(kind) || isMeshManifest(object)
  const { ownerReferences, uid } = recordOf(value.metadata)
  return ownerReferences === undefined && uid === undefined
}

const phaseOf = ({ value }: RawObject): string | undefined =>
  hookPhaseOf(recordOf(recordOf(value.metadata).annotations))

/** Converts an Argo Rollout to a ReplicaSet. It has a pod template, or borrows that of a Deployment. */
function replicaSetOf(rollout: RawObject, objects: readonly RawObject[]): RawObject {
  const own = recordOf(rollout.value.spec)
  const lender = objects.find(
    (one) =>
      one.kind === 'Deployment' &&
      namespaceOf(one) === namespaceOf(rollout) &&
      refOfManifest(one).name === recordOf(own.workloadRef).name,
  )
  return replicaSetOfRollout(rollout, lender)
}

/** Converts a ReplicationController to a ReplicaSet. Its selector is a map, and defaults to its template's labels. */
function replicaSetOfController(controller: RawObject): RawObject {
  const spec = recordOf(controller.value.spec)
  const matchLabels = spec.selector ?? recordOf(recordOf(spec.template).metadata).labels
  const type = { apiVersion: 'apps/v1', kind: 'ReplicaSet' }
  return {
    ...controller,
    ...type,
    value: { ...controller.value, ...type, spec: { ...spec, selector: { matchLabels } } },
  }
}

type ObjectDirectory = Pick<DeployedObjects, 'workloads' | 'services'> & {
  readonly namespaces: readonly (readonly [string, Namespace])[]
}

const directories = new WeakMap<object, ObjectDirectory>()

/**
 * Parses an object, and caches the result.
 * The two sides of a change share the value of an unchanged manifest. Only the result for a Namespace names its file.
 */
function directoryOf(object: RawObject): ObjectDirectory {
  return getOrAdd(directories, object.kind === 'Namespace' ? object : object.value, () => parseDirectory(object))
}

function parseDirectory(object: RawObject): ObjectDirectory {
  // The template of a workload is complete, and its placeholder pods would not be used.
  const cluster = /^(?:Pod|Service|Namespace)$/.test(object.kind) ? buildCluster([object]).value : parseAlone(object)
  const { workloads, pods, services } = directoryOfCluster(cluster)
  const bare = object.kind === 'Pod' ? pods : []
  const ofPods = bare.map(({ namespace, name, labels, isHostNetwork, ports }) => ({
    kind: 'Pod',
    namespace,
    name,
    labels,
    isHostNetwork,
    ports: ports ?? [],
  }))
  const serviceAccount =
    [...cluster.workloads.values()][0]?.template.spec.serviceAccountName ?? bare[0]?.serviceAccount ?? 'default'
  const exposure = [...cluster.services.values()].find(isExposed)
  return {
    workloads: [...workloads, ...ofPods].map((one) => ({
      ...one,
      serviceAccount,
      isEarly: one.kind === 'Job' && phaseOf(object) !== 'after',
    })),
    services: exposure === undefined ? services : services.map((one) => ({ ...one, exposure })),
    namespaces: object.kind === 'Namespace' ? [...cluster.namespaces] : [],
  }
}

export const validCluster = memoize((object: RawObject) => {
  const { value, findings } = buildCluster([object])
  return value.gaps.size === 0 && findings.every(({ severity }) => severity !== 'error') && value
})
