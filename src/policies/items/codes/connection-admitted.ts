/** `connection-admitted`: the user denied a connection, and a rule admits it nevertheless. */

import { groupBy } from '#base/group-by'
import { printIp } from '#base/ip'
import { addressBitsOf, printPrefix } from '#base/prefix'
import { joinWithLimit } from '#base/text'
import { hasPortNumbers } from '#network/policy/audit/evaluate-flow'
import { peerSideOf } from '#policies/access/access'
import { isOneAddress } from '#policies/access/index-access'
import { isTestedAsSet } from '#policies/assessment/judge-denied-sets'
import { type Assessed, editableDirections } from '#policies/assessment/namespace-view'
import { decisionsOf, denialsOf, isDeniedByUser } from '#policies/decisions/decided-needs'
import { idOfNeed } from '#policies/decisions/ids'
import { canLoseAddress, overlapsNeed, patternsWith } from '#policies/decisions/stated-patterns'
import { namespaceAt, ownersAt, storedEndsOf, successorsAt } from '#policies/decisions/stored-ends'
import { admittedSetItems } from '#policies/items/admitted-sets'
import type { ConnectionAdmitted } from '#policies/items/admitted-situation'
import { closableParts, closesOneEnd } from '#policies/items/closable-parts'
import type { ClosedPart } from '#policies/items/item'
import { theInternet } from '#policies/needs/address-ranges'
import { declaredPlaces } from '#policies/needs/declared-needs'
import { statedCallOf, withGroupCall } from '#policies/needs/group-calls'
import { isGone } from '#policies/needs/lifetime'
import {
  addNeed,
  anyAddress,
  isCurrent,
  isGuessed,
  type Need,
  namespacesOf,
  needTitle,
  type Side,
  sides,
} from '#policies/needs/need'
import type { PodOwner } from '#policies/record/pod-owners'
import type { DeclaredEnd } from '#policies/rules/declared-rules'
import type { Denial } from '#policies/store/decisions'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import { isSet, parseTitledEnd } from '#policies/store/titled-ends'
import { acceptance, choice, type Risk } from '../choices'
import { evidenceFacts } from '../facts'
import type { Item, RulePart } from '../item'
import { isListedHere } from '../listing'
import { accessOfParts, namesThatNeed } from '../part-access'
import { distinct, keyOfPart, partsOf, prefixOf, rulesToClose } from '../rule-parts'
import { type WideRule, wideRulesAdmitting } from '../wide-rules'
import { isAcceptedAtOtherEnd } from './applied-policy-open'

export function admittedItems(assessed: Assessed): readonly Item<ConnectionAdmitted>[] {
  const { decisions, needs, verdictOf, isAdmittedLater, laterUsesOf } = assessed
  if (decisions.byId.size === 0) return []
  const denied = needs.filter((need) => isDeniedByUser(assessed, need) && !isTestedAsSet(assessed, need))
  const admitted = [...denied, ...needsOfSilentDenials(assessed)].flatMap((need) => {
    const isOpen =
      (verdictOf(need).isPartlyAllowed || isAdmittedLater(need)) &&
      (verdictOf(need).kind === 'allowed' || !isGuessed(need) || hasInternetRule(assessed, need)) &&
      decisionsOf(assessed, need, 'open').length === 0 &&
      (isListedHere(assessed, need) || isFirstOfOpenEnds(assessed, need))
    const parts = isOpen
      ? partsOf(rulesToClose(assessed, need, editableDirections(assessed, need), laterUsesOf(need)))
      : []
    return parts.length === 0 || isAcceptedAtOtherEnd(assessed, need, parts) ? [] : { need, parts }
  })
  const ofConnections = [...groupBy(admitted, ({ parts }) => parts.map(keyOfPart).join()).values()].map((same) => {
    const [{ need, parts }] = same
    const connections = same.map((one) => one.need)
    const wide = rulesThatGoWhole(assessed, need)
    const isWide = wide.length > 0
    const deleted = isWide ? distinct(wide.flatMap((rule) => rule.parts)) : parts
    const closable = removableOf(assessed, connections, deleted)
    const names = namesThatNeed(assessed.workspace, closable)
    const removable = names.length === 0 ? closable : []
    const ofRanges = closingRanges(
      assessed,
      removable.filter(({ except }) => except === undefined),
    )
    const sharers = statedCallOf(need)?.needs.filter((one) => isCurrent(one) && !isDeniedByUser(assessed, one)) ?? []
    const item: Item<ConnectionAdmitted> = {
      id: idOfNeed(need, 'open'),
      kind: 'open',
      section: 'open',
      title: joinWithLimit(connections.map(needTitle), 3),
      situation: {
        kind: 'connection-admitted',
        count: connections.length,
        ...(closable.length === 0 && { needsHandEdit: true }),
        ...(names.length > 0 && { neededByNames: names }),
      },
      facts: evidenceFacts(connections),
      choices: [
        acceptance,
        ...(removable.length === 0
          ? []
          : [
              {
                ...choice('remove', {
                  kind: 'enforce-denial',
                  count: (isWide ? wide : removable).length,
                  isUsed: isWide || sharers.length > 0,
                }),
                risks: [...(isWide ? risksOfDeleting(assessed, need, wide) : cutting(sharers)), ...ofRanges],
                // Deleting a wide rule also cuts the wanted peers behind it.
                isSuggested: !isWide && ofRanges.length === 0,
              },
            ]),
      ],
      connections,
      parts: removable.length === 0 ? deleted : removable,
      widening: isWide ? theInternet : undefined,
      isDecidedByNeed: true,
    }
    const stated = patternsWith(assessed, 'allow').find(
      ({ pattern }) =>
        overlapsNeed(assessed, pattern, need) && (isWide || !canLoseAddress(assessed.inventory, pattern, need)),
    )
    return stated === undefined ? item : withWithdrawal(item, stated, isWide)
  })
  return [...ofConnections, ...admittedSetItems(assessed)]
}

