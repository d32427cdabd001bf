/** Marks the lines of the connections that wait for their owner, and stores the answers. Neither changes a rule. */

import { groupBy } from '#base/group-by'
import { printDay } from '#flows/instant'
import type { AccessLine, LineFacts } from '#policies/access/access-line'
import { isNote } from '#policies/access/access-line'
import type { Assessed } from '#policies/assessment/namespace-view'
import { targetOfView } from '#policies/assessment/target-of-view'
import { isInSet, setOfLine } from '#policies/decisions/denied-sets'
import { idOfInternetOffer, idOfNeed, idsOfNeed } from '#policies/decisions/ids'
import { idsOfPresentRange } from '#policies/decisions/range-lines'
import { linesOfWait } from '#policies/decisions/stored-ends'
import { presentTimeOf, waitOf } from '#policies/decisions/waits'
import { teamsOf } from '#policies/items/teams'
import type { Need } from '#policies/needs/need'
import type { Wait } from '#policies/store/decisions'
import type { NamespaceLines } from '#policies/store/permits'
import { applyEdits } from '#policies/write/apply-edits'
import type { LineEdit } from '#policies/write/line-edit'
import { factsOfLines, fieldEdits } from '#policies/write/line-edit'
import { hasSharedLabels } from './denial-lines'
import { notesOfNeed } from './unruled-lines'

/** Returns the lines with those of each waiting connection marked as such. */
export function withWaits(view: Assessed, lines: NamespaceLines): NamespaceLines {
  const setting = {
    today: printDay(presentTimeOf(view)),
    platform: targetOfView(view).platform,
    decisions: view.decisions,
  }
  return applyEdits(lines, waitEdits(view, lines), setting)
}

export function waitEdits(view: Assessed, lines: NamespaceLines): readonly LineEdit[] {
  const { namespace } = view
  if (view.decisions.waits.length === 0) return []
  const byId = groupBy(factsOfLines(lines), ({ id }) => id)
  const marks = new Map<string, Partial<LineFacts>>()
  const notes: AccessLine[] = []
  for (const need of view.needs) {
    const wait = waitOf(view, need)
    if (wait === undefined || isInWaitingRange(view, wait, need)) continue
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
  return [
    ...fieldEdits(namespace, lines, ({ verb, id }) => (verb === 'deny' ? undefined : marks.get(id))),
    ...notes.map((line): LineEdit => ({ kind: 'add', namespace, line })),
  ]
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

/** Puts the owner's answer in place of each of these waits. `reasons` has their ids. */
export function answerEdits(
  view: Assessed,
  lines: NamespaceLines,
  reasons: ReadonlyMap<string, string | undefined>,
): readonly LineEdit[] {
  const date = printDay(presentTimeOf(view))
  return fieldEdits(view.namespace, lines, ({ verb, id, waitId = id, reason }) =>
    verb === 'wait' && reasons.has(waitId)
      ? {
          verb: 'allow',
          by: 'answer',
          date,
          reason: reasons.get(waitId) ?? reason,
          answeredBy: view.owner,
          hasSharedLabels: false,
          subjects: undefined,
        }
      : undefined,
  )
}

/** Takes back the earlier answers to these ids, whose owners are asked again. */
export function askAgainEdits(namespace: string, lines: NamespaceLines, ids: readonly string[]): readonly LineEdit[] {
  return fieldEdits(namespace, lines, ({ by, id, waitId = id }) =>
    by === 'answer' && ids.includes(waitId) ? { by: 'id', answeredBy: undefined } : undefined,
  )
}
