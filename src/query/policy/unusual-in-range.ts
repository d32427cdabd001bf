/** Judges the connections of a time range against the whole record. In a short range, nothing looks new. */

import type { Context } from '#diagnosis/context/context'
import type { Evidence } from '#policies/assessment/collect-evidence'
import { createBlockFinder, needOfPair } from '#policies/assessment/find-block'
import { needSourcesOf } from '#policies/needs/build-needs'
import { type ClusterNeeds, hasWorked } from '#policies/needs/need'
import type { FlowCollector } from '#policies/record/gather-flows'
import { allowedPairsOf } from './draft-blocks'
import { findUnusual, type UnusualNeeds } from './draft-findings'

type NeedsOfFlows = { readonly evidence: Evidence; readonly needs: ClusterNeeds }

/** `collector` has the flows of the range. Returns the needs of the range that are unusual in the whole record. */
export function unusualInRange(
  context: Context,
  collector: FlowCollector,
  range: NeedsOfFlows,
  whole: NeedsOfFlows,
): UnusualNeeds {
  const finder = createBlockFinder(context, () => whole.evidence)
  const unusual = new Map([...findUnusual(whole.evidence, whole.needs, finder)].map(([{ key }, why]) => [key, why]))
  // More flows can join the pods or the addresses of a need with others, which changes its key.
  const [ofRange, ofWhole] = [needSourcesOf(context, range.evidence), needSourcesOf(context, whole.evidence)]
  const pairs = [...allowedPairsOf(context, collector).values()].flat()
  const keys = new Map(pairs.map((pair) => [needOfPair(ofRange, pair).key, needOfPair(ofWhole, pair).key]))
  return new Map(
    [...range.needs.all.values()].filter(hasWorked).flatMap((need) => {
      const why = unusual.get(keys.get(need.key) ?? need.key)
      return why === undefined ? [] : [[need, why] as const]
    }),
  )
}
