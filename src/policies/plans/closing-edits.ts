/** The edits of `--deny` and `--remove`. A choice names lines by their ids and their sets, and never by a rule of Portolan's. */

import { printDay } from '#flows/instant'
import type { Access } from '#policies/access/access'
import { accessIn, namespaceOfEnd, peerSideOf } from '#policies/access/access'
import type { AccessLine, LineFacts } from '#policies/access/access-line'
import { allowedBy, namespacesOfLine } from '#policies/access/access-line'
import { accessOf } from '#policies/access/access-of'
import { printAccess } from '#policies/access/access-text'
import { containsPorts, within } from '#policies/access/beyond'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import type { Assessed } from '#policies/assessment/namespace-view'
import { heldNamespacesOf, isHeld, viewOf, viewOfPolicy } from '#policies/assessment/namespace-view'
import { setOfLine, setOfNeed } from '#policies/decisions/denied-sets'
import { idOfNeed } from '#policies/decisions/ids'
import { idsOfPresentRange } from '#policies/decisions/range-lines'
import { sparedAccessOf } from '#policies/decisions/spared-sets'
import { linesOfWait } from '#policies/decisions/stored-ends'
import { presentTimeOf } from '#policies/decisions/waits'
import { partsInSet } from '#policies/items/closable-parts'
import type { ClosedPart, ListedItem, RulePart } from '#policies/items/item'
import { accessOfParts } from '#policies/items/part-access'
import type { SetOfItem } from '#policies/items/sets-of-item'
import { connectionsOutside, setsOfItem } from '#policies/items/sets-of-item'
import { namespacesOf } from '#policies/needs/need'
import type { DecidedConnection, Denial } from '#policies/store/decisions'
import { titleOfDecision } from '#policies/store/decisions'
import type { NamespaceLines, Permit } from '#policies/store/permits'
import { joinLines, keyOfPermit, linesOfPermits } from '#policies/store/permits'
import { namespacesInSubject } from '#policies/store/titled-ends'
import { policiesInFiles } from '#policies/store/workspace'
import type { LineEdit } from '#policies/write/line-edit'
import { editsOfKind, factsOfLines, subtractEdits } from '#policies/write/line-edit'
import { editsOfConnections } from './connection-edits'
import { linesOfDeniedNeed, linesOfDeniedSet, lineWithDenial } from './denial-lines'
import type { ChosenItem } from './find-item'
import { editsOfLinesInside, editsOfRules, removablePartsOf, removeRuleEdits } from './rule-edits'
import { currentLinesOf, rulesWithoutLine } from './stored-lines'

/** `isDenial` is false for a removal, which stores no denial. */
export function closingEdits(assessment: ClusterAssessment, item: ChosenItem, isDenial: boolean): readonly LineEdit[] {
  // The offer of a baseline or a group only gets declined.
  if ((item.offer ?? item.groups) !== undefined) return []
  const sets = item.kind === 'unused' ? [] : setsOfItem(assessment, item)
  const choice = { item, sets, isDenial: isDenial || item.deniedSet !== undefined }
  const edits = [...namespacesOfChoice(assessment, choice)].flatMap((name) => editsIn(viewOf(assessment, name), choice))
  return item.kind === 'unused' ? [...edits, ...editsAtOtherEnds(assessment, edits)] : edits
}

/** Only one end of a line can count as unused, as when the other has no record, or a wider rule covers it. Half a line would be a conflict. */
function editsAtOtherEnds(assessment: ClusterAssessment, edits: readonly LineEdit[]): readonly LineEdit[] {
  const subtracted = editsOfKind(edits, 'subtract')
  const edited = new Set(subtracted.map(({ permit }) => keyOfPermit(permit)))
  const ended = subtracted.flatMap(({ permit, holes }) => (holes.includes(permit) ? permit : []))
  return ended.flatMap((permit) => {
    const namespace = namespaceOfEnd(permit[peerSideOf(permit)])
    if (namespace === undefined || !isHeld(assessment, namespace)) return []
    const isOtherHalf = (other: Permit): boolean =>
      other.facts.id === permit.facts.id &&
      printAccess(other) === printAccess(permit) &&
      !edited.has(keyOfPermit(other))
    return subtractEdits(currentLinesOf(viewOf(assessment, namespace)).permits.filter(isOtherHalf))
  })
}

