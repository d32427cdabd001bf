/** `rule-unused`: no current need matches a peer or a port of a rule in the files. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { printDay } from '#flows/instant'
import { type Assessed, isEditable } from '#policies/assessment/namespace-view'
import type { Decisions } from '#policies/store/decisions'
import { digestOf, itemId } from '#policies/store/item-id'
import { acceptance, removal } from '../choices'
import { declaredFacts } from '../facts'
import type { Unmatched } from '../gone-ends'
import { idlePartsOf } from '../idle-parts'
import { type AnySituation, type Item, type ListedItem, verbsOf } from '../item'
import { joinedFields, joinItems } from '../join-items'
import { isShorterThanWeek, lacksOf } from '../record-lacks'

/** `recordedSince` is the first day of the examined record, and `lastUsed` is null if no connection ever used the rule. */
export type RuleUnused = {
  readonly kind: 'rule-unused'
  readonly lastUsed: string | null
  readonly recordedSince: string
  /** The workload or address of the rule that no longer exists. It is null if the rule is only silent. */
  readonly gone: string | null
  /** Why one of its ends matches no pod at all. */
  readonly unmatched: Unmatched | null
}

export function unusedItems(view: Assessed): readonly Item<RuleUnused>[] {
  const { period, since, namespace, decisions } = view
  // A short record lacks too much to show that nothing needs a rule.
  if (period === undefined || period.until < since || lacksOf(view, 'length').length > 0) return []
  const byPart = idlePartsOf(view, 'applied')
  const byTitle = groupBy(byPart, ({ titleForId }) => titleForId)
  const items = [...byTitle].flatMap<ListedItem<RuleUnused>>(([titleForId, same]) => {
    const [{ title }] = same
    const id = itemId('unused', namespace, titleForId)
    // The title changes when another workload gets the labels of the rule, so an acceptance also has the rule itself.
    const digest = digestOf([namespace, ...same.map(({ meaning }) => meaning)])
    if (decisions.byId.has(id) || acceptedDigests(decisions).has(digest)) return []
    const parts = same.map(({ part }) => part)
    const connections = [...new Set(same.flatMap(({ pastNeeds }) => pastNeeds))]
    const last = Math.max(
      0,
      ...connections.map(({ lastSeen }) => lastSeen),
      ...same.map(({ end }) => end.lastSeen ?? 0),
    )
    const gone = same.every(({ end }) => end.gone !== undefined) ? (same[0].end.gone ?? null) : null
    const unmatched = same.every(({ end }) => end.unmatched !== undefined) ? (same[0].end.unmatched ?? null) : null
    // Accepting a short record does not make its silence evidence. Only the objects can then show that a rule is unused.
    if (isShorterThanWeek(period) && gone === null && unmatched === null) return []
    const removing = {
      ...removal(1, false),
      ...(gone === null ? { risks: [{ kind: 'may-be-rarely-needed' } as const] } : { isSuggested: true }),
    }
    const recordedSince = printDay(Math.max(period.from, since))
    return {
      id,
      namespace,
      kind: 'unused',
      section: 'unused',
      title,
      situation: { kind: 'rule-unused', lastUsed: last > 0 ? printDay(last) : null, recordedSince, gone, unmatched },
      facts: declaredFacts(connections),
      choices: parts.every(({ policy }) => isEditable(view, policy)) ? [acceptance, removing] : [acceptance],
      connections,
      parts,
      accepts: [{ namespace, id, subject: title, digest }],
    }
  })
  const joinedTitles = new Map(byPart.toReversed().map((one) => [one.title, one.titleOfBothFamilies]))
  return joinIpFamilies(items, ({ title }) => joinedTitles.get(title))
}

/** Joins the items for the IPv4 and the IPv6 range of a rule for every address. Each keeps its id. */
function joinIpFamilies(
  items: readonly ListedItem<RuleUnused>[],
  titleOf: (item: Item) => string | undefined,
): readonly Item<RuleUnused>[] {
  const keyOf = (item: Item): string | undefined =>
    titleOf(item) && `${titleOf(item)} ${verbsOf(item)} ${isAboutGoneEnd(item)}`
  return joinItems(items, keyOf, (members) => {
    if (members.length < 2) return undefined
    const latest = members.reduce((a, b) => ((b.situation.lastUsed ?? '') > (a.situation.lastUsed ?? '') ? b : a))
    return { ...latest, ...joinedFields(members), title: titleOf(latest) ?? latest.title }
  })
}

/** Joins the rules at the two ends of one connection into one item, also across namespaces. */
export function joinUnusedEnds<Situation extends AnySituation>(
  items: readonly ListedItem<Situation>[],
): readonly ListedItem<Situation>[] {
  const keyOf = (item: ListedItem): string | undefined =>
    item.situation.kind === 'rule-unused' ? `${item.title} ${verbsOf(item)} ${isAboutGoneEnd(item)}` : undefined
  return joinItems(items, keyOf, (members) =>
    members.length < 2 ? undefined : { ...members[0], ...joinedFields(members) },
  )
}

/** Whether `--remove gone` takes the item. */
export function isAboutGoneEnd({ situation }: Item): boolean {
  return situation.kind === 'rule-unused' && (situation as RuleUnused).gone !== null
}

const acceptedDigests = memoize(({ all }: Decisions) => new Set(all.flatMap(({ digest }) => digest ?? [])))
