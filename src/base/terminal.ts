/** Text layout for a terminal: wrapping, labeled fields and color. Input text never reaches the terminal as control codes. */
import { plainText } from './text'

export type TerminalStyle = {
  readonly hasColor: boolean
  /** Default and maximum: 100 columns. */
  readonly width?: number | undefined
}

const maxWidth = 100
const minTextWidth = 30
const colorCodes = { good: 32, bad: 31, unsure: 33, head: 1, faint: 90 } as const

export type Tone = keyof typeof colorCodes

export function paint({ hasColor }: TerminalStyle, tone: Tone, text: string): string {
  return hasColor ? `\u001b[${colorCodes[tone]}m${text}\u001b[0m` : text
}

/** Breaks at spaces only, so an address or a name is never split. `indent` is the width already used on each line. */
export function wrap(style: TerminalStyle, text: string, indent = 0): readonly string[] {
  const width = Math.max(minTextWidth, Math.min(style.width ?? maxWidth, maxWidth) - indent)
  const lines: string[] = []
  let line = ''
  for (const word of plainText(text).split(' ')) {
    if (line !== '' && line.length + word.length >= width) {
      lines.push(line)
      line = word
    } else line = line === '' ? word : `${line} ${word}`
  }
  return [...lines, line]
}

/** Paragraphs with a hanging indent after `label`, which includes its own padding. */
export function field(
  style: TerminalStyle,
  label: string,
  paragraphs: readonly string[],
  tone?: Tone,
): readonly string[] {
  const first = tone === undefined ? label : paint(style, tone, label)
  return paragraphs
    .flatMap((text) => wrap(style, text, label.length))
    .map((line, index) => `${index === 0 ? first : ' '.repeat(label.length)}${line}`.trimEnd())
}
