/** The repositories that 0.13.0 and 0.14.0 closed keep their meaning. test/recordings/0.13.0/README.md lists their decisions. */

import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { load } from 'js-yaml'
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { clusterCase } from '../support/cluster-cases'
import { runWords } from '../support/run-words'

const objects = ['--from', 'samples/review/cluster.yaml']
const record = ['-n', 'shop', '--flows', 'samples/review/flows.jsonl', ...objects]

// A wait expires by the clock.
beforeEach(() => {
  vi.setSystemTime('2027-01-12T12:00:00Z')
  return () => vi.useRealTimers()
})

function open(version: string) {
  const directory = mkdtempSync(join(tmpdir(), 'portolan-previous-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  cpSync(`test/recordings/${version}/policies`, directory, { recursive: true })
  const files = () => readdirSync(directory).map((file) => [file, readFileSync(join(directory, file), 'utf8')])
  return {
    directory,
    files,
    specs: () => files().flatMap(([file, text]) => (file.endsWith('.yaml') ? [[file, load(text).spec]] : [])),
    review: async () => JSON.parse((await runWords(['policy', 'review', directory, ...record, '-o', 'json'])).out),
  }
}

const releasedOn = (since: string) => ({
  status: 'ready',
  waiting: [{ id: 'febf6d34', owner: 'shop', since }],
  summary: {
    denials: [
      { id: '7054e995', title: 'shop/* → edge/proxy:*', result: 'fails' },
      { id: '3d9cd2d1', result: 'fails' },
      { id: '33a15d3c', result: 'fails' },
      { id: '548c4bc7', reason: 'incident 7', result: 'fails' },
    ],
    patterns: { guarantees: [{}] },
  },
})

describe.each([
  ['0.13.0', '2027-01-06'],
  ['0.14.0', '2027-01-10'],
])('%s', (version, date) => {
  const released = releasedOn(date)

  test('a review has its status, its wait, its denials and its guarantee, and nothing needs to be written', async () => {
    const { directory, files, review } = open(version)
    const before = files()
    expect(await review()).toMatchObject(released)
    expect(await runWords(['policy', 'compile', directory, '--check', ...objects])).toMatchObject({ code: 0 })
    expect(await runWords(['policy', 'print', directory, ...objects])).toMatchObject({ code: 0 })
    expect(files()).toEqual(before)
  })

  test('a call that is allowed and removed again leaves its rules and its decisions as they were', async () => {
    const { directory, specs, review } = open(version)
    const before = specs()
    for (const verb of ['allow', 'remove']) {
      const result = await runWords(['policy', verb, 'shop/backup', 'shop/api:8080', directory, ...objects])
      expect(result).toMatchObject({ code: 0 })
    }
    expect(specs()).toEqual(before)
    expect(await review()).toMatchObject(released)
  })
})

describe('the policies that 0.14.0 has applied', () => {
  function openCheckout() {
    const { path, policy, read } = clusterCase()
    cpSync('test/recordings/0.14.0/policies', path('policies'), { recursive: true })
    const plan = async (applied: string, flags = '') => {
      const cluster = `${objects.join(' ')} --from test/recordings/0.14.0/${applied}`
      const { code, out, text } = await policy(`apply ./policies --dry-run ${cluster} -o json ${flags}`.trim())
      expect(out, text).not.toBe('')
      return { code, ...JSON.parse(out) }
    }
    return { policy, read, plan }
  }

  test('keep their owner, with and without the marker', async () => {
    const { policy, read, plan } = openCheckout()
    const unchanged = { code: 0, status: 'ok', changes: [], refusals: [], strays: [] }
    expect(await plan('applied.yaml')).toMatchObject(unchanged)
    expect(await policy('compile ./policies')).toMatchObject({ code: 0 })
    expect(read('policies/portolan-cluster.txt')).toContain('owner git.example.org/deploy//policies\n')
    expect(await plan('applied.yaml')).toMatchObject(unchanged)
  })

  test('stay on trial, which fails until a renewal has stored the denials that it admits', async () => {
    const { plan } = openCheckout()
    const trials = [{ kind: 'own', subjects: ['shop'], until: '2027-01-17T10:14:30Z' }]
    const found = await plan('on-trial.yaml')
    expect(found).toMatchObject({ code: 1, trials, changes: [], closes: { count: 0 }, strays: [] })
    expect(found.admitted).toContainEqual(expect.objectContaining({ id: '548c4bc7', trial: 'first' }))
    expect(await plan('on-trial.yaml', '--trial 7d')).toMatchObject({ code: 0, status: 'trial', admitted: [] })
    expect(await plan('on-trial.yaml', '--end-trial')).toMatchObject({ trials: [{ fate: 'ends' }], refusals: [] })
  })
})
