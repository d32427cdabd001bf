/** Finds the owner of an operator's pod that is gone. Hubble names no workload for a pod without `generateName`. */
import type { DirectoryIndex, KnownPod } from './directory'
import type { Labels, Workload } from './ip-owner'
import { stableLabels } from './stable-labels'

type GonePod = { readonly namespace: string | null; readonly name: string; readonly labels: Labels }

const ordinal = /-\d+$/

/** The workload of a known pod whose name differs only in its number, if their labels also show them to be replicas. */
export function workloadOfFormerReplica({ podsByNamespace }: DirectoryIndex, gone: GonePod): Workload | null {
  const stem = gone.name.replace(ordinal, '')
  if (stem === gone.name) return null
  const sibling = podsByNamespace
    .get(gone.namespace ?? '')
    ?.find((pod) => pod.workload !== null && pod.name.replace(ordinal, '') === stem && areReplicas(pod, gone))
  return sibling?.workload ?? null
}

/** Replicas can differ in a label such as their role, so the labels that name their owner decide, if there are any. */
function areReplicas(known: KnownPod, gone: GonePod): boolean {
  const shared = Object.entries(stableLabels(known.labels ?? {})).filter(([, value]) => value !== known.name)
  const ofOwner = shared.filter(([, value]) => value === known.workload?.name)
  const deciding = ofOwner.length > 0 ? ofOwner : shared
  return deciding.length > 0 && deciding.every(([key, value]) => gone.labels[key] === value)
}
