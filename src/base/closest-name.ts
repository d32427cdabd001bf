/** Suggests the known name that a mistyped one probably means. */
import { distance } from 'fastest-levenshtein'
import { compareText } from './text'

/** Returns `; did you mean NAME?`, or undefined if no name is close. Letter case is ignored. */
export function didYouMean(typed: string, names: Iterable<string>): string | undefined {
  const closest = closestNames(typed, names)
  return closest.length === 0 ? undefined : `; did you mean ${closest.join(' or ')}?`
}

/** At most three, all equally close. */
export function closestNames(typed: string, names: Iterable<string>): readonly string[] {
  const limit = typed.slice(typed.lastIndexOf('/') + 1).length > 5 ? 2 : 1
  const close = [...names]
    .filter((name) => name !== typed && Math.abs(name.length - typed.length) <= limit)
    .map((name) => ({ name, edits: editDistance(typed.toLowerCase(), name.toLowerCase()) }))
    .filter(({ edits }) => edits <= limit)
    .sort((a, b) => a.edits - b.edits || compareText(a.name, b.name))
  const closest = new Set(close.filter(({ edits }) => edits === close[0]?.edits).map(({ name }) => name))
  return [...closest].slice(0, 3)
}

/** The number of insertions, deletions and replacements between two names. Two swapped letters at their first difference are one edit. */
export function editDistance(a: string, b: string): number {
  let at = 0
  while (at < a.length && a[at] === b[at]) at++
  const isSwap = at + 1 < a.length && a[at] === b[at + 1] && a[at + 1] === b[at]
  return isSwap ? Math.min(distance(a, b), 1 + editDistance(a.slice(at + 2), b.slice(at + 2))) : distance(a, b)
}
