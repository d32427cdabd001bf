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

/** Returns a function that computes a value on its first call, and keeps it. */
export function once<T>(make: () => T): () => T {
  let created: { readonly value: T } | undefined
  return () => {
    created ??= { value: make() }
    return created.value
  }
}
