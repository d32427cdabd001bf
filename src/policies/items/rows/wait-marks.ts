/** Finds the rows of the connections that wait for their owner. To mark them changes no rule. */

import { groupBy } from '#base/group-by'
import { printDay } from '#flows/instant'
import { type AccessLine, isNote, type LineFacts } from '#policies/access/access-line'
import type { Assessed } from '#policies/assessment/namespace-view'
import { isInSet, setOfLine } from '#policies/decisions/denied-sets'
import { idOfInternetOffer, idOfNeed, idsOfNeed } from '#policies/decisions/ids'
import { idsOfPresentRange } from '#policies/decisions/range-lines'
import { linesOfWait } from '#policies/decisions/stored-ends'
import { waitOf } from '#policies/decisions/waits'
import { teamsOf } from '#policies/items/teams'
import type { Need } from '#policies/needs/need'
import { isIncludedWait } from '#policies/reconcile/inherit-rows'
import { type ChoiceText, redeciding } from '#policies/source/choice-text'
import type { Wait } from '#policies/store/decisions'
import { hasSharedLabels, notesOfNeed } from './denial-lines'
import { rowsOfNote } from './row-of-ends'

export type WaitMarks = {
  /** The facts of a wait, by the id of each line that gets them. */
  readonly marks: ReadonlyMap<string, Partial<LineFacts>>
  /** The lines of the waits whose rules do not name both workloads. */
  readonly notes: readonly AccessLine[]
}

export function waitMarksOf(view: Assessed, lines: readonly LineFacts[]): WaitMarks {
  if (view.decisions.waits.length === 0) return { marks: new Map(), notes: [] }
  const byId = groupBy(lines, ({ id }) => id)
  const marks = new Map<string, Partial<LineFacts>>()
  const notes: AccessLine[] = []
  for (const need of view.needs) {
    const wait = waitOf(view, need)
    if (wait === undefined || isIncludedWait(view.workspace, wait) || isInWaitingRange(view, wait, need)) continue
    const linesOf = (ids: readonly string[]): readonly LineFacts[] =>
      ids.flatMap((id) => byId.get(id) ?? []).filter(({ verb }) => verb !== 'deny')
    const own = linesOf([...idsOfNeed(need), idOfInternetOffer(idOfNeed(need))])
    // A question about one connection leaves the range around it as it was decided, and the other way round.
    const ofRange = idsOfNeed(need).includes(wait.id) ? [] : linesOf(idsOfPresentRange(view.decisions, need))
    const stored = ofRange.length === 0 ? own : [...own.filter(({ verb }) => verb === 'wait'), ...ofRange]
    const mark = markOfWait(view, need, wait)
    // The comment of an earlier release has neither the date nor the owner of a wait.
    if (stored.some(({ verb, waitId, date }) => verb === 'wait' && (waitId ?? date) !== undefined)) {
      const unmarked = ofRange.length === 0 ? own.filter(({ verb, by }) => verb === 'allow' && by === 'id') : []
      for (const { id } of unmarked) marks.set(id, mark)
      continue
    }
    for (const { id } of stored) marks.set(id, mark)
    // A wait follows a renamed workload by its selector, which a rule for its Service lacks.
    const hasOwnEnds = (['client', 'server'] as const).every(
      (side) =>
        need[side === 'client' ? 'source' : 'target'].owner === undefined ||
        stored.some(({ workloads }) => workloads?.[side]),
    )
    if (!hasOwnEnds && !stored.some(isNote))
      notes.push(
        ...notesOfNeed(view, need)
          .slice(0, 1)
          .map((line) => ({ ...line, ...mark })),
      )
  }
  return { marks, notes }
}

/** That line has its mark already. A range that has grown from it is another decision. */
function isInWaitingRange(view: Assessed, { id }: Wait, need: Need): boolean {
  return linesOfWait(view.decisions, id).some((line) => {
    const set = line.date === undefined || line.owner === undefined ? undefined : setOfLine(line)
    return set !== undefined && isInSet(view, set, need) && !idsOfPresentRange(view.decisions, need).includes(line.id)
  })
}

function markOfWait(view: Assessed, need: Need, { id, since, reason }: Wait): Partial<LineFacts> {
  return {
    verb: 'wait',
    by: 'id',
    waitId: id,
    date: printDay(since),
    owner: teamsOf(view, [need], view.namespace)[0],
    hasSharedLabels: hasSharedLabels(view, need),
    reason,
  }
}

/** `fieldsOf` has the further facts of a marked line, such as the connections that it holds. */
export function waitText(
  view: Assessed,
  { marks, notes }: WaitMarks,
  fieldsOf: (line: LineFacts) => Partial<LineFacts> | undefined = () => undefined,
): ChoiceText {
  return {
    added: notes.flatMap((line) => rowsOfNote(view, { ...line, ...fieldsOf(line) })),
    changed: [...marks].map(([id, mark]) =>
      redeciding(view.namespace, id, (line) =>
        line.verb === 'deny' ? undefined : { ...mark, ...fieldsOf({ ...line, ...mark }) },
      ),
    ),
  }
}
