/**
 * Parses flow files in chunks: JSON lines, an array, broker API pages or Hubble output. A truncated row does not affect
 * other rows.
 */

import type { Finding, Parsed } from '#base/finding'
import { isRecord, parseJsonOrUndefined } from '#base/json'
import { isShellLine } from '#base/shell-line'
import { pluralize } from '#base/text'
import { parseLabeledLine } from '#objects/reports/labeled-line'
import { type CoverageMeter, noteTime } from '../export-coverage'
import { type FlowFindingCode, flowFinding } from '../findings'
import { decodeHubbleEntry, type HubbleEntry, isHubbleRow, withoutCluster } from '../hubble-event'
import { parseInstant } from '../instant'
import { createHubbleJoin, type HubbleEventJoiner } from '../join-hubble-events'
import type { ObservedFlow } from '../observed-flow'
import { markReplies, type RecordedFlow, recordedFlowOf } from '../recorded-flow-hubble'
import { isBrokerRow, readBrokerRow } from './broker-row'
import { wrappedHubbleRows } from './log-envelope'
import { type JsonRow, type RowReporter, skipRow } from './row'

export type RowsFileReader<T> = {
  readonly add: (chunk: string) => readonly T[]
  /** The number of characters since the last complete object. */
  readonly backlog: () => number
  /** Call after the last chunk. Returns the findings. */
  readonly end: () => readonly Finding[]
}

/** `unwanted` counts the lines that were skipped as those of other namespaces. */
export type FlowsFileReader = RowsFileReader<ObservedFlow> & { readonly unwanted: () => number }

/** With `join`, Hubble events are added to it instead of being returned, so that a connection can span several files. */
export function readFlowsFile(text: string, file = 'flows', join?: HubbleEventJoiner): Parsed<readonly ObservedFlow[]> {
  const own = createHubbleJoin()
  const { value, findings } = readWhole(flowsFileReader(file, join ?? own), text)
  return { value: [...value, ...own.take()], findings }
}

/** Reads Hubble flows as individual packets, including replies, with their observation point and drop reason. */
export function readHubbleFile(text: string, file = 'flows'): Parsed<readonly RecordedFlow[]> {
  const read: ReadRow<RecordedFlow> = (row, line, reading) => {
    const entry = readEntry(row, reading)
    return entry?.kind === 'event' ? recordedFlowOf(entry.event, line, reading) : undefined
  }
  const { value, findings } = readWhole(rowsFileReader(file, read), text)
  return { value: markReplies(value), findings }
}

function readWhole<T>(reader: RowsFileReader<T>, text: string): Parsed<readonly T[]> {
  const value = reader.add(text)
  return { value, findings: reader.end() }
}

type ReadRow<T> = (row: JsonRow, line: number, reading: RowReporter) => T | undefined

type Scan = {
  /** The text of a row that continues in the next chunk. */
  pending: string
  backlog: number
  /** The first characters of a line that is being skipped. */
  skipped: string
  depth: number
  isInText: boolean
  isEscaped: boolean
  isAtLineStart: boolean
  line: number
  /** The line on which the pending row starts. */
  startLine: number
  /** After invalid JSON, the rest of the line is skipped. */
  isSkipping: boolean
}

type Reading = {
  readonly file: string
  readonly findings: Finding[]
  readonly counts: Map<FlowFindingCode, number>
  /** The valid entries that are no flows, by kind. */
  readonly skipped: Map<string, number>
}

/**
 * Reads a file of flows. Hubble events are added to `join`, and returned when it releases them. With `namespace`, the events
 * of other namespaces count only as covered time, unless they show the address of a DNS name.
 */
export function flowsFileReader(file: string, join = createHubbleJoin(), namespace?: string): FlowsFileReader {
  const { meter } = join
  let [lost, latest, unwanted] = [0, 0, 0]
  const read: ReadRow<ObservedFlow> = (row, _, reading) => {
    if (isBrokerRow(row)) return readBrokerRow(row, reading)
    const entry = readEntry(row, reading)
    if (entry?.kind === 'event') {
      const { node, time } = entry.event
      if (time !== undefined) noteTime(meter.events, node ?? '', time)
      latest = time ?? latest
      join.add(entry.event, reading)
    } else if (entry?.kind === 'lost') {
      lost += entry.count
      meter.lostEvents += entry.count
      noteTime(meter.lost, entry.node ?? '', entry.time ?? latest)
    } else if (entry !== undefined && entry.kind !== 'other')
      for (const node of entry.nodes) noteTime(meter[entry.kind], node, entry.time ?? latest)
    return undefined
  }
  const isOther = namespace === undefined ? undefined : otherNamespaces(namespace, meter)
  const reader = rowsFileReader(file, read, isOther && ((line) => isOther(line) && ++unwanted > 0))
  const lostFinding = (): Finding =>
    flowFinding('flows.partly-captured', {
      message: `Hubble lost ${pluralize(lost, 'event')}, so connections may be missing`,
      hint: 'raise hubble-event-queue-size, and record again',
      origin: { file },
    })
  return {
    ...reader,
    unwanted: () => unwanted,
    add: (chunk) => reader.add(chunk).concat(join.takeOldest()),
    end: () => [...reader.end(), ...(lost > 0 ? [lostFinding()] : [])],
  }
}

