/** Finds the running pods and the pod templates that the selectors of a line match. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { KnownPod } from '#flows/directory'
import { serviceAccountLabelKey } from '#network/cilium/identities/label'
import type { Labels } from '#objects/model/meta'
import { matchesSelector } from '#objects/model/selector'
import type { SelectedPods } from '#policies/access/access'
import { namespaceNameLabel, namespaceOfEnd } from '#policies/access/access'
import type { PodInventory } from '#policies/record/select-pods'
import type { ClusterAssessment } from './assess-cluster'

/** A namespace whose labels the input lacks may match any selector of labels. */
export function findPods(assessment: ClusterAssessment, end: SelectedPods): readonly KnownPod[] {
  const byNamespace = podsByNamespace(assessment.inventory)
  const named = namespaceOfEnd(end)
  const mayMatch = (namespace: string): boolean => {
    const labels = labelsOfNamespace(assessment, namespace)
    return labels === undefined || matchesSelector(end.namespaces, { ...labels, [namespaceNameLabel]: namespace })
  }
  return (named === undefined ? [...byNamespace.keys()].filter(mayMatch) : [named])
    .flatMap((namespace) => byNamespace.get(namespace) ?? [])
    .filter(({ labels, serviceAccount }) =>
      matchesSelector(end.pods, { ...labels, [serviceAccountLabelKey]: serviceAccount || 'default' }),
    )
}

/** Returns undefined if the input lacks the Namespace object. */
export function labelsOfNamespace({ context }: ClusterAssessment, namespace: string): Labels | undefined {
  const meta = context.cluster.namespaces.get(namespace)?.meta
  return meta?.assumed.includes('*') ? undefined : meta?.labels
}

const podsByNamespace = memoize(({ index }: PodInventory) =>
  groupBy(
    index.pods.filter(({ isDead }) => !isDead),
    ({ namespace }) => namespace,
  ),
)
