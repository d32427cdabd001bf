/** An auditor can take the report as it is: it credits only real answers, dates each risk, and has no flags. */
import { expect, test } from 'vitest'
import { closedLibrary } from '../support/living-cluster'
import { runWords } from '../support/run-words'

const rareCall = '2fbf473a'
const rowOf = (report: string, start: string): string => report.split('\n').find((row) => row.startsWith(start)) ?? ''

test.each([
  [[], 'allowed after a wait |'],
  [['--owner', 'library'], 'answered by team library'],
])('after an answer to a wait with the flags %j, the table says "%s"', async (flags, credit) => {
  const { review } = await closedLibrary()
  await review('rare.jsonl', '--ask', rareCall)
  await review('rare.jsonl', ...flags, '--allow', rareCall)

  const { out } = await review('rare.jsonl', '-o', 'md')

  expect(rowOf(out, '| library/notify | library/db:5432')).toContain(credit)
})

test('the report has no flag, also if items are open and the files are not applied', async () => {
  const { review, addFile } = await closedLibrary()
  addFile('old-rules.yaml')

  const { code, out } = await review('rare.jsonl', 'upload.jsonl', '-o', 'md')

  expect(code).toBe(1)
  expect(out).toContain(`| ${rareCall} | Unexplained | library/notify → library/db:5432 |`)
  expect(out).not.toMatch(/ --\w|`--|-o wide|kubectl|```/)
})

test('an accepted risk is a sentence with its date', async () => {
  const { review } = await closedLibrary()
  const today = new Date().toISOString().slice(0, 10)

  const { out } = await review('-o', 'md')

  expect(rowOf(out, '| A permissive rule admits library/notify → the internet:443.')).toContain(today)
})

test('a rule for the internet adds no pair that policy eval denies', async () => {
  const { json, addFile, path } = await closedLibrary()
  const before = (await json()).exposure.files.pairs
  addFile('public.yaml')
  const objects = ['--from', path('cluster.yaml'), '--from', path('work')]
  const evaluate = (client: string) => runWords(['policy', 'eval', client, 'library/deploy/catalog:443', ...objects])

  expect((await evaluate('library/deploy/notify')).code).toBe(1)
  expect((await evaluate('kube-system/deploy/coredns')).code).toBe(0)
  expect([before, (await json()).exposure.files.pairs]).toEqual([5, 6])
})
