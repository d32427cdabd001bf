/**
 * Further variants of a behavior. The whole default suites run a sample, and every other run has all of them.
 * `scripts/long-tests.mjs` adds each test file that imports this module to the long suites.
 */

export const runsEveryVariant = process.env.PORTOLAN_SAMPLE_VARIANTS !== '1'

/** The sample is the first `count` variants. */
export function variants<Variant>(count: number, all: readonly Variant[]): readonly Variant[] {
  return runsEveryVariant ? all : all.slice(0, count)
}

/** Every pair. The sample has each member of both lists at least once. */
export function combinations<Left, Right>(left: readonly Left[], right: readonly Right[]): readonly [Left, Right][] {
  if (runsEveryVariant) return left.flatMap((first) => right.map((second): [Left, Right] => [first, second]))
  const length = Math.max(left.length, right.length)
  return Array.from({ length }, (_, at) => [left[at % left.length], right[at % right.length]])
}
