/** The completion script in a real bash. */
import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { runWords } from './run-words'

test.each([
  ['pol', 'policy'],
  ['policy e', 'eval explain'],
  ['policy eval --so', '--source'],
  ['policy eval -o y', 'yaml'],
  ['agent mode a', 'audit'],
  ['agent --from m', ''],
])('bash completes "portolan %s"', async (line, expected) => {
  const { out } = await runWords(['completion', 'bash'])
  const input = `${out}COMP_WORDS=(portolan ${line}); COMP_CWORD=${line.split(' ').length}; _portolan; echo "\${COMPREPLY[*]}"`
  expect(execFileSync('bash', { input, encoding: 'utf8' }).trim()).toBe(expected)
})