/** Returns the edits that close one end for these connections. A handwritten rule loses nothing besides them. */
function removableOf(view: Assessed, connections: readonly Need[], parts: readonly RulePart[]): readonly ClosedPart[] {
  const removable = parts.flatMap((part) =>
    accessOfParts(view.workspace, [part]).some(({ isHandwritten }) => isHandwritten)
      ? closableParts(view, { connections, parts: [part] })
      : part,
  )
  return closesOneEnd(parts, removable) ? removable : []
}

/** The wide rules from which the need cannot be cut out. The other connections behind them become items again. */
function rulesThatGoWhole(assessed: Assessed, need: Need): readonly WideRule[] {
  const wide = wideRulesAdmitting(assessed, need, assessed.laterUsesOf(need))
  if (need.target.owner === undefined) return wide
  const isOfRanges = wide.every(({ peers }) => peers.length > 0 && peers.every((peer) => prefixOf(peer) !== undefined))
  const isEntrance = assessed.needs.some(
    (other) =>
      other !== need &&
      (other.source.kind === 'guess' || (other.source.owner === undefined && !isOfRanges)) &&
      other.target.key === need.target.key &&
      other.port === need.port,
  )
  return isEntrance ? wide : []
}

/** Returns the risk that names the other connections which only these wide rules admit. */
function risksOfDeleting(view: Assessed, denied: Need, wide: readonly WideRule[]): readonly Risk[] {
  const direction = denied.target.owner === undefined ? 'egress' : 'ingress'
  const dependsOnThem = (need: Need): boolean => {
    const matched = rulesToClose(view, need, [direction]).flatMap((rules) => rules.matched)
    return matched.length > 0 && matched.every(({ rule }) => wide.some((one) => one.rule === rule))
  }
  const connections = view.needs.filter((need) => isCurrent(need) && !isDeniedByUser(view, need) && dependsOnThem(need))
  return cutting(connections)
}

/** Returns the risk that names the CIDRs which go whole with these parts. The record need not have all of their users. */
function closingRanges({ workspace }: Assessed, parts: readonly RulePart[]): readonly Risk[] {
  const ranges = accessOfParts(workspace, parts)
    .map((access) => access[peerSideOf(access)])
    .flatMap((end) => (end.kind === 'range' && !isOneAddress(end) ? printPrefix(end.cidr) : []))
  return ranges.length === 0 ? [] : [{ kind: 'closes-ranges', ranges: [...new Set(ranges)] }]
}

/** True if no end of the need has a default deny, and this is its first reviewed namespace. Only a review without a record lists that. */
function isFirstOfOpenEnds({ judged, namespace, namespaces }: Assessed, need: Need): boolean {
  const ends = namespacesOf(need)
  return !ends.some((name) => judged.has(name)) && ends.find((name) => namespaces.has(name)) === namespace
}

function cutting(needs: readonly Need[]): readonly Risk[] {
  return needs.length === 0 ? [] : [{ kind: 'cuts-others', connections: needs.map(needTitle) }]
}

/**
 * Makes the item offer to remove the pattern that admits its connection.
 * Only that blocks the connection, unless its rule is wide: a wide rule can be deleted, and written again with an exception.
 */
