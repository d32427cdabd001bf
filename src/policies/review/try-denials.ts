/** Writes the denials that a line can defeat in memory, so that none is listed which its write would refuse. */

import { groupBy } from '#base/group-by'
import { QueryError } from '#diagnosis/context/query-error'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import type { WriteConflict } from '#policies/check/conflicts-of-write'
import { rowsByPlace } from '#policies/check/unchecked-lines'
import type { Fact } from '#policies/items/facts'
import { type Item, itemToDeny, type ListedItem, leavesOf } from '#policies/items/item'
import { closeText } from '#policies/items/rows/close-text'
import { ConflictRefusal } from '#policies/source/reject-conflicts'
import { denyItems } from './decide/apply-decisions'
import { linesSettingOf } from './writer-setting'

/** Returns the items whose denial one of Portolan's lines would defeat, once for each such line. */
export function findDefeatedDenials(
  assessment: ClusterAssessment,
  items: readonly ListedItem[],
  assess: Assessor,
): readonly { readonly offer: Item; readonly fact: Fact }[] {
  const candidates = items.filter((item) => mayBeDefeated(assessment, item))
  const membersOf = (item: ListedItem): readonly ListedItem[] =>
    leavesOf(item).map((member) => itemToDeny({ namespace: item.namespace, ...member }))
  const refusal = candidates.length === 0 ? undefined : tryDenials(assessment, candidates.flatMap(membersOf), assess)
  if (refusal === undefined) return []
  const rows = rowsByPlace(refusal.refused)
  const conflicts = groupBy(
    refusal.conflicts
      .filter((conflict) => conflict.kind === 'rule-admits')
      .flatMap((conflict) => (rows.get(conflict.denial ?? '')?.lines ?? []).map(({ id }) => ({ id, conflict }))),
    ({ id }) => id,
  )
  const factOf = ({ line, admitted }: Extract<WriteConflict, { kind: 'rule-admits' }>): Fact => ({
    kind: 'admitted-by-line',
    place: line,
    command: admitted === undefined ? null : linesSettingOf(assessment, assess).commandOf('remove', admitted),
  })
  return candidates.flatMap((offer) =>
    membersOf(offer)
      .flatMap((member) => closeText(assessment, member, true).denials ?? [])
      .flatMap(({ line }) => conflicts.get(line.id) ?? [])
      .map(({ conflict }) => ({ offer, fact: factOf(conflict) })),
  )
}

/** True if a rule can outlast the denial: its choice says so, or it is a set, of which a stated line can have a part. */
function mayBeDefeated({ decisions }: ClusterAssessment, { choices, widening }: Item): boolean {
  const isSet = widening !== undefined && decisions.patterns.some(({ verb }) => verb === 'allow')
  return choices.some(
    ({ verb, effect: { kind } }) =>
      verb === 'deny' &&
      (kind === 'mark-unwanted' || kind === 'block-unless-admitted' || (kind === 'block-connections' && isSet)),
  )
}

/** A write that fails for another reason than a conflict reports that itself. */
function tryDenials(
  assessment: ClusterAssessment,
  items: readonly ListedItem[],
  assess: Assessor,
): ConflictRefusal | undefined {
  try {
    denyItems(assessment, items, assess)
    return undefined
  } catch (error) {
    if (error instanceof ConflictRefusal) return error
    if (error instanceof QueryError) return undefined
    throw error
  }
}
