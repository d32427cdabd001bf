/** The exceptions of a guarantee. Only a decisions file can make one. */

import type { Pattern } from '#policies/patterns/pattern'
import { printPattern } from '#policies/patterns/pattern'
import type { StatedPattern } from './pattern-decisions'

export type PatternTest = (inner: Pattern, outer: Pattern) => boolean

/**
 * Returns the `except` lines of a guarantee unless they would leave nothing of it, and the narrower patterns that a decisions file allows.
 * `isWithin` says whether one pattern has every connection of another.
 */
export function exceptionsAmong(
  patterns: readonly StatedPattern[],
  guarantee: StatedPattern,
  isWithin: PatternTest,
): readonly StatedPattern[] {
  const isException = ({ verb, pattern, ...stated }: StatedPattern): boolean => {
    if (verb === 'except')
      return (
        stated.guarantee !== undefined &&
        printPattern(stated.guarantee) === guarantee.text &&
        !isWithin(guarantee.pattern, pattern)
      )
    return stated.isException === true && isWithin(pattern, guarantee.pattern) && !isWithin(guarantee.pattern, pattern)
  }
  return patterns.filter(isException)
}

/** Returns the allowed pattern for which an `except` line was written, or else that line. */
export function asAllowedPattern(
  patterns: readonly StatedPattern[],
  exception: StatedPattern,
  isWithin: PatternTest,
): StatedPattern {
  const { guarantee, text, pattern } = exception
  const isNarrower = guarantee !== undefined && isWithin(pattern, guarantee)
  return (isNarrower && patterns.find((stated) => stated.verb === 'allow' && stated.text === text)) || exception
}
