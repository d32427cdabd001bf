/** Reports changes to a Service whose pods are not in the input, because the new values cannot be verified. */

import { selectedPods } from '#analysis/service/cluster-index'
import type { Finding } from '#base/finding'
import { joinWithLimit } from '#base/text'
import type { Cluster } from '#model/cluster'
import { completenessOf } from '#model/completeness'
import { labelsMatchSelector, refOf } from '#model/meta'
import { queryFinding } from './findings'

export function unverifiedChanges(before: Cluster, after: Cluster): readonly Finding[] {
  return [...after.services].flatMap(([key, service]) => {
    const old = before.services.get(key)
    const { meta, selector } = service
    if (old?.selector === undefined || selector === undefined) return []
    if (selectedPods(before, old).length + selectedPods(after, service).length > 0) return []
    if (completenessOf(after, 'Pod', meta.namespace) === 'complete') return []
    const changed = [
      // A selector that only loses labels still matches the same pods.
      ...(labelsMatchSelector(selector, old.selector) ? [] : ['the selector']),
      ...service.ports.flatMap(({ port, protocol, targetPort }) => {
        const same = old.ports.filter((one) => one.port === port)
        const isKept = same.some((one) => one.targetPort === targetPort && one.protocol === protocol)
        return same.length === 0 || isKept ? [] : `the target of port ${port}`
      }),
    ]
    if (changed.length === 0) return []
    return queryFinding('change.not-verified', {
      object: refOf(meta),
      origin: meta.origin,
      message: `the change alters ${joinWithLimit(changed)}, but the pods of the Service are not in the input`,
      hint: 'compare the new values with the running pods: portolan check --apply FILE',
    })
  })
}
