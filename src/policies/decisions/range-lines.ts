/** Tells the line of a range from that of the narrower range from which it has grown. Each is a decision of its own. */

import type { Need, Widening } from '#policies/needs/need'
import { sides } from '#policies/needs/need'
import type { DecidedConnection, Decisions } from '#policies/store/decisions'
import { isSetOfPeers } from '#policies/store/titled-ends'
import { setOfLine, setOfNeed } from './denied-sets'
import { idOfAccess, idOfGrownRange, idsOfRange } from './ids'
import { linesWithId } from './stored-ends'

/** Returns the id of the line that has the access of a need, or that will get it. */
export function idOfLine(decisions: Decisions, need: Need, widening: Widening | undefined): string {
  const id = idOfAccess(need, widening)
  if (setOfNeed(need, widening) === undefined) return id
  const grown = idOfGrownRange(need)
  return hasOtherSet(decisions, need, id) || linesWithId(decisions, grown).length > 0 ? grown : id
}

/** Returns the ids under which the range of a need is stored, without those of another range. */
export function idsOfPresentRange(decisions: Decisions, need: Need): readonly string[] {
  return idsOfRange(need).filter((id) => !hasOtherSet(decisions, need, id))
}

function hasOtherSet(decisions: Decisions, need: Need, id: string): boolean {
  const present = setOfNeed(need, need.bundle?.widening)
  const stored = linesWithId(decisions, id).flatMap((line) => setOfLine(line) ?? [])
  const isPresent = (set: DecidedConnection): boolean =>
    set.port === present?.port &&
    set.endPort === present.endPort &&
    sides.every((side) => set[side] === present[side] || !isSetOfPeers(present[side]))
  return present !== undefined && stored.length > 0 && !stored.some(isPresent)
}
