/** Reduces pasted text or a log of any length to its distinct errors, in bounded memory. */

import { addressIn, parseConnectionError } from './connection-error'
import { isVague } from './guess-error'
import type { LogLine } from './log-line'
import { createLogReader, type PlainLineOf } from './log-reader'
import { parseFlowLine, parseSymptom, type Symptom } from './symptom'

export type SymptomCounter = {
  /** Takes the next part of the text, which can end inside a line. */
  readonly add: (text: string) => void
  /** The most frequent first. */
  readonly finish: () => readonly Symptom[]
  /** After `finish`, the number of lines that were too long to be read whole. */
  readonly cutLines: () => number
}

const maxWriters = 5000
const maxReportLines = 24
const maxKinds = 400
/** A text of this many lines can be one error, such as a browser's page or the output of `curl -v`. */
const maxPageLines = 40
/** A user who picks this few records of a log has picked them for one failure. */
const maxExcerptLines = 6
/** A program can log this many records after its last error, as it does when it exits. */
const minQuietRecords = 12

/** The lines of one writer. `end` is the number of its records. Those that arrive after newer ones are not counted. */
type Stream = { report: string[]; head: LogLine; end: number }
/** `last` and `maxGap`, after which the error has stopped, count records, because many logs have no times. */
type Kind = Symptom & { readonly places: Map<Stream, { readonly last: number; readonly maxGap: number }> }

export function symptomsIn(text: string, plainLineOf?: PlainLineOf): readonly Symptom[] {
  const counter = createSymptomCounter(plainLineOf)
  counter.add(text)
  return counter.finish()
}

export function createSymptomCounter(plainLineOf?: PlainLineOf): SymptomCounter {
  const kinds = new Map<string, Kind>()
  const streams = new Map<string, Stream>()
  const firstLines: LogLine[] = []
  let cutLines = 0
  let isPast = false
  const endReport = (stream: Stream): void => {
    if (stream.report.length > 0) countReport(kinds, stream, isPast ? undefined : ++stream.end)
    stream.report = []
  }
  const addLine = (line: LogLine): void => {
    if (stackFrame.test(line.text)) return
    if (firstLines.length <= maxPageLines) firstLines.push(line)
    const key = line.writer === undefined ? '/' : `${line.namespace}/${line.writer}`
    const stream = streams.get(key) ?? streams.get('') ?? { report: [], head: line, end: 0 }
    if (stream.head === line) streams.set(streams.size < maxWriters ? key : '', stream)
    if (!continuesReport(stream.report, line.text)) endReport(stream)
    if (stream.report.length === 0) stream.head = line
    // The innermost error is at the end.
    stream.report[Math.min(stream.report.length, maxReportLines - 1)] = line.text
  }
  const reader = createLogReader(
    (lines, isOlder) => {
      if (isOlder) streams.forEach(endReport)
      isPast = isOlder
      lines.forEach(addLine)
    },
    undefined,
    plainLineOf,
  )
  return {
    add: reader.add,
    cutLines: () => cutLines,
    finish() {
      cutLines = reader.finish()
      streams.forEach(endReport)
      const isOnePage = isPage(firstLines)
      const symptoms = mostFrequentFirst(kinds).map(([, { places, ...symptom }]) => ({
        ...symptom,
        hasStopped: !isOnePage && [...places].every(([{ end }, { last, maxGap }]) => end - last > maxGap),
      }))
      const lines = firstLines.flatMap(({ text }) => unescaped(text))
      if (symptoms.length === 0)
        return isOnePage ? symptomOfPage(lines).map((symptom) => withOrigin(symptom, firstLines[0])) : []
      if (!isOnePage && firstLines.length > maxExcerptLines) return symptoms
      return symptoms.map((symptom) =>
        symptom.isFlowEvent ? symptom : { ...symptom, surroundings: surroundingsOf(symptom, symptoms, lines) },
      )
    },
  }
}

function withOrigin(symptom: Symptom, line: LogLine | undefined): Symptom {
  const { time, hasZone, writer: name, namespace } = line ?? {}
  const isUsed = time && (hasZone || symptom.time === undefined)
  return {
    ...symptom,
    ...(isUsed && { time, lacksZone: !hasZone }),
    ...(name && !symptom.isFlowEvent && { writer: { name, namespace } }),
  }
}

/** The user says that one line is an error. Several lines without a sign of one are a healthy log. */
function symptomOfPage(all: readonly string[]): readonly Symptom[] {
  const lines = all.filter((line) => !servedRequest.test(line))
  const symptom = parseSymptom(lines)
  return lines.length === 1 || !isVague(symptom.error) || failureWords.test(symptom.text) ? [symptom] : []
}

/** An error of another kind is another event. */
function surroundingsOf({ error }: Symptom, all: readonly Symptom[], lines: readonly string[]): readonly string[] {
  const others = all.filter(
    (other) => !isVague(error) && !isVague(other.error) && other.error.problem !== error.problem,
  )
  return lines.filter((line) => !others.some((other) => other.line === line))
}

