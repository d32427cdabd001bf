/** The repository that 0.13.0 closed keeps its meaning. test/recordings/0.13.0/README.md lists its decisions. */

import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { load } from 'js-yaml'
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { runWords } from '../support/run-words'

const objects = ['--from', 'samples/review/cluster.yaml']
const record = ['-n', 'shop', '--flows', 'samples/review/flows.jsonl', ...objects]

// A wait expires by the clock.
beforeEach(() => {
  vi.setSystemTime('2027-01-12T12:00:00Z')
  return () => vi.useRealTimers()
})

function open() {
  const directory = mkdtempSync(join(tmpdir(), 'portolan-previous-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  cpSync('test/recordings/0.13.0/policies', directory, { recursive: true })
  const files = () => readdirSync(directory).map((file) => [file, readFileSync(join(directory, file), 'utf8')])
  return {
    directory,
    files,
    specs: () => files().flatMap(([file, text]) => (file.endsWith('.yaml') ? [[file, load(text).spec]] : [])),
    review: async () => JSON.parse((await runWords(['policy', 'review', directory, ...record, '-o', 'json'])).out),
  }
}

const released = {
  status: 'ready',
  waiting: [{ id: 'febf6d34', owner: 'shop', since: '2027-01-06' }],
  summary: {
    denials: [
      { id: '7054e995', title: 'shop/* → edge/proxy:*', result: 'fails' },
      { id: '3d9cd2d1', result: 'fails' },
      { id: '33a15d3c', result: 'fails' },
      { id: '548c4bc7', reason: 'incident 7', result: 'fails' },
    ],
    patterns: { guarantees: [{}] },
  },
}

test('a review has its status, its wait, its denials and its guarantee, and nothing needs to be written', async () => {
  const { directory, files, review } = open()
  const before = files()
  expect(await review()).toMatchObject(released)
  expect(await runWords(['policy', 'compile', directory, '--check', ...objects])).toMatchObject({ code: 0 })
  expect(await runWords(['policy', 'print', directory, ...objects])).toMatchObject({ code: 0 })
  expect(files()).toEqual(before)
})

test('a call that is allowed and removed again leaves its rules and its decisions as they were', async () => {
  const { directory, specs, review } = open()
  const before = specs()
  for (const verb of ['allow', 'remove']) {
    const result = await runWords(['policy', verb, 'shop/backup', 'shop/api:8080', directory, ...objects])
    expect(result).toMatchObject({ code: 0 })
  }
  expect(specs()).toEqual(before)
  expect(await review()).toMatchObject(released)
})
