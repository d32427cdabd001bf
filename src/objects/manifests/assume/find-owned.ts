/** Finds the workloads whose pods are in the input, by owner reference or else by name and labels. */
import { addToGroup } from '#base/group-by'
import type { ClusterDraft } from '#objects/manifests/draft'
import type { Workload } from '#objects/manifests/kinds/workload'
import type { OwnerReference } from '#objects/model/meta'
import type { Pod } from '#objects/model/pod'
import { type LabelSelector, matchesSelector } from '#objects/model/selector'
import { workloadKey } from '#objects/model/workload'

const hashLabel = 'pod-template-hash'

/** Finds the workloads whose pods are in the input. Returns keys in the form `Kind namespace/name`. */
export function findWorkloadsWithPods(draft: ClusterDraft): ReadonlySet<string> {
  const found = new Set<string>()
  const orphans: Pod[] = []
  for (const pod of draft.pods.values()) {
    const owner = controllerOf(pod.meta.ownerReferences)
    if (owner !== undefined) addOwner(found, pod, owner)
    else if (isRecorded(draft, pod)) orphans.push(pod)
  }
  addOrphansOwners(draft, orphans, found)
  addOwnersOfWorkloads(draft, found)
  return found
}

/** A pod without a status is a standalone manifest, not a controller's pod. */
function isRecorded(draft: ClusterDraft, pod: Pod): boolean {
  return !draft.openPods.get(`${pod.meta.namespace}/${pod.meta.name}`)?.isNew
}

function controllerOf(owners: readonly OwnerReference[]): OwnerReference | undefined {
  return owners.find(({ controller }) => controller === true) ?? owners[0]
}

/** A ReplicaSet's name is its Deployment's name plus the template hash, so the Deployment is found even without the ReplicaSet. */
function addOwner(found: Set<string>, { meta }: Pod, { kind, name }: OwnerReference): void {
  const { namespace } = meta
  found.add(workloadKey(kind, { namespace, name }))
  const suffix = `-${meta.labels[hashLabel] ?? ''}`
  if (kind === 'ReplicaSet' && suffix.length > 1 && name.endsWith(suffix)) {
    found.add(workloadKey('Deployment', { namespace, name: name.slice(0, -suffix.length) }))
  }
}

function addOrphansOwners(draft: ClusterDraft, orphans: readonly Pod[], found: Set<string>): void {
  if (orphans.length === 0) return
  const index = indexByLabel(orphans)
  for (const [key, workload] of draft.workloads) {
    if (found.has(key)) continue
    const { namespace, name } = workload.meta
    const selector = selectorOf(workload)
    const [pair] = Object.entries(selector.matchLabels)
    if (pair === undefined) continue
    const candidates = index.get(`${namespace}\n${pair[0]}=${pair[1]}`) ?? []
    const isOwn = (pod: Pod): boolean =>
      pod.meta.name.startsWith(`${name}-`) && matchesSelector(selector, pod.meta.labels)
    if (candidates.some(isOwn)) found.add(key)
  }
}

/** Jobs usually have no selector, so their template's labels are used. */
function selectorOf({ selector, template }: Workload): LabelSelector {
  return selector ?? { matchLabels: template.labels, matchExpressions: [] }
}

function indexByLabel(pods: readonly Pod[]): ReadonlyMap<string, readonly Pod[]> {
  const index = new Map<string, Pod[]>()
  for (const pod of pods) {
    for (const [label, value] of Object.entries(pod.meta.labels)) {
      const key = `${pod.meta.namespace}\n${label}=${value}`
      addToGroup(index, key, pod)
    }
  }
  return index
}

/** A ReplicaSet or Job in the input accounts for the pods of its Deployment or CronJob. */
function addOwnersOfWorkloads(draft: ClusterDraft, found: Set<string>): void {
  for (const { kind, meta } of draft.workloads.values()) {
    const owner = controllerOf(meta.ownerReferences)
    const { namespace } = meta
    if (owner !== undefined) found.add(workloadKey(owner.kind, { namespace, name: owner.name }))
    else if (kind === 'ReplicaSet') {
      const suffix = `-${meta.labels[hashLabel] ?? ''}`
      const isNamed = suffix.length > 1 && meta.name.endsWith(suffix)
      if (isNamed) found.add(workloadKey('Deployment', { namespace, name: meta.name.slice(0, -suffix.length) }))
    }
  }
}
