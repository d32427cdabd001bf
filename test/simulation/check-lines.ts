/** A choice changes the access files as its `lines` have shown. */
import type { Choice } from './review-output'
import { type Session, Violation } from './session'

/** Returns the rows of each access file as a choice shows them, with only the fields that change a rule. */
export function rowsIn(session: Session): readonly string[] {
  return session
    .files()
    .filter(({ name }) => name.endsWith('portolan-access.txt'))
    .flatMap(({ text }) => text.split(/\r?\n/))
    .filter((row) => /^(?:allow|wait|deny|group) /.test(row))
    .map((row) => {
      const [head, fields = ''] = row.replaceAll(/"(?:[^"\\]|\\.)*"| #.*/g, '').split(' | ')
      const kept = fields.split(' ').filter((field) => /^(?:only|scope|via)=/.test(field))
      return kept.length === 0 ? head : `${head} | ${kept.join(' ')}`
    })
}

/** `before` are the rows before the choice. The same command can also close a namespace, which gives other lines further rules. */
export function checkShownLines(
  session: Session,
  { lines }: Choice,
  args: readonly string[],
  before: readonly string[],
): void {
  // `--ask` also takes the id of a choice that allows, and then writes its lines as waits.
  const added = lines?.added.map((row) => (args[0] === '--ask' ? row.replace(/^allow /, 'wait ') : row))
  const after = rowsIn(session)
  const connectionOf = (row: string): string => row.split(' | ')[0]
  const count = (rows: readonly string[], row: string): number => rows.filter((one) => one === row).length
  const unwritten = added?.find((row) => !after.map(connectionOf).includes(connectionOf(row)))
  const kept = lines?.deleted.find((row) => count(before, row) > 0 && count(after, row) >= count(before, row))
  const changed = [
    ...after.filter((row) => !before.includes(row)).map((row) => `+ ${row}`),
    ...before.filter((row) => !after.includes(row)).map((row) => `- ${row}`),
  ]
  if ((unwritten ?? kept) !== undefined)
    throw new Violation('shown-line-differs', `${args.join(' ')}: ${unwritten ?? kept}\n${changed.join('\n')}`)
}
