/** Takes away what `--deny` and `--remove` name: the lines of a connection, or the lines from which a rule is compiled. */

import { addToGroup } from '#base/group-by'
import { printDay } from '#flows/instant'
import { namespaceOfEnd } from '#policies/access/access'
import type { AccessLine, LineSide } from '#policies/access/access-line'
import { accessSides, namespacesOfLine } from '#policies/access/access-line'
import { within } from '#policies/access/beyond'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { selectsPod } from '#policies/assessment/assessed-access'
import type { Assessed } from '#policies/assessment/namespace-view'
import { isHeld, viewOf, viewOfPolicy } from '#policies/assessment/namespace-view'
import { idOfInternetOffer, idOfNeed, idsOfAccess, idsOfNeed, idsOfRange } from '#policies/decisions/ids'
import type { NamespaceLines, Permit } from '#policies/decisions/permits'
import { joinLines } from '#policies/decisions/permits'
import { linesOfWait } from '#policies/decisions/stored-ends'
import { presentTimeOf } from '#policies/decisions/waits'
import { outrankedNeedsOf } from '#policies/items/inside-wider'
import type { ListedItem, RulePart } from '#policies/items/item'
import { accessOfParts } from '#policies/items/part-access'
import { accessWithdrawnBy } from '#policies/items/withdrawn-access'
import { isGone } from '#policies/needs/lifetime'
import type { Need } from '#policies/needs/need'
import { namespacesOf, ownersOf } from '#policies/needs/need'
import type { ClosedPart } from '#policies/reconcile/parts-to-close'
import { partsToClose } from '#policies/reconcile/parts-to-close'
import { changeLines } from './change-lines'
import type { Chosen, ChosenItem } from './choose-items'
import { denialLinesOf } from './decided-ends'
import { isEarlierBlock } from './denied-ranges'
import type { Edited } from './edit-workspace'
import { needOfId } from './find-item'
import type { Withdrawn } from './withdraw-rules'
import { applyWithdrawals, isOfOneConnection, withdrawParts } from './withdraw-rules'

export function withdrawItems(assessment: ClusterAssessment, { deny, remove }: Chosen): Edited {
  const withdrawals = [
    ...deny.map((item) => ({ item, isDenial: true })),
    ...remove.map((item) => ({ item, isDenial: false })),
  ]
  const byNamespace = new Map<string, Withdrawal[]>()
  for (const withdrawal of withdrawals)
    for (const namespace of namespacesOfWithdrawal(assessment, withdrawal))
      addToGroup(byNamespace, namespace, withdrawal)
  return changeLines(assessment, byNamespace.keys(), (view, lines) => {
    const changes = (byNamespace.get(view.namespace) ?? []).map((withdrawal) => changeOfItem(view, lines, withdrawal))
    return applyWithdrawals(view, lines, changes)
  })
}

type Withdrawal = { readonly item: ChosenItem; readonly isDenial: boolean }

function namespacesOfWithdrawal(assessment: ClusterAssessment, { item, isDenial }: Withdrawal): ReadonlySet<string> {
  const ofParts = item.parts.map((part) => namespaceOfPart(assessment, item, part))
  if (item.isStoredAtOneEnd || !isAboutConnections({ item, isDenial })) return new Set(ofParts)
  const ofWait = linesOfWait(assessment.decisions, item.id).flatMap(namespacesOfLine)
  const outranked = isDenial ? outrankedNeedsOf(viewOf(assessment, item.namespace), item) : []
  const ends = [...[...item.connections, ...outranked].flatMap(namespacesOf), ...ofWait].filter((name) =>
    isHeld(assessment, name),
  )
  return new Set([...ofParts, ...ends])
}

function namespaceOfPart(assessment: ClusterAssessment, { namespace }: ListedItem, { policy }: RulePart): string {
  return viewOfPolicy(viewOf(assessment, namespace), policy).namespace
}

/** False for an item about a rule, and for the offer of a baseline or a group, which only gets declined. */
function isAboutConnections({ item, isDenial }: Withdrawal): boolean {
  if ((item.offer ?? item.groups) !== undefined) return false
  return item.kind === 'denied' || (isDenial && item.isDecidedByNeed === true)
}