/** Hubble writes the node and the time again at the end of a line, so a match also shows that the line is whole. */
const lineEnd = /^\},"node_name":"([^"\\]*)","time":"([^"\\]*)"\}\r?$/

const dnsNamesField = /_names": ?\["/

/** Recognizes the lines of Hubble that name only other namespaces, without parsing them. */
function otherNamespaces(namespace: string, meter: CoverageMeter): (line: string) => boolean {
  const own = new RegExp(`namespace(?:": ?"|=)${namespace.replaceAll(/\W/g, '.')}"`)
  return (line) => {
    if (!line.startsWith('{"flow":{') || own.test(line) || !line.includes('"pod_name":')) return false
    if (dnsNamesField.test(line)) return false
    const [, node = '', text = ''] = lineEnd.exec(line.slice(line.lastIndexOf('},"node_name":'))) ?? []
    const time = parseInstant(text)
    if (time !== undefined) noteTime(meter.events, withoutCluster(node), time)
    return time !== undefined
  }
}

function readEntry(row: JsonRow, reading: RowReporter): HubbleEntry | undefined {
  const entry = isHubbleRow(row) ? decodeHubbleEntry(row, reading) : unknown(row, reading)
  if (entry !== undefined && entry.kind !== 'event') skipRow(reading, 'status messages')
  return entry
}

function rowsFileReader<T>(file: string, read: ReadRow<T>, isUnwanted?: Sink<T>['isUnwanted']): RowsFileReader<T> {
  const scan: Scan = {
    pending: '',
    backlog: 0,
    skipped: '',
    depth: 0,
    isInText: false,
    isEscaped: false,
    isAtLineStart: true,
    line: 1,
    startLine: 1,
    isSkipping: false,
  }
  const reading: Reading = { file, findings: [], counts: new Map(), skipped: new Map() }
  return {
    add: (chunk) => {
      const flows: T[] = []
      scanChunk(scan, chunk, { flows, reading, read, isUnwanted })
      return flows
    },
    backlog: () => scan.backlog,
    end: () => {
      endSkippedLine(scan, reading)
      if (scan.depth > 0) reportCut(reading, scan.startLine)
      return [...reading.findings, ...countMore(reading)]
    },
  }
}

type Sink<T> = {
  readonly flows: T[]
  readonly reading: Reading
  readonly read: ReadRow<T>
  readonly isUnwanted: ((line: string) => boolean) | undefined
}

const [newline, quote, backslash, open, close] = [10, 34, 92, 123, 125]

/** Counts only braces, because top-level objects are separated by nothing but brackets, commas and whitespace. */
function scanChunk<T>(scan: Scan, chunk: string, sink: Sink<T>): void {
  let start = 0
  scan.backlog += chunk.length
  for (let at = 0; at < chunk.length; at++) {
    const code = chunk.charCodeAt(at)
    if (scan.isInText && code !== newline) {
      scanText(scan, code)
      continue
    }
    const isAtLineStart = scan.isAtLineStart
    scan.isAtLineStart = code === newline
    if (code === newline) {
      endSkippedLine(scan, sink.reading)
      scan.line++
      // A JSON string cannot contain a raw newline, so the row was truncated.
      if (scan.isInText) abandon(scan, sink.reading)
    } else if (scan.isSkipping) skip(scan, code)
    else if (code === open) {
      // A brace at the start of a line begins a new row, so the previous one was truncated.
      if (scan.depth > 0 && isAtLineStart) abandon(scan, sink.reading)
      const end = scan.depth === 0 && isAtLineStart ? takeLine(chunk, at, scan.line, sink) : undefined
      if (end !== undefined) {
        at = end - 1
        scan.backlog = chunk.length - at
        continue
      }
      if (scan.depth === 0) {
        scan.startLine = scan.line
        start = at
      }
      scan.depth++
    } else if (scan.depth === 0) {
      if (!isBetween(code)) skip(scan, code)
    } else if (code === quote) scan.isInText = true
    else if (code === close && --scan.depth === 0) {
      takeObject(scan.pending + chunk.slice(start, at + 1), scan.startLine, sink)
      scan.pending = ''
      scan.backlog = chunk.length - at
    }
  }
  if (scan.depth > 0) scan.pending += chunk.slice(start)
}

/** The fast path for a line that is one whole object. Returns the place of its end. */
function takeLine<T>(chunk: string, start: number, line: number, sink: Sink<T>): number | undefined {
  const end = chunk.indexOf('\n', start)
  if (end - start < 3) return undefined
  const text = chunk.slice(start, end)
  if (sink.isUnwanted?.(text)) return end
  const row = parseObject(text)
  if (row === undefined) return undefined
  takeRow(row, line, sink)
  return end
}

function scanText(scan: Scan, code: number): void {
  if (scan.isEscaped) scan.isEscaped = false
  else if (code === backslash) scan.isEscaped = true
  else if (code === quote) scan.isInText = false
}

/** True for whitespace, a byte order mark, brackets and commas. */
function isBetween(code: number): boolean {
  return code <= 32 || code === 44 || code === 91 || code === 93 || code === 0xfeff
}

function abandon(scan: Scan, reading: Reading): void {
  reportCut(reading, scan.startLine)
  scan.depth = 0
  scan.isInText = false
  scan.isEscaped = false
  scan.pending = ''
}

function skip(scan: Scan, code: number): void {
  scan.isSkipping = true
  if (scan.skipped.length < 1000) scan.skipped += String.fromCharCode(code)
}

function endSkippedLine(scan: Scan, reading: Reading): void {
  const isHarmless = !scan.isSkipping || isShellLine(scan.skipped.trimEnd())
  const { skipped } = scan
  scan.isSkipping = false
  scan.skipped = ''
  if (isHarmless) return
  if (parseLabeledLine(skipped) !== undefined) {
    report(reading, 'flows.not-a-flow', { line: scan.line, message: ofPlugin })
    return
  }
  report(reading, 'flows.not-json', {
    line: scan.line,
    message: 'expected a JSON object; skipped the rest of the line',
  })
}

function reportCut(reading: Reading, line: number): void {
  report(reading, 'flows.cut-short', { line, message: 'this record is truncated and is skipped' })
}

function takeObject<T>(text: string, line: number, sink: Sink<T>): void {
  const value = parseObject(text)
  if (value === undefined) {
    report(sink.reading, 'flows.not-json', { line, message: 'this record is not valid JSON and is skipped' })
    return
  }
  takeRow(value, line, sink)
}

function parseObject(text: string): JsonRow | undefined {
  const value = parseJsonOrUndefined(text)
  return isRecord(value) ? value : undefined
}

function takeRow<T>(row: JsonRow, line: number, sink: Sink<T>): void {
  // The object is a page from the broker's API, with the flows in `items`.
  if (Array.isArray(row.items)) {
    for (const item of row.items) takeRow(isRecord(item) ? item : {}, line, sink)
    if (typeof row.next === 'string') report(sink.reading, 'flows.more-pages', { line, message: morePages })
    return
  }
  const wrapped = isBrokerRow(row) || isHubbleRow(row) ? [] : wrappedHubbleRows(row)
  for (const inner of wrapped)
    if (inner === 'cut') reportCut(sink.reading, line)
    else takeRow(inner, line, sink)
  if (wrapped.length > 0) return
  const reported: FlowFindingCode[] = []
  const reading: RowReporter = {
    report: (code, message) => {
      // Report each code once per row, because repeats follow from the first problem.
      if (!reported.includes(code)) report(sink.reading, code, { line, message })
      reported.push(code)
    },
  }
  const flow = sink.read(row, line, reading)
  if (flow !== undefined) sink.flows.push(flow)
}

const morePages = 'this is only one page of a broker response; request all flows with Accept: application/x-ndjson'

const ofPlugin =
  "this record is from a network plugin's own log, which has no labels of pods, and is skipped; portolan record captures flows under any plugin, and portolan explain - reads one denial of such a log"

function unknown(row: JsonRow, reading: RowReporter): undefined {
  const isOfPlugin = parseLabeledLine(JSON.stringify(row)) !== undefined
  reading.report(
    'flows.not-a-flow',
    isOfPlugin ? ofPlugin : 'this record is not a broker or Hubble flow and is skipped',
  )
  return undefined
}

/** The most findings reported per code. */
const maxOfOneCode = 20

function report(
  reading: Reading,
  code: FlowFindingCode,
  note: { readonly line: number; readonly message: string },
): void {
  const count = (reading.counts.get(code) ?? 0) + 1
  reading.counts.set(code, count)
  if (code === 'flows.passed-over') reading.skipped.set(note.message, (reading.skipped.get(note.message) ?? 0) + 1)
  if (count > maxOfOneCode || code === 'flows.passed-over') return
  reading.findings.push(flowFinding(code, { message: note.message, origin: { file: reading.file, line: note.line } }))
}

function countMore({ file, counts, skipped }: Reading): readonly Finding[] {
  return [...counts].flatMap(([code, count]): readonly Finding[] => {
    if (code === 'flows.passed-over') {
      const kinds = [...skipped].map(([kind, number]) => `${kind} (${number})`).join(', ')
      const message = `${count} entries are not pod connections and are skipped: ${kinds}`
      return [flowFinding(code, { message, origin: { file } })]
    }
    const more = count - maxOfOneCode
    if (more <= 0) return []
    return [flowFinding('flows.more', { message: `${more} more records have the problem ${code}`, origin: { file } })]
  })
}
