/** Turns a log in any supported form into its programs' own lines, oldest first, in bounded memory. */

import { parseJsonOrUndefined } from '#base/json'
import { pluralize } from '#base/text'
import {
  csvColumnsOf,
  type Entry,
  entriesOfJson,
  entryOfCsv,
  sharedPrefixOf,
  toolNotice,
  withoutPrefix,
} from './log-envelope'
import type { LogLine } from './log-line'
import { withoutColors } from './mask-line'

export type LogReader = {
  /** Takes the next part of the text, which can end inside a line. */
  readonly add: (text: string) => void
  /** Returns the number of lines that were cut. */
  readonly finish: () => number
}

/** With `isOlder`, the lines precede those of all earlier batches. */
type TakeBatch = (lines: readonly LogLine[], isOlder: boolean) => void

const maxLineLength = 8000
/** An export can be one JSON value. */
const maxExportLength = 32e6
const maxBatchLength = 2e6

export const describeCutLines = (count: number): string =>
  `the end of ${pluralize(count, 'line')} with more than ${maxLineLength.toLocaleString('en-US')} characters`

/** `near` gives the year of the timestamps that lack one. */
export function parseLog(text: string, near = 0): { readonly lines: readonly LogLine[]; readonly cutLines: number } {
  const batches: (readonly LogLine[])[] = []
  const reader = createLogReader((lines, isOlder) => batches[isOlder ? 'unshift' : 'push'](lines), near)
  reader.add(text)
  const cutLines = reader.finish()
  return { lines: batches.flat(), cutLines }
}

/** Returns the plain line for a record of JSON in a format that another module decodes. */
export type PlainLineOf = (json: string) => string | undefined

export function createLogReader(take: TakeBatch, near = 0, plainLineOf?: PlainLineOf): LogReader {
  const year = new Date(near).getUTCFullYear()
  const partials = new Map<string | undefined, LogLine>()
  let batch: Entry[] = []
  let [batchLength, cutLines, oldest] = [0, 0, Number.POSITIVE_INFINITY]
  let prefix: RegExp | undefined

  function linesOf(given: Entry): readonly LogLine[] {
    if (toolNotice.test(given.text)) return []
    const own = withoutPrefix(given, prefix, year)
    const { isPartial } = own
    const start = partials.get(own.writer)
    const entry = start ? { ...start, text: start.text.slice(0, maxLineLength) + own.text } : own
    if (isPartial) partials.set(own.writer, entry)
    else if (start) partials.delete(own.writer)
    return isPartial ? [] : splitEntry(entry)
  }

  function splitEntry(entry: LogLine): readonly LogLine[] {
    if (entry.text.length <= maxLineLength && !/[\r\n]|\s$|^$/.test(entry.text)) return [entry]
    return entry.text.split(/[\r\n]/).flatMap((line) => {
      const text = line.trimEnd()
      if (text.length > maxLineLength) cutLines++
      return text === '' ? [] : { ...entry, text: text.slice(0, maxLineLength) }
    })
  }

  function flush(isLast: boolean): void {
    prefix ??= sharedPrefixOf(batch.slice(0, 200).map(({ text }) => text.slice(0, 600)))
    const { lines, isReversed } = oldestFirst(batch.map(linesOf))
    const unfinished = isLast ? [...partials.values()].flatMap(splitEntry) : []
    const first = lines.find(({ time }) => time !== undefined)?.time ?? oldest
    take([...lines, ...unfinished], isReversed && first < oldest && oldest < Number.POSITIVE_INFINITY)
    oldest = Math.min(oldest, first)
    batch = []
    batchLength = 0
  }

  const splitter = createEntrySplitter((entry) => {
    batch.push(entry.text.includes('\u001b') ? { ...entry, text: withoutColors(entry.text) } : entry)
    batchLength += entry.text.length + 50
    if (batchLength > maxBatchLength) flush(false)
  }, plainLineOf)
  return {
    add: splitter.add,
    finish() {
      splitter.finish()
      flush(true)
      return cutLines
    },
  }
}

/** An entry is a line, a row of CSV, or a record of JSON. The last two can take several lines. */
function createEntrySplitter(
  take: (entry: Entry) => void,
  plainLineOf?: PlainLineOf,
): Pick<LogReader, 'add'> & { readonly finish: () => void } {
  let unfinished = ''
  let csv: { readonly header: string; readonly columns: readonly string[] } | undefined
  let isFirst = true
  let pending: string[] = []
  let [pendingLength, quotes] = [0, 0]

  function takeText(given: string): void {
    const text = (given.startsWith('{') && plainLineOf?.(given)) || given
    const entries = /^[[{]/.test(text) && mayWrap.test(text) ? entriesOfJson(parseJsonOrUndefined(text)) : []
    if (entries.length > 0) entries.forEach(take)
    else if (text.includes('\n')) text.split('\n').forEach(takeText)
    else take({ time: undefined, text })
  }

  function takePending(): void {
    const text = pending.join('\n')
    if (csv && text !== '' && quotes % 2 === 0) take(entryOfCsv(text, csv.header, csv.columns))
    else if (text !== '') takeText(text)
    pending = []
    pendingLength = 0
    quotes = 0
  }

  function addLine(line: string): void {
    if (line === '') return
    const columns = isFirst ? csvColumnsOf(line) : undefined
    isFirst = false
    if (columns !== undefined) {
      csv = { header: line, columns }
      return
    }
    pending.push(line)
    pendingLength += line.length
    if (csv) quotes += line.split('"').length - 1
    const isOpen = csv ? quotes % 2 === 1 : /^[[{]$/.test(pending[0] ?? '') && !/^[\]}]/.test(line)
    if (!isOpen || pendingLength > (csv ? maxBatchLength : maxExportLength)) takePending()
  }

  return {
    add(text) {
      const [first = '', ...lines] = text.split(/[\r\n]/)
      if (unfinished.length < maxExportLength) unfinished += first
      for (const line of lines) {
        addLine(unfinished.replace(/^\ufeff/, ''))
        unfinished = line
      }
    },
    finish() {
      addLine(unfinished.replace(/^\ufeff/, ''))
      takePending()
    },
  }
}

const mayWrap = /"(?:log|line|MESSAGE|message|values)"/

/** A line without a time, such as a stack frame, gets that of the line before it, and stays with it. */
function oldestFirst(entries: readonly (readonly LogLine[])[]): {
  readonly lines: readonly LogLine[]
  readonly isReversed: boolean
} {
  const records: LogLine[][] = []
  const latest = new Map<string | undefined, LogLine[]>()
  let direction = 0
  for (const lines of entries) {
    const line = lines[0]
    if (line === undefined) continue
    const record = latest.get(line.writer)
    const { time, hasZone } = record?.[0] ?? {}
    if (record !== undefined && line.time === undefined) {
      for (const { writer, namespace, text } of lines) record.push({ time, hasZone, writer, namespace, text })
      continue
    }
    if (time !== undefined && line.time !== undefined) direction += Math.sign(line.time - time)
    const next = [...lines]
    records.push(next)
    latest.set(line.writer, next)
  }
  if (direction < 0) records.reverse()
  // Times without a zone can come from clocks that are hours apart.
  if (records.every((lines) => lines[0]?.time === undefined || lines[0].hasZone))
    records.sort((a, b) => (a[0]?.time ?? 0) - (b[0]?.time ?? 0))
  return { lines: records.flat(), isReversed: direction < 0 }
}