/** Deletes the lines with these ids in every namespace that the files have. */
export function deleteEdits(assessment: ClusterAssessment, ids: readonly string[]): readonly LineEdit[] {
  return heldNamespacesOf(assessment).flatMap((namespace) => {
    const lines = factsOfLines(currentLinesOf(viewOf(assessment, namespace)))
    const stored = new Set(lines.flatMap(({ verb, id }) => (verb === 'deny' ? [] : id)))
    return deleting(
      namespace,
      ids.filter((id) => stored.has(id)),
    )
  })
}

type ClosingChoice = { readonly item: ChosenItem; readonly isDenial: boolean; readonly sets: readonly SetOfItem[] }

function isAboutConnections({ item, isDenial, sets }: ClosingChoice): boolean {
  return item.kind === 'denied' || sets.length > 0 || (isDenial && item.isDecidedByNeed === true)
}

function namespacesOfChoice(assessment: ClusterAssessment, choice: ClosingChoice): ReadonlySet<string> {
  const { item, sets } = choice
  const ofParts = item.parts.map((part) => namespaceOfPart(assessment, item, part))
  if (item.isStoredAtOneEnd || !isAboutConnections(choice)) return new Set(ofParts)
  const ends = [
    ...item.connections.flatMap(namespacesOf),
    ...sets.flatMap(({ denial }) => namespacesInSubject(denial)),
    ...linesOfWait(assessment.decisions, item.id).flatMap(namespacesOfLine),
  ].filter((name) => isHeld(assessment, name))
  return new Set([...(sets.length > 0 ? [] : ofParts), ...ends])
}

function namespaceOfPart(assessment: ClusterAssessment, { namespace }: ListedItem, { policy }: RulePart): string {
  return viewOfPolicy(viewOf(assessment, namespace), policy).namespace
}

function editsIn(view: Assessed, choice: ClosingChoice): readonly LineEdit[] {
  const { item, isDenial, sets } = choice
  const { namespace, assessment } = view
  const ofSets = sets
    .filter(({ denial }) => namespacesInSubject(denial).includes(namespace))
    .flatMap((set) => editsOfSet(view, choice, set))
  const connections = connectionsOutside(view, item, sets)
  if (sets.length > 0 && connections.length === 0) return ofSets
  const all = item.kind === 'denied' ? item.parts : removablePartsOf(assessment, item)
  const parts = all.filter((part) => namespaceOfPart(assessment, item, part) === namespace)
  const single = { ...item, connections, parts }
  const denials = isDenial && isAboutConnections(choice) ? denialsOfConnections(view, single) : []
  // Without its flows, only the line of a wait shows which handwritten rules admit it.
  const ofSilentWait = removeRuleEdits(namespace, connections.length === 0 ? handwrittenPartsIn(view, denials, []) : [])
  if (item.kind === 'denied')
    return [...ofSets, ...editsOfConnections(view, single, isDenial), ...ofSilentWait, ...adding(namespace, denials)]
  return [
    ...editsOfRules(view, parts),
    // Nothing has used the lines that an unused rule covers either.
    ...(item.kind === 'unused' ? editsOfLinesInside(view, accessOfParts(view.workspace, parts)) : []),
    // A group has lines for a call that only handwritten rules admit for its present members.
    ...deleting(
      namespace,
      denials.map(({ id }) => id),
    ),
    ...adding(namespace, denials),
  ]
}

function deleting(namespace: string, ids: Iterable<string>): readonly LineEdit[] {
  return [...ids].map((id) => ({ kind: 'delete', namespace, id }))
}

function adding(namespace: string, lines: readonly AccessLine[]): readonly LineEdit[] {
  return lines.map((line) => ({ kind: 'add', namespace, line }))
}

function factsOfDenial(view: Assessed, { reason }: ChosenItem): Pick<LineFacts, 'reason' | 'date'> {
  return { reason, date: printDay(presentTimeOf(view)) }
}

