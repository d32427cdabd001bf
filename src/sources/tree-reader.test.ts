import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect, onTestFinished, test } from 'vitest'
import { join } from '#system/paths'
import { createTreeReader } from './tree-reader'

test('a reader keeps a file as it first found it, under every spelling of its path', () => {
  const directory = mkdtempSync(join(tmpdir(), 'portolan-tree-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const [path, readBytes] = [join(directory, 'deny.yaml'), createTreeReader()]
  expect(() => readBytes(path)).toThrow('ENOENT')
  writeFileSync(path, 'first')
  expect(readBytes(path).toString()).toBe('first')
  writeFileSync(path, 'second')
  expect(readBytes(`${directory}/./deny.yaml`).toString()).toBe('first')
  expect(createTreeReader()(path).toString()).toBe('second')
})
