/** Joins items that have one cause into one, whose id decides each of them. Their own ids keep working. */

import { distinctValues } from '#base/distinct-values'
import { groupBy } from '#base/group-by'
import { compareText, joinWithLimit } from '#base/text'
import type { Need, Side } from '#policies/needs/need'
import { itemId } from '#policies/store/item-id'
import { reviewSections } from '#wire/review-sections'
import { blocking, type Choice } from './choices'
import { type BlockedFact, evidenceFacts, type Fact } from './facts'
import type { AnySituation, Item, ListedItem } from './item'

export type JoinedItems<Situation extends AnySituation = AnySituation> = readonly [
  ListedItem<Situation>,
  ...ListedItem<Situation>[],
]

/** Replaces the items with equal keys by the result of `join`. An item without a key stays. */
export function joinItems<Given extends AnySituation, Joined extends AnySituation>(
  items: readonly ListedItem<Given>[],
  keyOf: (item: ListedItem<Given>) => string | undefined,
  join: (members: JoinedItems<Given>) => ListedItem<Joined> | undefined,
): readonly ListedItem<Given | Joined>[] {
  return [...groupBy(items, keyOf)].flatMap<ListedItem<Given | Joined>>(
    ([key, members]) => (key === undefined ? undefined : join(members)) ?? members,
  )
}

/** The fields that follow from the members. It is listed where the most urgent one is, and a single member keeps its id. */
export function joinedFields(members: JoinedItems): Omit<ListedItem, 'situation' | 'title' | 'facts' | 'choices'> {
  const rankOf = ({ section }: ListedItem): number => reviewSections.indexOf(section)
  const { kind, namespace, section } = members.reduce((best, one) => (rankOf(one) < rankOf(best) ? one : best))
  const ids = members.map(({ id }) => id).sort()
  const bulkWords = new Set(members.map(({ takenBy }) => takenBy))
  return {
    id: members.length === 1 ? members[0].id : itemId(kind, '', ids.join()),
    offerId: offerIdOf(members),
    aliases: members.length === 1 ? (members[0].aliases ?? []) : [],
    kind,
    section,
    namespace,
    namespaces: members.map((member) => member.namespace),
    takenBy: bulkWords.has(undefined) ? undefined : bulkWords.has('all') ? 'all' : 'usual',
    connections: [...new Set(members.flatMap(({ connections }) => connections))],
    parts: members.flatMap(({ parts }) => parts),
    members,
  }
}

function offerIdOf(members: JoinedItems): string | undefined {
  if (members.length === 1 || members.every(({ offerId }) => offerId === undefined)) return members[0].offerId
  return idOfAllOffers(members)
}

/** The id of a choice that takes the offer of each of these items. */
export function idOfAllOffers(items: readonly Item[]): string {
  return itemId(
    'denied',
    '',
    `offers ${items
      .map(({ id, offerId = id }) => offerId)
      .sort()
      .join()}`,
  )
}

const summedFacts: ReadonlySet<Fact['kind']> = new Set(['traffic', 'not-recorded', 'declared', 'blocked'])

/** Adds up the traffic and the failures of denied items, and states each other fact once. */
export function joinedFacts(members: JoinedItems): readonly Fact[] {
  const facts = members.flatMap((member) => member.facts)
  const [blocked, ...more] = facts.filter((fact) => fact.kind === 'blocked')
  const evidence = evidenceFacts(members.flatMap(({ connections }) => connections))
  return [
    ...(blocked === undefined
      ? evidence
      : [more.reduce(addBlocked, blocked), ...evidence.filter(({ kind }) => kind === 'declared')]),
    ...distinctValues(facts.filter(({ kind }) => !summedFacts.has(kind))),
  ]
}

/** Merges the facts of two blocked connections. Times in RFC 3339 sort as text. */
function addBlocked(a: BlockedFact, b: BlockedFact): BlockedFact {
  return {
    kind: 'blocked',
    since: compareText(a.since, b.since) < 0 ? a.since : b.since,
    lastAttempt: compareText(a.lastAttempt, b.lastAttempt) > 0 ? a.lastAttempt : b.lastAttempt,
    lastSuccess: compareText(a.lastSuccess ?? '', b.lastSuccess ?? '') > 0 ? a.lastSuccess : b.lastSuccess,
    attempts: a.attempts + b.attempts,
    workedDays: Math.max(a.workedDays, b.workedDays),
    policies: [...new Set([...a.policies, ...b.policies])],
  }
}

/** The choice that blocks every member, with their risks. */
export function joinedDenial(members: JoinedItems, count: number, isBlocked: boolean): Choice {
  const denials = members.flatMap(({ choices }) => choices.filter(({ verb }) => verb === 'deny'))
  const risks = distinctValues(denials.flatMap((denial) => denial.risks))
  const weakest = denials.find(({ effect }) => effect.kind === 'mark-unwanted') ?? blocking(count, isBlocked)
  return { ...weakest, risks, isSuggested: denials.every(({ isSuggested }) => isSuggested) }
}

/** Names the ends at one side of these needs. */
export function listEnds(needs: readonly Need[], side: Side, limit = Number.POSITIVE_INFINITY): string {
  return joinWithLimit([...new Set(needs.map((need) => need[side].title))].sort(), limit)
}
