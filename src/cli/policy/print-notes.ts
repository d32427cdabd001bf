/** Prints the notes on stderr beside the policies of a trial or an isolation. */

import { shellCommand } from '#base/shell-command'
import { printLabeledField, type TerminalStyle } from '#base/terminal'
import { escapeControlCharacters, joinWithLimit, printLines } from '#base/text'

/** The flags that selected the cluster, which the printed commands repeat. */
type ClusterFlags = { readonly context?: string | undefined; readonly kubeconfig?: string | undefined }

export type NoteStyle = ClusterFlags & { readonly style: TerminalStyle; readonly isWide: boolean }

const labelWidth = 11
export const maxListed = 5

export function printList(names: readonly string[], { isWide }: NoteStyle): string {
  if (isWide || names.length <= maxListed) return joinWithLimit(names, names.length)
  return `${joinWithLimit(names, maxListed)} (-o wide lists all)`
}

export function printField(style: TerminalStyle, label: string, paragraphs: readonly string[]): string {
  return printLines(printLabeledField(style, label.padEnd(labelWidth), paragraphs.map(escapeControlCharacters)))
}

export function printCommand(command: string, { context, kubeconfig }: ClusterFlags): string {
  const words = [command]
  if (kubeconfig !== undefined) words.push(shellCommand`--kubeconfig ${kubeconfig}`)
  if (context !== undefined) words.push(shellCommand`--context ${context}`)
  return `${' '.repeat(labelWidth + 2)}${escapeControlCharacters(words.join(' '))}\n`
}
