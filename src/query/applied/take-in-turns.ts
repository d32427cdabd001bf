/** Shares a limit among lists: each gives its first item before any gives its second. */

export function takeInTurns<Item>(lists: readonly (readonly Item[])[], limit: number): Item[] {
  return lists
    .flatMap((items) => items.map((item, turn) => ({ item, turn })))
    .sort((a, b) => a.turn - b.turn)
    .slice(0, limit)
    .map(({ item }) => item)
}
