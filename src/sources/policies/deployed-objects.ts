/** The workloads and Services that a repository deploys, and the policies of its other namespaces. */

import { basename, dirname } from 'node:path'
import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { recordOf } from '#base/json'
import { memoize } from '#base/memoize'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { buildCluster } from '#objects/manifests/build-cluster'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { hookPhaseOf } from '#policies/files/deployed-state'
import { inNamespace, namespaceOf, refOfManifest } from '#policies/files/policy-manifest'
import type { Deployed, DeployedObjects } from '#policies/files/rendering'
import { isTemplate } from '../repository/apply-gitops'
import { isWithin } from '../repository/boundary'
import { keysOf } from './choose-deployments'
import { type Deployment, isUnplaced, place, type Repository, type Scope } from './group-pieces'
import type { Piece, TracedPolicy } from './trace-policies'

/** Each variant has a later version of the objects that several rivals define. */
export function deployedBy(
  repository: Repository,
  certain: readonly Deployment[],
  rivals: readonly Deployment[],
  scope: Scope,
): Deployed {
  const [layers, keys] = [[[]] as Piece[][], [new Set(certain.flatMap(keysOf))]]
  for (const one of rivals) {
    const free = keys.findIndex((used) => !keysOf(one).some((key) => used.has(key)))
    const at = free < 0 ? keys.length : free
    layers[at] = [...(layers[at] ?? []), ...one.pieces]
    keys[at] = new Set([...(keys[at] ?? []), ...keysOf(one)])
  }
  const pieces = certain.flatMap((one) => one.pieces)
  const [first = [], ...others] = layers
  return {
    ...objectsOf(repository, [...pieces, ...first], scope),
    neighbors: neighborsOf(repository, pieces, scope),
    variants: others.map((layer) => objectsOf(repository, layer, scope)),
  }
}

const firstOf = (all: readonly RawObject[]): readonly RawObject[] =>
  [...groupBy(all, (one) => printRef(refOfManifest(one))).values()].map(([one]) => one)

/** The first definition of an object counts. */
function objectsOf(repository: Repository, pieces: readonly Piece[], scope: Scope): DeployedObjects {
  const objects = pieces.flatMap((piece) =>
    piece.objects.flatMap(
      (one) =>
        (deployedKind.test(one.kind) &&
          phaseOf(one) !== 'test' &&
          (one.kind === 'Namespace' ? one : place(repository, piece, one, scope))) ||
        [],
    ),
  )
  const first = firstOf(objects).map((one) => (one.kind === 'Rollout' ? replicaSetOf(one, objects) : one))
  const found = first.map(directoryOf)
  const namespaces = new Map(found.flatMap((one) => one.namespaces))
  return {
    workloads: found.flatMap((one) => one.workloads),
    services: found.flatMap((one) => one.services),
    namespaces,
    objects: first.filter(({ kind }) => kind !== 'Namespace'),
  }
}

function neighborsOf(repository: Repository, pieces: readonly Piece[], scope: Scope): Deployed['neighbors'] {
  const isNeighbor = (one: RawObject): boolean =>
    (namespaceOf(one) ?? scope.namespace) !== scope.namespace && !isWithin(repository.directory, one.origin.file)
  // A policy without a namespace goes to the one that its folder names.
  const placed = ({ object }: TracedPolicy): RawObject =>
    isUnplaced(object) ? inNamespace(object, basename(dirname(object.origin.file))) : object
  const neighbors = firstOf(pieces.flatMap(({ policies }) => policies.map(placed).filter(isNeighbor)))
  return neighbors.flatMap((one) => (!isTemplate(one) && validCluster(one)) || [])
}

const deployedKind =
  /^(?:Deployment|StatefulSet|DaemonSet|CronJob|Job|Rollout|Service|Namespace|ConfigMap|Secret|Ingress|HTTPRoute|(?:Pod|Service)Monitor)$/
const phaseOf = ({ value }: RawObject): string | undefined =>
  hookPhaseOf(recordOf(recordOf(value.metadata).annotations))

/** An Argo Rollout has a pod template, or borrows that of a Deployment. */
function replicaSetOf(rollout: RawObject, objects: readonly RawObject[]): RawObject {
  const own = recordOf(rollout.value.spec)
  const lender = objects.find(
    (one) =>
      one.kind === 'Deployment' &&
      namespaceOf(one) === namespaceOf(rollout) &&
      refOfManifest(one).name === recordOf(own.workloadRef).name,
  )
  const { selector, template } = { ...recordOf(lender?.value.spec), ...own }
  const type = { apiVersion: 'apps/v1', kind: 'ReplicaSet' }
  return { ...rollout, ...type, value: { ...type, metadata: rollout.value.metadata, spec: { selector, template } } }
}

const directoryOf = memoize((object: RawObject) => {
  const cluster = buildCluster([object]).value
  const { workloads, services } = directoryOfCluster(cluster)
  const serviceAccount = [...cluster.workloads.values()][0]?.template.spec.serviceAccountName ?? 'default'
  return {
    workloads: workloads.map((one) => ({
      ...one,
      serviceAccount,
      isEarly: one.kind === 'Job' && phaseOf(object) !== 'after',
    })),
    services,
    namespaces: object.kind === 'Namespace' ? [...cluster.namespaces] : [],
  }
})

export const validCluster = memoize((object: RawObject) => {
  const { value, findings } = buildCluster([object])
  return value.gaps.size === 0 && findings.every(({ severity }) => severity !== 'error') && value
})
