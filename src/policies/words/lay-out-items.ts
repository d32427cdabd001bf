/** Lays out the items of a review by section. A long section that does not need reading item by item is folded. */

import { groupBy } from '#base/group-by'
import { compareText, joinWithLimit } from '#base/text'
import type { Period } from '#flows/directory'
import type { ReviewConnection } from '#policies/review/describe-item'
import { isBlocking, type ReviewSection, reviewSections, sectionHeadings } from '#wire/review-sections'
import { wordFact } from './fact-words'
import { type AnyItem, wordItem } from './item-words'
import type { Block, ItemBlock } from './layout'
import { wordUsualOnlyHere } from './like-words'
import { isNewTraffic, newTrafficHeading, newTrafficHint, newTrafficOf } from './new-traffic-words'
import { counted, firstLines } from './phrases'

export type PlacedItem = { readonly item: AnyItem; readonly period: Period | null }

export type ItemOptions = {
  /** Lists everything, and the id of each connection. */
  readonly isWide: boolean
  /** Lists the usual items however many there are. */
  readonly listsUsual: boolean
}

/** Sorts the items: the most urgent section first, and the riskiest item within it. */
export function sortItems(placed: readonly PlacedItem[]): readonly PlacedItem[] {
  return placed.toSorted(
    ({ item: a }, { item: b }) =>
      reviewSections.indexOf(a.section) - reviewSections.indexOf(b.section) ||
      urgencyOf(b) - urgencyOf(a) ||
      Number(a.code === 'default-deny-missing') - Number(b.code === 'default-deny-missing') ||
      compareText(a.title, b.title),
  )
}

/**
 * Ranks an item within its section.
 * A blocked connection that is probably wanted is an outage. Among suspicious ones, a scan comes before the largest transfer.
 */
function urgencyOf({ section, facts, choices, recorded }: AnyItem): number {
  if (section === 'blocked') return Number(choices.some(({ isSuggested }) => isSuggested))
  if (section !== 'suspicious') return 0
  return facts.some(({ kind }) => kind === 'scan') ? Number.MAX_SAFE_INTEGER : (recorded?.bytes ?? 0)
}

export function layOutItems(placed: readonly PlacedItem[], options: ItemOptions): readonly Block[] {
  const isBroken = ({ item }: PlacedItem): boolean => isBrokenNow(item)
  const byItem = new Map(placed.map((one) => [one.item, one]))
  const fresh = newTrafficOf([...byItem.keys()]).flatMap((item) => byItem.get(item) ?? [])
  const others = placed.filter(({ item }) => !isNewTraffic(item))
  return [
    ...layOutSections(others.filter(isBroken), options),
    ...(fresh.length === 0 ? [] : [{ kind: 'heading', text: newTrafficHeading, hint: newTrafficHint } as const]),
    ...fresh.map((one) => layOutItem(one, options.isWide)),
    ...layOutSections(
      others.filter((one) => !isBroken(one)),
      options,
    ),
  ]
}

/** Only these come before new traffic. */
export function isBrokenNow({ section }: AnyItem): boolean {
  return section === 'blocked' || section === 'guarantee'
}

function layOutSections(placed: readonly PlacedItem[], options: ItemOptions): readonly Block[] {
  return [...groupBy(sortItems(placed), ({ item }) => item.section)].flatMap(([section, own]): readonly Block[] => [
    { kind: 'heading', text: sectionHeadings[section], ...(hints[section] && { hint: hints[section] }) },
    ...(section === 'usual'
      ? layOutUsual(
          own.map(({ item }) => item),
          options,
        )
      : layOutSection(own, options)),
  ])
}

const hints: Partial<Record<ReviewSection, string>> = {
  suspicious: "new, rare or failing, so they can be an intruder's",
  usual: '--allow usual adds their rules, so that they keep working',
  elsewhere: 'these do not affect the verdict',
  wide: 'these do not affect the verdict',
  fragile: 'these work now, and do not affect the verdict',
}

export function layOutItem({ item, period }: PlacedItem, isWide: boolean): ItemBlock {
  const block = wordItem(item, period)
  if (!isWide || item.connections.length < 2) return block
  const members = item.connections.map((one) => ({ label: 'Includes', text: `${one.id}  ${printConnection(one)}` }))
  return { ...block, facts: [...block.facts, ...members] }
}

function printConnection({ source, destination, port, protocol }: ReviewConnection): string {
  return `${source} → ${destination}:${port}/${protocol}`
}

const minFolded = 3
const maxHarmless = 50

/**
 * Lays out the items of one section.
 * Items that differ only in their titles and ids are listed once, with a row for each.
 */
function layOutSection(placed: readonly PlacedItem[], { isWide }: ItemOptions): readonly Block[] {
  if (isWide || placed.some(({ item }) => isBlocking(item) || item.section === 'baseline'))
    return placed.map((one) => layOutItem(one, isWide))
  const shown = placed.slice(0, maxHarmless)
  const keyOf = ({ item }: PlacedItem): string =>
    // One placeholder cannot stand for the second id of an item.
    item.choices.some(({ id }) => id !== item.id)
      ? item.id
      : JSON.stringify([item.facts, item.choices.map(({ effect }) => effect)])
  const blocks = [...groupBy(shown, keyOf).values()].flatMap((same): readonly Block[] =>
    same.length < minFolded ? same.map((one) => layOutItem(one, false)) : foldEqualItems(same),
  )
  const more = placed.length - shown.length
  return more === 0 ? blocks : [...blocks, { kind: 'rows', rows: [{ text: `and ${more} more, which -o wide lists` }] }]
}

