/** Assertions that fail only if Portolan has a bug. */

export function invariant(condition: unknown, sentence: string): asserts condition {
  if (!condition) throw new Error(`internal assertion failed: ${sentence}. Please report this with the input.`)
}
