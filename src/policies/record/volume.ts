/** The bytes of a call to a server outside the cluster, by UTC day. They count both directions. */

import { microsPerSecond, parseInstant } from '#flows/instant'
import type { ObservedFlow } from '#flows/observed-flow'

/** Days are counted from 1970. They differ if only the total of a period is known, as in a broker's long memory. */
export type Volume = { readonly firstDay: number; readonly lastDay: number; bytes: number }

const dayOf = (instant: number): number => Math.floor(instant / microsPerSecond / 86_400)

export function hasVolume({ bytes = 0, direction, peer }: ObservedFlow): boolean {
  return bytes > 0 && direction === 'EGRESS' && peer === null
}

export function addVolumes(known: Volume[], flow: ObservedFlow): void {
  for (const volume of volumesOf(flow)) {
    const same = known.findLast(({ firstDay, lastDay }) => firstDay === volume.firstDay && lastDay === volume.lastDay)
    if (same === undefined) known.push(volume)
    else same.bytes += volume.bytes
  }
}

function volumesOf({ firstSeen, lastSeen, bytes = 0, dailyBytes }: ObservedFlow): readonly Volume[] {
  if (dailyBytes === undefined) return [{ firstDay: dayOf(firstSeen), lastDay: dayOf(lastSeen), bytes }]
  return Object.entries(dailyBytes).flatMap(([date, bytesOfDay]) => {
    const start = parseInstant(`${date}T00:00:00Z`)
    return start === undefined ? [] : { firstDay: dayOf(start), lastDay: dayOf(start), bytes: bytesOfDay }
  })
}
