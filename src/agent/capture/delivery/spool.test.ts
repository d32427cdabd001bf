import {
  chmodSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { createCaptureHealth } from '../capture-health'
import { openSpool, type Spool } from './spool'

function setUp(limits = {}) {
  const directory = mkdtempSync(join(tmpdir(), 'portolan-spool-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const health = createCaptureHealth({ info() {}, warn() {} })
  return { directory, health, open: () => openSpool({ directory, maxBytes: 1 << 20, ...limits }, health) }
}

function drain(spool: Spool) {
  const texts = []
  for (let next = spool.peek(); next !== undefined; next = spool.peek()) {
    texts.push(next)
    spool.shift()
  }
  return texts
}

test('spooled reports survive a restart in order, and a truncated file is counted as lost and skipped', () => {
  const { directory, health, open } = setUp()
  for (const text of ['a', 'b', 'c']) open().push(text, 5)
  truncateSync(join(directory, readdirSync(directory).sort()[1] ?? ''), 12)
  expect(drain(open())).toEqual(['a', 'c'])
  expect(health.lost.spool_corrupt).toBe(5)
  expect(readdirSync(directory)).toEqual([])
})

test.runIf(process.platform === 'linux')('on a full disk reports wait in memory until writes work again', () => {
  const { directory, health, open } = setUp()
  const spool = open()
  symlinkSync('/dev/full', join(directory, '0000000000000001-1.v1.json.gz'))
  spool.push('a', 1)
  expect(health.problems()).toEqual([expect.stringContaining('ENOSPC')])
  spool.push('b', 1)
  expect(health.problems()).toEqual([])
  expect(spool.flowsInMemory()).toBe(1)
  expect(drain(spool)).toEqual(['a', 'b'])
})

test('the spool refuses a report while its disk and memory limits are both exceeded', () => {
  const spool = setUp({ maxBytes: 4096, maxMemoryBytes: 30 }).open()
  expect(['a', 'b', 'c'].map((text) => spool.push(text, 1))).toEqual([true, true, false])
  spool.shift()
  expect(spool.push('d', 1)).toBe(true)
  expect(drain(spool)).toEqual(['b', 'd'])
})

test.runIf(process.platform !== 'win32').each([
  ['only the spool', [], 0o700],
  ['other files', ['notes.txt'], 0o755],
])('an existing directory becomes private only if it is the spool alone: %s', (_, names, mode) => {
  const { directory, open } = setUp()
  chmodSync(directory, 0o755)
  for (const name of names) writeFileSync(join(directory, name), '')
  open().push('{}', 1)
  expect(statSync(directory).mode & 0o777).toBe(mode)
})
