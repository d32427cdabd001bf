/** Makes the `deny` lines of a namespace agree with the denials that all files decide. */

import type { AccessLine } from '#policies/access/access-line'
import { deniesSet } from '#policies/access/access-line'
import type { Assessed } from '#policies/assessment/namespace-view'
import { targetOfView } from '#policies/assessment/target-of-view'
import { compile } from '#policies/compile/compile'
import { denialsOf } from '#policies/decisions/decided-needs'
import { namespaceAt } from '#policies/decisions/stored-ends'
import { needsOfDenial } from '#policies/items/codes/connection-admitted'
import type { Need } from '#policies/needs/need'
import { sides } from '#policies/needs/need'
import type { Denial } from '#policies/store/decisions'
import { isUndoneDenial } from '#policies/store/decisions'
import { withDecidedSubjects } from '#policies/store/held-decisions'
import type { NamespaceLines } from '#policies/store/permits'
import { setDenialsOf } from '#policies/store/spared-lines'
import { isSet } from '#policies/store/titled-ends'
import { linesOfDeniedNeed, linesOfDeniedSet } from './denial-lines'

export function withOwnDenials(view: Assessed, stored: NamespaceLines): NamespaceLines {
  const followed = { ...stored, notes: stored.notes.filter((note) => !isEndedDenial(view, stored, note)) }
  const listed = linesOfListedDenials(view, followed)
  const isReplaced = ({ verb, id }: AccessLine): boolean => verb === 'deny' && listed.some((line) => line.id === id)
  const notes = [...followed.notes.filter((note) => !isReplaced(note)), ...listed]
  const hasDenial = notes.some(({ verb }) => verb === 'deny')
  return { ...followed, notes: hasDenial ? withDecidedSubjects(notes, view.decisions.all) : notes }
}

/** Whoever deletes a denial gets its question again. A range leaves the connection out until that is answered. */
function isEndedDenial(view: Assessed, stored: NamespaceLines, note: AccessLine): boolean {
  if (!isUndoneDenial(view.decisions, note)) return false
  return !compile(stored, targetOfView(view).platform).effective.has(note)
}

/** Returns the lines of a namespace's denials that only the decisions file lists. */
function linesOfListedDenials(view: Assessed, stored: NamespaceLines): readonly AccessLine[] {
  const { denials, byId } = view.decisions
  const known = new Set(stored.notes.flatMap(({ verb, id }) => (verb === 'deny' ? id : [])))
  const missing = denials.filter((denial) => !isSet(denial) && !known.has(denial.id) && hasEndHere(view, denial))
  const recorded = new Map<string, Need>()
  // The denial of the failed public clients has no single address.
  for (const need of missing.length === 0 ? [] : view.needs)
    for (const { id, source } of denialsOf(view, need))
      if (source === need.source.title && !recorded.has(id)) recorded.set(id, need)
  const ofConnections = [...new Map(missing.map((denial) => [denial.id, denial])).values()].flatMap((denial) => {
    const { id } = denial
    const need = recorded.get(id) ?? needsOfDenial(view, denial)[0]
    return need === undefined ? [] : linesOfDeniedNeed(view, need, { id, reason: byId.get(id)?.reason })
  })
  return [...ofConnections, ...linesOfListedSets(view, stored)]
}

/** Leaves out a set that would take access away. Its item says so first, and has the choice that stores it. */
function linesOfListedSets(view: Assessed, stored: NamespaceLines): readonly AccessLine[] {
  const known = new Set(stored.notes.filter(deniesSet).map(({ id }) => id))
  return setDenialsOf(view.decisions)
    .filter((denial) => !known.has(denial.id) && hasEndHere(view, denial))
    .flatMap((denial) =>
      linesOfDeniedSet(view, { denial, need: undefined }, { reason: view.decisions.byId.get(denial.id)?.reason }),
    )
    .filter(
      (line) => compile({ permits: stored.permits, notes: [line] }, targetOfView(view).platform).denied.size === 0,
    )
}

function hasEndHere({ decisions, namespace }: Assessed, denial: Denial): boolean {
  return sides.some((side) => namespaceAt(decisions, denial, side) === namespace)
}
