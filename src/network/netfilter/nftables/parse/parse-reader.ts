/** The state of the nft text parser: line tracking and error recovery. */

import { truncateLine } from '#base/text'
import type { FindingCode } from '../findings'
import { addParseFinding, createParseState, createTable, type ParseState } from './parse-draft'
import { isTableHeader, NftCursor, type SourcePosition } from './tokenize-nft'

export type ListingParser = {
  readonly cursor: NftCursor
  readonly notes: ParseState
  /** The line number of an offset. Offsets must not decrease between calls. */
  readonly lineAt: (at: number) => number
  readonly foreign: { count: number; line: number; text: string }
  /** The last line, if the text ends with unclosed braces. */
  cutLine: number | undefined
  /** The indentation of the current table. */
  column: number
}

export function createReader(text: string, file: string): ListingParser {
  return {
    cursor: new NftCursor(text, createTable('ip', '')),
    notes: createParseState(file),
    lineAt: countLines(text),
    foreign: { count: 0, line: 0, text: '' },
    cutLine: undefined,
    column: 0,
  }
}

function countLines(text: string): (at: number) => number {
  let counted = 0
  let line = 1
  return (at) => {
    if (at < counted) [counted, line] = [0, 1]
    for (let end = text.indexOf('\n', counted); end >= 0 && end < at; end = text.indexOf('\n', counted)) {
      line++
      counted = end + 1
    }
    return line
  }
}

export function isLineEnd(cursor: NftCursor): boolean {
  return cursor.is('\n') || cursor.is(';')
}

export function columnOf(text: string, at: number): number {
  return at - (text.lastIndexOf('\n', at - 1) + 1)
}

/** Counts lines that are not nft syntax, and keeps the first for the message. */
export function skipNonNftLine(reader: ListingParser, from: SourcePosition): void {
  const { cursor, foreign } = reader
  const end = cursor.endOfLine(from.at)
  if (foreign.count === 0) {
    foreign.line = reader.lineAt(from.at)
    foreign.text = cursor.text.slice(from.at, end).trim()
  }
  foreign.count++
  cursor.reset({ ...from, at: Math.max(end, from.at + 1) })
}

/** Reports the error and resumes after the statement, or after the line if its braces do not close. */
export function skipBadStatement(reader: ListingParser, from: SourcePosition, code: FindingCode): void {
  const { cursor, notes } = reader
  const why = cursor.failure?.why ?? 'it cannot be parsed'
  const end = endOfStatement(cursor.text, from.at)
  if (end < cursor.text.length || cursor.text.endsWith('\n')) {
    const what = code === 'nft.bad-rule' ? 'rule' : 'line'
    const message = `${what} skipped, because ${why}: ${truncateLine(cursor.text.slice(from.at, cursor.endOfLine(from.at)).trim())}`
    const hint = 'save the listing again; a verdict that depends on it is unknown'
    addParseFinding(notes, code, { message, line: reader.lineAt(from.at), hint })
  }
  cursor.reset({ ...from, at: end })
}

/** The next end of a line, `;` or closing brace outside of braces. */
function endOfStatement(text: string, from: number): number {
  const sign = /["{}\n;]/g
  sign.lastIndex = from
  let open = 0
  let lineEnd = -1
  for (let found = sign.exec(text); found !== null; found = sign.exec(text)) {
    const { index } = found
    if (found[0] === '"') {
      const close = text.indexOf('"', index + 1)
      const end = text.indexOf('\n', index)
      if (close >= 0 && (end < 0 || close < end)) sign.lastIndex = close + 1
    } else if (found[0] === '{') open++
    else if (found[0] === '}') {
      if (open === 0) return index
      open--
    } else if (open === 0) return index
    else if (found[0] === '\n') {
      if (lineEnd < 0) lineEnd = index
      if (!goesOn(text, index) || isTableHeader(text, index + 1)) return lineEnd
    }
  }
  return lineEnd < 0 ? text.length : lineEnd
}

/** Only scripts continue a statement on the next line, after a brace, comma or backslash. */
function goesOn(text: string, lineEnd: number): boolean {
  return /[{,\\][ \t\r]*$/.test(text.slice(Math.max(0, lineEnd - 20), lineEnd))
}

/** Parses `# handle 5` after an opening brace or a rule. */
export function ruleHandleAt(text: string, at: number): number | undefined {
  const handle = /\s*\{?[ \t]*# handle (\d+)/y
  handle.lastIndex = at
  const match = handle.exec(text)
  return match === null ? undefined : Number(match[1])
}