/** Deletes the line that allows a set. The compiler takes a denied set out of the other lines, so those stay. */
function editsOfSet(view: Assessed, { item, isDenial }: ClosingChoice, set: SetOfItem): readonly LineEdit[] {
  const { denial, need } = set
  const { namespace, decisions } = view
  const lines = currentLinesOf(view)
  const title = titleOfDecision({ subject: denial })
  const facts = {
    ...factsOfDenial(view, item),
    ...(item.deniedSet && { reason: decisions.byId.get(denial.id)?.reason }),
  }
  const ofSet = linesOfDeniedSet(view, set, facts)
  const waiting = joinLines([lines]).filter((line) => line.verb === 'wait' && line.title === title)
  const denials = ofSet.length > 0 ? ofSet : lineWithDenial(view, waiting, { ...facts, id: denial.id })
  const holes = denials.flatMap(accessIn)
  const isPresent = need !== undefined && isSameSet(setOfNeed(need, need.bundle?.widening), denial)
  const ids = new Set(isPresent ? idsOfPresentRange(decisions, need) : [])
  const own = lines.permits.filter(({ facts: line }) => isSameSet(setOfLine(line), denial))
  const waits = within(
    lines.permits.filter((permit) => isDenial && permit.facts.verb === 'wait'),
    holes,
  )
  const parts = handwrittenPartsIn(view, denials, sparedInside(view, denial, denials)).filter((part) =>
    part.except === undefined ? !isOfStatedLine(view, lines, part) : isDenial,
  )
  // One wait can have the sets of several clients, and each of those has a note.
  const ofWait = lines.notes.filter(
    ({ id, waitId = id }) => item.situation.kind === 'connection-waiting' && waitId === item.id,
  )
  const ruled = new Set(lines.permits.map((permit) => permit.facts.id))
  return [
    ...deleting(namespace, [...ids, ...ofWait.flatMap(({ id }) => (ruled.has(id) ? [] : id))]),
    ...subtractEdits([...own, ...waits]),
    ...removeRuleEdits(namespace, parts),
    ...adding(namespace, isDenial ? denials : []),
  ]
}

/** Returns what the rules without a line must lose for these denials. */
function handwrittenPartsIn(
  view: Assessed,
  denials: readonly AccessLine[],
  spared: readonly Access[],
): readonly ClosedPart[] {
  const holes = denials.flatMap(accessIn)
  const onPorts = accessOf(policiesInFiles(view.workspace, view.namespace)).filter((rule) =>
    holes.some(({ ports }) => containsPorts(ports, rule.ports)),
  )
  return denials.flatMap((line) => partsInSet(view, rulesWithoutLine(view, onPorts), line, spared))
}

/** The rule of a stated line can differ from it, as after a deleted denial. It can lose addresses, and otherwise conflicts with a denial. */
function isOfStatedLine({ workspace }: Assessed, { permits }: NamespaceLines, part: RulePart): boolean {
  const stated = allowedBy(linesOfPermits(permits.filter(({ facts }) => facts.by === 'pattern')))
  const rules = accessOfParts(workspace, [part]).filter(({ isHandwritten }) => !isHandwritten)
  return within(rules, stated).length > 0
}

/** Returns what a denial will spare once these lines are stored. */
function sparedInside(view: Assessed, denial: Denial, stored: readonly AccessLine[]): readonly Access[] {
  const { decisions } = view
  const access = { ...decisions.access, lines: [...decisions.access.lines, ...stored] }
  return sparedAccessOf({ ...view, decisions: { ...decisions, access } }, denial)
}

function isSameSet(first: DecidedConnection | undefined, second: DecidedConnection): boolean {
  return first !== undefined && titleOfDecision({ subject: first }) === titleOfDecision({ subject: second })
}

function denialsOfConnections(view: Assessed, item: ChosenItem): readonly AccessLine[] {
  const facts = factsOfDenial(view, item)
  if (item.connections.length === 0) {
    const waiting = joinLines([currentLinesOf(view)]).filter(
      ({ verb, id, waitId = id }) => verb === 'wait' && waitId === item.id,
    )
    return lineWithDenial(view, waiting, { ...facts, id: item.id })
  }
  // The failed public clients have no single address.
  if (item.crowd !== undefined || !item.isDecidedByNeed) return []
  return item.connections
    .filter((need) => namespacesOf(need).includes(view.namespace))
    .flatMap((need) => linesOfDeniedNeed(view, need, { ...facts, id: idOfNeed(need) }))
}
