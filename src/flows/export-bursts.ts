/**
 * Tells the holes of a busy export from the silences of a quiet one. A node with events every few seconds does not fall silent
 * for minutes, unless its events were not kept.
 */
import type { Period } from './directory'
import { type Instant, microsPerSecond } from './instant'

/** For each minute of an hour, one bit for every two seconds with an event. The events of one connection set only one or two. */
export type MinuteSlots = number[]

export type BurstPattern =
  | { readonly kind: 'sample'; readonly coveredMicros: number }
  | { readonly kind: 'continuous'; readonly holes: readonly Period[] }

type Burst = { readonly firstMinute: number; lastMinute: number; slots: number }

const minuteMicros = 60 * microsPerSecond
const slotMicros = 2 * microsPerSecond
const minSilenceMinutes = 3
/** At 400 events per second, Hubble's buffer holds ten seconds. */
const minBusySlots = 5
const minSampleBursts = 3
const maxSampleShare = 0.9
/** A single silence is a hole only between this much steady traffic. */
const steadyMinutes = 15

export function markSlot(minutes: MinuteSlots, time: Instant): void {
  const minute = Math.floor(time / minuteMicros) % 60
  minutes[minute] = (minutes[minute] ?? 0) | (1 << Math.floor((time % minuteMicros) / slotMicros))
}

/** `hours` are those of one node, by their number since the epoch. */
export function burstPatternOf(hours: ReadonlyMap<number, { readonly minutes: MinuteSlots }>): BurstPattern {
  const bursts = listBursts(hours)
  const busy = bursts.filter(isBusy)
  const coveredMinutes = bursts.reduce((sum, burst) => sum + minutesOf(burst), 0)
  const spanMinutes = (bursts.at(-1)?.lastMinute ?? 0) - (bursts[0]?.firstMinute ?? 0) + 1
  const isMostlyBusy = busy.length >= Math.max(minSampleBursts, 0.75 * bursts.length)
  if (isMostlyBusy && coveredMinutes < maxSampleShare * spanMinutes)
    return { kind: 'sample', coveredMicros: coveredMinutes * minuteMicros }
  const isSteady = (burst: Burst): boolean => isBusy(burst) && minutesOf(burst) >= steadyMinutes
  const holes = bursts.flatMap((before, place) => {
    const after = bursts[place + 1]
    if (after === undefined || !isSteady(before) || !isSteady(after)) return []
    return { from: (before.lastMinute + 1) * minuteMicros, until: after.firstMinute * minuteMicros }
  })
  return { kind: 'continuous', holes }
}

function listBursts(hours: Parameters<typeof burstPatternOf>[0]): readonly Burst[] {
  const bursts: Burst[] = []
  for (const [hour, { minutes }] of [...hours].sort(([a], [b]) => a - b)) {
    for (const [place, bits] of minutes.entries()) {
      if (bits === 0) continue
      const minute = hour * 60 + place
      const slots = bits.toString(2).replaceAll('0', '').length
      const last = bursts.at(-1)
      if (last === undefined || minute - last.lastMinute > minSilenceMinutes) {
        bursts.push({ firstMinute: minute, lastMinute: minute, slots })
      } else {
        last.lastMinute = minute
        last.slots += slots
      }
    }
  }
  return bursts
}

function minutesOf({ firstMinute, lastMinute }: Burst): number {
  return lastMinute - firstMinute + 1
}

/** The first and the last minute of a burst are only partly in it. */
function isBusy(burst: Burst): boolean {
  return burst.slots >= minBusySlots * Math.max(1, minutesOf(burst) - 1)
}
