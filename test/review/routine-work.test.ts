/** Routine work takes one command: the repair of a pull request, the removal of unused rules, and a guarantee. */
import { cpSync } from 'node:fs'
import { expect, test } from 'vitest'
import { closedLibrary, inOneLine } from '../support/living-cluster'
import { runWords } from '../support/run-words'

test('a failing change lists each cut, and prints the commands that repair them', async () => {
  const { path, addFile, review } = await closedLibrary()
  cpSync(path('work'), path('base'), { recursive: true })
  addFile('new-service.yaml')
  const { code, out } = await review('--base', path('base'))
  expect(code).toBe(1)
  expect(out).toContain('library/loans → library/notify:8080')
  expect(out).toContain('library/loans → fines.example.com:443')
  expect((await review('--allow', 'usual')).err).toContain('no usual connection lacks a rule')

  const [, commands = ''] = /^Fix[\s\S]*?(portolan .*)$/m.exec(out) ?? []
  for (const command of commands.split(' && '))
    expect(await runWords(command.split(' ').slice(1)), command).toMatchObject({ code: 0, err: '' })
  expect((await review('--base', path('base'))).out).not.toContain('Cut off')
})

test('--remove unused deletes the rule of a frequent call that has stopped, and leaves handwritten rules', async () => {
  const { read, write, addFile, reviewOf, policiesText } = await closedLibrary()
  addFile('old-rules.yaml')
  const rows = read('flows.jsonl').trim().split('\n')
  const shift = (row: string, days: number): string =>
    row.replace(/\d{4}-\d\d-\d\d/g, (date) => new Date(Date.parse(date) + days * 86_400_000).toISOString().slice(0, 10))
  const earlier = [-30, -15].flatMap((days) => rows.map((row) => shift(row, days)))
  const lasting = [...earlier, ...rows].filter((row, at) => at < rows.length || !row.includes('8080'))
  write('later.jsonl', `${lasting.join('\n')}\n`)

  const { out } = await reviewOf('work', 'later.jsonl', 'cluster.yaml', '--remove', 'unused')
  expect(out).toMatch(/^Removed +.*library\/catalog.*library\/notify:8080/m)
  expect(inOneLine(out)).toMatch(/Kept \d+ unused rules that a person wrote/)
  expect(read('work/library/old-rules.yaml')).toBe(read('old-rules.yaml'))
  expect(policiesText()).not.toContain('port: 8080')
})

test('--never states a guarantee, and refuses an id', async () => {
  const { json, review } = await closedLibrary()
  const { summary } = await json('--never', 'library/notify -> library/db')
  expect(summary.patterns.guarantees).toMatchObject([{ pattern: 'library/notify -> library/db', status: 'holds' }])
  expect((await review('--never', 'e233c215')).code).toBe(2)
})
