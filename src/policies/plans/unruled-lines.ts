/** The lines of allowed access from which no rule is compiled, because other policies admit it. */

import { accessIn } from '#policies/access/access'
import type { AccessLine, LineFacts } from '#policies/access/access-line'
import { joinAccess } from '#policies/access/join-access'
import type { Assessed } from '#policies/assessment/namespace-view'
import { beyondStored } from '#policies/assessment/written-rules'
import { accessOfNeed, nameOfLine } from '#policies/items/chosen-access'
import type { Item } from '#policies/items/item'
import { accessOfParts } from '#policies/items/part-access'
import type { Need, Widening } from '#policies/needs/need'

/** Returns a need under every name that a rule can have for its ends. */
export function notesOfNeed(view: Assessed, need: Need, widening?: Widening): readonly AccessLine[] {
  return accessOfNeed(view, need, { widening, groups: {} })
    .filter((access) => accessIn(access).length > 0)
    .map((access) => ({
      ...access,
      ...nameOfLine(view.decisions, need, widening),
      verb: 'allow',
      by: 'id',
      hasNoRule: true,
    }))
}

/** Returns the access of rules that a person has written, and that the user accepts as they are. */
export function notesOfAccepted(
  view: Assessed,
  { id, title, reason, situation, parts }: Item & Pick<LineFacts, 'reason'>,
): readonly AccessLine[] {
  if (situation.kind === 'connection-waiting' || situation.kind === 'connection-undecided') return []
  const unlisted = beyondStored(view.decisions)(accessOfParts(view.workspace, parts))
  return joinAccess(unlisted).map((set) => ({
    ...set,
    verb: 'allow',
    id,
    title,
    by: 'accepted',
    reason,
    hasNoRule: true,
  }))
}
