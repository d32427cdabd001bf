/** Adds and removes list items in YAML text. Every other line stays as it is. */

import {
  type Document,
  isCollection,
  isMap,
  isNode,
  isPair,
  isScalar,
  isSeq,
  LineCounter,
  type Node,
  type Pair,
  parseDocument,
  stringify,
  visit,
  type YAMLMap,
  type YAMLSeq,
} from 'yaml'
import { escapeControlCharacters } from '#base/text'
import { withMark } from '#policies/rules/policy-text'
import { printCompact } from './compact-yaml'
import { wrapComments } from './wrapped-comments'

export type YamlPath = readonly (string | number)[]
export type YamlItem = { readonly comments: readonly string[]; readonly rule: unknown; readonly mark?: string }

/** Splits a path such as `spec.ingress[0]`. */
export function parseYamlPath(path: string): YamlPath {
  return path.split(/[.[]/).map((part) => (part.endsWith(']') ? Number(part.slice(0, -1)) : part))
}

export function parseNode(text: string, lineCounter = new LineCounter()): Node | null {
  return parseDocument(text, { uniqueKeys: false, lineCounter }).contents
}

/** Returns undefined if the path is missing or passes an anchor or an alias, whose edit would change other places too. */
export function findNode(root: Node | null, path: YamlPath): Node | undefined {
  let node: unknown = root
  for (const key of path) node = isCollection(node) && !node.anchor ? node.get(key, true) : undefined
  return (isCollection(node) || isScalar(node)) && !node.anchor ? node : undefined
}

/** Appends to the list `key` of the map at `path`, and creates that list if needed. */
export function appendItems(text: string, path: YamlPath, key: string, items: readonly YamlItem[]): string | undefined {
  const map = findNode(parseNode(text), path)
  // A new key would replace the one that a merge key brings.
  if (!isMap(map) || map.items.length === 0 || map.has('<<')) return undefined
  const style = styleOf(text, map)
  const listIndent = style.indentSeq ? style.indent : 0
  const pair = pairOf(map, key)
  const list = pair?.value
  const isEmpty = !isNode(list) || (isScalar(list) && list.value === null) || (isSeq(list) && list.items.length === 0)
  if (isNode(list) && (list.anchor || (!isEmpty && !isSeq(list)))) return undefined
  const column = columnOf(text, startOf(pair?.key ?? map.items[0]))
  if (map.flow || (!isEmpty && isSeq(list) && list.flow)) {
    const values = items.map(({ rule }) => printCompact([rule], 0, style).trim().slice(1, -1)).join(', ')
    const edited =
      pair === undefined
        ? splice(text, endOf(map.items.at(-1)), `, ${key}: [${values}]`)
        : isEmpty
          ? splice(text, startOf(list), `[${values}]`, endOf(list))
          : splice(text, endOf(isSeq(list) && list.items.at(-1)), `, ${values}`)
    const line = lineStart(text, startOf(pair?.key ?? map))
    const indent = /^ */.exec(text.slice(line))?.[0].length ?? 0
    return splice(edited, line, items.flatMap(({ comments }) => printComments(comments, indent)).join(''))
  }
  if (pair === undefined)
    return insertLines(
      text,
      endOf(map.items.at(-1)),
      `${' '.repeat(column)}${key}:\n${printItems(items, column + listIndent, style)}`,
    )
  if (!isEmpty)
    return insertLines(
      text,
      endOf(isSeq(list) && list.items.at(placeOf(text, list, items))),
      printItems(items, columnOf(text, startOf(list)), style),
    )
  const afterKey = text.indexOf(':', endOf(pair.key)) + 1
  const hasValue = isNode(list) && endOf(list) > startOf(list)
  const cleared = hasValue
    ? splice(text, text.slice(0, startOf(list)).replace(/ +$/, '').length, '', endOf(list))
    : text
  return insertLines(cleared, afterKey, printItems(items, column + listIndent, style))
}

/** The item after which new ones go. Among marked rules it depends on the new one, so that two branches seldom choose the same. */
function placeOf(text: string, list: YAMLSeq, [first]: readonly YamlItem[]): number {
  const isMarked = list.items.every((item) => /^ # rule \w+/.test(text.slice(endOf(item), endOf(item) + 12)))
  return isMarked && first?.mark !== undefined ? Number.parseInt(first.mark, 16) % list.items.length : -1
}

type Style = NonNullable<Parameters<Document['toString']>[0]> & { readonly indent: number; readonly isCompact: boolean }

/** The indentation and the quotes of a text. */
function styleOf(text: string, map: YAMLMap): Style {
  const counts = new Map<unknown, number>()
  visit(map, {
    Scalar(key, { type, value }) {
      if (key !== 'key' && typeof value === 'string') counts.set(type, (counts.get(type) ?? 0) + 1)
    },
  })
  const [plain = 0, single = 0, double = 0] = ['PLAIN', 'QUOTE_SINGLE', 'QUOTE_DOUBLE'].map((one) => counts.get(one))
  const quotes = double > single ? 'QUOTE_DOUBLE' : 'QUOTE_SINGLE'
  return {
    indent: /^\w+:\r?\n( +)\w/m.exec(text)?.[1]?.length ?? 2,
    indentSeq: !/^( *)\w+:.*\r?\n(?: *#.*\r?\n)*\1- /m.test(text),
    isCompact: /: [[{][^\]}]/.test(text.replaceAll(/policyTypes: .*/g, '')),
    singleQuote: double <= single,
    defaultStringType: single + double > plain ? quotes : 'PLAIN',
    defaultKeyType: 'PLAIN',
    flowCollectionPadding: false,
    lineWidth: 0,
    // kubectl reads `on` and `no` as booleans.
    ...{ version: '1.1', aliasDuplicateObjects: false },
  }
}

/**
 * Takes the comments in the item and directly above it too. `empty` replaces a list that becomes empty. Without it, the
 * key goes too, because the API server drops an empty list, and kubectl would report a difference on every apply.
 */
export function removeItem(text: string, path: YamlPath, empty?: string): string | undefined {
  const root = parseNode(text)
  const [map, list, item] = [findNode(root, path.slice(0, -2)), findNode(root, path.slice(0, -1)), findNode(root, path)]
  if (!isMap(map) || !isSeq(list) || item === undefined) return undefined
  let hasAnchor = false
  visit(item, (_, node) => {
    hasAnchor ||= isNode(node) && node.anchor !== undefined
  })
  if (hasAnchor) return undefined
  const isLast = list.items.length === 1
  const pair = pairOf(map, String(path.at(-2)))
  const keyLine = lineStart(text, startOf(pair))
  // A merge key could bring another list in its place.
  const dropsKey = isLast && empty === undefined && map.items.length > 1 && !map.has('<<')
  if (dropsKey && map.flow && pair !== undefined) return removeFlowItem(text, map, map.items.indexOf(pair))
  if (dropsKey && /^ *$/.test(text.slice(keyLine, startOf(pair))))
    return text.slice(0, keyLine) + text.slice(lineEnd(text, endOf(list)))
  if (list.flow) {
    if (isLast) return splice(text, startOf(list), empty ?? '[]', endOf(list))
    return removeFlowItem(text, list, Number(path.at(-1)))
  }
  const dash = new RegExp(`^ {${columnOf(text, startOf(list))}}-`)
  let start = lineStart(text, startOf(item))
  while (start > 0 && !dash.test(text.slice(start, start + 200))) start = lineStart(text, start - 1)
  while (start > 0 && /^ *#/.test(text.slice(lineStart(text, start - 1), start))) start = lineStart(text, start - 1)
  const removed = text.slice(0, start) + text.slice(lineEnd(text, endOf(item)))
  return isLast ? splice(removed, removed.indexOf(':', endOf(pair?.key)) + 1, ` ${empty ?? '[]'}`) : removed
}

function removeFlowItem(text: string, { items }: YAMLSeq | YAMLMap, place: number): string {
  const [start, end] = [startOf(items[place]), endOf(items[place])]
  const comma = /^\s*,[ ]*/.exec(text.slice(end))
  if (comma !== null) return splice(text, start, '', end + comma[0].length)
  return splice(text, text.slice(0, start).replace(/,\s*$/, '').length, '', end)
}

/**
 * Sets an annotation of the object at `root`, or deletes it if `value` is undefined. It rewrites only the annotations.
 * Returns undefined if the metadata is not a plain block.
 */
export function setAnnotation(
  text: string,
  root: YamlPath,
  key: string,
  value: string | undefined,
): string | undefined {
  const metadata = findNode(parseNode(text), [...root, 'metadata'])
  if (!isMap(metadata) || metadata.flow || metadata.has('<<')) return undefined
  const pair = pairOf(metadata, 'annotations')
  const map = pair && findNode(metadata, ['annotations'])
  const indented = (lines: string, column: number): string => lines.replaceAll(/^(?=.)/gm, ' '.repeat(column))
  const entry = value === undefined ? '' : stringify({ [key]: value }, { blockQuote: 'literal', lineWidth: 0 })
  const column = columnOf(text, startOf(metadata.items[0]))
  if (pair === undefined)
    return entry === ''
      ? text
      : insertLines(text, endOf(metadata), indented(`annotations:\n${indented(entry, 2)}`, column))
  if (!isMap(map)) return undefined
  const old = pairOf(map, key)
  const replace = (node: Pair, lines: string): string =>
    splice(text, lineStart(text, startOf(node)), lines, lineEnd(text, endOf(node)))
  if (map.flow) {
    const others = map.items.flatMap((item) => (item === old ? [] : `${text.slice(startOf(item), endOf(item))}\n`))
    return replace(pair, indented(`annotations:\n${indented(others.join('') + entry, 2)}`, column))
  }
  const lines = indented(entry, columnOf(text, startOf(map.items[0])))
  if (old === undefined) return insertLines(text, endOf(map), lines)
  return replace(entry === '' && map.items.length === 1 ? pair : old, lines)
}

function pairOf({ items }: YAMLMap, key: string): Pair | undefined {
  return items.find((pair) => isScalar(pair.key) && pair.key.value === key)
}

function startOf(node: unknown): number {
  return isPair(node) ? startOf(node.key) : isNode(node) ? (node.range?.[0] ?? 0) : 0
}

/** The range of a block collection includes the comments after it, which belong to what follows. */
function endOf(node: unknown): number {
  if (isPair(node)) return Math.max(endOf(node.key), endOf(node.value))
  if (isCollection(node) && !node.flow) return endOf(node.items.at(-1))
  return isNode(node) ? (node.range?.[1] ?? 0) : 0
}

const lineStart = (text: string, offset: number): number => (offset === 0 ? 0 : text.lastIndexOf('\n', offset - 1) + 1)
const lineEnd = (text: string, offset: number): number => text.indexOf('\n', offset - 1) + 1 || text.length

function columnOf(text: string, offset: number): number {
  return text.slice(lineStart(text, offset), offset).replace('\ufeff', '').length
}

/** Gives the new text the line endings of the old. */
function splice(text: string, start: number, added: string, end = start): string {
  return text.slice(0, start) + (text.includes('\r\n') ? added.replaceAll('\n', '\r\n') : added) + text.slice(end)
}

function insertLines(text: string, offset: number, lines: string): string {
  const end = lineEnd(text, offset)
  return splice(text, end, text[end - 1] === '\n' ? lines : `\n${lines}`)
}

/** Helm runs the actions in a comment too. */
function printComments(comments: readonly string[], indent: number): readonly string[] {
  return comments.map((comment) =>
    wrapComments(`${' '.repeat(indent)}# ${escapeControlCharacters(comment).replaceAll(/\{(?=\{)/g, '{ ')}\n`),
  )
}

function printItems(items: readonly YamlItem[], indent: number, style: Style): string {
  return items
    .flatMap(({ comments, rule, mark }) => [
      ...printComments(comments, indent),
      withMark(style.isCompact ? printCompact([rule], 2, style) : stringify([rule], style), mark).replaceAll(
        /^(?=.)/gm,
        ' '.repeat(indent),
      ),
    ])
    .join('')
}
