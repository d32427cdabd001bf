/** The difference of two lists of plain data. */

/** Returns the values whose JSON is not that of one of the others. */
export function withoutEqual<Value>(values: readonly Value[], others: readonly Value[]): readonly Value[] {
  const texts = new Set(others.map((one) => JSON.stringify(one)))
  return values.filter((one) => !texts.has(JSON.stringify(one)))
}
