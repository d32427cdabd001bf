import { mkdtempSync, renameSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect, onTestFinished, test } from 'vitest'
import { join } from '#system/paths'
import { nameOnDisk } from './path-spelling'

test.each([0, 3600])('a rename is seen in a directory whose last change was %i seconds earlier', (ageSeconds) => {
  const directory = mkdtempSync(join(tmpdir(), 'portolan-spelling-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  writeFileSync(join(directory, 'Web.yaml'), '')
  const changedAt = Date.now() / 1000 - ageSeconds
  utimesSync(directory, changedAt, changedAt)
  expect(nameOnDisk(directory, 'web.yaml')).toBe('Web.yaml')
  renameSync(join(directory, 'Web.yaml'), join(directory, 'WEB.yaml'))
  expect(nameOnDisk(directory, 'web.yaml')).toBe('WEB.yaml')
})
