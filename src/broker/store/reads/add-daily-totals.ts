/** Adds up the daily totals of connections and pods in memory. */

import { getOrAdd } from '#base/get-or-add'
import type { SummedPod } from '#flows/flow-sum'
import type { Instant } from '#flows/instant'
import type { DailyTotal, TotalsSlice } from './read-daily-totals'

export type ConnectionTotal = {
  readonly hash: string
  /** Empty if all its flows are those of one pod. */
  readonly release: string
  latest: string
  firstSeen: Instant
  lastSeen: Instant
  hits: number
  packets: number | null
  bytes: number | null
  /** The UTC dates from the oldest, and the bytes of each in the same order. */
  readonly days: string[]
  readonly dailyBytes: number[]
}

type PodTimes = { -readonly [Field in keyof SummedPod]: SummedPod[Field] }

export type Totals = {
  readonly connections: Map<string, ConnectionTotal>
  readonly podsByRelease: Map<string, Map<string, PodTimes>>
}

export function createTotals(): Totals {
  return { connections: new Map(), podsByRelease: new Map() }
}

export function addDailyTotals(totals: Totals, slice: TotalsSlice): void {
  for (const daily of slice.totals) {
    const [key] = daily
    if (key.startsWith('[')) addPod(totals, daily)
    else addConnection(totals, slice.day, daily)
  }
}

function addPod({ podsByRelease }: Totals, [key, , firstSeen, lastSeen]: DailyTotal): void {
  const [release, name, uid, address] = JSON.parse(key) as readonly [string, string, string | null, string | null]
  const pods = getOrAdd(podsByRelease, release, () => new Map<string, PodTimes>())
  const pod = getOrAdd(pods, key, () => ({ name, uid, address, firstSeen, lastSeen }))
  pod.firstSeen = Math.min(pod.firstSeen, firstSeen)
  pod.lastSeen = Math.max(pod.lastSeen, lastSeen)
}

function addConnection({ connections }: Totals, day: string, daily: DailyTotal): void {
  const [key, latest, firstSeen, lastSeen, hits, packets, bytes] = daily
  const total = getOrAdd(connections, key, (): ConnectionTotal => {
    const [hash = '', release = ''] = key.split('/')
    return { hash, release, latest, firstSeen, lastSeen, hits: 0, packets: null, bytes: null, days: [], dailyBytes: [] }
  })
  if (latest > total.latest) total.latest = latest
  total.firstSeen = Math.min(total.firstSeen, firstSeen)
  total.lastSeen = Math.max(total.lastSeen, lastSeen)
  total.hits += hits
  if (packets !== null) total.packets = (total.packets ?? 0) + packets
  if (bytes !== null) total.bytes = (total.bytes ?? 0) + bytes
  if (total.days.at(-1) !== day) total.days.push(day)
  const place = total.days.length - 1
  total.dailyBytes[place] = (total.dailyBytes[place] ?? 0) + (bytes ?? 0)
}
