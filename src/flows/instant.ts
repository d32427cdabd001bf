/** Parses and prints times as integer microseconds since the epoch. */
import { cacheRecent } from '#base/cache-recent'

/** Microseconds since 1970-01-01T00:00:00Z; a safe integer until the year 2255. */
export type Instant = number

export const microsPerSecond = 1_000_000

/** The years 1 to 9999, which both RFC 3339 and PostgreSQL can represent. */
const earliest = Date.parse('0001-01-01T00:00:00Z') * 1000
const latest = Date.parse('9999-12-31T23:59:59Z') * 1000

/** True when the value is in the printable range. Adding a duration to a time can leave that range. */
export function isInstant(micros: number): boolean {
  return micros >= earliest && micros <= latest
}

const pattern =
  /^(\d{4})-(\d\d)-(\d\d)[Tt ](\d\d):(\d\d):(\d\d)(?:[.,](\d{1,9}))?(?:([Zz])|([+\- ])(\d\d)(?::?(\d\d))?)?$/

/**
 * Parses RFC 3339, assuming UTC when there is no offset, and returns undefined for invalid input. Fractions are truncated
 * to microseconds. A space before the offset is read as `+`, which is how a query string decodes an unescaped plus sign.
 */
export function parseInstant(text: string): Instant | undefined {
  return parseUsual(text) ?? parseAny(text)
}

function parseAny(text: string): Instant | undefined {
  const match = pattern.exec(text)
  if (match === null) return undefined
  const [year, month, day, hour, minute, second] = match.slice(1, 7).map(Number) as [
    number,
    number,
    number,
    number,
    number,
    number,
  ]
  if (month < 1 || month > 12 || day < 1 || day > daysIn(year, month)) return undefined
  if (hour > 23 || minute > 59 || second > 60) return undefined
  const offset = offsetMinutes(match)
  if (offset === undefined) return undefined
  const seconds = dayNumber(year, month, day) * 86_400 + hour * 3600 + (minute - offset) * 60 + second
  const micros = seconds * microsPerSecond + Number((match[7] ?? '').slice(0, 6).padEnd(6, '0'))
  return isInstant(micros) ? micros : undefined
}

/**
 * A fast path, five times faster than the regular expression, for the usual flow timestamp: UTC with an optional `Z` and
 * 0, 3, 6 or 9 fraction digits. Returns undefined for other forms.
 */
function parseUsual(text: string): Instant | undefined {
  const end = text.charCodeAt(text.length - 1) === zulu ? text.length - 1 : text.length
  const isUsual =
    (end === 19 || ((end === 23 || end === 26 || end === 29) && text.charCodeAt(19) === point)) &&
    text.charCodeAt(4) === dash &&
    text.charCodeAt(7) === dash &&
    text.charCodeAt(10) === midst &&
    text.charCodeAt(13) === colon &&
    text.charCodeAt(16) === colon
  if (!isUsual) return undefined
  const hour = numberAt(text, 11, 13)
  const minute = numberAt(text, 14, 16)
  const second = numberAt(text, 17, 19)
  if (!(hour <= 23 && minute <= 59 && second <= 59)) return undefined
  const year = numberAt(text, 0, 4)
  const month = numberAt(text, 5, 7)
  const day = numberAt(text, 8, 10)
  if (!(year >= 1 && month >= 1 && month <= 12 && day >= 1 && day <= daysIn(year, month))) return undefined
  const fraction = end === 19 ? 0 : end === 23 ? numberAt(text, 20, 23) * 1000 : numberAt(text, 20, 26)
  if (Number.isNaN(fraction) || (end === 29 && Number.isNaN(numberAt(text, 26, 29)))) return undefined
  return (dayNumber(year, month, day) * 86_400 + hour * 3600 + minute * 60 + second) * microsPerSecond + fraction
}

const [dash, colon, point, midst, zulu] = [0x2d, 0x3a, 0x2e, 0x54, 0x5a]

/** Returns NaN if any character is not a digit. */
function numberAt(text: string, start: number, end: number): number {
  let value = 0
  for (let index = start; index < end; index++) {
    const digit = text.charCodeAt(index) - 0x30
    if (!(digit >= 0 && digit <= 9)) return Number.NaN
    value = value * 10 + digit
  }
  return value
}

/** Prints the date of a day since 1970. `toISOString` is slow, and thousands of times have few dates. */
const printDate = cacheRecent(4096, (day: number) => new Date(day * 86_400_000).toISOString().slice(0, -14))

/** Prints UTC without a zone, such as `2026-07-23T09:14:02.118377`. A zero fraction is omitted. */
export function printWithoutZone(instant: Instant): string {
  const seconds = Math.floor(instant / microsPerSecond)
  const micros = instant - seconds * microsPerSecond
  const day = Math.floor(seconds / 86_400)
  const time = seconds - day * 86_400
  const text = `${printDate(day)}T${digits(Math.floor(time / 3600), 2)}:${digits(Math.floor(time / 60) % 60, 2)}:${digits(time % 60, 2)}`
  if (micros === 0) return text
  return `${text}.${micros % 1000 === 0 ? digits(micros / 1000, 3) : digits(micros, 6)}`
}

/** Prints RFC 3339, such as `2026-07-23T09:14:02.118377Z`. */
export function printInstant(instant: Instant): string {
  return `${printWithoutZone(instant)}Z`
}

/** Prints the UTC date, such as `2026-07-23`. */
export function printDay(instant: Instant): string {
  return printDate(Math.floor(Math.floor(instant / microsPerSecond) / 86_400))
}

function offsetMinutes(match: RegExpExecArray): number | undefined {
  if (match[9] === undefined) return 0
  const [hours, minutes] = [Number(match[10]), Number(match[11] ?? 0)]
  if (hours > 23 || minutes > 59) return undefined
  return (match[9] === '-' ? -1 : 1) * (hours * 60 + minutes)
}

/** Days since 1970-01-01 in the proleptic Gregorian calendar. Years are counted from March, which puts the leap day last. */
function dayNumber(year: number, month: number, day: number): number {
  const marchYear = month > 2 ? year : year - 1
  const marchMonth = (month + 9) % 12
  const leapDays = Math.floor(marchYear / 4) - Math.floor(marchYear / 100) + Math.floor(marchYear / 400)
  return marchYear * 365 + leapDays + Math.floor((153 * marchMonth + 2) / 5) + day - 719_469
}

function daysIn(year: number, month: number): number {
  if (month === 2) return (year % 4 === 0 && year % 100 !== 0) || year % 400 === 0 ? 29 : 28
  return [4, 6, 9, 11].includes(month) ? 30 : 31
}

function digits(value: number, count: number): string {
  return String(value).padStart(count, '0')
}

export function printMinute(time: Instant): string {
  return `${printWithoutZone(time).slice(0, 16).replace('T', ' ')} UTC`
}
