/** Notifies all brokers of newly stored flows. Notifications carry only keys, and each broker reads the rows itself. */

import { randomUUID } from 'node:crypto'
import { groupBy } from '#base/group-by'
import type { Engine } from './engines/engine'
import { listenerName, openListener } from './engines/postgres-engine'
import { flowsByKeys } from './reads/read-flows'
import type { StoreEvent } from './store'

/** The next event is delivered after this call resolves. */
type Listener = (event: StoreEvent) => void | Promise<void>

type Written = { readonly keys: readonly string[] }

export type LiveEvents = {
  /** Runs a write and publishes the keys that it returns. `wantsKeys` is true when any broker has a listener. */
  readonly publishing: <Result extends Written>(write: (wantsKeys: boolean) => Promise<Result>) => Promise<Result>
  /** Once this resolves, each flow that this broker writes is either readable already or will be delivered. */
  readonly listen: (onEvent: Listener) => Promise<() => Promise<void>>
  readonly close: () => Promise<void>
}

const channel = 'portolan_flows'
/** A notification holds at most 8,000 bytes, and a 16-byte key takes 22 characters in base64. */
const keysPerMessage = 300
/** Keys beyond this backlog are counted as missed. */
const maxKeys = 2000
const presenceMillis = 2000

type Message = { readonly from: string; readonly day: string; readonly keys: string; readonly missed: number }

/** `database` is the URL of a PostgreSQL server that other brokers may share. */
export function makeLiveEvents(engine: Engine, database?: string): LiveEvents {
  const self = randomUUID()
  const listeners = new Set<Listener>()
  const deliver = makeDelivery(engine, listeners)
  const presence = makePresence(engine, database)
  const subscription = createSubscription(
    database,
    (text) => {
      const message = parseMessage(text)
      if (message !== undefined && message.from !== self) deliver(unpack(message), message.missed)
    },
    () => deliver([], Number.POSITIVE_INFINITY),
  )
  const publish = (keys: readonly string[]): void => {
    if (listeners.size > 0) deliver(keys, 0)
    if (presence.isAnyone()) void notify(engine, self, keys).catch(() => undefined)
  }
  const writesWithoutKeys = new Set<Promise<Written>>()
  const publishing: LiveEvents['publishing'] = async (write) => {
    const wantsKeys = listeners.size > 0 || presence.isAnyone()
    const writing = write(wantsKeys)
    if (!wantsKeys) writesWithoutKeys.add(writing)
    const result = await writing.finally(() => writesWithoutKeys.delete(writing))
    if (result.keys.length > 0) publish(result.keys)
    return result
  }
  const listen: LiveEvents['listen'] = async (onEvent) => {
    listeners.add(onEvent)
    if (listeners.size === 1) await subscription.start()
    await Promise.allSettled(writesWithoutKeys)
    return async () => {
      if (listeners.delete(onEvent) && listeners.size === 0) await subscription.stop()
    }
  }
  return { publishing, listen, close: subscription.stop }
}

/** Runs one read at a time, queuing at most `maxKeys` keys for the next. */
function makeDelivery(
  engine: Engine,
  listeners: ReadonlySet<Listener>,
): (keys: readonly string[], missed: number) => void {
  let waiting: string[] = []
  let missedSoFar = 0
  let isReading = false
  const read = async (): Promise<void> => {
    isReading = true
    while (waiting.length > 0 || missedSoFar > 0) {
      const [keys, missed] = [waiting, missedSoFar]
      waiting = []
      missedSoFar = 0
      const flows = await flowsByKeys(engine, keys).catch(() => undefined)
      const event: StoreEvent = {
        kind: 'flows',
        flows: flows ?? [],
        missed: missed + (flows === undefined ? keys.length : 0),
      }
      for (const listener of listeners) await listener(event)
    }
    isReading = false
  }
  return (keys, missed) => {
    const room = Math.max(0, maxKeys - waiting.length)
    waiting = waiting.concat(keys.slice(0, room))
    missedSoFar += missed + Math.max(0, keys.length - room)
    if (!isReading && listeners.size > 0) void read()
  }
}

/** Polls for listening connections, so that notifications are sent only when needed. */
function makePresence(engine: Engine, database: string | undefined): { readonly isAnyone: () => boolean } {
  if (database === undefined) return { isAnyone: () => false }
  let isThere = false
  let request = 0
  const ask = async (): Promise<void> => {
    const { rows } = await engine.query({
      text: 'select from pg_stat_activity where application_name = $1 and datname = current_database() limit 1',
      values: [listenerName],
    })
    isThere = rows.length > 0
  }
  return {
    isAnyone: () => {
      const now = performance.now()
      if (request === 0 || now - request > presenceMillis) {
        request = now
        // Ingest does not wait for the listener check, so it assumes that someone is listening until the check completes.
        isThere = true
        void ask().catch(() => undefined)
      }
      return isThere
    },
  }
}

/** Manages the LISTEN connection and reconnects when it breaks. */
function createSubscription(
  database: string | undefined,
  onMessage: (text: string) => void,
  onReconnect: () => void,
): { readonly start: () => Promise<void>; readonly stop: () => Promise<void> } {
  let current: { readonly close: () => Promise<void> } | undefined
  let timer: NodeJS.Timeout | undefined
  let isWanted = false
  const open = async (): Promise<void> => {
    if (database === undefined || !isWanted) return
    current = await openListener(database, channel, { payload: onMessage, lost: again })
    if (!isWanted) await current.close()
  }
  const again = (): void => {
    current = undefined
    timer = setTimeout(() => void open().then(onReconnect, again), 1000)
    timer.unref()
  }
  return {
    start: async () => {
      isWanted = true
      await open()
    },
    stop: async () => {
      isWanted = false
      clearTimeout(timer)
      // Clear the reference before closing, so that a concurrent start opens a new connection.
      const ending = current
      current = undefined
      await ending?.close()
    },
  }
}

async function notify(engine: Engine, from: string, keys: readonly string[]): Promise<void> {
  const shown = keys.slice(0, maxKeys)
  const days = groupByDay(shown)
  const messages: Message[] = []
  for (const [day, all] of days) {
    for (let start = 0; start < all.length; start += keysPerMessage) {
      messages.push({ from, day, keys: pack(all.slice(start, start + keysPerMessage)), missed: 0 })
    }
  }
  const [first, ...others] = messages
  if (first === undefined) return
  const told = [{ ...first, missed: keys.length - shown.length }, ...others]
  for (const message of told) {
    await engine.query({ text: 'select pg_notify($1, $2)', values: [channel, JSON.stringify(message)] })
  }
}

function groupByDay(keys: readonly string[]): Map<string, string[]> {
  return groupBy(keys, (key) => key.slice(0, 10))
}

function pack(keys: readonly string[]): string {
  return Buffer.concat(keys.map((key) => Buffer.from(key.slice(11).replaceAll('-', ''), 'hex'))).toString('base64')
}

function unpack({ day, keys }: Message): readonly string[] {
  const bytes = Buffer.from(keys, 'base64').toString('hex')
  return (bytes.match(/.{32}/g) ?? []).map((key) => `${day} ${key}`)
}

function parseMessage(text: string): Message | undefined {
  try {
    const message: Partial<Message> = JSON.parse(text)
    const { from, day, keys, missed } = message
    if (typeof from !== 'string' || typeof day !== 'string' || typeof keys !== 'string') return undefined
    return /^\d{4}-\d\d-\d\d$/.test(day) ? { from, day, keys, missed: Number(missed ?? 0) } : undefined
  } catch {
    return undefined
  }
}
