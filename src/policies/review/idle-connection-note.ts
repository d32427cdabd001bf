/** Warns of the workloads whose idle connections the record lacks, because their nodes have no conntrack table to read. */

import type { Finding } from '#base/finding'
import { joinWithLimit } from '#base/text'
import type { Assessed } from '#policies/assessment/namespace-view'
import { reviewFinding } from '#policies/findings/review-findings'

export function idleConnectionNote({
  coverage,
  inventory,
}: Pick<Assessed, 'coverage' | 'inventory'>): readonly Finding[] {
  const agents = inventory.index.history?.agents ?? []
  const nodes = new Set(agents.flatMap(({ node, openConnections }) => (openConnections === 'missing' ? node : [])))
  const names = [...coverage.workloads].flatMap(([owner, { hasStart, pods }]) =>
    !hasStart && !owner.isScheduled && pods.some(({ nodeName = '' }) => nodes.has(nodeName)) ? owner.name : [],
  )
  if (names.length === 0) return []
  return [
    reviewFinding('review.weak-evidence', {
      message: `idle connections of ${joinWithLimit(names.sort(), 5)} can be missing if they are older than the recording, because conntrack does not have all of them, as with Cilium or another eBPF datapath`,
      hint: 'restart these workloads while you record, with kubectl rollout restart',
    }),
  ]
}
