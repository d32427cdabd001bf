/** `family-possible`: workloads with shared labels have one connection, and the record cannot show whether more will follow. */

import { parsePrefixOrIp } from '#base/prefix'
import { canAllowNames } from '#diagnosis/context/platform/plugin-view'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { patternOfNeed } from '#policies/decisions/pattern-of-need'
import { statePattern } from '#policies/decisions/stated-patterns'
import { theInternet } from '#policies/needs/address-ranges'
import { lastingRangeOf } from '#policies/needs/lasting-range'
import { addressesOf, type Need, portTitle, type Widening } from '#policies/needs/need'
import type { FamilySign, PossibleFamily } from '#policies/needs/possible-families'
import { parsePattern } from '#policies/patterns/parse-pattern'
import { type Pattern, type PatternEnd, printEnd } from '#policies/patterns/pattern'
import { printOwner } from '#policies/record/pod-owners'
import { labelsText } from '#policies/rules/rule-draft'
import { blocking, type Choice, choice, type FamilyEnd, type Risk } from '../choices'
import { distinctValues, type Fact } from '../facts'
import { type FamilyConnection, familyConnectionOf } from '../family-connections'
import { type AnySituation, type Item, type ListedItem, verbsOf } from '../item'
import { joinedFacts, joinedFields, joinItems, listEnds, type Members } from '../join-items'
import { sharedLabelRisks } from '../side-effects'
import { internetChoiceOf } from './connection-denied'

/** It has one family for each end of the connection that can be one. */
export type FamilyPossible = {
  readonly kind: 'family-possible'
  readonly families: readonly {
    readonly members: readonly string[]
    readonly labels: string
    readonly sign: FamilySign
  }[]
  /** The connections that would be suspicious, but for the other members. */
  readonly newcomers: readonly { readonly id: string; readonly title: string }[]
}

/** Replaces the items of those workloads by one. Its own id allows them, and a further id the family. */
export function joinPossibleFamilies<Situation extends AnySituation>(
  assessment: ClusterAssessment,
  items: readonly ListedItem<Situation>[],
): readonly ListedItem<Situation | FamilyPossible>[] {
  return joinItems(
    items,
    (item) => connectionOfItem(assessment, item)?.key,
    (members) => {
      const connection = connectionOfItem(assessment, members[0])
      return connection && familyItem(assessment, connection, members)
    },
  )
}

function connectionOfItem(assessment: ClusterAssessment, item: ListedItem): FamilyConnection | undefined {
  if (item.situation.kind !== 'connection-denied' || !verbsOf(item).includes('allow')) return undefined
  const found = new Set(item.connections.map((need) => familyConnectionOf(assessment, need)))
  return found.size === 1 ? [...found][0] : undefined
}

function familyItem(
  assessment: ClusterAssessment,
  connection: FamilyConnection,
  members: Members,
): ListedItem<FamilyPossible> | undefined {
  const { families, isEstablished } = connection
  const fields = joinedFields(members)
  const { connections, section } = fields
  const [need] = connections
  const patterns = need === undefined ? [] : patternsOf(assessment, families, need, members)
  if (need === undefined || patterns.length === 0) return undefined
  const isStated = ({ kind }: Fact | Risk): boolean =>
    !(isEstablished && signsOfIntruder.has(kind)) && !(members.length > 1 && factsOfOneMember.has(kind))
  const risks = distinctValues(allowChoicesOf(members).flatMap((own) => own.risks)).filter(isStated)
  const newcomers = members.flatMap(({ id, title, section: own }) =>
    isEstablished && own === 'suspicious' ? { id, title } : [],
  )
  const item: ListedItem<FamilyPossible> = {
    ...fields,
    section: section === 'usual' || (section === 'suspicious' && isEstablished) ? 'question' : section,
    takenBy: fields.takenBy && 'all',
    title: titleOf(members, need),
    situation: {
      kind: 'family-possible',
      families: distinctValues(Object.values(families).map(describeFamily)),
      newcomers,
    },
    facts: joinedFacts(members).filter((fact) => fact.kind !== 'offered-pattern' && isStated(fact)),
    choices: [...presentChoiceOf(members, risks), blocking(members.length, section === 'blocked')],
  }
  const singleOwners = (['source', 'target'] as const).flatMap((side) => (!families[side] && need[side].owner) || [])
  const familyRisks = distinctValues([
    ...risks.filter(({ kind }) => !risksOfOwnSelector.has(kind)),
    ...sharedLabelRisks(assessment.inventory, singleOwners),
    ...Object.values(families).flatMap(sameLabelRisks),
  ])
  const offers = patterns.map((pattern) => offerOf(item, pattern, familyRisks))
  const internet = members.flatMap(({ alternative, namespace }) => (alternative ? { ...alternative, namespace } : []))
  const internetRisks = [...risks.filter(({ kind }) => kind !== 'address-can-change'), nextMemberFails]
  return {
    ...item,
    facts: [...item.facts, ...offers.slice(0, 1).map(({ pattern }): Fact => ({ kind: 'offered-pattern', pattern }))],
    ...(internet.length === members.length && {
      alternative: { ...internetChoiceOf(item, internetRisks), members: internet },
    }),
    patternOffers: offers,
  }
}

