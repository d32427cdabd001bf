/** Pods by namespace and label, so that a selector only looks at the pods of its rarest label. */

import { getOrAdd } from '#base/get-or-add'
import { addToGroup } from '#base/group-by'
import { compareText } from '#base/text'
import { type Labels, labelsMatchSelector } from '#objects/model/meta'
import type { Pod } from '#objects/model/pod'
import type { Service } from '#objects/model/service'

type NamespacePods = { readonly byLabel: Map<string, Map<string, Pod[]>> }

export type PodIndex = ReadonlyMap<string, NamespacePods>

/** Indexes the pods that can be endpoints, by the label keys that selectors in their namespace use. */
export function indexPods(pods: Iterable<Pod>, services: Iterable<Service>): PodIndex {
  const index = new Map<string, NamespacePods>()
  for (const { meta, selector } of services) {
    for (const key in selector) {
      const entry = getOrAdd(index, meta.namespace, () => ({ byLabel: new Map() }))
      if (!entry.byLabel.has(key)) entry.byLabel.set(key, new Map())
    }
  }
  for (const pod of pods) {
    const entry = index.get(pod.meta.namespace)
    if (entry === undefined || !mayBeEndpoint(pod)) continue
    for (const [key, byValue] of entry.byLabel) addPod(byValue, pod.meta.labels[key], pod)
  }
  return index
}

/** The matching pods of a namespace, sorted by name. */
export function podsMatchingSelector(index: PodIndex, namespace: string, selector: Labels): readonly Pod[] {
  const entry = index.get(namespace)
  if (entry === undefined) return []
  let rarest: readonly Pod[] | undefined
  let request = 0
  for (const key in selector) {
    const pods = entry.byLabel.get(key)?.get(selector[key] ?? '')
    if (pods === undefined) return []
    if (rarest === undefined || pods.length < rarest.length) rarest = pods
    request++
  }
  if (rarest === undefined) return []
  return byName(request === 1 ? rarest : rarest.filter((pod) => labelsMatchSelector(selector, pod.meta.labels)))
}

/**
 * Pods that have finished or have no IP are not endpoints. Terminating pods still are
 * (endpointslice/util/controller_utils.go, 1.34).
 */
function mayBeEndpoint(pod: Pod): boolean {
  return pod.podIPs.length > 0 && pod.phase !== 'Succeeded' && pod.phase !== 'Failed'
}

function addPod(byValue: Map<string, Pod[]>, value: string | undefined, pod: Pod): void {
  if (value === undefined) return
  addToGroup(byValue, value, pod)
}

/** The controller's order is random. Sorting makes the result deterministic. */
function byName(pods: readonly Pod[]): readonly Pod[] {
  const isSorted = pods.every((pod, at) => at === 0 || (pods[at - 1]?.meta.name ?? '') <= pod.meta.name)
  return isSorted ? pods : pods.toSorted((a, b) => compareText(a.meta.name, b.meta.name))
}
