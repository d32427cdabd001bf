/** A workload that has replaced another needs the rare connections of that one, which it has had no occasion to make. */

import { memoize } from '#base/memoize'
import type { PodOwner } from '#policies/record/pod-owners'
import { endpointOfOwner } from '#policies/record/revisions'
import { dayMicros } from '#policies/record/traffic'
import { countUse, isRegular, longestPause } from './count-use'
import { type Lifetimes, lifetimeOf, type OwnerHistory, ownerHistoryOf } from './lifetime'
import { addNeed, type End, hasWorked, keyOfNeed, type NeedDraft, type Side, type Use, workloadEnd } from './need'
import type { NeedSources } from './recorded-needs'

export function addInheritedNeeds(needs: Map<string, NeedDraft>, sources: NeedSources, lifetimes: Lifetimes): void {
  const history = ownerHistoryOf(lifetimes, needs.values())
  const heirsOf = memoize((owner: PodOwner): readonly End[] => {
    const lifetime = lifetimeOf(history, owner)
    if (lifetime.kind === 'current') return [workloadEnd(owner)]
    return lifetime.kind === 'inherited' ? lifetime.by.map(workloadEnd) : []
  })
  const presentEnds = (end: End): readonly End[] => (end.owner === undefined ? [end] : heirsOf(end.owner))
  for (const former of [...needs.values()]) {
    if (!hasWorked(former) || former.uses.every(({ isProbe }) => isProbe)) continue
    for (const source of presentEnds(former.source))
      for (const target of presentEnds(former.target)) {
        if (source.key === former.source.key && target.key === former.target.key) continue
        const ends = { ...former, source, target }
        if (needs.has(keyOfNeed(ends)) || isDiscontinued(history, former)) continue
        const need = addNeed(needs, ends)
        need.uses.push(...former.uses.map((use) => inheritedUse(sources, { former, need }, use)))
        need.facts.push(...former.facts)
        need.lastSeen = former.lastSeen
        need.standIn = former
        need.inheritedFrom = former
      }
  }
}

/** True if a regular call has paused for twice as long as it ever did. The successor does not inherit such a call. */
function isDiscontinued({ until }: OwnerHistory, need: NeedDraft): boolean {
  const use = countUse([need])
  return use !== undefined && isRegular(use) && until - need.lastSeen > 2 * longestPause(use.days) * dayMicros
}

function inheritedUse(
  { inventory, evaluator }: NeedSources,
  { former, need }: Readonly<Record<'former' | 'need', NeedDraft>>,
  use: Use,
): Use {
  const endpointAt = (side: Side): Use['pair'][Side] => {
    const { owner, key } = need[side]
    const isSame = owner === undefined || key === former[side].key
    return isSame ? use.pair[side] : endpointOfOwner(inventory, evaluator.policyIndex, owner)
  }
  return { ...use, pair: { ...use.pair, source: endpointAt('source'), target: endpointAt('target') } }
}
