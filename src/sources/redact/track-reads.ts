/** Records which parts of a JSON value some code reads, and copies only those. */

type Reads = { readonly proxy: object; readonly keys: Set<string | symbol>; isEnumerated: boolean }

export type ReadTracker = {
  /** Returns a view of the value that records every read, at any depth. */
  readonly track: <Value extends object>(value: Value) => Value
  /** Counts everything that is reachable from a result as read, because its user can still read it. */
  readonly readAll: (result: unknown) => void
  /** In a map whose keys were listed, an unread field stays with the value null. An unread list item becomes null too. */
  readonly copyRead: (value: unknown) => unknown
}

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null

export function createReadTracker(): ReadTracker {
  const known = new WeakMap<object, Reads>()
  const handler: ProxyHandler<object> = {
    get(target, key) {
      known.get(target)?.keys.add(key)
      const value: unknown = Reflect.get(target, key)
      return isObject(value) && Object.hasOwn(target, key) ? track(value) : value
    },
    has(target, key) {
      if (!Array.isArray(target)) known.get(target)?.keys.add(key)
      return Reflect.has(target, key)
    },
    ownKeys(target) {
      const reads = known.get(target)
      if (reads !== undefined) reads.isEnumerated = true
      return Reflect.ownKeys(target)
    },
  }
  function track<Value extends object>(value: Value): Value {
    const reads = known.get(value) ?? { proxy: new Proxy(value, handler), keys: new Set(), isEnumerated: false }
    known.set(value, reads)
    return reads.proxy as Value
  }
  function copyRead(value: unknown): unknown {
    if (!isObject(value)) return value
    const reads = known.get(value)
    if (Array.isArray(value)) return value.map((item, index) => (reads?.keys.has(`${index}`) ? copyRead(item) : null))
    return Object.fromEntries(
      Object.entries(value).flatMap(([key, field]) =>
        reads?.keys.has(key) ? [[key, copyRead(field)]] : reads?.isEnumerated ? [[key, null]] : [],
      ),
    )
  }
  return { track, copyRead, readAll: (result) => readAll(result, new WeakSet()) }
}

function readAll(value: unknown, seen: WeakSet<object>): void {
  if (!isObject(value) || seen.has(value)) return
  seen.add(value)
  for (const part of value instanceof Map || value instanceof Set ? value.values() : Object.values(value))
    readAll(part, seen)
}
