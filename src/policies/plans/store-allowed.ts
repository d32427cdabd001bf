/** Adds what the items of a command allow to the lines of their ends. */

import { groupBy } from '#base/group-by'
import type { AccessLine, LineFacts } from '#policies/access/access-line'
import { namespacesOfLine } from '#policies/access/access-line'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import type { Assessed } from '#policies/assessment/namespace-view'
import { isHeld } from '#policies/assessment/namespace-view'
import { allowedLinesOfNeed } from '#policies/assessment/written-rules'
import { setOfNeed } from '#policies/decisions/denied-sets'
import { idOfAccess } from '#policies/decisions/ids'
import { isUnexplained } from '#policies/items/irregularity'
import { statedCallOf } from '#policies/needs/group-calls'
import type { Need, Widening } from '#policies/needs/need'
import { isPrediction, namespacesOf, ownersOf } from '#policies/needs/need'
import type { Edited } from '#policies/reconcile/edit-workspace'
import { namespaceOfPermit } from '#policies/store/permits'
import { changeLines } from './change-lines'
import type { ChosenItem } from './choose-items'
import type { ChosenRules } from './choose-rules'
import { withScopesOf } from './line-groups'
import { notesOfNeed } from './unruled-lines'

type Allowed = {
  readonly rules: readonly ChosenRules[]
  readonly noted: readonly AccessLine[]
  /** The needs that the command allows or denies. That can change whether the calls of other members name their group. */
  readonly decidedNeeds: readonly Need[]
}

export function storeAllowed(assessment: ClusterAssessment, { rules, noted, decidedNeeds }: Allowed): Edited {
  const permits = groupBy(
    rules.flatMap((one) => one.permits),
    (permit) => namespaceOfPermit(permit),
  )
  const ofGroups = [...new Set(decidedNeeds.flatMap((need) => statedCallOf(need) ?? []))].flatMap(({ needs }) => needs)
  const rescope = withScopesOf(assessment, ofGroups)
  const others = [...noted.flatMap(namespacesOfLine), ...ofGroups.flatMap(namespacesOf)].filter((name) =>
    isHeld(assessment, name),
  )
  return changeLines(assessment, [...rules.map(({ owner }) => owner.namespace), ...others], ({ namespace }, lines) => {
    const allowed = permits.get(namespace) ?? []
    const own = noted.filter((line) => namespacesOfLine(line).includes(namespace))
    const rescoped = rescope(lines.permits)
    const isUnchanged =
      allowed.length + own.length === 0 && rescoped.every((permit, at) => permit === lines.permits[at])
    return isUnchanged ? undefined : { lines: { ...lines, permits: rescoped }, allowed, noted: own }
  })
}

/** Returns the lines of an item's connections that get no rule, because handwritten policies admit them. */
export function notesOfUnruled(
  view: Assessed,
  { connections, widening, reason, by }: ChosenItem & Pick<LineFacts, 'by'>,
  ruled: ReadonlySet<Need>,
): readonly AccessLine[] {
  const isUnruled = (need: Need): boolean =>
    !ruled.has(need) &&
    !isPrediction(need) &&
    ownersOf(need).length > 0 &&
    view.verdictOf(need).kind === 'allowed' &&
    allowedLinesOfNeed(view, need).length === 0
  // The line of a range has that range, and not the recorded connections in it.
  const wideningOf = (need: Need): Widening | undefined => (setOfNeed(need, widening) ? widening : undefined)
  const byLine = groupBy(connections.filter(isUnruled), (need) => idOfAccess(need, wideningOf(need)))
  return [...byLine.values()].flatMap((same) => {
    const [need] = same
    // A group that is stated after its flows have left the record must not widen an unexplained call.
    const scope = by === 'id' && same.some((one) => isUnexplained(view, one)) ? ('member' as const) : undefined
    return notesOfNeed(view, need, wideningOf(need)).map((line) => ({ ...line, by, reason, scope }))
  })
}
