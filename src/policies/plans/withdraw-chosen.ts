/** Applies `--deny` and `--remove` to the lines that they name, and to the rules without a line that lie inside their set. */

import { addToGroup } from '#base/group-by'
import { printDay } from '#flows/instant'
import type { Access } from '#policies/access/access'
import { accessIn, namespaceOfEnd, subjectSideOf } from '#policies/access/access'
import type { AccessLine, LineFacts, LineSide } from '#policies/access/access-line'
import { accessSides, allowedBy, namespacesOfLine } from '#policies/access/access-line'
import { accessOf } from '#policies/access/access-of'
import { containsPorts, within } from '#policies/access/beyond'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { selectsPod } from '#policies/assessment/assessed-access'
import type { Assessed } from '#policies/assessment/namespace-view'
import { isHeld, viewOf, viewOfPolicy } from '#policies/assessment/namespace-view'
import { keyOfPlaced } from '#policies/compile/compiled-rule'
import { setOfLine, setOfNeed } from '#policies/decisions/denied-sets'
import { idOfInternetOffer, idOfNeed, idsOfAccess, idsOfNeed, idsOfRange } from '#policies/decisions/ids'
import { idsOfPresentRange } from '#policies/decisions/range-lines'
import { sparedAccessOf } from '#policies/decisions/spared-sets'
import { linesOfWait } from '#policies/decisions/stored-ends'
import { presentTimeOf } from '#policies/decisions/waits'
import { closableParts, partsInSet } from '#policies/items/closable-parts'
import type { Item, ListedItem, RulePart } from '#policies/items/item'
import { accessOfParts } from '#policies/items/part-access'
import type { SetOfItem } from '#policies/items/sets-of-item'
import { connectionsOutside, setsOfItem } from '#policies/items/sets-of-item'
import { isGone } from '#policies/needs/lifetime'
import type { Need } from '#policies/needs/need'
import { namespacesOf, ownersOf } from '#policies/needs/need'
import type { Edited } from '#policies/reconcile/edit-workspace'
import type { DecidedConnection, Denial } from '#policies/store/decisions'
import { titleOfDecision } from '#policies/store/decisions'
import type { NamespaceLines, Permit } from '#policies/store/permits'
import { joinLines, linesOfPermits } from '#policies/store/permits'
import { namespacesInSubject } from '#policies/store/titled-ends'
import { policiesInFiles } from '#policies/store/workspace'
import { changeLines } from './change-lines'
import type { Chosen, ChosenItem } from './choose-items'
import { linesOfDeniedNeed, linesOfDeniedSet, lineWithDenial } from './denial-lines'
import { needOfId } from './find-item'
import { storedRulesOf } from './stored-lines'
import type { Withdrawn } from './withdraw-rules'
import { applyWithdrawals, isOfOneConnection, splitByOrigin, withdrawParts } from './withdraw-rules'
import { nameOfWorkload } from './workload-ends'

type Withdrawal = { readonly item: ChosenItem; readonly isDenial: boolean; readonly sets: readonly SetOfItem[] }

export function withdrawChosen(assessment: ClusterAssessment, { deny, remove }: Chosen): Edited {
  const withdrawals = [...deny, ...remove].map(
    (item): Withdrawal => ({
      item,
      isDenial: deny.includes(item) || item.deniedSet !== undefined,
      sets: isAboutOffer(item) || item.kind === 'unused' ? [] : setsOfItem(assessment, item),
    }),
  )
  const byNamespace = new Map<string, Withdrawal[]>()
  for (const withdrawal of withdrawals)
    for (const namespace of namespacesOfWithdrawal(assessment, withdrawal))
      addToGroup(byNamespace, namespace, withdrawal)
  return changeLines(assessment, byNamespace.keys(), (view, lines) => {
    const changes = (byNamespace.get(view.namespace) ?? []).flatMap((withdrawal) => changesOf(view, lines, withdrawal))
    return applyWithdrawals(view, lines, changes)
  })
}

/** The offer of a baseline or a group only gets declined. */
function isAboutOffer({ offer, groups }: Item): boolean {
  return (offer ?? groups) !== undefined
}

function isAboutConnections({ item, isDenial, sets }: Withdrawal): boolean {
  return (
    !isAboutOffer(item) && (item.kind === 'denied' || sets.length > 0 || (isDenial && item.isDecidedByNeed === true))
  )
}

