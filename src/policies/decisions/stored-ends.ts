/** Looks up the stored access, and follows a denial or a wait to a workload that has taken over the selector of its own. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { AccessLine, StoredAccess } from '#policies/access/access-line'
import { printAccessEnd } from '#policies/access/access-text'
import { isGone, type Lifetimes } from '#policies/needs/lifetime'
import type { Need, Side } from '#policies/needs/need'
import type { PodOwner, PodOwners } from '#policies/record/pod-owners'
import type { Decisions } from './decisions'
import { idOfNeed } from './ids'
import { endsOfOwner } from './owner-ends'

const linesById = memoize(({ lines }: StoredAccess) => groupBy(lines, ({ id }) => id))

export function linesWithId({ access }: Decisions, id: string): readonly AccessLine[] {
  return linesById(access).get(id) ?? []
}

const linesByWait = memoize(({ lines }: StoredAccess) =>
  groupBy(
    lines.filter(({ verb }) => verb === 'wait'),
    ({ id, waitId = id }) => waitId,
  ),
)

export function linesOfWait({ access }: Decisions, id: string): readonly AccessLine[] {
  return linesByWait(access).get(id) ?? []
}

/**
 * True if one end of a need is a decision's workload under a new name: no workload has the old name any more, and this one has
 * the stored selector. No policy can tell the two apart.
 */
export function hasTakenOver(
  deciding: Deciding,
  need: Need,
  side: Side,
  decided: { readonly title: string; readonly lines: readonly AccessLine[] },
): boolean {
  const { inventory, decisions } = deciding
  const { owner } = need[side]
  if (owner === undefined || decided.lines.length === 0) return false
  const own = endsOfOwner(inventory, owner).map((end) => printAccessEnd(end))
  const hasSelector = decided.lines
    .filter(({ hasSharedLabels }) => !hasSharedLabels)
    .flatMap(({ clients, servers }) => (side === 'source' ? clients : servers))
    .some((end) => own.includes(printAccessEnd(end)))
  return (
    hasSelector &&
    (ownersByTitle(inventory).get(decided.title) ?? []).every((former) => isGone(deciding, former)) &&
    !linesWithId(decisions, idOfNeed(need)).some(({ verb }) => verb === 'allow')
  )
}

export const ownersByTitle = memoize(
  ({ byKey }: PodOwners): ReadonlyMap<string, readonly PodOwner[]> =>
    groupBy(byKey.values(), ({ namespace, name }) => `${namespace}/${name}`),
)

export type Deciding = Pick<Lifetimes, 'inventory' | 'unlisted'> & { readonly decisions: Decisions }
