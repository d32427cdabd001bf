/** When a workload was released, as far as its known pods show it. */

import { groupBy } from '#base/group-by'
import type { KnownPod } from '#flows/directory'
import { printDay } from '#flows/instant'
import type { PodOwner } from '#policies/record/pod-owners'

/** Returns the UTC dates on which a revision followed another. The first pod of the oldest can be a mere restart. */
export function releaseDaysOf(
  pods: readonly Pick<KnownPod, 'namespace' | 'workload' | 'labels' | 'startedAt'>[],
  { namespace, kind, name }: Pick<PodOwner, 'namespace' | 'kind' | 'name'>,
): readonly string[] {
  const starts = pods
    .filter((pod) => pod.namespace === namespace && pod.workload?.kind === kind && pod.workload.name === name)
    .flatMap(({ labels, startedAt }) => {
      const revision = labels['pod-template-hash'] ?? labels['controller-revision-hash']
      return revision === undefined || startedAt === null ? [] : { revision, startedAt }
    })
    .sort((a, b) => a.startedAt - b.startedAt)
  const [, ...later] = groupBy(starts, ({ revision }) => revision).values()
  return [...new Set(later.map(([first]) => printDay(first.startedAt)))]
}
