/** A change whose base is broken. Only the cluster can then show what the change deletes. */

import type { Cluster } from '#objects/model/cluster'
import type { Doubt, Side } from '#policies/change/side'
import { policiesByName } from '#policies/files/deployed-state'

/** Adds a doubt, which a decision can accept, for each unread namespace in which the head lacks something applied. */
export function withPossibleDeletions(head: Side, base: Side, applied: Cluster): Side {
  const unread = [...base.workspace].flatMap(([namespace, { isApplied }]) => (isApplied ? namespace : []))
  if (unread.length === 0) return head
  const kept = policiesByName(head.policies)
  const missing = [...policiesByName(applied)].filter(
    ([name, { meta }]) => !kept.has(name) && meta.ownerReferences.length === 0,
  )
  const doubts = unread.flatMap((namespace): readonly Doubt[] => {
    const policies = missing.flatMap(([name, { meta }]) => ([namespace, ''].includes(meta.namespace) ? name : []))
    const names = [...policies, ...missingLabels(head, applied, namespace)].sort()
    if (names.length === 0) return []
    const message = `the base is broken, and the files lack the applied ${names.join(', ')}; accept this if the change deletes none of them`
    return [{ namespace, message }]
  })
  return { ...head, doubts: [...head.doubts, ...doubts] }
}

function missingLabels({ deployed }: Side, applied: Cluster, namespace: string): readonly string[] {
  const written = deployed?.namespaces.get(namespace)?.meta.labels
  if (written === undefined) return []
  return Object.keys(applied.namespaces.get(namespace)?.meta.labels ?? {})
    .filter((key) => !(key in written) && key !== 'kubernetes.io/metadata.name')
    .map((key) => `namespace label ${key}`)
}
