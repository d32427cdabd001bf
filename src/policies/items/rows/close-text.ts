/** The text of `--deny` and `--remove`. A choice names rows by their ids and their sets. */

import { groupBy } from '#base/group-by'
import { printDay } from '#flows/instant'
import { type Access, accessIn } from '#policies/access/access'
import { type AccessLine, allowedBy, isNote, type LineFacts, namespacesOfLine } from '#policies/access/access-line'
import { accessOf } from '#policies/access/access-of'
import { containsPorts, within } from '#policies/access/beyond'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { linesOfView, rulesWithoutLine } from '#policies/assessment/lines-of-view'
import { type Assessed, heldNamespacesOf, isHeld, viewOf, viewOfPolicy } from '#policies/assessment/namespace-view'
import { setOfLine, setOfNeed } from '#policies/decisions/denied-sets'
import { idOfNeed } from '#policies/decisions/ids'
import { idsOfPresentRange } from '#policies/decisions/range-lines'
import { sparedAccessOf } from '#policies/decisions/spared-sets'
import { linesOfWait } from '#policies/decisions/stored-ends'
import { presentTimeOf } from '#policies/decisions/waits'
import { partsInSet } from '#policies/items/closable-parts'
import type { ChosenItem, ClosedPart, ListedItem, RulePart } from '#policies/items/item'
import { accessOfParts } from '#policies/items/part-access'
import { connectionsOutside, type SetOfItem, setsOfItem } from '#policies/items/sets-of-item'
import { namespacesOf } from '#policies/needs/need'
import { type ChangedRows, type ChoiceText, deleting, joinTexts } from '#policies/source/choice-text'
import { type DecidedConnection, type Denial, titleOfDecision } from '#policies/store/decisions'
import { withDecidedSubjects } from '#policies/store/held-decisions'
import { namespacesInSubject } from '#policies/store/titled-ends'
import { policiesInFiles } from '#policies/store/workspace'
import { closeConnections } from './close-connections'
import { closeRules, deletedWithNotes, narrowedInside, removablePartsOf, withoutParts } from './close-rules'
import { linesOfDeniedNeed, linesOfDeniedSet, lineWithDenial } from './denial-lines'
import { rowsOfNote } from './row-of-ends'

/** `isDenial` is false for a removal, which stores no denial. */
export function closeText(assessment: ClusterAssessment, item: ChosenItem, isDenial: boolean): ClosingText {
  // The offer of a baseline or a group only gets declined.
  if ((item.offer ?? item.groups) !== undefined) return joinClosingTexts([])
  const sets = item.kind === 'unused' ? [] : setsOfItem(assessment, item)
  const choice = { item, sets, isDenial: isDenial || item.deniedSet !== undefined }
  return joinClosingTexts(
    [...namespacesOfChoice(assessment, choice)].flatMap((name) => closeIn(viewOf(assessment, name), choice)),
  )
}

/** A denial gets its row once the command knows all connections that it is about. */
export type ClosingText = ChoiceText & {
  readonly denials?: readonly { readonly namespace: string; readonly line: AccessLine }[]
}

export function joinClosingTexts(closures: readonly ClosingText[]): Required<ClosingText> {
  return { ...joinTexts(closures), denials: closures.flatMap(({ denials = [] }) => denials) }
}

/** Returns the text with the rows of its denials. `assessment` must have those among its decisions. */
export function withDenialRows(assessment: ClusterAssessment, { denials = [], ...text }: ClosingText): ChoiceText {
  const added = [...groupBy(denials, ({ namespace }) => namespace)].flatMap(([namespace, own]) =>
    withDecidedSubjects(
      own.map(({ line }) => line),
      assessment.decisions.all,
    ).flatMap((line) => rowsOfNote(viewOf(assessment, namespace), line)),
  )
  return joinTexts([text, { added }])
}

