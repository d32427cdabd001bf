/** Prints a length of time for a person. */

import { pluralize } from './text'

const secondsByUnit = [
  ['day', 86_400],
  ['hour', 3600],
  ['minute', 60],
] as const

/** Rounds to the largest unit that fits twice, such as `14 minutes` or `90 seconds`. */
export function printDuration(milliseconds: number): string {
  const seconds = Math.max(1, Math.round(milliseconds / 1000))
  const [unit, size] = secondsByUnit.find(([, length]) => seconds >= 2 * length) ?? ['second', 1]
  return pluralize(Math.round(seconds / size), unit)
}
