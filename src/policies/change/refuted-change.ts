/** The final check of a change: the claims that it refutes after the change, and did not refute before. */

import { groupBy } from '#base/group-by'
import { findDisagreements } from '#policies/final/check-claims'
import type { Replayed } from '#policies/final/replay-record'
import type { ClaimRefuted } from '#policies/items/codes/claim-refuted'
import type { ListedItem } from '#policies/items/item'
import { disagreementsOf, keyOfConnection, refutedItems } from '#policies/review/final-items'
import { claimsOf } from '#policies/review/state-claims'
import { type Change, type Stage, statesToJudge } from './assess-change'
import { isCut, isRetired, ledgerBefore } from './cut-items'

export function newlyRefutedItems(change: Change): readonly ListedItem<ClaimRefuted>[] {
  const cuts = statesToJudge(change).flatMap((state) => newlyCut(change, state))
  return [...[...groupBy(cuts, ({ id }) => id).values()].map(([item]) => item), ...newlyOpen(change)]
}

/**
 * Returns the final check's items for the connections that the change cuts without saying so.
 * The review of a change claims that what passed before still works, unless it lists the connection or the user has decided it.
 */
function newlyCut(change: Change, state: keyof Stage): readonly ListedItem<ClaimRefuted>[] {
  const after = change.after[state]
  const claims = claimsOf(after)
  const claimOf: typeof claims.claimOf = (connection) => {
    const [need, claim] = [claims.needOf(connection), claims.claimOf(connection)]
    if (need === undefined) return claim
    if (isRetired(change, need) || isCut(change, need, state)) return 'at-risk'
    const isUnlisted = claim === 'at-risk' && ['denied', 'unknown'].includes(after.standingOf(need))
    return isUnlisted && connection.recorded.isAllowed ? 'works' : claim
  }
  const replayed = claims.replayed.filter(({ result }) => result === 'fails')
  const cuts = findDisagreements({ ...claims, replayed, claimOf }, [])
  if (cuts.length === 0) return []
  // Both lists have the same connections in the same order.
  const before = claimsOf({ ...after, ...ledgerBefore(change, state) }).replayed
  const passed = new Set<Replayed>(claims.replayed.filter((_, at) => before[at]?.result === 'passes'))
  return refutedItems(
    after,
    cuts.filter(({ connection }) => passed.has(connection)),
  )
}

function newlyOpen({ before, after }: Change): readonly ListedItem<ClaimRefuted>[] {
  const open = disagreementsOf(after.lasting).filter(({ kind }) => kind === 'open')
  if (open.length === 0) return []
  const known = new Set(
    disagreementsOf(before.lasting).flatMap(({ kind, connection }) =>
      kind === 'open' ? keyOfConnection(before.lasting, connection) : [],
    ),
  )
  return refutedItems(
    after.lasting,
    open.filter(({ connection }) => !known.has(keyOfConnection(after.lasting, connection))),
  )
}
