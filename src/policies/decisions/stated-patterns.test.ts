import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { parsePattern } from '#policies/patterns/parse-pattern'
import {
  addDecisionLines,
  parseDecisions,
  printPatternDecision,
  removeDecisionLines,
} from '#policies/store/decisions-text'

const lineOf = (verb: 'allow' | 'deny', text: string, reason?: string): string =>
  printPatternDecision({ verb, pattern: parsePattern(text, 'test'), reason })

test('a reason stays text on its line, whatever characters it has', () => {
  const reason = 'see "plan" | #4 \\ $(id)'
  const [stated] = parseDecisions(lineOf('deny', 'dev/* → payments/*', reason), 'file').patterns
  expect(stated).toMatchObject({ verb: 'deny', text: 'dev/* -> payments/*', reason, places: ['file:1'] })
  expect(lineOf('deny', 'dev/* -> payments/*', 'a\nallow * -> *:*').split('\n')).toHaveLength(1)
})

test('the denial of a connection is not taken for a pattern', () => {
  const { decisions, patterns } = parseDecisions('deny 0123abcd dev/tool → payments/db:5432\n', 'file')
  expect([decisions.length, patterns]).toEqual([1, []])
})

test('a typed line is removed in any spelling', () => {
  const text = "allow  'shop/web→shop/api:443,80'  # typed\ndeny internet -> shop/db\n"
  const [canonical] = parseDecisions(lineOf('allow', 'shop/web -> shop/api:80,443'), 'file').patterns
  expect(removeDecisionLines(text, [canonical.id])).toBe('deny internet -> shop/db\n')
})

test('the patterns of two branches merge in Git', () => {
  const root = mkdtempSync(join(tmpdir(), 'portolan-merge-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const base = addDecisionLines(
    undefined,
    [...'0123456789abcdef'].map((digit) => `accept ${digit}0000000 a rule`),
  )
  const [ours, theirs] = [lineOf('deny', 'dev/* -> payments/*'), lineOf('allow', 'shop/web -> payments/gateway:8080')]
  const versions = { ours: addDecisionLines(base, [ours]), base, theirs: addDecisionLines(base, [theirs]) }
  for (const [name, text] of Object.entries(versions)) writeFileSync(join(root, name), text)
  const merged = execFileSync('git', ['merge-file', '-p', ...Object.keys(versions)], { cwd: root, encoding: 'utf8' })
  expect(merged).toBe(addDecisionLines(base, [ours, theirs]))
})
