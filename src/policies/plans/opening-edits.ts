/** The edits of `--allow` and `--ask`: a line at each end of each connection. */

import { groupBy } from '#base/group-by'
import type { AccessLine, LineFacts } from '#policies/access/access-line'
import { namespacesOfLine } from '#policies/access/access-line'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import type { Assessed } from '#policies/assessment/namespace-view'
import { isHeld, viewOf } from '#policies/assessment/namespace-view'
import { allowedLinesOfNeed } from '#policies/assessment/written-rules'
import { setOfNeed } from '#policies/decisions/denied-sets'
import { idOfAccess } from '#policies/decisions/ids'
import { deniedItem } from '#policies/items/codes/connection-denied'
import { alone } from '#policies/items/group-needs'
import { isUnexplained } from '#policies/items/irregularity'
import { statedCallOf } from '#policies/needs/group-calls'
import type { Need, Widening } from '#policies/needs/need'
import { isPrediction, namespacesOf, ownersOf } from '#policies/needs/need'
import type { LineEdit } from '#policies/write/line-edit'
import { allowEdits, fieldEdits } from '#policies/write/line-edit'
import type { Chosen } from './choose-items'
import type { ChosenRules } from './choose-rules'
import { chooseRules } from './choose-rules'
import type { ChosenItem } from './find-item'
import { needOfId } from './find-item'
import { lackingIn } from './lacking-rules'
import { scopesOf } from './line-groups'
import { currentLinesOf, storedLinesOf } from './stored-lines'
import { notesOfAccepted, notesOfNeed } from './unruled-lines'

/** `effective` has an item that seemed settled among the allowed ones, if the files lack a rule that its id stands for. */
export type OpeningEdits = {
  readonly edits: readonly LineEdit[]
  readonly rules: readonly ChosenRules[]
  readonly effective: Chosen
}

/** `between` has the files without what the same command closes, so that one command can replace a rule. */
export function openingEdits(before: ClusterAssessment, between: ClusterAssessment, chosen: Chosen): OpeningEdits {
  const settled = chosen.settled.map((item) => asChosen(between, item))
  const choices = [
    ...[...chosen.allow.map(asAddition), ...settled].map((item) => ({ item, by: 'id' as const })),
    ...chosen.routine.map((item) => ({ item, by: 'bulk' as const })),
  ].filter(({ item }) => item.adds !== undefined)
  const allowed = new Set(choices.flatMap(({ item }) => item.connections))
  const rules = choices.flatMap(({ item, by }) =>
    chooseRules(viewOf(between, item.namespace), item, allowed, { by, reason: item.reason }),
  )
  const effective = withReopened(between, { ...chosen, settled }, rules)
  const ruled = new Set(rules.map(({ need }) => need))
  const notes = [
    ...choices.flatMap(({ item, by }) => notesOfUnruled(viewOf(between, item.namespace), { ...item, by }, ruled)),
    ...effective.allow.flatMap((item) =>
      item.adds === undefined ? notesOfAccepted(viewOf(before, item.namespace), item) : [],
    ),
  ]
  const edits = [
    ...scopeEdits(between, [...allowed, ...chosen.deny.flatMap(({ connections }) => connections)]),
    ...allowEdits(rules.flatMap(({ permits }) => permits)),
    ...notes.flatMap((line) =>
      heldAmong(between, namespacesOfLine(line)).map((namespace): LineEdit => ({ kind: 'add', namespace, line })),
    ),
  ]
  return { edits, rules, effective }
}

function heldAmong(assessment: ClusterAssessment, namespaces: readonly string[]): readonly string[] {
  return [...new Set(namespaces)].filter((name) => isHeld(assessment, name))
}

/** A decision about the call of one member can change whether the calls of the others name their group. */
function scopeEdits(assessment: ClusterAssessment, decided: readonly Need[]): readonly LineEdit[] {
  const ofGroups = [...new Set(decided.flatMap((need) => statedCallOf(need) ?? []))].flatMap(({ needs }) => needs)
  const scopeOf = scopesOf(assessment, ofGroups)
  return heldAmong(assessment, ofGroups.flatMap(namespacesOf)).flatMap((namespace) =>
    fieldEdits(namespace, currentLinesOf(viewOf(assessment, namespace)), scopeOf),
  )
}

/** A connection that a wider rule admits gets a line of its own, so that it outlasts that rule. */
function asAddition(item: ChosenItem): ChosenItem {
  return item.situation.kind === 'connection-undecided'
    ? { ...item, adds: 'current', widening: undefined, parts: [] }
    : item
}

/** The id of a connection does not stand for the wider rule that admits it today. */
function asChosen(assessment: ClusterAssessment, item: ChosenItem): ChosenItem {
  const need = needOfId(assessment, item.chosenId ?? '')
  const meant = need === undefined ? item : { ...item, ...deniedItem(viewOf(assessment, item.namespace), alone(need)) }
  return { ...meant, parts: [] }
}

/** Moves the items of `--allow` that seemed settled to the allowed ones, if the files lacked a rule that their id stands for. */
function withReopened(assessment: ClusterAssessment, chosen: Chosen, rules: readonly ChosenRules[]): Chosen {
  const isReopened = (item: ChosenItem): boolean =>
    rules.some(
      ({ item: own, owner: { namespace }, permits }) =>
        own === item &&
        lackingIn(assessment.workspace, namespace, { ...storedLinesOf(viewOf(assessment, namespace)), permits })
          .length > 0,
    )
  const reopened = chosen.settled.filter(isReopened)
  return {
    ...chosen,
    allow: [...chosen.allow, ...reopened],
    settled: chosen.settled.filter((item) => !reopened.includes(item)),
  }
}

/** Returns the lines of an item's connections that get no rule, because handwritten policies admit them. */
function notesOfUnruled(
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
