/** Parses one JSON value, JSON Lines, or the output of `kubectl cluster-info dump`. */
import { type JsonProblem, lineAndColumn, scanJson, skipWhitespace } from './scan-json'

/** `line` is absent when the file contains only this value. */
export type JsonText = { readonly value: unknown; readonly line?: number }

/** `place` has the form `line 3, column 7`. */
export type JsonError = { readonly place: string; readonly reason: string; readonly isCut: boolean }

export function parseJson(text: string): readonly JsonText[] | JsonError {
  const whole = tryParseJson(text)
  return whole === undefined ? parseSeveral(text) : [whole]
}

/** Returns undefined unless the whole text is one JSON value. */
export function tryParseJson(text: string): { readonly value: unknown } | undefined {
  try {
    return { value: JSON.parse(text) }
  } catch {
    return undefined
  }
}

function parseSeveral(text: string): readonly JsonText[] | JsonError {
  const texts: JsonText[] = []
  let line = 1
  let counted = 0
  for (let at = skipLogs(text, 0); at < text.length;) {
    if (text.startsWith(logsStart, at)) return refuse(text, endlessLog(text))
    const scan = scanJson(text, at)
    if ('reason' in scan) return refuse(text, scan)
    const one = tryParseJson(text.slice(at, scan.end))
    if (one === undefined) return refuse(text, { at, reason: 'the value that begins here is not JSON', isCut: false })
    line += countLines(text, counted, at)
    counted = at
    texts.push({ value: one.value, line })
    at = skipLogs(text, scan.end)
  }
  return texts
}

const logsStart = '==== START logs'

/** Skips the container logs that `kubectl cluster-info dump` writes between Lists. A log without an end marker is not skipped. */
function skipLogs(text: string, start: number): number {
  let at = skipWhitespace(text, start)
  while (text.startsWith(logsStart, at)) {
    const end = text.indexOf('==== END logs', at)
    if (end < 0) return at
    const lineEnd = text.indexOf('\n', end)
    at = lineEnd < 0 ? text.length : skipWhitespace(text, lineEnd)
  }
  return at
}

function endlessLog(text: string): JsonProblem {
  return { at: text.length, reason: 'a container log has no end marker', isCut: true }
}

function refuse(text: string, problem: JsonProblem): JsonError {
  const { line, column } = lineAndColumn(text, problem.at)
  return { place: `line ${line}, column ${column}`, reason: problem.reason, isCut: problem.isCut }
}

export function countLines(text: string, from = 0, to = text.length): number {
  let count = 0
  for (let at = text.indexOf('\n', from); at >= 0 && at < to; at = text.indexOf('\n', at + 1)) count++
  return count
}
