/** Prints the notes on stderr beside the policies of a trial or an isolation. */

import { printLabeledField, type TerminalStyle } from '#base/terminal'
import { escapeControlCharacters, joinWithLimit, printLines } from '#base/text'
import { type ApplyFlags, clusterOptions } from '#sources/apply/apply-command'

export type NoteStyle = ApplyFlags & { readonly style: TerminalStyle; readonly isWide: boolean }

const labelWidth = 11
export const maxListed = 5

export function printList(names: readonly string[], { isWide }: NoteStyle): string {
  if (isWide || names.length <= maxListed) return joinWithLimit(names, names.length)
  return `${joinWithLimit(names, maxListed)} (-o wide lists all)`
}

export function printField(style: TerminalStyle, label: string, paragraphs: readonly string[]): string {
  return printLines(printLabeledField(style, label.padEnd(labelWidth), paragraphs.map(escapeControlCharacters)))
}

export function printCommand(command: string, flags: ApplyFlags): string {
  return `${' '.repeat(labelWidth + 2)}${escapeControlCharacters(command + clusterOptions(flags))}\n`
}
