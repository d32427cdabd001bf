/** The inputs of test/review-files/access, whose policies release 0.10.0 wrote. Each test gets its own copy. */

import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { runWords } from './run-words'
import { withoutConversion } from './stored-lines'

const cases = join(import.meta.dirname, '../review-files/access')

/** `record` is the case that supplies the flows and the objects, and `directory` the one that is reviewed. */
export function accessCase(name: string, { record = name, directory = 'policies' } = {}) {
  const root = mkdtempSync(join(tmpdir(), 'portolan-access-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  cpSync(join(cases, name), root, { recursive: true })
  const path = (file: string): string => join(root, file)
  mkdirSync(path('policies'), { recursive: true })
  const objectsOf = (from: string): string =>
    join(
      cases,
      from,
      readdirSync(join(cases, from)).find((file) => file.startsWith('objects.')),
    )
  const command = (from: string) => ['policy', 'review', path(directory), '-n', 'shop', '--from', objectsOf(from)]
  const printWith = (from: string, ...words: string[]) =>
    runWords([...command(from), '--flows', join(cases, from, 'flows.jsonl'), ...words])
  const reviewWith = async (from: string, ...words: string[]) => {
    const { code, out, err } = await printWith(from, '-o', 'json', ...words)
    return { items: [], ...JSON.parse(out || '{}'), code, err: withoutConversion(err) }
  }
  const read = (file: string): string => readFileSync(path(`${directory}/${file}`), 'utf8')
  return {
    path,
    read,
    reviewWith,
    edit: (file: string, change: (text: string) => string) =>
      writeFileSync(path(`${directory}/${file}`), change(read(file))),
    print: (...words: string[]) => printWith(record, ...words),
    review: (...words: string[]) => reviewWith(record, ...words),
    async withoutRecord(...words: string[]) {
      const result = await runWords([...command(record), ...words])
      return { ...result, err: withoutConversion(result.err) }
    },
    /** Whether the files allow any connection of a pattern. */
    async reaches(pattern: string, from = record): Promise<boolean> {
      const { out, err } = await runWords([
        'policy',
        'reach',
        pattern,
        '--from',
        objectsOf(from),
        '--from',
        path(directory),
      ])
      if (!/^(?:ALLOWED|DENIED)/.test(out)) throw new Error(out + err)
      return out.startsWith('ALLOWED')
    },
  }
}

export const titlesOf = ({ items }, code: string): string[] =>
  items.filter((item) => item.code === code).map(({ title }) => title)
