/** Applies `--deny` and `--remove` to the id of a stored line that no item has: that of a set, or of a connection without flows. */

import { printDay } from '#flows/instant'
import type { Access } from '#policies/access/access'
import { accessIn } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import { namespacesOfLine } from '#policies/access/access-line'
import { beyond } from '#policies/access/beyond'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import type { Assessed } from '#policies/assessment/namespace-view'
import { isHeld } from '#policies/assessment/namespace-view'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import { setOfLine } from '#policies/decisions/denied-sets'
import { idsOfAccess } from '#policies/decisions/ids'
import { linesOfWait, linesWithId } from '#policies/decisions/stored-ends'
import { presentTimeOf, waitOf } from '#policies/decisions/waits'
import { waitingItems } from '#policies/items/codes/connection-waiting'
import type { Edited } from '#policies/reconcile/edit-workspace'
import { editDecisions } from '#policies/reconcile/edit-workspace'
import { editedSince } from '#policies/reconcile/edited-since'
import type { Wait } from '#policies/store/decisions'
import { titleOfDecision } from '#policies/store/decisions'
import { printDecision } from '#policies/store/decisions-text'
import { itemId } from '#policies/store/item-id'
import { parseTitledEnd } from '#policies/store/titled-ends'
import { changeLines, heldNamespacesOf } from './change-lines'
import type { Choices } from './choose-items'
import { reasonsOf } from './choose-items'
import { linesOfDeniedSet, lineWithDenial } from './denial-lines'
import { withoutWaits } from './end-waits'
import { needOfId } from './find-item'
import { followAcceptances } from './follow-acceptances'
import { applyWithdrawals } from './withdraw-rules'

export function idsOfLinesIn(assessment: ClusterAssessment, { deny = [], remove = [] }: Choices): readonly string[] {
  const { decisions, clusterNeeds } = assessment
  const stored = [...deny, ...remove].filter((id) => {
    const lines = linesWithId(decisions, id).filter(({ verb }) => verb !== 'deny')
    // The item of a wait takes its own id. It is gone if a merge has kept a denial beside it.
    const hasItem =
      decisions.waits.some((wait) => wait.id === id) && waitingItems(assessment).some((item) => item.id === id)
    const endsWait = deny.includes(id) && !hasItem
    return lines.length > 0 && lines.every((line) => (line.verb === 'allow' || endsWait) && isOfConnection(line))
  })
  if (stored.length === 0) return []
  const recorded = new Set([...clusterNeeds.all.values()].flatMap((need) => idsOfAccess(need)))
  const isOfSet = (id: string): boolean => linesWithId(decisions, id).some((line) => setOfLine(line) !== undefined)
  // No item has a connection that a wider denial has closed.
  const isClosed = (id: string): boolean => {
    const need = needOfId(assessment, id)
    return need !== undefined && isDeniedByUser(assessment, need)
  }
  return stored.filter((id) => !recorded.has(id) || isOfSet(id) || isClosed(id))
}

function isOfConnection({ by, title }: AccessLine): boolean {
  return ['id', 'bulk', 'answer'].includes(by) && title !== undefined
}

