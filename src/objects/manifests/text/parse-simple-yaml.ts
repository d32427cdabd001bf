/**
 * Parses the subset of YAML that most manifests use, several times as fast as js-yaml: maps and lists whose scalars have
 * one line and no escape. It returns undefined for any other text, so js-yaml reads the rest and reports every error.
 */

/** Returns the value of an unquoted scalar that may be a number, a boolean or null. */
export type ResolveScalar = (text: string) => unknown

/** `column` is where the next node of the current line starts, and `end` is where that line ends. */
type Reader = { readonly text: string; readonly resolve: ResolveScalar; start: number; column: number; end: number }

/** Tabs, carriage returns and the characters that YAML forbids or treats specially. */
const unusualCharacter = /[^\n\x20-\x7e\xa1-\u2027\u202a-\ud7ff]/
const documentStart = /^--- *\n/
const key = /[A-Za-z][\w./-]{0,200}:(?= |\n|$)/y
const plainScalar = /(?:[\w./]|--?\w)(?:[\w./@=+-]|:(?=[\w/]))*/y
const quotedScalar = /'[^'\n]*'|"[^"\\\n]*"/y
const mayBeOtherType = /^(?:[^A-Za-z]|(?:true|false|null|yes|no|on|off)$)/i
const maxDepth = 30
const endOfText = -1

export function parseSimpleYaml(text: string, resolve: ResolveScalar): unknown {
  if (unusualCharacter.test(text)) return undefined
  const reader: Reader = { text, resolve, start: 0, column: 0, end: (documentStart.exec(text)?.[0].length ?? 0) - 1 }
  nextLine(reader)
  const value = isAtItem(reader) ? readList(reader, 0) : readMap(reader, 0)
  return reader.column === endOfText ? value : undefined
}

/** Moves to the next line that is neither blank nor a comment. */
function nextLine(reader: Reader): void {
  const { text } = reader
  while (reader.end + 1 < text.length) {
    reader.start = reader.end + 1
    const newline = text.indexOf('\n', reader.start)
    reader.end = newline < 0 ? text.length : newline
    reader.column = 0
    if (!isAtLineEnd(reader)) return
  }
  reader.column = endOfText
}

/** Skips spaces, and returns the character after them. */
function peek(reader: Reader): string | undefined {
  while (reader.text[reader.start + reader.column] === ' ') reader.column++
  return reader.text[reader.start + reader.column]
}

function isAtLineEnd(reader: Reader): boolean {
  const next = peek(reader)
  const { text, start, column, end } = reader
  return start + column === end || (next === '#' && (column === 0 || text[start + column - 1] === ' '))
}

function isAtItem({ text, start, column }: Reader): boolean {
  return column !== endOfText && text.startsWith('- ', start + column)
}

function take(reader: Reader, pattern: RegExp): string | undefined {
  const position = reader.start + reader.column
  pattern.lastIndex = position
  if (!pattern.test(reader.text)) return undefined
  reader.column += pattern.lastIndex - position
  return reader.text.slice(position, pattern.lastIndex)
}

/** A duplicate key has a finding, which only the full parser makes. */
function readKey(reader: Reader, map: object): string | undefined {
  const name = take(reader, key)?.slice(0, -1)
  return name === undefined || mayBeOtherType.test(name) || Object.hasOwn(map, name) ? undefined : name
}

function isAtKey({ text, start, column }: Reader): boolean {
  key.lastIndex = start + column
  return key.test(text)
}

function readMap(reader: Reader, depth: number): unknown {
  const indent = reader.column
  if (indent === endOfText || depth > maxDepth) return undefined
  const map: Record<string, unknown> = {}
  while (reader.column === indent) {
    const name = readKey(reader, map)
    if (name === undefined) return undefined
    const value = isAtLineEnd(reader) ? readNested(reader, indent, depth + 1) : readRestOfLine(reader, depth + 1)
    if (value === undefined) return undefined
    map[name] = value
  }
  return reader.column > indent ? undefined : map
}

/** Reads the value below a key. A list may have the indentation of its key. */
function readNested(reader: Reader, indent: number, depth: number): unknown {
  nextLine(reader)
  if (reader.column >= indent && isAtItem(reader)) return readList(reader, depth)
  return reader.column > indent ? readMap(reader, depth) : null
}

function readList(reader: Reader, depth: number): unknown {
  const indent = reader.column
  const list: unknown[] = []
  while (reader.column === indent && isAtItem(reader)) {
    reader.column++
    peek(reader)
    const value = isAtKey(reader) ? readMap(reader, depth + 1) : readRestOfLine(reader, depth + 1)
    if (value === undefined) return undefined
    list.push(value)
  }
  return reader.column > indent ? undefined : list
}

function readRestOfLine(reader: Reader, depth: number): unknown {
  const value = readInline(reader, depth)
  if (!isAtLineEnd(reader)) return undefined
  nextLine(reader)
  return value
}

function readInline(reader: Reader, depth: number): unknown {
  if (depth > maxDepth) return undefined
  const first = peek(reader)
  if (first === '{') return readInlineMap(reader, depth)
  if (first === '[') return readInlineList(reader, depth)
  if (first === '"' || first === "'") return take(reader, quotedScalar)?.slice(1, -1)
  const scalar = take(reader, plainScalar)
  return scalar !== undefined && mayBeOtherType.test(scalar) ? reader.resolve(scalar) : scalar
}

function readInlineMap(reader: Reader, depth: number): unknown {
  const map: Record<string, unknown> = {}
  const isRead = readEntries(reader, '}', () => {
    const name = readKey(reader, map)
    if (name === undefined) return undefined
    map[name] = readInline(reader, depth + 1)
    return map[name]
  })
  return isRead ? map : undefined
}

function readInlineList(reader: Reader, depth: number): unknown {
  const list: unknown[] = []
  const isRead = readEntries(reader, ']', () => {
    list.push(readInline(reader, depth + 1))
    return list.at(-1)
  })
  return isRead ? list : undefined
}

/** Reads from an opening bracket to its closing one. `readEntry` returns the value of an entry. */
function readEntries(reader: Reader, closing: string, readEntry: () => unknown): boolean {
  reader.column++
  if (peek(reader) !== closing)
    while (true) {
      if (readEntry() === undefined) return false
      if (peek(reader) !== ',') break
      reader.column++
      peek(reader)
    }
  if (peek(reader) !== closing) return false
  reader.column++
  return true
}
