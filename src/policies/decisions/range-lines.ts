/** Finds the lines of a need's range. The id of a line follows from its words, so a range that has grown is another decision. */

import { groupBy } from '#base/group-by'
import { printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { containsPrefix } from '#base/prefix'
import { classifyAddress } from '#flows/address'
import type { LineFacts } from '#policies/access/access-line'
import type { Need, Widening } from '#policies/needs/need'
import { sides } from '#policies/needs/need'
import type { DecidedConnection, Decisions } from '#policies/store/decisions'
import { isSetOfPeers, namespaceInTitle, parseTitledEnd } from '#policies/store/titled-ends'
import { portRangeOfDenial, setOfLine, setOfNeed } from './denied-sets'
import {
  commentedIdsOfRange,
  earlierIdsOfRange,
  idOfAccess,
  idOfInternetOffer,
  idOfNeed,
  idOfSet,
  idsOfNeed,
} from './ids'
import { linesWithId } from './stored-ends'

/** Returns the id of the line that has the access of a need, or that will get it. */
export function idOfLine(decisions: Decisions, need: Need, widening: Widening | undefined): string {
  const id = widening && idOfWords(need)
  if (id === undefined) return idOfAccess(need, widening)
  const isStored = (earlier: string): boolean =>
    linesWithId(decisions, earlier).length > 0 && !hasOtherSet(decisions, need, earlier)
  return earlierIdsOfRange(need).find(isStored) ?? id
}

/** Returns the id of a row with the range of a need, unless that row has to store one. */
function idOfWords(need: Need): string | undefined {
  const { bundle, target } = need
  const set = setOfNeed(need, bundle?.widening)
  if (set !== undefined) return idOfSetOfNeed(set, need)
  // The row has the name in its field `for`, as that of the recorded addresses does.
  const isOfName = target.kind === 'name' && bundle?.key === need.key && bundle.widening?.peer?.kind === 'ranges'
  return isOfName ? idOfNeed(need) : undefined
}

export function idOfSetOfNeed(set: DecidedConnection, { source, target }: Need): string {
  return idOfSet(set, { source: source.owner?.key, target: target.owner?.key })
}

/** The line itself has another id if an earlier release has stored it. */
export function idOfSetOfLine(set: DecidedConnection, { workloads }: LineFacts): string {
  const keyOf = (title: string, workload: string | undefined): string | undefined =>
    workload && `${namespaceInTitle(title)}/${workload}`
  return idOfSet(set, { source: keyOf(set.source, workloads?.client), target: keyOf(set.target, workloads?.server) })
}

/** Every id under which the access of a need can be stored. */
export function idsOfAccess(decisions: Decisions, need: Need): readonly string[] {
  return [...new Set([...idsOfNeed(need), idOfInternetOffer(idOfNeed(need)), ...idsOfRange(decisions, need)])]
}

/** Returns the ids that only the range of a need can have, also from before it has grown or shrunk. */
export function idsOfRange(decisions: Decisions, need: Need): readonly string[] {
  const stored = [...earlierIdsOfRange(need), ...commentedIdsOfRange(need)]
  const present = setOfNeed(need, need.bundle?.widening)
  if (present === undefined) return stored
  const former = (decidedSetsOf(decisions).get(keyOfSet(present)) ?? []).filter(({ set }) => overlaps(set, present))
  return [...new Set([idOfSetOfNeed(present, need), ...former.map(({ id }) => id), ...stored])]
}

/** Returns the ids under which the range of a need is stored, without those of another range. */
export function idsOfPresentRange(decisions: Decisions, need: Need): readonly string[] {
  return idsOfRange(decisions, need).filter((id) => !hasOtherSet(decisions, need, id))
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

/** The sets that a review has allowed, or that wait. */
const decidedSetsOf = memoize(({ access }: Decisions) =>
  groupBy(
    access.lines.flatMap((line) => {
      const set = line.verb !== 'deny' && ['id', 'bulk', 'answer'].includes(line.by) ? setOfLine(line) : undefined
      return set === undefined ? [] : { id: line.id, set }
    }),
    ({ set }) => keyOfSet(set),
  ),
)

/** It has what stays the same when a range grows. */
function keyOfSet(set: DecidedConnection): string {
  const ends = sides.map((side) => (isSetOfPeers(set[side]) ? '' : set[side]))
  return JSON.stringify([ends, set.protocol, set.endPort === undefined && set.port])
}

function overlaps(first: DecidedConnection, second: DecidedConnection): boolean {
  const [own, other] = [portRangeOfDenial(first), portRangeOfDenial(second)]
  return (
    own.from <= other.to &&
    other.from <= own.to &&
    sides.every((side) => containsPeers(first[side], second[side]) || containsPeers(second[side], first[side]))
  )
}

function containsPeers(outerTitle: string, innerTitle: string): boolean {
  const [outer, inner] = [parseTitledEnd(outerTitle), parseTitledEnd(innerTitle)]
  if (inner?.kind !== 'range') return outerTitle === innerTitle
  if (outer?.kind === 'internet') return classifyAddress(printIp(inner.prefix.ip)) === 'internet'
  return outer?.kind === 'range' && containsPrefix(outer.prefix, inner.prefix)
}