const nextMemberFails: Risk = { kind: 'next-member-fails' }

const signsOfIntruder: ReadonlySet<string> = new Set(['unusual', 'undeclared', 'may-be-intruder'])

/** These would be repeated for each member. */
const factsOfOneMember: ReadonlySet<string> = new Set(['pod-without-owner', 'workload-gone', 'grouped', 'selected-by'])

/** The rule for a family does not have the selectors of its members. */
const risksOfOwnSelector: ReadonlySet<string> = new Set(['admits-matching-pods', 'admits-same-labels', 'admits-peers'])

function titleOf(members: Members, need: Need): string {
  const [{ title, widening }, second] = members
  if (second === undefined) return title
  const connections = members.flatMap((member) => member.connections)
  const { name } = (widening?.peer && need.group) ?? {}
  const client = (need.source.owner === undefined && name?.client) || listEnds(connections, 'source')
  const server = (need.target.owner === undefined && name?.server) || listEnds(connections, 'target')
  return `${client} → ${server}${widening?.ports ? `:${widening.ports.from}-${widening.ports.to}` : portTitle(need)}`
}

/** A server on the internet has two patterns: for its address, and for the internet. */
function patternsOf(
  { inventory, context }: ClusterAssessment,
  families: FamilyConnection['families'],
  need: Need,
  members: Members,
): readonly Pattern[] {
  const endOf = (family: PossibleFamily | undefined): PatternEnd | undefined =>
    family && { kind: 'labels', namespace: family.members[0].namespace, labels: family.labels }
  const patternOf = (wider: Widening | undefined, target = endOf(families.target)): readonly Pattern[] => {
    const text = patternOfNeed(inventory, need, wider, { source: endOf(families.source), target })
    return text === undefined ? [] : [parsePattern(text, '--allow')]
  }
  const { widening, alternative } = members.find((member) => member.widening?.peer !== undefined) ?? members[0]
  const internet = alternative === undefined ? [] : patternOf(theInternet)
  if (need.target.kind !== 'name' || widening?.peer !== undefined || canAllowNames(context))
    return [...patternOf(widening), ...internet]
  const connections = members.flatMap((member) => member.connections)
  const [address = '', second] = new Set(connections.flatMap(addressesOf))
  const prefix = second === undefined ? parsePrefixOrIp(address) : undefined
  if (prefix !== undefined) return [...patternOf(widening, { kind: 'range', prefix }), ...internet]
  const range = lastingRangeOf(inventory, { ...need, uses: connections.flatMap(({ uses }) => uses) })
  return range === undefined ? internet : patternOf({ ...widening, ...range })
}

/** With the id of the pattern, the decision is repeated and undone as that of any pattern. */
function offerOf(item: Item, pattern: Pattern, risks: readonly Risk[]): Item & { readonly pattern: string } {
  const { id, text } = statePattern({ verb: 'allow', pattern })
  const own: readonly Risk[] =
    pattern.server.kind === 'internet'
      ? distinctValues([{ kind: 'data-can-leave' }, ...risks.filter(({ kind }) => kind !== 'address-can-change')])
      : risks
  const choices = [
    choice(
      'allow',
      { kind: 'allow-family', client: describeEnd(pattern.client), server: describeEnd(pattern.server) },
      own,
    ),
  ]
  return { ...item, id, formerIds: [], pattern: text, choices }
}

function describeEnd(end: PatternEnd): FamilyEnd {
  if (end.kind === 'labels') return end
  return end.kind === 'internet' ? { kind: 'internet' } : { kind: 'named', name: printEnd(end) }
}

function describeFamily({ members, labels, sign }: PossibleFamily): FamilyPossible['families'][number] {
  return { members: members.map(({ name, childName }) => childName ?? name).sort(), labels: labelsText(labels), sign }
}

function sameLabelRisks({ others }: PossibleFamily): readonly Risk[] {
  return others.length === 0 ? [] : [{ kind: 'admits-other-members', others: others.map(printOwner) }]
}

function allowChoicesOf(members: Members): readonly Choice[] {
  return members.flatMap(({ choices }) => choices.filter(({ verb }) => verb === 'allow'))
}

function presentChoiceOf(members: Members, risks: readonly Risk[]): readonly Choice[] {
  return allowChoicesOf(members)
    .slice(0, 1)
    .map((own) => ({
      ...own,
      effect: own.effect.kind === 'allow-connections' ? { ...own.effect, count: members.length } : own.effect,
      risks: [...risks, nextMemberFails],
      isSuggested: allowChoicesOf(members).every(({ isSuggested }) => isSuggested),
    }))
}
