/** Sets apart the uses of a need that cannot happen again. Age alone is no proof: a replica can be called once a month. */

import { getOrAdd } from '#base/get-or-add'
import { stableLabels } from '#flows/stable-labels'
import type { PodOwner } from '#policies/record/pod-owners'
import type { Lifetimes } from './lifetime'
import { type NeedDraft, type PlainEndpoint, sides, type Use } from './need'

/**
 * Moves each use that cannot happen again to the `endedUses` of its need.
 * Only a need that also has a recent use can have ended ones. The lifetime of any other is that of the whole need.
 */
export function setEndedUsesApart(needs: readonly NeedDraft[], lifetimes: Lifetimes): void {
  const isRecent = ({ lastSeen }: Use): boolean => lastSeen >= lifetimes.since
  const aged = needs.filter(({ uses }) => !uses.every(isRecent) && uses.some((use) => isRecent(use) && !use.isProbe))
  if (aged.length === 0) return
  const recentLabels = new Map<PodOwner, Set<string>>()
  for (const need of needs)
    for (const { pair } of need.uses.filter(isRecent))
      for (const side of sides) {
        const { owner } = need[side]
        if (owner?.running.size === 0)
          getOrAdd(recentLabels, owner, () => new Set<string>()).add(printLabels(pair[side]))
      }
  const present = { ...lifetimes, recentLabels }
  for (const need of aged) {
    const ended: Use[] = []
    for (const use of need.uses.splice(0))
      if (isRecent(use) || !hasEnded(present, need, use)) need.uses.push(use)
      else ended.push(use)
    if (ended.length > 0) need.endedUses = [...(need.endedUses ?? []), ...ended]
  }
}

/** `recentLabels` has the labels of the recent pods of the owners that have no running pod and no template. */
type Present = Lifetimes & { readonly recentLabels: ReadonlyMap<PodOwner, ReadonlySet<string>> }

function hasEnded(present: Present, need: NeedDraft, { pair, fact }: Use): boolean {
  const peer = fact?.peer.identity
  const hasServiceMoved = fact?.isFormerPort || (peer?.kind === 'service' && peer.service?.deletedAt !== null)
  if (present.isSinceGiven || hasServiceMoved) return true
  return sides.some((side) => need[side].kind === 'moving' || hasFormerLabels(present, need[side].owner, pair[side]))
}

/**
 * True if no recent use of the owner has the labels of this end.
 * The use of an owner with running pods has the labels of one of those already.
 */
function hasFormerLabels({ recentLabels }: Present, owner: PodOwner | undefined, end: PlainEndpoint): boolean {
  const recent = owner && recentLabels.get(owner)
  return recent !== undefined && !recent.has(printLabels(end))
}

function printLabels({ endpoint }: PlainEndpoint): string {
  return JSON.stringify(endpoint.kind === 'pod' ? stableLabels(endpoint.pod.meta.labels) : {})
}