function namespacesOfWithdrawal(assessment: ClusterAssessment, withdrawal: Withdrawal): ReadonlySet<string> {
  const { item, sets } = withdrawal
  const ofParts = item.parts.map((part) => namespaceOfPart(assessment, item, part))
  if (item.isStoredAtOneEnd || !isAboutConnections(withdrawal)) return new Set(ofParts)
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

function changesOf(view: Assessed, lines: NamespaceLines, withdrawal: Withdrawal): readonly Withdrawn[] {
  const { item, isDenial, sets } = withdrawal
  const ofSets = sets
    .filter(({ denial }) => namespacesInSubject(denial).includes(view.namespace))
    .map((set) => withdrawSet(view, lines, withdrawal, set))
  const connections = connectionsOutside(view, item, sets)
  if (sets.length > 0 && connections.length === 0) return ofSets
  const single = { ...item, connections }
  const parts = item.parts.filter((part) => namespaceOfPart(view.assessment, item, part) === view.namespace)
  const denials = isDenial && isAboutConnections(withdrawal) ? denialsOfConnections(view, lines, single) : []
  if (item.kind === 'denied')
    return [...ofSets, { ...withdrawConnections(view, lines, { ...single, parts }, isDenial), denials }]
  const found = withdrawParts(view, parts)
  const ofRules = item.situation.kind === 'connection-admitted' ? withoutCutLines(view, found, connections) : found
  // A group has lines for a call that only handwritten rules admit for its present members.
  const ofDenied = lines.permits.filter(({ facts }) => denials.some(({ id }) => id === facts.id))
  if (item.kind !== 'unused') return [{ ...ofRules, permits: ofDenied, denials }]
  // Nothing has used the rules that an unused one covers either.
  return [
    { ...ofRules, permits: within(lines.permits, accessOfParts(view.workspace, parts)).filter(isOfOneConnection) },
  ]
}

/** The compiler takes a stored denial out of the rules of other lines, such as those of a group. These lines stay. */
function withoutCutLines(view: Assessed, withdrawn: Withdrawn, denied: readonly Need[]): Withdrawn {
  const cut = storedRulesOf(view).denied
  const ids = new Set(denied.flatMap((need) => idsOfNeed(need)))
  const rules = (withdrawn.rules ?? []).map(({ rule, except }) => {
    const isCut = cut.has(keyOfPlaced(rule))
    return { except, rule: isCut ? { ...rule, permits: rule.permits.filter(({ facts }) => ids.has(facts.id)) } : rule }
  })
  return { ...withdrawn, rules }
}

function factsOfDenial(view: Assessed, { reason }: ChosenItem): Pick<LineFacts, 'reason' | 'date'> {
  return { reason, date: printDay(presentTimeOf(view)) }
}

/** Deletes the line that allows a set. The compiler takes a denied set out of the other lines, so those stay. */
function withdrawSet(view: Assessed, lines: NamespaceLines, { item, isDenial }: Withdrawal, set: SetOfItem): Withdrawn {
  const { denial, need } = set
  const waiting = joinLines([lines]).filter(
    ({ verb, title }) => verb === 'wait' && title === titleOfDecision({ subject: denial }),
  )
  const facts = {
    ...factsOfDenial(view, item),
    ...(item.deniedSet && { reason: view.decisions.byId.get(denial.id)?.reason }),
  }
  const ofSet = linesOfDeniedSet(view, set, facts)
  const denials = ofSet.length > 0 ? ofSet : lineWithDenial(view, waiting, { ...facts, id: denial.id })
  const holes = denials.flatMap(accessIn)
  const isPresent = need !== undefined && isSameSet(setOfNeed(need, need.bundle?.widening), denial)
  const ids = new Set(isPresent ? idsOfPresentRange(view.decisions, need) : [])
  const isOwn = ({ facts }: Permit): boolean => {
    const stored = setOfLine(facts)
    return stored === undefined ? ids.has(facts.id) : isSameSet(stored, denial)
  }
  const isEndedWait = (permit: Permit): boolean =>
    isDenial && permit.facts.verb === 'wait' && within([permit], holes).length > 0
  const written = accessOf(policiesInFiles(view.workspace, view.namespace)).filter((rule) =>
    holes.some(({ ports }) => containsPorts(ports, rule.ports)),
  )
  const { others } = splitByOrigin(view, written)
  const spared = sparedInside(view, denial, denials)
  const parts = denials.flatMap((line) => partsInSet(view, others, line, spared))
  return {
    permits: lines.permits.filter((permit) => isOwn(permit) || isEndedWait(permit)),
    noteIds: new Set([...ids, ...(item.situation.kind === 'connection-waiting' ? [item.id] : [])]),
    denials: isDenial ? denials : [],
    parts: parts.filter((part) => (part.except === undefined ? !isOfStatedLine(view, lines, part) : isDenial)),
  }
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

function denialsOfConnections(view: Assessed, lines: NamespaceLines, item: ChosenItem): readonly AccessLine[] {
  const facts = factsOfDenial(view, item)
  if (item.connections.length === 0) {
    const waiting = joinLines([lines]).filter(({ verb, id, waitId = id }) => verb === 'wait' && waitId === item.id)
    return lineWithDenial(view, waiting, { ...facts, id: item.id })
  }
  // The failed public clients have no single address.
  if (item.crowd !== undefined || !item.isDecidedByNeed) return []
  return item.connections
    .filter((need) => namespacesOf(need).includes(view.namespace))
    .flatMap((need) => linesOfDeniedNeed(view, need, { ...facts, id: idOfNeed(need) }))
}

/** The lines of other decisions stay, also if their rules admit the connection. The compiler cuts it out of those that can lose it. */
function withdrawConnections(view: Assessed, lines: NamespaceLines, item: ChosenItem, isDenial: boolean): Withdrawn {
  const { id, widening, connections, chosenId } = item
  const idsOf = (need: Need): readonly string[] =>
    widening === undefined ? [...idsOfNeed(need), idOfInternetOffer(idOfNeed(need))] : idsOfAccess(need)
  const ids = new Set([id, ...connections.flatMap(idsOf)])
  const isOwn = ({ facts }: Permit): boolean => ids.has(facts.id) || facts.waitId === id
  const closable = closableParts(view, item)
  const { rules: exact = [], parts = [] } = withdrawParts(view, closable)
  const { rules = [] } = withdrawParts(view, item.parts)
  // The id of a wider rule undoes only that, and the recorded addresses keep their own.
  if (!isDenial && widening !== undefined && needOfId(view, chosenId ?? id) === undefined) {
    const ofRanges = new Set(connections.flatMap(idsOfRange))
    const wide = [
      ...rules.flatMap(({ rule }) => rule.permits).filter(isOwn),
      ...lines.permits.filter(({ facts }) => ofRanges.has(facts.id)),
    ]
    return { permits: wide, parts }
  }
  const ofOthers = rules.flatMap(({ rule }) => {
    const permits = rule.permits.filter((permit) => !isOwn(permit) && isOfOneConnection(permit))
    const closed = exact.find((one) => one.rule === rule)
    // Without a denial, only the line of the range can leave out the address. Those of a group's other members stay.
    const own = permits.filter((permit) => !isOfOtherWorkload(view, permit, connections))
    if (closed?.except !== undefined) return isDenial ? [] : { rule: { ...rule, permits: own }, except: closed.except }
    const isForThis = (permit: Permit): boolean =>
      (closed !== undefined && hasNoOtherUse(view, permit)) || isForServiceOf(view, permit, connections)
    return { rule: { ...rule, permits: permits.filter(isForThis) } }
  })
  const permits = lines.permits.filter(isOwn)
  const isCutOut = isDenial && closable.some(({ except }) => except !== undefined)
  const added = isCutOut ? permits.flatMap((permit) => internetOf(permit, id)) : []
  return { permits, added, noteIds: ids, rules: ofOthers, parts }
}

function isOfOtherWorkload(view: Assessed, permit: Permit, connections: readonly Need[]): boolean {
  const workload = permit.facts.workloads?.[subjectSideOf(permit)]
  const names = connections.flatMap(ownersOf).map((owner) => nameOfWorkload(view, owner))
  return workload !== undefined && !names.includes(workload)
}

/** The internet that was allowed for an address outlasts the denial of that address, as a decision of its own. */
function internetOf(permit: Permit, id: string): readonly Permit[] {
  const { facts, server } = permit
  if (server.kind !== 'internet') return []
  const title = facts.title?.replace(/ → .*(:[^:]*)$/, ' → the internet$1')
  return [{ ...permit, facts: { ...facts, id: idOfInternetOffer(id), title, seen: undefined } }]
}

/** True for a rule of an earlier release that names no decision, and for that of a workload which is gone or renamed. */
function hasNoOtherUse(view: Assessed, permit: Permit): boolean {
  const { id, by, title } = permit.facts
  const need = needOfId(view, id)
  if (need !== undefined) return need.obsolete !== undefined || ownersOf(need).some((owner) => isGone(view, owner))
  const isPresent = (side: LineSide): boolean => {
    const workload = permit.facts.workloads?.[side]
    const owner = workload && view.inventory.byKey.get(`${namespaceOfEnd(permit[side])}/${workload}`)
    return workload === undefined || (!!owner && !isGone(view, owner))
  }
  return (by === 'adopted' && title === undefined) || !accessSides.every(isPresent)
}

/** True if a permit names a Service's selector for another of its backends, which then gets a rule of its own. */
function isForServiceOf(view: Assessed, { facts, server }: Permit, denied: readonly Need[]): boolean {
  const need = needOfId(view, facts.id)
  if (need?.target.owner === undefined || facts.workloads?.server !== undefined || facts.scope === 'group') return false
  return denied.some(
    ({ source, target }) =>
      source.key === need.source.key &&
      target.owner !== undefined &&
      selectsPod(server, view.endpointOf(target.owner).of),
  )
}