function foldEqualItems(same: readonly [PlacedItem, ...PlacedItem[]]): readonly Block[] {
  const [{ item, period }] = same
  const choices = item.choices.map((choice) => ({ ...choice, args: [`--${choice.verb}`, 'ID'] }))
  const block = wordItem({ ...item, title: counted(same.length, 'rule'), rules: [], choices }, period)
  const members = same.map((one) => ({ label: 'ID', text: `${one.item.id}  ${one.item.title}` }))
  return [{ ...block, facts: [...members, ...block.facts] }]
}

/** More usual items than this are summarized. */
const maxUsual = 12

function layOutUsual(items: readonly AnyItem[], { isWide, listsUsual }: ItemOptions): readonly Block[] {
  if (isWide) return items.map((item) => layOutItem({ item, period: null }, true))
  const notes = [...wordSelectors(items), ...wordUsualOnlyHere(items)]
  if (listsUsual || items.length <= maxUsual)
    return [{ kind: 'rows', rows: [...items.map(rowOfUsual), ...notes.map((text) => ({ text }))] }]
  const caution = `${usualCaution} -o wide lists them all.`
  return [{ kind: 'rows', rows: [...summarizeUsual(items), ...notes, caution].map((text) => ({ text })) }]
}

export const usualCaution = 'An intruder who was there in the first three recorded days looks usual too.'

/** The rows without their ids. */
export function wordUsualRows(items: readonly AnyItem[]): readonly string[] {
  const rows = items.length <= maxUsual ? items.map((item) => rowOfUsual(item).text) : summarizeUsual(items)
  return [...rows, ...wordSelectors(items)]
}

/** Lists the selectors that the name of a workload does not suggest, because a row has no facts that would show them. */
function wordSelectors(items: readonly AnyItem[]): readonly string[] {
  const facts = items
    .flatMap(({ facts: [, ...shared] }) => shared)
    .filter((fact) => fact.kind === 'selected-by' && !fact.selector.includes(fact.workload))
  return firstLines([...new Set(facts.flatMap((fact) => wordFact(fact)).map(({ text }) => text))], 5)
}

function rowOfUsual(item: AnyItem): { readonly id: string; readonly text: string } {
  const { recorded: traffic } = item
  const amount = traffic && `${counted(traffic.count, 'connection')} on ${counted(traffic.days.length, 'day')}`
  return { id: item.id, text: amount === undefined ? item.title : `${item.title}, ${amount}` }
}

/** A client with this many servers on one port gets a row of its own. */
const minFanOut = 10
const maxServersInCluster = 20

/** One row for each server outside the client's namespace. No server outside the cluster is left out, because an intruder would call one. */
function summarizeUsual(items: readonly AnyItem[]): readonly string[] {
  const connections = items.flatMap((item) => item.connections)
  const crossing = connections.filter((connection) => !isWithinNamespace(connection))
  const inCluster = crossing.filter(({ destinationKind }) => destinationKind === 'workload')
  const fanOuts = [...groupBy(inCluster, ({ source, port }) => `${source} ${port}`).values()].filter(
    (same) => same.length >= minFanOut,
  )
  const fanned = new Set(fanOuts.flat())
  const lacking = items.filter(({ code }) => code === 'default-deny-missing').length
  const within = connections.length - crossing.length
  return [
    ...rowsByServer(crossing.filter(({ destinationKind }) => destinationKind !== 'workload')),
    ...fanOuts.map((same) => `${nameOf(same[0], 'source')} → ${counted(same.length, 'workload')}:${same[0].port}`),
    ...firstLines(rowsByServer(inCluster.filter((connection) => !fanned.has(connection))), maxServersInCluster),
    ...(within === 0 ? [] : [`${counted(within, 'connection')} inside a namespace`]),
    ...(lacking === 0 ? [] : [`the default deny of ${counted(lacking, 'namespace')}`]),
  ]
}

function rowsByServer(connections: readonly ReviewConnection[]): readonly string[] {
  const byServer = groupBy(connections, (one) => `${nameOf(one, 'destination')}:${one.port}`)
  return [...byServer]
    .sort(([, a], [, b]) => b.length - a.length)
    .map(([server, same]) => `${joinWithLimit([...new Set(same.map((one) => nameOf(one, 'source')))], 2)} → ${server}`)
}

/** Splits a workload's `NAMESPACE/KIND/NAME`, of which a reader sees only `NAMESPACE/NAME`. Undefined for other ends. */
function partsOf(connection: ReviewConnection, side: 'source' | 'destination'): readonly string[] | undefined {
  const kind = connection[`${side}Kind`]
  return kind === 'workload' || kind === 'pod' ? connection[side].split('/') : undefined
}

function nameOf(connection: ReviewConnection, side: 'source' | 'destination'): string {
  const parts = partsOf(connection, side)
  return parts === undefined ? connection[side] : `${parts[0]}/${parts.at(-1)}`
}

function isWithinNamespace(connection: ReviewConnection): boolean {
  const namespace = partsOf(connection, 'source')?.[0]
  return namespace !== undefined && namespace === partsOf(connection, 'destination')?.[0]
}
