/** Runs commands in a copy of a directory of test/review-files. */

import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { onTestFinished } from 'vitest'
import { runWords } from './run-words'
import { withoutConversion } from './stored-lines'

export function copyOfCase(name: string, directory = 'test/review-files/decisions') {
  const root = mkdtempSync(join(tmpdir(), 'portolan-decisions-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  cpSync(join(directory, name), root, { recursive: true })
  const path = (file: string): string => join(root, file)
  /** A word that starts with `./` is a path in the copy. */
  const run = (command: string, ...more: string[]) =>
    runWords([...command.split(' ').map((word) => (word.startsWith('./') ? path(word) : word)), ...more])
  return {
    path,
    run,
    has: (file: string) => existsSync(path(file)),
    read: (file: string) => readFileSync(path(file), 'utf8'),
    /** The texts of the YAML files of a directory, by their names. */
    policies: (folder: string): Record<string, string> =>
      Object.fromEntries(
        readdirSync(path(folder))
          .filter((file) => file.endsWith('.yaml'))
          .map((file) => [file, readFileSync(path(`${folder}/${file}`), 'utf8')]),
      ),
    write(file: string, text: string) {
      mkdirSync(dirname(path(file)), { recursive: true })
      writeFileSync(path(file), text)
    },
    /** The JSON of a review, with the items of all its namespaces. */
    async review(command: string, ...more: string[]) {
      const { code, out, err } = await run(`policy review ${command} -o json`, ...more)
      const result = JSON.parse(out || '{}')
      const items = (result.namespaces ?? [result]).flatMap((one) => one.items ?? [])
      return {
        ...result,
        code,
        err: withoutConversion(err),
        items,
        titles: items.map(({ kind, title }) => `${kind} ${title}`),
      }
    },
  }
}
