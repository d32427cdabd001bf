/** Fills a map on demand. */

type Entries<Key, Value> = { get(key: Key): Value | undefined; set(key: Key, value: Value): unknown }

/** `Map.prototype.getOrInsertComputed`, which Node 20 lacks. A value of `undefined` counts as absent. */
export function getOrAdd<Key, Value>(map: Entries<Key, Value>, key: NoInfer<Key>, create: () => NoInfer<Value>): Value {
  const known = map.get(key)
  if (known !== undefined) return known
  const value = create()
  map.set(key, value)
  return value
}
