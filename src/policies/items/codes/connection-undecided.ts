/** `connection-undecided`: an unexplained connection works through a wider rule or one that was taken in bulk, and the user has not decided it. */

import { parseIp } from '#base/ip'
import { printDay } from '#flows/instant'
import type { AccessLine } from '#policies/access/access-line'
import { judgeNextMember } from '#policies/assessment/group-rules'
import type { Assessed } from '#policies/assessment/namespace-view'
import { allowedLinesOfNeed } from '#policies/assessment/written-rules'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import { idOfNeed } from '#policies/decisions/ids'
import { idsOfAccess } from '#policies/decisions/range-lines'
import { overlapsNeed, patternsWith } from '#policies/decisions/stated-patterns'
import { linesWithId } from '#policies/decisions/stored-ends'
import { portRangeOf, waitIdOfRange, waitOf } from '#policies/decisions/waits'
import { firstDaysOfBulkRules } from '#policies/files/rule-marks'
import { accessOfParts } from '#policies/items/part-access'
import { staysOpenByHand } from '#policies/items/waiting-parts'
import { theInternet } from '#policies/needs/address-ranges'
import { countUse } from '#policies/needs/count-use'
import { statedCallOf, statedGroupsOf, trafficOfGroup, trafficOfMember } from '#policies/needs/group-calls'
import { largeTransferBytes } from '#policies/needs/large-transfers'
import {
  hasWorked,
  homeOf,
  isDeclared,
  isOutsideCallOf,
  type Need,
  namespacesOf,
  needTitle,
  ownersOf,
} from '#policies/needs/need'
import { opensNamespace } from '#policies/patterns/pattern'
import { markedAccessIn } from '#policies/store/workspace'
import { linesContaining } from '../admitting-lines'
import { isOfKnownChangingPeer } from '../changing-peers'
import { acceptance, blocking, type Choice, choice } from '../choices'
import { evidenceFacts } from '../facts'
import { irregularityOf, isUnexplained } from '../irregularity'
import type { Item, RulePart } from '../item'
import { admittingParts, isFurtherVisitor, isNewBehindWiderRule } from '../new-traffic'
import { distinct } from '../rule-parts'
import { specialPeerFacts } from '../special-peers'
import { callsOfTwins, canLeaveOut, partsToBlock } from '../waiting-parts'
import { type WideRule, wideRulesAdmitting, wideRulesOf } from '../wide-rules'

/** Unless it `wasListed` when the user took the wider rule, it is new traffic. One that was taken in bulk does not block READY. */
export type ConnectionUndecided = {
  readonly kind: 'connection-undecided'
  readonly wasListed: boolean
  readonly wasTakenInBulk?: true
}

export function undecidedItems(view: Assessed): readonly Item<ConnectionUndecided>[] {
  const { decisions, judged, namespace } = view
  const hasWideRules = wideRulesOf(view).length > 0
  return view.needs.flatMap((need) => {
    const wasListed = (decisions.asked.size > 0 && decisions.asked.has(idOfNeed(need))) || hasLostItsLine(view, need)
    const wasUsual = !wasListed && wasTakenAsUsual(view, need)
    const isOnlyShared = !wasListed && isNewBehindSharedRule(view, need)
    if ((namespacesOf(need).find((name) => judged.has(name)) ?? homeOf(need)) !== namespace) return []
    const isNew = wasListed || isOnlyShared || (!wasUsual && isNewBehindWiderRule(view, need))
    if (!isNew && !wasUsual && !(hasWideRules && isNewOutsideCall(view, need))) return []
    const isDecided =
      isDeniedByUser(view, need) ||
      decisions.acceptances.has(idOfWideAcceptance(need)) ||
      waitOf(view, need) ||
      waitIdOfRange(view, need)
    if (isDecided || view.verdictOf(need).kind !== 'allowed') return []
    if (wasUsual) return bulkItem(view, need)
    const admitting = wideRulesAdmitting(view, need)
    return isNew || admitting.some(({ breadth }) => breadth === 'crowd')
      ? undecidedItem(view, need, admitting, wasListed)
      : []
  })
}