function changeOfItem(view: Assessed, lines: NamespaceLines, withdrawal: Withdrawal): Withdrawn {
  const { item, isDenial } = withdrawal
  const parts = partsToClose(view.assessment, item).filter(
    (part) => namespaceOfPart(view.assessment, item, part) === view.namespace,
  )
  const denials = isDenial && isAboutConnections(withdrawal) ? denialsOfItem(view, lines, item) : []
  if (item.kind === 'denied') return { ...withdrawConnections(view, lines, withdrawal, parts), denials }
  const ofRules = withdrawParts(view, parts)
  if (item.kind !== 'unused') return { ...ofRules, denials }
  // Nothing has used the rules that an unused one covers either.
  return { ...ofRules, permits: within(lines.permits, accessOfParts(view.workspace, parts)).filter(isOfOneConnection) }
}

function denialsOfItem(view: Assessed, lines: NamespaceLines, item: ChosenItem): readonly AccessLine[] {
  const facts = { reason: item.reason, date: printDay(presentTimeOf(view)) }
  if (item.connections.length === 0)
    return joinLines([lines])
      .filter(({ verb, id, waitId = id, lookups }) => verb === 'wait' && waitId === item.id && lookups === undefined)
      .map(({ clients, servers, ports, title, memberOf, hasSharedLabels }) => {
        return {
          clients,
          servers,
          ports,
          title,
          memberOf,
          hasSharedLabels,
          ...facts,
          verb: 'deny',
          by: 'id',
          id: item.id,
        }
      })
  // A denial of all public clients has no single address.
  if (item.crowd !== undefined || item.widening?.peer?.kind === 'world' || !item.isDecidedByNeed) return []
  return item.connections
    .filter((need) => namespacesOf(need).includes(view.namespace))
    .flatMap((need) => denialLinesOf(view, need, { ...facts, id: idOfNeed(need) }))
}

/** The lines of other decisions stay, also if their rules admit the connection. The compiler cuts it out of those that can lose it. */
function withdrawConnections(
  view: Assessed,
  lines: NamespaceLines,
  { item, isDenial }: Withdrawal,
  parts: readonly ClosedPart[],
): Withdrawn {
  const { id, widening, connections, chosenId } = item
  const idsOf = (need: Need): readonly string[] =>
    widening === undefined ? [...idsOfNeed(need), idOfInternetOffer(idOfNeed(need))] : idsOfAccess(need)
  const ids = new Set([id, ...connections.flatMap(idsOf)])

  const isOwn = ({ facts, client, server }: Permit): boolean =>
    (ids.has(facts.id) || facts.waitId === id) && !(isDenial && isEarlierBlock(item, facts, [client, server]))
  const { rules = [], parts: others = [] } = withdrawParts(view, parts)
  // The id of a wider rule undoes only that, and the recorded addresses keep their own.
  if (!isDenial && widening !== undefined && needOfId(view, chosenId ?? id) === undefined) {
    const ofRanges = new Set(connections.flatMap(idsOfRange))
    const wide = [
      ...rules.flatMap(({ rule }) => rule.permits).filter(isOwn),
      ...lines.permits.filter(({ facts }) => ofRanges.has(facts.id)),
    ]
    return { permits: wide, parts: others }
  }
  const withdrawn = accessWithdrawnBy(view.assessment, item)
  const ofOthers = rules.flatMap(({ rule, except }) => {
    const permits = rule.permits.filter((permit) => !isOwn(permit) && isOfOneConnection(permit))
    // Without a denial, only the line of the range can leave out the address.
    if (except !== undefined) return isDenial ? [] : { rule: { ...rule, permits }, except }
    const isForThis = (permit: Permit): boolean =>
      (within([rule], withdrawn).length > 0 && hasNoOtherUse(view, permit)) || isForServiceOf(view, permit, connections)
    return { rule: { ...rule, permits: permits.filter(isForThis) } }
  })
  const permits = [...lines.permits.filter(isOwn), ...(isDenial ? outrankedBy(view, lines, item) : [])]
  const isCutOut = isDenial && parts.some(({ except }) => except !== undefined)
  const added = isCutOut ? lines.permits.filter(isOwn).flatMap((permit) => internetOf(permit, id)) : []
  return { permits, added, noteIds: ids, rules: ofOthers, parts: others }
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

/** Returns the permits inside a wider denial that were taken in bulk, or that wait. One that was allowed by its own id stays. */
function outrankedBy({ assessment }: Assessed, lines: NamespaceLines, item: ChosenItem): readonly Permit[] {
  const ids = new Set(outrankedNeedsOf(viewOf(assessment, item.namespace), item).map((need) => idOfNeed(need)))
  return lines.permits.filter(({ facts }) => ids.has(facts.id))
}
