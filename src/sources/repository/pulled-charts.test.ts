import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { readPulledCharts } from './pulled-charts'

test.each([
  ['~1.4.0', '1.4.0'],
  ['^1.2.0', '1.4.0'],
  ['1.x', '1.4.0'],
  ['>=1.0.0, <2.0.0', '1.4.0'],
  ['*', '2.0.0'],
  ['^3.0.0', undefined],
])('the range %s chooses the archive of %s', async (version, chosen) => {
  const directory = mkdtempSync(join(tmpdir(), 'portolan-charts-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  for (const own of ['1.4.0', '2.0.0']) writeFileSync(join(directory, `redis-${own}.tgz`), '')
  const find = await readPulledCharts(directory)
  expect(find({ name: 'redis', version })).toBe(chosen && join(directory, `redis-${chosen}.tgz`))
})