function withWithdrawal(
  item: Item<ConnectionAdmitted>,
  { id, text }: StatedPattern,
  isWide: boolean,
): Item<ConnectionAdmitted> {
  const withdrawal = { ...choice('remove', { kind: 'remove-pattern' }), isSuggested: !isWide }
  return {
    ...item,
    situation: { ...item.situation, pattern: text },
    choices: isWide ? item.choices : [acceptance],
    furtherOffers: [{ ...item, id, choices: [withdrawal] }],
  }
}

/** Returns the needs of the namespace's denials that match no recorded or declared connection. */
export function needsOfSilentDenials(assessed: Assessed): readonly Need[] {
  const { decisions, needs, namespace } = assessed
  const own = decisions.denials.filter(
    (one) => !isSet(one) && sides.some((side) => namespaceAt(decisions, one, side) === namespace),
  )
  if (own.length === 0) return []
  const recorded = new Set(needs.flatMap((need) => denialsOf(assessed, need)))
  const silent = own.filter((denial) => !recorded.has(denial))
  // The decisions files of both ends have the same denial.
  const once = new Map(silent.map((denial) => [JSON.stringify(denial), denial]))
  return [...once.values()].flatMap((denial) => needsOfDenial(assessed, denial))
}

/** Builds the needs of a denial that the record no longer has, so that it is still tested against the files. */
export function needsOfDenial(assessed: Assessed, denial: Denial): readonly Need[] {
  const { port, protocol } = denial
  if (!hasPortNumbers(protocol)) return []
  const placesAt = (side: Side): ReturnType<typeof declaredPlaces> =>
    declaredEndsAt(assessed, denial, side).flatMap((end) => declaredPlaces(assessed, end, { protocol, port }))
  const needs = new Map<string, Need>()
  for (const from of placesAt('source'))
    for (const to of placesAt('target')) {
      const pair = { source: from.endpoint, target: to.endpoint, protocol, port }
      addNeed(needs, { source: from.end, target: to.end, protocol, port }).uses.push({
        pair,
        lastSeen: 0,
      })
    }
  const { clusterNeeds, inventory } = assessed
  return [...needs.values()]
    .filter(({ key }) => !clusterNeeds.all.has(key))
    .map((need) => withGroupCall(clusterNeeds, inventory, need))
}

function declaredEndsAt(assessed: Assessed, denial: Denial, side: Side): readonly DeclaredEnd[] {
  const successors = successorsAt(assessed, denial, side).filter((owner) => !isGone(assessed, owner))
  if (successors.length > 0) return successors.flatMap(podEndOf)
  const [owner, twin] = ownersAt(assessed, denial, side)
  if (owner !== undefined) return twin === undefined ? podEndOf(owner) : []
  const end = parseTitledEnd(denial[side])
  switch (end?.kind) {
    case 'internet':
      return [{ kind: 'peer', peer: { kind: 'address', address: anyAddress } }]
    case 'range': {
      const { ip, length } = end.prefix
      return length < addressBitsOf(ip.family)
        ? []
        : [{ kind: 'peer', peer: { kind: 'address', address: printIp(ip) } }]
    }
    case 'name': {
      // A waiting name can have gained addresses since its line was written.
      const stored = storedEndsOf(assessed.decisions, denial, side).flatMap((one) =>
        one.kind === 'range' && one.cidr.length === addressBitsOf(one.cidr.ip.family) ? printIp(one.cidr.ip) : [],
      )
      const known = [...new Set([...denial.addresses, ...stored])]
      const addresses = known.length > 0 ? known : ['']
      if (!/^[\w-]+(?:\.[\w-]+)+$/.test(end.name)) return []
      return addresses.map((address) => ({ kind: 'peer', peer: { kind: 'fqdn', name: end.name, address } }))
    }
    // No pod has the labels of the deleted one, but a rule for its whole namespace would admit the next.
    case 'workload':
      return end.namespace === assessed.namespace ? [] : [{ kind: 'namespace', namespace: end.namespace }]
    default:
      return []
  }
}

function podEndOf({ namespace, name, kind, running, labelSets }: PodOwner): readonly DeclaredEnd[] {
  const [labels] = running.size > 0 ? running.values() : labelSets.values()
  return labels === undefined ? [] : [{ kind: 'pod', pod: { namespace, name, workload: { kind, name }, labels } }]
}

/** True if a rule for the internet admits a need. That includes a name whose address was never recorded. */
export function hasInternetRule(view: Assessed, need: Need): boolean {
  return wideRulesAdmitting(view, need).some(({ isInternet }) => isInternet)
}