/** Deletes the `allow` and `wait` rows with these ids in every namespace that the files have. */
export function deletedEverywhere(assessment: ClusterAssessment, ids: readonly string[]): readonly ChangedRows[] {
  return heldNamespacesOf(assessment).flatMap((namespace) => {
    const lines = linesOfView(viewOf(assessment, namespace)).filter(({ verb }) => verb !== 'deny')
    return deletedWithNotes(
      namespace,
      lines,
      ids.filter((id) => lines.some((line) => line.id === id)),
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

function closeIn(view: Assessed, choice: ClosingChoice): readonly ClosingText[] {
  const { item, isDenial, sets } = choice
  const { namespace, assessment } = view
  const ofSets = sets
    .filter(({ denial }) => namespacesInSubject(denial).includes(namespace))
    .map((set) => closeSet(view, choice, set))
  const connections = connectionsOutside(view, item, sets)
  if (sets.length > 0 && connections.length === 0) return ofSets
  const all = item.kind === 'denied' ? item.parts : removablePartsOf(assessment, item)
  const parts = all.filter((part) => namespaceOfPart(assessment, item, part) === namespace)
  const single = { ...item, connections, parts }
  const lines = isDenial && isAboutConnections(choice) ? denialsOfConnections(view, single) : []
  const denials = lines.map((line) => ({ namespace, line }))
  if (item.kind !== 'denied')
    // A group has rows for a call that only handwritten rules admit for its present members.
    return [
      closeRules(view, parts, item.kind === 'unused'),
      { changed: lines.map(({ id }) => deleting(namespace, id)), denials },
    ]
  // Without its flows, only the line of a wait shows which handwritten rules admit it.
  const ofSilentWait = connections.length === 0 ? handwrittenPartsIn(view, lines, []) : []
  return [...ofSets, closeConnections(view, single, isDenial), { ...withoutParts(namespace, ofSilentWait), denials }]
}

function factsOfDenial(view: Assessed, { reason }: ChosenItem): Pick<LineFacts, 'reason' | 'date'> {
  return { reason, date: printDay(presentTimeOf(view)) }
}

/** Deletes the row that allows a set. The compiler takes a denied set out of the other rows, so those stay. */
function closeSet(view: Assessed, { item, isDenial }: ClosingChoice, set: SetOfItem): ClosingText {
  const { denial, need } = set
  const { namespace, decisions } = view
  const lines = linesOfView(view)
  const title = titleOfDecision({ subject: denial })
  const facts = {
    ...factsOfDenial(view, item),
    ...(item.deniedSet && { reason: decisions.byId.get(denial.id)?.reason }),
  }
  const ofSet = linesOfDeniedSet(view, set, facts)
  const waits = lines.filter(({ verb }) => verb === 'wait')
  const denials =
    ofSet.length > 0
      ? ofSet
      : lineWithDenial(
          view,
          waits.filter((line) => line.title === title),
          { ...facts, id: denial.id },
        )
  const isPresent = need !== undefined && isSameSet(setOfNeed(need, need.bundle?.widening), denial)
  const isOwn = (line: LineFacts): boolean => line.verb !== 'deny' && isSameSet(setOfLine(line), denial)
  const ruled = lines.filter((line) => !isNote(line))
  // One wait can have the sets of several clients, and each of those has a row.
  const ofWait = waits.filter(
    ({ id, waitId = id }) =>
      item.situation.kind === 'connection-waiting' && waitId === item.id && !ruled.some((line) => line.id === id),
  )
  const ids = [...(isPresent ? idsOfPresentRange(decisions, need) : []), ...ofWait.map(({ id }) => id)]
  const parts = handwrittenPartsIn(view, denials, sparedInside(view, denial, denials)).filter((part) =>
    part.except === undefined ? !isOfStatedLine(view, part) : isDenial,
  )
  return {
    ...withoutParts(namespace, parts),
    changed: [
      ...deletedWithNotes(namespace, lines, ids),
      ...ruled.filter(isOwn).map(({ id }) => deleting(namespace, id, isOwn)),
      ...narrowedInside(view, isDenial ? waits : [], denials.flatMap(accessIn)),
    ],
    denials: (isDenial ? denials : []).map((line) => ({ namespace, line })),
  }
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
function isOfStatedLine(view: Assessed, part: RulePart): boolean {
  const stated = allowedBy(linesOfView(view).filter((line) => line.by === 'pattern' && !isNote(line)))
  const rules = accessOfParts(view.workspace, [part]).filter(({ isHandwritten }) => !isHandwritten)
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
    const own = linesOfView(view).filter(({ verb, id, waitId = id }) => verb === 'wait' && waitId === item.id)
    // The wait of an included file is in no file of the namespace.
    const waiting = own.length > 0 ? own : linesOfWait(view.decisions, item.id)
    return lineWithDenial(view, waiting, { ...facts, id: item.id })
  }
  // The failed public clients have no single address.
  if (item.crowd !== undefined || !item.isDecidedByNeed) return []
  return item.connections
    .filter((need) => namespacesOf(need).includes(view.namespace))
    .flatMap((need) => linesOfDeniedNeed(view, need, { ...facts, id: idOfNeed(need) }))
}
