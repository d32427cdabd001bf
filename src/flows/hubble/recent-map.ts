/** A bounded map for pure modules, which cannot use lru-cache because it reads the clock. */

export type RecentMap<Value> = {
  readonly get: (key: string) => Value | undefined
  readonly set: (key: string, value: Value) => void
}

/** Keeps at least the `size` keys that were used last, and at most twice as many. */
export function createRecentMap<Value>(size: number): RecentMap<Value> {
  let newer = new Map<string, Value>()
  let older = new Map<string, Value>()
  function set(key: string, value: Value): void {
    newer.set(key, value)
    if (newer.size < size) return
    older = newer
    newer = new Map()
  }
  return {
    set,
    get(key) {
      const recent = newer.get(key)
      if (recent !== undefined) return recent
      const earlier = older.get(key)
      if (earlier !== undefined) set(key, earlier)
      return earlier
    },
  }
}