export function withdrawByLine(
  assessment: ClusterAssessment,
  ids: readonly string[],
  choices: Choices & { readonly assess: Assessor },
): Edited {
  const reasons = reasonsOf(choices)
  const denied = ids.filter((id) => choices.deny?.includes(id))
  const inside = waitsInside(assessment, denied)
  const withdrawnIds = [...ids, ...inside.map(({ id }) => id)]
  const waitIds = endedWaits(assessment, withdrawnIds)
  const changed = changeLines(assessment, heldNamespacesOf(assessment), (view, lines) => {
    const own = lines.permits.filter(({ facts }) => withdrawnIds.includes(facts.id))
    const hasNote = lines.notes.some(({ verb, id }) => verb !== 'deny' && ids.includes(id))
    if (own.length === 0 && !hasNote) return undefined
    const denials = denied.flatMap((id) => denialOfLines(view, id, reasons.get(id)))
    return applyWithdrawals(view, lines, [{ permits: own, denials, noteIds: new Set([...waitIds, ...withdrawnIds]) }])
  })
  const withdrawn = followAcceptances(assessment, changed, choices.assess)
  const decisions = denied.flatMap((id) => {
    const lines = linesWithId(assessment.decisions, id)
    const line = printDecision({
      verb: 'deny',
      id: idOfDenial(id, lines),
      subject: lines[0]?.title ?? '',
      reason: reasons.get(id),
    })
    const ends = [...new Set(lines.flatMap(namespacesOfLine))].filter((name) => isHeld(assessment, name))
    return ends.map((namespace) => ({ namespace, line }))
  })
  const answered = [
    ...assessment.decisions.waits.filter(({ id }) => waitIds.has(id)),
    ...recordedWaitsIn(assessment, inside),
  ]
  const ended =
    answered.length === 0 ? withdrawn : withoutWaits(choices.assess(withdrawn.workspace, assessment.judged), answered)
  const stored = editDecisions(ended.workspace, decisions)
  return editedSince(assessment.workspace, stored.workspace)
}

/** Returns the `wait` lines inside the sets of these lines. A denial spares no wait. */
function waitsInside({ decisions }: ClusterAssessment, denied: readonly string[]): readonly AccessLine[] {
  const accessOfLine = (line: AccessLine): readonly Access[] => accessIn({ ...line, direction: undefined })
  const holes = denied.flatMap((id) => linesWithId(decisions, id)).flatMap(accessOfLine)
  return decisions.access.lines.filter((line) => line.verb === 'wait' && beyond(accessOfLine(line), holes).length === 0)
}

/** Returns the waits of the recorded connections that these lines admit. One wait can have the sets of several clients. */
function recordedWaitsIn(assessment: ClusterAssessment, lines: readonly AccessLine[]): readonly Wait[] {
  const ids = new Set(lines.map(({ id }) => id))
  return [...(ids.size === 0 ? [] : assessment.clusterNeeds.all.values())]
    .filter((need) => idsOfAccess(need).some((id) => ids.has(id)))
    .flatMap((need) => waitOf(assessment, need) ?? [])
}

/** Returns the waits that have no rule left once these lines are gone. */
function endedWaits({ decisions }: ClusterAssessment, ids: readonly string[]): ReadonlySet<string> {
  const waiting = ids.flatMap((id) => linesWithId(decisions, id)).filter(({ verb }) => verb === 'wait')
  const isEnded = (waitId: string): boolean =>
    linesOfWait(decisions, waitId).every(({ id, hasNoRule }) => hasNoRule || ids.includes(id))
  return new Set(waiting.map(({ id, waitId = id }) => waitId).filter(isEnded))
}

/** A set is denied as its title names it, because its rules can have other ends, such as an entity in place of the public addresses. */
function denialOfLines(view: Assessed, id: string, reason: string | undefined): readonly AccessLine[] {
  const allowed = linesWithId(view.decisions, id).filter(({ verb }) => verb !== 'deny')
  const facts = { reason, date: printDay(presentTimeOf(view)) }
  const own = idOfDenial(id, allowed)
  const [set] = allowed.flatMap((line) => setOfLine(line) ?? [])
  const ofSet = set === undefined ? [] : linesOfDeniedSet(view, { denial: { ...set, id: own }, need: undefined }, facts)
  return ofSet.length > 0 ? ofSet : lineWithDenial(view, allowed, { ...facts, id: own })
}

/** A block of addresses passes its id on when it grows. Its denial needs another, or allowing the grown block would delete it. */
function idOfDenial(id: string, lines: readonly AccessLine[]): string {
  const [set] = lines.flatMap((line) => setOfLine(line) ?? [])
  const isBlock = set !== undefined && [set.source, set.target].some((end) => parseTitledEnd(end)?.kind === 'range')
  return isBlock ? itemId('denied', '', titleOfDecision({ subject: set })) : id
}
