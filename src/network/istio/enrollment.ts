/** Finds the pods for which a policy endpoint stands, each with its mesh proxy: as they run now, and as they will be deployed. */
import { getOrAdd } from '#base/get-or-add'
import { addToGroup, groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { Workload } from '#flows/ip-owner'
import { workloadIdOfPod, workloadKeyOf } from '#flows/pod-workload'
import { stableLabels } from '#flows/stable-labels'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import { isTerminated } from '#network/policy/evaluate/endpoint-facts'
import type { Cluster } from '#objects/model/cluster'
import { type Labels, labelsMatchSelector } from '#objects/model/meta'
import { isFromManifest, type Pod } from '#objects/model/pod'
import { podOfTemplate } from '#objects/model/workload'
import {
  isEnrolled,
  linkerdAnnotationsOf,
  type Membership,
  membershipByLabels,
  membershipOf,
  revisionOf,
} from './membership'

/** The objects of a cluster that has a mesh, or is about to get one. `later` has at least one state. */
export type Mesh = {
  /** The running pods, under the authorization policies of the repository. */
  readonly present: Cluster
  readonly later: readonly Cluster[]
  /** The mesh as the cluster has it, if the repository has other authorization policies. */
  readonly applied?: Mesh
}

/** Without `workload`, it stands for every pod of its namespace that has its labels. */
export type MeshEnd = { readonly endpoint: Endpoint; readonly workload?: Workload | null | undefined }

export type EnrolledPod = {
  readonly pod: Pod
  readonly membership: Membership
  /** The revision of Istio, or a revision tag. */
  readonly revision?: string | undefined
  /** Set if the repository changes the label that selects the revision. */
  readonly hasNewRevision?: boolean
  /** False if only the next pod of its workload has this proxy with these settings. */
  readonly isPresent: boolean
}

/** Returns undefined if no pod is in a mesh, and none will be. */
export function meshOf(present: Cluster, deployed: readonly Cluster[] = []): Mesh | undefined {
  const mesh = { present, later: deployed.length > 0 ? deployed : [present] }
  return statesOfMesh(mesh).some(enrollsPods) ? mesh : undefined
}

export function statesOfMesh({ present, later }: Mesh): readonly Cluster[] {
  return [...new Set([present, ...later])]
}

const enrollsPods = memoize((cluster: Cluster): boolean => {
  const pods = [...cluster.pods.values(), ...nextPodsOf(cluster).values()]
  return pods.some((pod) => isEnrolled(membershipOf(cluster, pod)))
})

/** Returns nothing for an end that is not a pod of the pod network. */
export function enrolledPodsOf(mesh: Mesh, { endpoint, workload }: MeshEnd): readonly EnrolledPod[] {
  if (endpoint.kind !== 'pod' || endpoint.pod.hostNetwork || endpoint.pod.remoteCluster !== undefined) return []
  const { pod } = endpoint
  const { namespace, name, labels } = pod.meta
  const { byWorkload, byNamespace, byLabels } = indexOf(mesh)
  const own = workload === undefined ? undefined : byWorkload.get(workloadKeyOf(namespace, workload, name))
  if (own !== undefined) return own
  const wanted = stableLabels(labels)
  return getOrAdd(byLabels, JSON.stringify([namespace, wanted, workload === undefined]), () => {
    const matching = (byNamespace.get(namespace) ?? []).filter((one) =>
      labelsMatchSelector(wanted, one.pod.meta.labels),
    )
    if (workload !== undefined && matching.length > 0) return matching
    const unlisted = statesOfMesh(mesh).map((cluster) => ({
      pod,
      membership: membershipByLabels(labels) ?? membershipOf(cluster, asManifest(pod)),
      revision: revisionOf(cluster, pod),
      isPresent: cluster === mesh.present,
    }))
    return [...matching, ...distinctPods(unlisted)]
  })
}

const indexOf = memoize((mesh: Mesh) => {
  const { present, later } = mesh
  const all = new Map<string, EnrolledPod[]>()
  for (const pod of present.pods.values())
    if (!isTerminated(pod)) addToGroup(all, workloadIdOfPod(pod.meta), enroll(present, pod))
  for (const [id, pod] of nextPodsOf(present)) if (!all.has(id)) all.set(id, [enroll(present, pod)])
  for (const cluster of later)
    for (const [id, pod] of nextPodsOf(cluster)) {
      const [running, former] = [all.get(id)?.[0], nextPodsOf(present).get(id)]
      const declared = enroll(cluster, pod)
      addToGroup(all, id, running && former ? successorOf(running, enroll(present, former), declared) : declared)
    }
  const byWorkload = new Map([...all].map(([id, pods]) => [id, distinctPods(pods)]))
  const byNamespace = groupBy([...byWorkload.values()].flat(), ({ pod }) => pod.meta.namespace)
  return { byWorkload, byNamespace, byLabels: new Map<string, readonly EnrolledPod[]>() }
})

function enroll(cluster: Cluster, pod: Pod): EnrolledPod {
  const inherited = isFromManifest(pod) && linkerdAnnotationsOf(cluster.namespaces.get(pod.meta.namespace)?.meta)
  return {
    pod: inherited ? withDefaultAnnotations(pod, inherited) : pod,
    membership: membershipOf(cluster, pod),
    revision: revisionOf(cluster, pod),
    isPresent: true,
  }
}

/**
 * Returns the pod that replaces a running one, if the objects declared `former` and now declare `next`. An injector can
 * have defaults that no object shows, so the result keeps each setting that neither of them declares.
 */
function successorOf(running: EnrolledPod, former: EnrolledPod, next: EnrolledPod): EnrolledPod {
  const { membership } = isEnrolled(next.membership) || isEnrolled(former.membership) ? next : running
  const { revision } = next.revision === former.revision && next.revision === 'default' ? running : next
  const injected = Object.entries(running.pod.meta.annotations).filter(([key]) => !(key in former.pod.meta.annotations))
  const pod = withDefaultAnnotations(next.pod, Object.fromEntries(injected))
  const hasSamePorts = portAnnotationsOf(pod).join() === portAnnotationsOf(running.pod).join()
  const isPresent = membership === running.membership && revision === running.revision && hasSamePorts
  return { pod, membership, revision, hasNewRevision: next.revision !== former.revision, isPresent }
}

function withDefaultAnnotations(pod: Pod, defaults: Labels): Pod {
  return { ...pod, meta: { ...pod.meta, annotations: { ...defaults, ...pod.meta.annotations } } }
}

/** Leaves out each pod that has nothing beyond an earlier one, such as a further replica or an unchanged template. */
function distinctPods(pods: readonly EnrolledPod[]): readonly EnrolledPod[] {
  const kept: EnrolledPod[] = []
  for (const one of pods) {
    const labels = stableLabels(one.pod.meta.labels)
    const isAlike = (other: EnrolledPod): boolean =>
      proxySettingsOf(other) === proxySettingsOf(one) && labelsMatchSelector(labels, other.pod.meta.labels)
    if (!kept.some(isAlike)) kept.push(one)
  }
  return kept
}

const proxySettingsOf = memoize(({ pod, membership, revision }: EnrolledPod): string => {
  const probed = pod.settings?.probes.map(({ port }) => port) ?? []
  return JSON.stringify([membership, revision, pod.serviceAccountName ?? 'default', portAnnotationsOf(pod), probed])
})

/** The annotations by which a mesh treats some ports of a pod differently, each as `KEY=VALUE`. */
export function portAnnotationsOf({ meta }: Pod): readonly string[] {
  return Object.entries(meta.annotations)
    .flatMap(([key, value]) => (/(?:istio|linkerd)\.io\/.*ports$/i.test(key) ? `${key}=${value}` : []))
    .sort()
}

/** The next pod of each workload before injection, by `NAMESPACE/KIND/NAME`. A pod without a template stands for its own successor. */
const nextPodsOf = memoize(({ pods, workloads }: Cluster): ReadonlyMap<string, Pod> => {
  const found = new Map<string, Pod>()
  for (const workload of workloads.values()) {
    const { meta } = workload
    if (!meta.ownerReferences.some(({ kind }) => kind === 'Deployment' || kind === 'CronJob'))
      found.set(workloadKeyOf(meta.namespace, meta, meta.name), podOfTemplate(workload))
  }
  for (const pod of pods.values()) getOrAdd(found, workloadIdOfPod(pod.meta), () => asManifest(pod))
  return found
})

/** The same pod, whose membership follows from its labels and its namespace. */
function asManifest(pod: Pod): Pod {
  return { ...pod, meta: { ...pod.meta, assumed: ['*'] } }
}
