/** The words for new traffic: the connections that work, and that nobody has decided. */

import { compareText, printBytes } from '#base/text'
import { wordTraffic } from './fact-words'
import type { AnyItem } from './item-words'
import { type Block, commandList, gap } from './layout'
import { counted, printCount } from './phrases'
import { wordPlaces } from './place-words'

export const newTrafficHeading = 'New traffic'
export const newTrafficHint = 'it works, and nobody has decided it'

export function isNewTraffic({ newTraffic }: Pick<AnyItem, 'newTraffic'>): boolean {
  return newTraffic !== undefined
}

/** Returns the new traffic among the items, the most bytes first. */
export function newTrafficOf(items: readonly AnyItem[]): readonly AnyItem[] {
  return items.filter(isNewTraffic).sort((a, b) => bytesOf(b) - bytesOf(a) || compareText(a.title, b.title))
}

function bytesOf({ newTraffic }: AnyItem): number {
  return newTraffic?.bytes ?? 0
}

/** Counts the new traffic for the first line of a review. */
export function wordNewTrafficCount(items: readonly AnyItem[]): readonly string[] {
  const all = newTrafficOf(items)
  if (all.length === 0) return []
  const transfers = all.filter(({ code }) => code === 'transfer-large').length
  const parts = [
    ...(all.length > transfers ? [counted(all.length - transfers, 'new connection')] : []),
    ...(transfers > 0 ? [counted(transfers, 'large transfer')] : []),
  ]
  const bytes = all.reduce((sum, item) => sum + bytesOf(item), 0)
  return [`${parts.join(' and ')}${bytes === 0 ? '' : `, with ${printBytes(bytes)}`}.`]
}

/** Names the largest new traffic, for a first line after which something more urgent is listed. */
export function wordLargestNewTraffic(items: readonly AnyItem[]): readonly string[] {
  const [first, second] = newTrafficOf(items)
  return first === undefined ? [] : [`${second === undefined ? 'It is' : 'The largest is'} ${first.title}.`]
}

/** Says how much an item has carried, and when. */
export function wordNewAmount({ facts: [situation], recorded }: AnyItem): string {
  if (situation.kind === 'transfer-large')
    return `${printBytes(situation.bytes)} on ${situation.day}, and at most ${printBytes(situation.earlierBytes)} a day before`
  return recorded === undefined ? '' : wordTraffic(recorded)
}

export function wordAdmittingRules({ newTraffic }: AnyItem): string {
  return wordPlaces(newTraffic?.rules ?? [])
}

const maxRows = 10

/** Lays out two lines for each item, so that several fit on the first screen. */
export function layOutNewTraffic(items: readonly AnyItem[], command: string): readonly Block[] {
  const all = newTrafficOf(items)
  if (all.length === 0) return []
  const shown = all.length > maxRows + 1 ? all.slice(0, maxRows) : all
  const rows = shown.flatMap((item) => {
    const bytes = bytesOf(item) === 0 ? '' : `, ${printBytes(bytesOf(item))}`
    return [
      { id: item.id, text: `${item.title}${bytes}, ${wordSince(item)}` },
      { id: ' '.repeat(item.id.length), text: `through ${wordAdmittingRules(item)}` },
    ]
  })
  const more = all.length - shown.length
  return [
    { kind: 'heading', text: newTrafficHeading, hint: newTrafficHint },
    {
      kind: 'rows',
      rows: more === 0 ? rows : [...rows, { text: `and ${printCount(more)} more, which -o wide lists` }],
    },
    gap,
    ...commandList(
      'Decide',
      '--allow ID keeps a connection working, and ends its entry here. To see how to block one, run:',
      [`${command} -i`],
    ),
    gap,
  ]
}

function wordSince({ facts: [situation], recorded }: AnyItem): string {
  if (situation.kind === 'transfer-large') return `on ${situation.day}`
  return `since ${recorded?.days[0] ?? 'an unknown day'}`
}
