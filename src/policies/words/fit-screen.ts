/** Shortens a layout until it fits on one screen. `-o wide`, Markdown and JSON have what is left out. */

import type { Block, ItemBlock } from './layout'
import { counted, firstLines, printCount } from './phrases'

export const screenLines = 40

/** `items` are shown in full, and the next ones by their titles. `entries` are the lines of each list. */
type Limits = { readonly items: number; readonly entries: number }

/** From the least to the most that is left out. */
const steps: readonly Limits[] = [
  { items: 6, entries: 20 },
  { items: 4, entries: 10 },
  { items: 3, entries: 6 },
  { items: 2, entries: 6 },
  { items: 2, entries: 4 },
  { items: 1, entries: 4 },
  { items: 1, entries: 2 },
  { items: 1, entries: 1 },
  { items: 0, entries: 1 },
]

/** `measure` counts the lines that some blocks take, after wrapping. The verdicts and the commands always stay. */
export function fitScreen(blocks: readonly Block[], measure: (blocks: readonly Block[]) => number): readonly Block[] {
  const fits = (some: readonly Block[]): boolean => measure(some) <= screenLines
  if (fits(blocks)) return blocks
  let shortened = blocks
  for (const limits of steps) {
    shortened = shorten(blocks, limits)
    if (fits([...shortened, footer([])])) return [...shortened, footer([])]
  }
  // The layout has the most urgent part first.
  let kept = shortened.length
  const withoutEnd = (): readonly Block[] => {
    const end = shortened.slice(kept)
    const staying = end.filter(({ kind }) => kind === 'verdict' || kind === 'commands')
    return [...shortened.slice(0, kept), ...staying, footer(end.flatMap(nameOf))]
  }
  while (kept > 1 && (!fits(withoutEnd()) || shortened[kept - 1]?.kind === 'heading')) kept--
  return withoutEnd()
}

function nameOf(block: Block): readonly string[] {
  if (block.kind === 'heading') return [block.text]
  return block.kind === 'field' && block.label !== '' ? [block.label] : []
}

function footer(omitted: readonly string[]): Block {
  const names = omitted.length === 0 ? '' : `, which includes ${[...new Set(omitted)].join(', ')}`
  return { kind: 'field', label: 'More', lines: [`Add -o wide for the whole review${names}.`] }
}

function shorten(blocks: readonly Block[], { items, entries }: Limits): readonly Block[] {
  const full = new Set<Block>(blocks.filter(({ kind }) => kind === 'item').slice(0, items))
  const listed = blocks.map((block) => (block.kind === 'item' && !full.has(block) ? rowOfItem(block) : block))
  return joinLists(listed).flatMap((block): readonly Block[] => {
    switch (block.kind) {
      case 'field':
        return [{ ...block, lines: firstLines(block.lines, entries).map(clip) }]
      case 'rows':
        return [{ ...block, rows: [...block.rows.slice(0, entries), ...rowOfRest(block.rows.length - entries)] }]
      case 'table':
        return block.rows.length <= Math.max(entries, minTableRows)
          ? [block]
          : [
              { ...block, rows: block.rows.slice(0, entries) },
              { kind: 'rows', rows: [{ text: `and ${counted(block.rows.length - entries, 'more row')}` }] },
            ]
      default:
        return [block]
    }
  })
}

const minTableRows = 3

function rowOfItem({ title }: ItemBlock): Block {
  return { kind: 'rows', rows: [{ text: title }] }
}

function rowOfRest(count: number): readonly { readonly text: string }[] {
  return count > 0 ? [{ text: `and ${printCount(count)} more` }] : []
}

/** Joins neighboring rows, and neighboring fields with one label, so that they share a limit. */
function joinLists(blocks: readonly Block[]): readonly Block[] {
  const joined: Block[] = []
  for (const block of blocks) {
    const last = joined.at(-1)
    if (last?.kind === 'rows' && block.kind === 'rows')
      joined[joined.length - 1] = { ...last, rows: [...last.rows, ...block.rows] }
    else if (
      last?.kind === 'field' &&
      block.kind === 'field' &&
      last.label === block.label &&
      !last.code &&
      !block.code
    )
      joined[joined.length - 1] = { ...last, lines: [...last.lines, ...block.lines] }
    else joined.push(block)
  }
  return joined
}

const maxLineLength = 300

/** Cuts a line that would wrap many times, between two words. */
function clip(line: string): string {
  if (line.length <= maxLineLength) return line
  const space = line.lastIndexOf(' ', maxLineLength)
  return space < 0 ? line : `${line.slice(0, space)} ...`
}
