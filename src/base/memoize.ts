/** Memoization by object identity. */

/** Caches a function of one immutable object for as long as that object lives. */
export function memoize<Key extends object, Value>(compute: (key: Key) => Value): (key: Key) => Value {
  const cache = new WeakMap<Key, Value>()
  return (key) => {
    const known = cache.get(key)
    if (known !== undefined && known !== null) return known
    const value = compute(key)
    cache.set(key, value)
    return value
  }
}
