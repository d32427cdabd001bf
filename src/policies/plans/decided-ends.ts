/** The lines of the stored access for the decisions that write no rule of their own: denials, waits and accepted rules. */

import { printDay } from '#flows/instant'
import { accessIn } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import { joinAccess } from '#policies/access/join-access'
import { withMembers } from '#policies/access/with-members'
import type { Assessed } from '#policies/assessment/namespace-view'
import { allowedLinesOfNeed, beyondStored } from '#policies/assessment/written-rules'
import { denialsOf } from '#policies/decisions/decided-needs'
import type { Wait } from '#policies/decisions/decisions'
import { waitOf } from '#policies/decisions/waits'
import { linesOfNeed } from '#policies/items/chosen-access'
import { accessOfParts } from '#policies/items/part-access'
import { teamsOf } from '#policies/items/teams'
import { isGone } from '#policies/needs/lifetime'
import { isPrediction, type Need, ownersOf } from '#policies/needs/need'
import { selectionOf } from '#policies/record/select-pods'
import type { ChosenItem } from './choose-items'

/** Returns the ends of the denials and waits of a namespace that have none stored. */
export function linesOfOpenDecisions(view: Assessed, stored: readonly AccessLine[]): readonly AccessLine[] {
  const { denials, waits, byId } = view.decisions
  const known = new Set(stored.map(({ verb, id, waitId = id }) => `${verb} ${waitId}`))
  const isMissing =
    (verb: AccessLine['verb']) =>
    ({ id }: { readonly id: string }): boolean =>
      !known.has(`${verb} ${id}`)
  if (!denials.some(isMissing('deny')) && !waits.some(isMissing('wait'))) return []
  const ofRecorded = view.needs.flatMap((need) => {
    // A denial of all public clients has no single address.
    const denying = denialsOf(view, need)
      .filter(({ source }) => source === need.source.title)
      .filter(isMissing('deny'))
    const wait = waitOf(view, need)
    return [
      ...denying.flatMap(({ id }) =>
        exactLinesOf(view, need)
          .slice(0, 1)
          .map(
            (line): AccessLine => ({
              ...line,
              verb: 'deny',
              id,
              reason: byId.get(id)?.reason,
              hasSharedLabels: hasSharedLabels(view, need),
            }),
          ),
      ),
      ...(wait && isMissing('wait')(wait) ? linesOfWaitingNeed(view, need, wait) : []),
    ]
  })
  // A wait that was blocked without its flows has the ends of its denial.
  const silent = denials.filter(isMissing('deny')).filter(({ id }) => !ofRecorded.some((line) => line.id === id))
  const ofWaits = silent.flatMap(({ id }) =>
    stored
      .filter(({ verb, id: own, waitId = own }) => verb === 'wait' && waitId === id)
      .map((line): AccessLine => ({ ...line, verb: 'deny', id, reason: byId.get(id)?.reason })),
  )
  return [...ofRecorded, ...ofWaits]
}

/** Returns what was allowed for a need, as the lines of its wait. */
export function linesOfWaitingNeed(
  view: Assessed,
  need: Need,
  { id, since, reason }: Omit<Wait, 'place' | 'subject'>,
): readonly AccessLine[] {
  const known = allowedLinesOfNeed(view, need)
  const allowed = known.some(({ verb }) => verb === 'allow') ? known.filter(({ verb }) => verb === 'allow') : known
  const exact = exactLinesOf(view, need)
  return (allowed.length > 0 ? allowed : exact).map((line) => ({
    ...withMembers(line, exact),
    verb: 'wait',
    by: 'id',
    waitId: id,
    date: printDay(since),
    owner: teamsOf(view, [need], view.namespace)[0],
    hasSharedLabels: hasSharedLabels(view, need),
    reason,
  }))
}

function exactLinesOf(view: Assessed, need: Need): readonly AccessLine[] {
  return linesOfNeed(view, need, { groups: {} }).filter((line) => accessIn(line).length > 0)
}

function hasSharedLabels(view: Assessed, need: Need): boolean {
  return ownersOf(need).some((owner) =>
    selectionOf(view.inventory, owner)?.others.some((other) => !isGone(view, other)),
  )
}

/** Returns the access of an item that the user allows as it is: that of its connections, or else that of its rules. */
export function linesOfAccepted(view: Assessed, item: ChosenItem): readonly AccessLine[] {
  const { id, title, reason, situation, connections, parts } = item
  if (situation.kind === 'connection-waiting') return []
  if (situation.kind === 'connection-undecided')
    return connections
      .filter((need) => !isPrediction(need) && allowedLinesOfNeed(view, need).length === 0 && ownersOf(need).length > 0)
      .flatMap((need) => exactLinesOf(view, need))
      .map((line) => ({ ...line, reason }))
  const unlisted = beyondStored(view.decisions)(accessOfParts(view.workspace, parts))
  return joinAccess(unlisted).map((set) => ({ ...set, verb: 'allow', id, title, by: 'accepted', reason }))
}
