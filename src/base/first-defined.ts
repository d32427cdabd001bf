/** Searches a list for a result. */

/** Stops at the first item for which `resultOf` returns a value. */
export function firstDefined<Item, Result>(
  items: Iterable<Item>,
  resultOf: (item: Item) => Result | undefined,
): Result | undefined {
  for (const item of items) {
    const result = resultOf(item)
    if (result !== undefined) return result
  }
  return undefined
}
