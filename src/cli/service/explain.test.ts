import { copyFileSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { runWords } from '../../../test/support/run-words'
import type { CapturedOutput } from '../capture'

const place = mkdtempSync(join(tmpdir(), 'portolan-explain-'))
afterAll(() => rmSync(place, { recursive: true, force: true }))

const save = 'test/saves/kube-proxy.save'

function run(line: string, isTerminal = false): Promise<CapturedOutput> {
  return runWords(line.split(' '), { isTerminal })
}

/** The first column of the table of node rules. */
async function labelsOf(line: string): Promise<readonly string[]> {
  const { out } = await run(`explain ${line} -o wide`)
  const [, , rows = ''] = /node rules[\s\S]*?\n( +)NODE .*\n((?:\1\S.*\n)+)/.exec(out) ?? []
  return [...new Set(rows.split('\n').flatMap((row) => row.trim().split(/ {2,}/, 2).slice(0, -1)))]
}

test('NODE=FILE assigns a dump to a node', async () => {
  const labels = await labelsOf(`shop/web --from test/golden/g1.yaml --ruleset node-a=${save}`)
  expect(labels).toEqual(['node-a'])
})

test('a file named after a node is assigned to that node', async () => {
  copyFileSync(save, join(place, 'node-a.save'))
  const labels = await labelsOf(`shop/web --from test/golden/g1.yaml --ruleset ${place}/node-a.save`)
  expect(labels).toEqual(['node-a'])
})

test('--node assigns a dump to a node when the file name does not identify one', async () => {
  const labels = await labelsOf(`shop/web --from test/golden/g1.yaml --node node-a --ruleset ${save}`)
  expect(labels).toEqual(['node-a'])
})

test('a dump that is not assigned to a node is labeled with its file name', async () => {
  const labels = await labelsOf(`shop/web --from test/golden/g1.yaml --ruleset ${save}`)
  expect(labels).toEqual([`the node of ${save}`])
})

test('JSON output has the Service, the summary, the findings and the verdict', async () => {
  const { out } = await run('explain shop/checkout --from samples/shop -o json')
  expect(Object.keys(JSON.parse(out))).toEqual(['service', 'sentence', 'findings', 'coverage', 'verdict'])
})

test('YAML output has the same content as JSON', async () => {
  const { out } = await run('explain shop/checkout --from samples/shop -o yaml')
  expect(out).toMatch(/^service: shop\/checkout\nsentence: /)
  expect(out).not.toMatch(/[&*]ref_/)
})

test('an error gives exit status 1, and a warning alone gives 0', async () => {
  expect((await run('explain shop/checkout --from samples/shop')).code).toBe(1)
  expect((await run('explain shop/web --from samples/shop')).code).toBe(0)
})

test('colors are used only on a terminal', async () => {
  const line = 'explain shop/checkout --from samples/shop'
  expect((await run(line)).out).not.toContain('\u001b')
  const { out } = await run(line, true)
  expect(out).toContain('\u001b[31mFAIL   \u001b[0mService shop/checkout')
  expect((await run(`${line} -o wide`, true)).out).toContain('\u001b[33mwarning\u001b[0m: 1 pod is not ready')
})

test.each([
  ['explain shop/web --from samples/shop --ruleset =x', '--ruleset =x has an empty node name; use NODE=FILE or FILE'],
  [`explain shop/web --from samples/shop --ruleset node-z=${save}`, 'no Node is named "node-z"'],
  ['explain shop/web --from samples/shop --node node-z', 'no Node is named "node-z"'],
  ['explain a/b/c --from samples/shop', 'there is no b a/c'],
  ['explain shop/web --from samples/shop --conntrack samples/shop/web.yaml', 'contains no tracked connection'],
])('%s is rejected with a clear message', async (line, sentence) => {
  const { out, err, code } = await run(line)
  expect([out, code]).toEqual(['', 2])
  expect(err).toContain(sentence)
})

test('an empty conntrack table is valid input', async () => {
  const { out } = await run('explain shop/web --from samples/shop --conntrack test/bad-input/empty.yaml -o wide')
  expect(out).toContain('0 of 0 tracked connections in test/bad-input/empty.yaml go to this Service')
})
