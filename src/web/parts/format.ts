/** Formats numbers and times for display. Times use the browser's time zone. */
import { printDuration } from '#base/print-duration'

const compact = new Intl.NumberFormat('en-US', { notation: 'compact' })
const minutes = { month: 'short', day: 'numeric', hour: '2-digit', minute: '2-digit', hourCycle: 'h23' } as const
const toMinute = new Intl.DateTimeFormat('en-US', minutes)
const toSecond = new Intl.DateTimeFormat('en-US', { ...minutes, second: '2-digit' })

export const printCount = (count: number): string => compact.format(count)

/** `toLocaleString` creates a formatter for each call. */
const grouped = new Intl.NumberFormat('en-US')

export const plural = (count: number, noun: string): string =>
  `${grouped.format(count)} ${noun}${count === 1 ? '' : 's'}`

export { printBytes } from '#query/map/traffic-text'

export function printTime(time: string, precision: 'minute' | 'second' = 'second'): string {
  const date = new Date(time)
  return Number.isNaN(date.getTime()) ? time : (precision === 'minute' ? toMinute : toSecond).format(date)
}

export const timeZone: string =
  new Intl.DateTimeFormat('en-US', { timeZoneName: 'short' })
    .formatToParts()
    .find(({ type }) => type === 'timeZoneName')?.value ?? ''

export const printAgo = (time: string): string => `${printDuration(Date.now() - Date.parse(time))} ago`
