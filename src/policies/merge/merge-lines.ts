/** Merges a text file as a set of lines. It starts from the file in the checkout, so an edit beside a conflict stays. */

import { rowsOf } from '#policies/store/decisions-text'
import { splitAtFields } from '#policies/store/line-fields'

/** A file that Git could not merge. A version that does not have the file is empty. */
export type UnmergedFile = {
  readonly path: string
  /** The text in the checkout, with Git's markers unless a person has deleted them. */
  readonly text: string
  readonly base: string
  readonly ours: string
  readonly theirs: string
}

type MergeSide = 'ours' | 'theirs'

/** The section of a conflict that each marker starts. */
const sections: Readonly<Record<string, MergeSide | 'base' | 'common'>> = {
  '<': 'ours',
  '|': 'base',
  '=': 'theirs',
  '>': 'common',
}

export function hasMarkers(text: string): boolean {
  return /^<{7}(?:\s|$)/m.test(text)
}

/** Returns the text without its markers, and with these sides of each conflict. */
export function keepSides(text: string, sides: readonly MergeSide[]): string {
  const kept: string[] = []
  let section: string = 'common'
  for (const row of rowsOf(text)) {
    const [, marker = ''] = /^([<|=>])\1{6}(?:\s|$)/.exec(row) ?? []
    if (marker !== '') section = sections[marker] ?? section
    else if (section === 'common' || sides.some((side) => side === section)) kept.push(row)
  }
  return kept.join('')
}

/** Returns the lines of both sides, each once, without those that a side has deleted. A line outside the set stays. */
export function mergeLines(file: UnmergedFile, isInSet = (line: string): boolean => line !== ''): string {
  const isDeleted = deletionTest(file)
  const seen = new Set<string>()
  const isKept = (row: string): boolean => {
    const line = row.trim()
    if (!isInSet(line)) return true
    const isRepeated = !line.startsWith('#') && seen.has(line)
    seen.add(line)
    return !isRepeated && !isDeleted(line)
  }
  return rowsOf(keepSides(file.text, ['ours', 'theirs']))
    .filter(isKept)
    .join('')
}

/** A line that one side has deleted stays deleted if the other has changed only its fields. */
export function deletionTest({ base, ours, theirs }: UnmergedFile): (line: string) => boolean {
  const lostOf = (keyOf: (line: string) => string): ReadonlySet<string> => {
    const sides = [ours, theirs].map((text) => new Set(linesIn(text).map(keyOf)))
    return new Set(
      linesIn(base)
        .map(keyOf)
        .filter((key) => sides.some((side) => !side.has(key))),
    )
  }
  const [lines, heads] = [lostOf((line) => line), lostOf(headOf)]
  return (line) => lines.has(line) || heads.has(headOf(line))
}

export function linesIn(text: string): readonly string[] {
  return rowsOf(text).flatMap((row) => row.trim() || [])
}

function headOf(line: string): string {
  return splitAtFields(line)[0]
}
