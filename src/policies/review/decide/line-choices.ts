/** The choices that name a stored line for which the review has no item: that of a set, or of a connection without flows. */

import { printDay } from '#flows/instant'
import { type Access, accessIn } from '#policies/access/access'
import { type AccessLine, namespacesOfLine } from '#policies/access/access-line'
import { beyond } from '#policies/access/beyond'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { type Assessed, isHeld, viewOf } from '#policies/assessment/namespace-view'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import { setOfLine } from '#policies/decisions/denied-sets'
import { needOfId } from '#policies/decisions/ids'
import { idOfSetOfLine, idsOfAccess } from '#policies/decisions/range-lines'
import { linesOfWait, linesWithId } from '#policies/decisions/stored-ends'
import { presentTimeOf, waitOf } from '#policies/decisions/waits'
import { waitingItems } from '#policies/items/codes/connection-waiting'
import type { ClosingText } from '#policies/items/rows/close-text'
import { deletedEverywhere } from '#policies/items/rows/close-text'
import { linesOfDeniedSet, lineWithDenial } from '#policies/items/rows/denial-lines'
import type { Wait } from '#policies/store/decisions'
import { parseConnection } from '#policies/store/parse-subject'
import type { PlacedDecision } from './write-denials'

export type ChosenLine = { readonly id: string; readonly isDenial: boolean; readonly reason: string | undefined }

export function idsOfLinesIn(
  assessment: ClusterAssessment,
  { deny = [], remove = [] }: Readonly<Partial<Record<'deny' | 'remove', readonly string[] | undefined>>>,
): readonly string[] {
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
  const recorded = new Set([...clusterNeeds.all.values()].flatMap((need) => idsOfAccess(assessment.decisions, need)))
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

/** A denial takes the place of the row, and also deletes each `wait` row inside it. */
export function textOfLineChoice(assessment: ClusterAssessment, choice: ChosenLine): ClosingText {
  const ids = [...endedLinesOf(assessment, choice).map(({ id }) => id), ...endedWaits(assessment, choice)]
  const changed = deletedEverywhere(assessment, ids)
  const denials = [...new Set(choice.isDenial ? changed.map(({ namespace }) => namespace) : [])].flatMap((namespace) =>
    denialOfLines(viewOf(assessment, namespace), choice.id, choice.reason).map((line) => ({ namespace, line })),
  )
  return { changed, denials }
}

/** Returns the decision that a denial stores at each end. */
export function decisionsOfLineChoice(
  assessment: ClusterAssessment,
  { id, isDenial, reason }: ChosenLine,
): readonly PlacedDecision[] {
  const lines = isDenial ? linesWithId(assessment.decisions, id) : []
  const title = lines[0]?.title ?? ''
  const denial = { verb: 'deny', id: idOfDenial(id, lines), subject: parseConnection(title) ?? title, reason } as const
  const ends = [...new Set(lines.flatMap(namespacesOfLine))].filter((name) => isHeld(assessment, name))
  return ends.map((namespace) => ({ ...denial, namespace }))
}

/** Returns the waits that the choice answers. One wait can have the sets of several clients. */
export function waitsOfLineChoice(assessment: ClusterAssessment, choice: ChosenLine): readonly Wait[] {
  const ended = endedWaits(assessment, choice)
  const inside = new Set(waitsInside(assessment, choice).map(({ id }) => id))
  const recorded = [...(inside.size === 0 ? [] : assessment.clusterNeeds.all.values())]
    .filter((need) => idsOfAccess(assessment.decisions, need).some((id) => inside.has(id)))
    .flatMap((need) => waitOf(assessment, need) ?? [])
  return [...assessment.decisions.waits.filter(({ id }) => ended.has(id)), ...recorded]
}

export function endedLinesOf(assessment: ClusterAssessment, choice: ChosenLine): readonly AccessLine[] {
  return [...linesWithId(assessment.decisions, choice.id), ...waitsInside(assessment, choice)]
}

/** A denial spares no wait. */
function waitsInside({ decisions }: ClusterAssessment, { id, isDenial }: ChosenLine): readonly AccessLine[] {
  const accessOfLine = (line: AccessLine): readonly Access[] => accessIn({ ...line, direction: undefined })
  const holes = isDenial ? linesWithId(decisions, id).flatMap(accessOfLine) : []
  return decisions.access.lines.filter((line) => line.verb === 'wait' && beyond(accessOfLine(line), holes).length === 0)
}

/** Returns the ids of the waits that have no rule left after the choice. */
function endedWaits(assessment: ClusterAssessment, choice: ChosenLine): ReadonlySet<string> {
  const ended = endedLinesOf(assessment, choice)
  const isEnded = (waitId: string): boolean =>
    linesOfWait(assessment.decisions, waitId).every(
      ({ id, hasNoRule }) => hasNoRule || ended.some((line) => line.id === id),
    )
  return new Set(ended.flatMap(({ verb, id, waitId = id }) => (verb === 'wait' ? waitId : [])).filter(isEnded))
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

/** Releases up to 0.14.0 gave a block of addresses that had grown the id of the former one, so its denial must not have that. */
function idOfDenial(id: string, lines: readonly AccessLine[]): string {
  const [ofSet = id] = lines.flatMap((line) => {
    const set = setOfLine(line)
    return set === undefined ? [] : idOfSetOfLine(set, line)
  })
  return ofSet
}
