/** Tests the choices of an item against the denials, before it is listed. */

import { memoize } from '#base/memoize'
import { hasPort, type PortRange } from '#base/port-range'
import { parsePrefixOrIp } from '#base/prefix'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { isBetweenEnds } from '#policies/assessment/group-rules'
import { viewOf } from '#policies/assessment/namespace-view'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import { outsideClients, patternOfNeed } from '#policies/decisions/pattern-of-need'
import { canLoseAddress, overlapsNeed } from '#policies/decisions/stated-patterns'
import type { Deciding } from '#policies/decisions/stored-ends'
import { needsOfSilentDenials } from '#policies/items/codes/connection-admitted'
import { type GroupEnds, type Need, needTitle } from '#policies/needs/need'
import { parsePattern } from '#policies/patterns/parse-pattern'
import type { Pattern } from '#policies/patterns/pattern'
import type { Choice } from './choices'
import { type Item, offersOf } from './item'
import { admittedBy } from './offer'

/** Returns the item with choices that say which denials they undo or leave out. */
export function withCheckedOffers<Checked extends Item>(assessment: ClusterAssessment, item: Checked): Checked {
  if (assessment.decisions.denials.length === 0 || !offersOf(item).some(canAdmitOthers)) return item
  const check = <Offer extends Item>(offer: Offer): Offer => {
    if (!canAdmitOthers(offer)) return offer
    const patterns = patternsOf(assessment, offer)
    return { ...offer, choices: offer.choices.map((own) => withDenials(assessment, offer, patterns, own)) }
  }
  return {
    ...check(item),
    ...(item.alternative && { alternative: check(item.alternative) }),
    ...(item.furtherOffers && { furtherOffers: item.furtherOffers.map(check) }),
  }
}

const isForAnyClient = ({ source }: Need): boolean => source.role === 'any-client'

const widerEffects: ReadonlySet<Choice['effect']['kind']> = new Set([
  'allow-addresses',
  'allow-internet',
  'allow-range',
  'allow-family',
])

function patternsOf(assessment: ClusterAssessment, offer: Item): readonly Pattern[] {
  const texts = [
    ...admittedBy(assessment, offer).flatMap(({ text, isPattern }) => (isPattern ? text : [])),
    ...offer.connections
      .filter(isForAnyClient)
      .flatMap((need) =>
        outsideClients.flatMap((source) => patternOfNeed(assessment.inventory, need, undefined, { source }) ?? []),
      ),
  ]
  return texts.map((text) => parsePattern(text, 'an offer'))
}

/** True if the rules of an offer are wider than its connections. */
export function canAdmitOthers({ kind, choices, connections }: Item): boolean {
  if (kind === 'denied' && connections.some(isForAnyClient)) return true
  return choices.some(
    ({ effect, risks }) => widerEffects.has(effect.kind) || risks.some((risk) => risk.kind === 'admits-every-address'),
  )
}

export type RuleEnds = { readonly need: Need; readonly groups: GroupEnds }

/** The sorted ports of a range that the user has denied between the ends of a need, or to a member of the groups that its rule names. */
export function deniedPortsIn(deciding: Deciding, range: PortRange, { need, groups }: RuleEnds): readonly number[] {
  const between = deciding.decisions.denials.filter(
    (denial) =>
      denial.endPort === undefined && [{}, groups].some((named) => isBetweenEnds(deciding, denial, need, named)),
  )
  return [...new Set(between.map(({ port }) => port))].filter((port) => hasPort(range, port)).sort((a, b) => a - b)
}

function withDenials(assessment: ClusterAssessment, offer: Item, patterns: readonly Pattern[], own: Choice): Choice {
  const [need] = offer.connections
  if (own.verb !== 'allow' || need === undefined) return own
  const widening = offer.patterns === undefined ? (offer.members?.[0] ?? offer).widening : undefined
  if (widening?.ports !== undefined && own.effect.kind === 'allow-range') {
    const exceptPorts = deniedPortsIn(assessment, widening.ports, { need, groups: assessment.namedGroupsOf(need) })
    return exceptPorts.length === 0 ? own : { ...own, effect: { ...own.effect, exceptPorts } }
  }
  // A range can leave out a denied address, but not a name, whose address can change.
  const isLeftOut = ({ source, target }: Need): boolean =>
    widening?.peer?.kind === 'ranges' && [source, target].some(({ key }) => parsePrefixOrIp(key) !== undefined)
  const denied = blockedDenialsOf(assessment).filter((one) => !isLeftOut(one))
  return withAdmittedDenials(assessment, own, patterns, denied)
}

/** Returns a choice that writes the rules of these patterns. If those admit one of the `denied` needs, it says so and is not suggested. */
export function withAdmittedDenials(
  assessment: ClusterAssessment,
  own: Choice,
  patterns: readonly Pattern[],
  denied: readonly Need[],
): Choice {
  const admits = (pattern: Pattern, need: Need): boolean =>
    overlapsNeed(assessment, pattern, need) && !canLoseAddress(assessment.inventory, pattern, need)
  const connections = denied.filter((need) => patterns.some((pattern) => admits(pattern, need))).map(needTitle)
  if (connections.length === 0) return own
  return { ...own, isSuggested: false, risks: [{ kind: 'admits-denied', connections }, ...own.risks] }
}

/** Returns the connections of the stored denials that the files block, whether or not the record still has their flows. */
export const blockedDenialsOf = memoize((assessment: ClusterAssessment): readonly Need[] => {
  const recorded = [...assessment.clusterNeeds.all.values()].filter((need) => isDeniedByUser(assessment, need))
  const silent = [...assessment.workspace.keys()].flatMap((name) => needsOfSilentDenials(viewOf(assessment, name)))
  const needs = new Map([...silent, ...recorded].map((need) => [need.key, need]))
  return [...needs.values()].filter((need) => !assessment.verdictOf(need).isPartlyAllowed)
})