const stackFrame = /^\s+(?:at |File "|\.\.\. \d|from \S+:\d|\/\S+:\d)/
const logRecord = /^.{0,40}(?:\d\d:\d\d:\d\d|\b(?:INFO|DEBUG|level)\b)/
const exception = /^[\w.$]*(?:Error|Exception|Timeout|\.\w*error)(?::|$)/
const chainedTrace = /^(?:During handling|The above exception)/

/** The records of a log are separate events, unlike the lines of a page. */
function isPage(lines: readonly LogLine[]): boolean {
  const records = lines.filter(({ text, time }, at) => logRecord.test(text) || time !== lines[at - 1]?.time)
  return lines.length > 0 && lines.length <= maxPageLines && records.length <= 1
}

/** An exception belongs to the message above it, unless that has its own exception or names another host. */
function continuesReport(report: readonly string[], line: string): boolean {
  if (/^(?:\s|Caused by|[}\]])/.test(line)) return !logRecord.test(line)
  if (chainedTrace.test(line)) return true
  if (!exception.test(line) && !line.startsWith('Traceback')) return false
  const [head = ''] = report
  const previous = report.findLast((one) => exception.test(one) || chainedTrace.test(one))
  if (previous !== undefined) return chainedTrace.test(previous)
  const hosts = [head, line].flatMap((one) => addressIn(one).host ?? [])
  return !lowLevel.test(head) && new Set(hosts).size < 2
}

const failureWords =
  /err|fail|fatal|panic|exception|warn|cannot|can.t|could ?n|unable|refus|time.{0,2}out|deadline|denied|reset|unavail|unreach|no (?:such|route|healthy|live|\w* ?endpoints|backends)|not (?:found|known)|bad |x509|\bE(?:NOT|AI_|CONN|HOST)|^[EW]\d{4} |[\s":=>][45]\d\d(?:[\s",}]|$)|^[45]\d\d /i
const lowLevel = /^.{0,80}\b(?:INFO?|DEBUG|DBG|TRACE)\b|level"? ?[=:] ?"?(?:info|debug|trace)|^I\d{4} /
const servedRequest = /HTTP\/[\d.]+\\?" [123]\d\d\b|status(?:_?code)?"? ?[=:] ?"?[123]\d\d\b/i
const errorLevel = /error|\berr\b|fail|fatal|panic|exception|warn|cannot|could not|unable|^[EW]\d{4} /i

/** `position` is absent for a report that is older than those already counted. */
function countReport(kinds: Map<string, Kind>, stream: Stream, position: number | undefined): void {
  const { report } = stream
  const [head = ''] = report
  if (report.length === 1 && servedRequest.test(head)) return
  const isFailure =
    parseFlowLine(head)?.isDropped ?? report.some((line) => failureWords.test(line) || parseConnectionError(line))
  if (!isFailure) return
  const symptom = withOrigin(parseSymptom(report.flatMap(unescaped)), stream.head)
  if (isVague(symptom.error) && (lowLevel.test(head) || !errorLevel.test(symptom.text))) return
  const isStated = errorLevel.test(symptom.text) || /status|code|HTTP\//i.test(head)
  if (lowLevel.test(head) && !isStated && !report.some((line) => parseConnectionError(line))) return
  const kind = kindOf(symptom)
  const known = kinds.get(kind)
  const places: Kind['places'] = known?.places ?? new Map()
  const { last = position ?? 0, maxGap = minQuietRecords } = places.get(stream) ?? {}
  if (position !== undefined) places.set(stream, { last: position, maxGap: Math.max(maxGap, 2 * (position - last)) })
  const firstTime =
    known && [known.firstTime, known.time, symptom.time].filter((time) => time !== undefined).sort((a, b) => a - b)[0]
  kinds.set(kind, {
    ...(position === undefined && known ? known : symptom),
    ...(firstTime && { firstTime }),
    count: (known?.count ?? 0) + 1,
    places,
  })
  if (kinds.size > maxKinds) for (const [rare] of mostFrequentFirst(kinds).slice(maxKinds / 2)) kinds.delete(rare)
}

/** JSON and logfmt escape the quotes and the line breaks of a message. */
function unescaped(line: string): readonly string[] {
  if (!line.includes('\\')) return [line]
  return line
    .replaceAll(/\\{1,7}(["/])/g, '$1')
    .replaceAll(/\\u00([23][\da-f])/g, (_, code: string) => String.fromCharCode(Number.parseInt(code, 16)))
    .replaceAll('\\t', '\t')
    .split('\\n')
    .filter((part) => !stackFrame.test(part))
}

/** Reports are of one kind if they differ only in numbers and IDs, other than those of the destination. */
function kindOf({ error, text, writer, clientAddress = '' }: Symptom): string {
  const words =
    `${writer?.namespace ?? ''} ${writer?.name.replace(/(?:-[a-z\d]{8,10})?-[a-z\d]{5}$/, '') ?? ''} ${text}`
      .replaceAll(/\?\S*|\b(?:\d\w*|(?=[a-z]{0,30}\d)\w{6,})/gi, '')
      .replaceAll(/\W+/g, ' ')
  return `${error.text} ${error.host} ${error.port} ${clientAddress} ${words.slice(0, 600)}`
}

function mostFrequentFirst(kinds: ReadonlyMap<string, Kind>): readonly (readonly [string, Kind])[] {
  return [...kinds].sort(([, a], [, b]) => b.count - a.count)
}