/**
 * Returns the id that says that the user wants a connection which a wider rule admits.
 * It differs from the connection's id, so that it cannot hide a later denial.
 */
export function idOfWideAcceptance(need: Need): string {
  return idOfNeed(need, 'fragile', ' through a wider rule')
}

/** True for an unexplained call whose rule has outlived its stored access, as after a merge that took one side. It may have waited. */
function hasLostItsLine(view: Assessed, need: Need): boolean {
  const { decisions, workspace, namespace } = view
  if (!decisions.access.namespaces.includes(namespace)) return false
  return (
    view.verdictOf(need).kind === 'allowed' &&
    idsOfAccess(decisions, need).every((id) => linesWithId(decisions, id).length === 0) &&
    isUnexplained(view, need) &&
    markedAccessIn(workspace, namespace, [idOfNeed(need)]).some(({ id }) => id === idOfNeed(need))
  )
}

/** True for a recent, unexplained call to an outside server. Among the servers of a crawler, only a large transfer is news. */
function isNewOutsideCall(view: Assessed, need: Need): boolean {
  if (!isOutsideCallOf(view.namespace, need) || need.lastSeen < view.since) return false
  const isNews = !isOfKnownChangingPeer(view, need) || (countUse([need])?.bytes ?? 0) >= largeTransferBytes
  return isNews && isUnexplained(view, need)
}

/** True for an unexplained call that works through the rule of its group, or through a pattern that opens its namespace. */
function isNewBehindSharedRule(view: Assessed, need: Need): boolean {
  const isInOpenNamespace = patternsWith(view, 'allow').some(
    ({ pattern }) => opensNamespace(pattern) && overlapsNeed(view, pattern, need),
  )
  if (need.lastSeen < view.since || (statedCallOf(need) === undefined && !isInOpenNamespace)) return false
  if (!hasWorked(need) || !isUnexplained(view, need, trafficOfMember(need))) return false
  // A person can have allowed it before its rule was shared.
  const lines = [...linesWithId(view.decisions, idOfNeed(need)), ...linesOfPortRanges(view, need)]
  if (lines.some(({ verb, by }) => verb === 'allow' && by === 'id')) return false
  if (isInOpenNamespace) return true
  // The server's own line admits this visitor, with or without the group.
  if (isFurtherVisitor(view, need) && linesContaining(view, need).some(({ verb }) => verb === 'allow')) return false
  // A new member only does what the user has allowed its group.
  return (
    trafficOfGroup(view.clusterNeeds, need) === undefined &&
    judgeNextMember(view, need, statedGroupsOf(need)).kind === 'allowed'
  )
}

/** Returns the stored port ranges between the ends of a need that have its port. The record need not look like a range any more. */
function linesOfPortRanges(view: Assessed, need: Need): readonly AccessLine[] {
  return linesContaining(view, need).filter((line) => portRangeOf([line]) !== undefined)
}

/**
 * True if its rule was taken in bulk, although it began late or is rare. Releases up to 0.9.0 took that as usual. Only a record
 * that still has its first day can show it.
 */
function wasTakenAsUsual(view: Assessed, need: Need): boolean {
  const firstDays = firstDaysOfBulkRules(view.files)
  const use = firstDays.size === 0 || isDeclared(need) ? undefined : countUse([need])
  if (use === undefined || use.days.size < 3) return false
  const code = irregularityOf(view, need)?.code
  return (code === 'new' || code === 'rare') && firstDays.get(idOfNeed(need)) === printDay(use.firstSeen)
}

