/** Reads `portolan-access.txt` for a test. The text leaves out the ids and the selectors that follow from a line. */
import { printAccessSet } from '#policies/access/access-text'
import { parseAccessFile } from '#policies/store/access-file'

/** Returns each decision as `VERB ID CLIENTS -> SERVERS on PORTS | TITLE`, in one line of text. */
export function expandLines(text: string): string {
  return parseAccessFile(text, 'portolan-access.txt')
    .lines.map((line) => `${line.verb} ${line.id} ${printAccessSet(line)} | ${line.title ?? ''}\n`)
    .join('')
}

/** Returns the lines with one of these verbs, without their fields. */
export function linesWithVerb(text: string, ...verbs: string[]): string[] {
  return text.split('\n').flatMap((line) => (verbs.includes(line.split(' ')[0]) ? line.split(' | ')[0] : []))
}

/** Returns the text without the lines that have this id. */
export function withoutId(text: string, id: string): string {
  const { rows } = parseAccessFile(text, 'portolan-access.txt')
  const deleted = new Set(rows.filter(({ lines }) => lines.some((line) => line.id === id)).map((row) => row.text))
  return text
    .split('\n')
    .filter((line) => !deleted.has(line.trim()))
    .join('\n')
}

/** Returns what a command has printed on stderr, besides the warning of the first write into an earlier format. */
export function withoutConversion(err: string): string {
  return err.replace(/^warning: .* now ha(?:s|ve) format 3\..*\n/m, '')
}
