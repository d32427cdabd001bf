/** Text layout for a terminal: wrapping, labeled fields, tables and color. Input text never reaches the terminal as control codes. */
import { escapeControlCharacters } from './text'

export type TerminalStyle = {
  readonly hasColor: boolean
  /** The width for prose, by default 100 columns. Only table rows can be wider. */
  readonly width?: number | undefined
  /** False in a pipe, where a table row or a finding stays on one line for grep and awk. */
  readonly isTerminal?: boolean
}

const maxWidth = 100
const minTextWidth = 30
const colorCodes = { good: 32, bad: 31, unsure: 33, head: 1, faint: 90 } as const

export type TextColor = keyof typeof colorCodes

export function colorize({ hasColor }: TerminalStyle, tone: TextColor, text: string): string {
  return hasColor ? `\u001b[${colorCodes[tone]}m${text}\u001b[0m` : text
}

const commandStart =
  '(?<![Nn]amespace )(?:portolan|helm|cilium-dbg|mkdir) |conntrack -|kubectl (?:-n|get|describe|label|apply|config) '
const commandLine = new RegExp(`^ *(?:${commandStart})`)
/** Matches text that must stay on one line: a command, a part of `A => B : TCP 80`, a percentage or a word. */
const unbreakable = new RegExp(
  `(?<=^| )(?:\\(?(?:${commandStart}).*?(?:[,;:.)](?= )|(?= \\[)|$)|(?:=>|: [^ ]+|-> (?:TCP|UDP|SCTP|All)) [^ ]+|[^ ]+ %[^ ]*|[^ ]*)`,
  'gs',
)

/** Breaks at spaces only, so an address or a name is never split. `indent` is the width already used on each line. */
export function wrapText(style: TerminalStyle, text: string, indent = 0): readonly string[] {
  const width = Math.max(minTextWidth, Math.min(style.width ?? maxWidth, maxWidth) - indent)
  return fill(escapeControlCharacters(text).match(unbreakable) ?? [], width, ' ')
}

function fill(parts: readonly string[], width: number, separator: string): readonly string[] {
  const lines: string[] = []
  let line = ''
  for (const part of parts) {
    if (line !== '' && line.length + separator.length + part.length > width) {
      lines.push(line.trimEnd())
      line = part
    } else line = line === '' ? part : line + separator + part
  }
  return [...lines, line]
}

/** Paragraphs with a hanging indent after `label`, which includes its own padding. */
export function printLabeledField(
  style: TerminalStyle,
  label: string,
  paragraphs: readonly string[],
  tone?: TextColor,
): readonly string[] {
  const first = tone === undefined ? label : colorize(style, tone, label)
  return paragraphs
    .flatMap((text) => wrapText(style, text, label.length))
    .map((line, index) => `${index === 0 ? first : ' '.repeat(label.length)}${line}`.trimEnd())
}

/** In a terminal, wraps the long lines of uncolored text with a hanging indent. Commands and JSON log lines stay whole. */
export function fitToTerminal(style: TerminalStyle, text: string): string {
  if (style.isTerminal !== true) return text
  const width = style.width ?? maxWidth
  return text.replaceAll(/^( *)(\S{1,12}(?: \S{1,8})?(?<!:) {2,})?(\S.*)$/gm, (line, indent, label, rest) => {
    const limit = / {2}| => /.test(rest) ? width : Math.min(width, maxWidth)
    if (line.length <= limit || commandLine.test(line) || line.startsWith('{"')) return line
    if (label !== undefined) return printLabeledField(style, indent + label, [rest]).join('\n')
    return indent + wrapText(style, rest, indent.length + 2).join(`\n${indent}  `)
  })
}

type Row = readonly string[]

export type TableStyle = Partial<TerminalStyle> & {
  readonly indent?: number
  /** The columns that move under their row first in a narrow terminal. The others move starting from the right. */
  readonly secondary?: readonly string[]
}

export type TableLayout = { readonly header: string; readonly printRow: (row: Row) => string }

/** Left-aligned columns under a header. In a terminal, cells that do not fit move under their row, with a label. */
export function printTable(header: Row, rows: readonly Row[], style: TableStyle = {}): string {
  const layout = tableLayout(header, rows, style)
  return layout.header + rows.map(layout.printRow).join('')
}

const gap = '  '

/** In these columns, a cell is colored by its first word. */
const statusColumns = /^(VERDICT|CAUSE|STATUS|HEALTH)$/
const wordColors: readonly (readonly [RegExp, TextColor])[] = [
  [/^(allow(ed)?|ok)\b/i, 'good'],
  [/^(drop(ped)?|denied|refused|rejected|unanswered|closed|timeout|reset|stalled|unresolved|silent)\b/i, 'bad'],
  [/^(audit|unknown|slow|lossy|degraded)\b/i, 'unsure'],
]

/** Lays out a table whose rows arrive over time. The rows in `samples` decide the column widths. */
export function tableLayout(header: Row, samples: readonly Row[], style: TableStyle): TableLayout {
  const { indent = 0, secondary = [], width = maxWidth, hasColor = false } = style
  const available = style.isTerminal === true ? width - indent : Number.POSITIVE_INFINITY
  const columns = header.map((title, at) => ({
    title,
    at,
    size: samples.reduce((size, row) => Math.max(size, row[at]?.length ?? 0), title.length),
  }))
  let kept = columns
  for (const title of [...secondary, ...header.toReversed()]) {
    if (kept.length === 1 || kept.reduce((sum, { size }) => sum + size + gap.length, -gap.length) <= available) break
    kept = kept.filter((column) => column.title !== title)
  }
  const moved = columns
    .filter((column) => !kept.includes(column))
    .sort((a, b) => Number(secondary.includes(a.title)) - Number(secondary.includes(b.title)))
  const print = (row: Row, details: readonly string[]): string => {
    const cells = kept.map(({ at, size }) => escapeControlCharacters(row[at] ?? '').padEnd(size))
    const aligned = cells.join(gap).trimEnd()
    // A streamed row can be wider than the sample rows that set the column widths.
    const [first = '', ...rest] = aligned.length <= available ? [aligned] : cells.map((cell) => cell.trimEnd())
    const parts = [...rest, ...details].filter((text) => text !== '')
    const under = (parts.length === 0 ? [] : fill(parts, available - gap.length, gap)).flatMap((line) =>
      line.length + gap.length <= available
        ? gap + line
        : wrapText({ hasColor: false, width }, line, indent + 2 * gap.length).map(
            (text, at) => gap.repeat(at === 0 ? 1 : 2) + text,
          ),
    )
    const painted = kept.map(({ title }, index) => {
      const cell = cells[index] ?? ''
      const tone =
        row === header ? 'head' : statusColumns.test(title) && wordColors.find(([word]) => word.test(cell))?.[1]
      return tone ? cell.replace(/.*\S/, (text) => colorize({ hasColor }, tone, text)) : cell
    })
    const line = hasColor && first === aligned ? painted.join(gap).trimEnd() : first
    return [...(first === '' && under.length > 0 ? [] : [line]), ...under]
      .map((text) => `${' '.repeat(indent)}${text}\n`)
      .join('')
  }
  return {
    header: print(header, []),
    printRow: (row) =>
      print(
        row,
        moved.map(({ title, at }) => (row[at] ? `${title.toLowerCase()}: ${escapeControlCharacters(row[at])}` : '')),
      ),
  }
}
