/** The totals of the flows of one connection, as one end recorded them. */

import { cacheRecent } from '#base/cache-recent'
import { microsPerSecond, parseInstant } from '#flows/instant'
import type { ObservedFlow } from '#flows/observed-flow'
import { addVolumes, hasVolume, type Volume } from './volume'

export const dayMicros = 86_400 * microsPerSecond

/** Returns the UTC day of an instant, counted from 1970. */
export const dayNumberOf = (time: number): number => Math.floor(time / dayMicros)

export type Traffic = {
  readonly isEgress: boolean
  isAllowed: boolean
  firstSeen: number
  lastSeen: number
  hits: number
  bytes: number
  /** When the network plugin last reported that a policy denied it, or zero. */
  lastDenied: number
  /** When a flow last had the verdict AUDIT: it got through, and enforcement would have denied it. */
  lastAudited?: number
  /** Whether a policy may have caused the failure, as opposed to a closed port or a lost reply. */
  mayBeDenied?: boolean
  /** Set if its latest flow is that of a connection which was already open when the agent started. */
  wasOpen?: boolean
  /** The request that Cilium's proxy denied. Such flows have a need of their own, which no rule allows. */
  deniedRequest?: string
  /** The UTC days with traffic, counted from 1970. */
  days: ReadonlySet<number>
  /** Set for a call to a server outside the cluster, if its flows count bytes. */
  volumes?: Volume[]
}

export function trafficOf(flow: ObservedFlow): Traffic {
  const { firstSeen, lastSeen, direction } = flow
  const [isEgress, isAllowed] = [direction === 'EGRESS', wasAllowed(flow)]
  const traffic = {
    isEgress,
    isAllowed,
    firstSeen,
    lastSeen,
    hits: 0,
    bytes: 0,
    lastDenied: 0,
    days: onlyDay(dayNumberOf(lastSeen)),
  }
  addTraffic(traffic, flow)
  return traffic
}

/** The longest memory of a broker is shorter. */
const maxDays = 1000

export function addTraffic(traffic: Traffic, flow: ObservedFlow): void {
  const { firstSeen, lastSeen, hits, bytes = 0, days, detail } = flow
  if (detail?.failure === 'denied') traffic.lastDenied = Math.max(traffic.lastDenied, lastSeen)
  if (flow.decision === 'AUDIT') traffic.lastAudited = Math.max(traffic.lastAudited ?? 0, lastSeen)
  if (lastSeen >= traffic.lastSeen && (detail?.wasOpen || traffic.wasOpen)) traffic.wasOpen = detail?.wasOpen === true
  traffic.firstSeen = Math.min(traffic.firstSeen, firstSeen)
  traffic.lastSeen = Math.max(traffic.lastSeen, lastSeen)
  traffic.hits += hits
  traffic.bytes += bytes
  if (hasVolume(flow)) {
    traffic.volumes ??= []
    addVolumes(traffic.volumes, flow)
  }
  const first = dayNumberOf(firstSeen)
  const last = dayNumberOf(lastSeen)
  addDay(traffic, last)
  if (first === last) return
  addDay(traffic, first)
  for (const day of days ?? []) addDay(traffic, Math.floor((startOfDay(day) ?? lastSeen) / dayMicros))
  // Without its days, a row covers all of them if it is one open connection, or has one for each.
  if (days === undefined && (hits === 1 || hits > last - first))
    for (let day = Math.max(first, last - maxDays); day < last; day++) addDay(traffic, day)
}

/** Returns the set that all connections of a single day share. A record can have hundreds of thousands of them. */
const onlyDay = cacheRecent(maxDays, (day: number): ReadonlySet<number> => new Set([day]))

const startOfDay = cacheRecent(maxDays, (date: string) => parseInstant(`${date}T00:00:00Z`))

function addDay(traffic: Traffic, day: number): void {
  const { days } = traffic
  if (days.has(day)) return
  const isOwnSet = days.size > 1 && days instanceof Set
  traffic.days = (isOwnSet ? days : new Set(days)).add(day)
}

/** True if the flow got through. AUDIT counts as allowed: in audit mode, Cilium forwards what a policy would deny. */
export function wasAllowed({ decision }: ObservedFlow): boolean {
  if (decision === 'ALLOW') return true
  const word = decision.toUpperCase()
  return word === 'ALLOW' || word === 'AUDIT'
}