function bulkItem(view: Assessed, need: Need): Item<ConnectionUndecided> {
  return {
    ...undecidedItem(view, need, [], false),
    kind: 'fragile',
    newTraffic: undefined,
    section: 'suspicious',
    situation: { kind: 'connection-undecided', wasListed: false, wasTakenInBulk: true },
    choices: [
      acceptance,
      staysOpenByHand(view, [need], []) ? choice('deny', { kind: 'mark-unwanted' }) : blocking(1, false),
    ],
  }
}

function undecidedItem(
  view: Assessed,
  need: Need,
  admitting: readonly WideRule[],
  wasListed: boolean,
): Item<ConnectionUndecided> {
  const { denial, parts } = denialOf(view, need, admitting)
  return {
    id: idOfNeed(need),
    kind: 'open',
    section: wasListed ? 'suspicious' : 'wide',
    title: needTitle(need),
    situation: { kind: 'connection-undecided', wasListed },
    facts: [...evidenceFacts([need]), ...specialPeerFacts(view, [need])],
    choices: [acceptance, denial],
    newTraffic: wasListed ? undefined : { parts: admittingParts(view, need), bytes: countUse([need])?.bytes ?? 0 },
    connections: [need],
    parts,
    // Removing the parts undoes a wide rule, on which other connections of the client can depend.
    widening: parts.length === 0 ? undefined : theInternet,
    isDecidedByNeed: true,
    accepts: [{ namespace: view.namespace, id: idOfWideAcceptance(need), subject: needTitle(need) }],
  }
}

/**
 * Returns the choice that blocks the need, and the rules that this removes.
 * A range can leave out one address. It cannot leave out a name, whose address can change.
 */
function denialOf(
  view: Assessed,
  need: Need,
  admitting: readonly WideRule[],
): { readonly denial: Choice; readonly parts: readonly RulePart[] } {
  const marking = { denial: choice('deny', { kind: 'mark-unwanted' }), parts: [] }
  if (admitting.length === 0) return endsWithGroupRule(view, need) ? { denial: blocking(1, false), parts: [] } : marking
  const isAddress = [need.source, need.target].some(({ key }) => parseIp(key) !== undefined)
  if (isAddress && admitting.every(({ rule }) => rule.peers !== 'any'))
    return canLeaveOut(view, need) ? { denial: blocking(1, false), parts: [] } : marking
  const parts = distinct(admitting.flatMap((rule) => rule.parts))
  const isHandwritten = accessOfParts(view.workspace, parts).some((rule) => rule.isHandwritten)
  if (isHandwritten || servesOtherWorkloads(view, need, admitting)) return marking
  return { denial: choice('deny', { kind: 'block-by-removing-rule' }), parts }
}

/** True if a need fails without the rule of its group, which a denial replaces with rules for the other members. */
function endsWithGroupRule(view: Assessed, need: Need): boolean {
  if (statedCallOf(need) === undefined) return false
  // A workload with the same labels keeps the call open only if it gets such a rule.
  const unruledTwins = callsOfTwins(view, [need]).filter(
    (twin) => isUnexplained(view, twin) && allowedLinesOfNeed(view, twin).length === 0,
  )
  // The range of a group can leave out the port.
  const range = need.bundle?.widening?.ports && { widening: need.bundle.widening }
  return partsToBlock(view, { connections: [need, ...unruledTwins], ...range }).isEnough
}

/** True if a connection of another workload depends on these rules. The members of a stated group lose a rule together. */
function servesOtherWorkloads(view: Assessed, need: Need, admitting: readonly WideRule[]): boolean {
  const owners = ownersOf(need)
  const groupEnds = statedCallOf(need)?.endsKey
  return view.needs.some(
    (other) =>
      other.port === need.port &&
      !ownersOf(other).some((owner) => owners.includes(owner)) &&
      (groupEnds === undefined || other.groupCall?.endsKey !== groupEnds) &&
      !isDeniedByUser(view, other) &&
      wideRulesAdmitting(view, other).some((rule) => admitting.includes(rule)),
  )
}
