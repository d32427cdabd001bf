/** Eight minutes of the lab's shop, with a finished test Job, are closed without ids. */
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { runWords } from '../support/run-words'
import { statedCluster } from '../support/stated-cluster'

function openFirstHour() {
  const root = mkdtempSync(join(tmpdir(), 'portolan-first-hour-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  cpSync('test/review-files/first-hour', root, { recursive: true })
  const path = (file: string): string => join(root, file)
  const print = (...words: string[]) =>
    runWords([
      ...['policy', 'review', path('policies'), '-A', '--start', 'all'],
      ...['--flows', path('flows.jsonl'), '--from', path('cluster.yaml'), ...words],
    ])
  return {
    path,
    print,
    withTests: ['--from', path('tests.yaml')],
    async review(...words: string[]) {
      const { code, out, err } = await print('-o', 'json', ...words)
      expect(out, err).not.toBe('')
      const items = JSON.parse(out).namespaces.flatMap((one) => (one.status === 'not-started' ? [] : one.items))
      return { code, items }
    },
    keepFlows(isKept: (line: string) => boolean) {
      const lines = readFileSync(path('flows.jsonl'), 'utf8').trimEnd().split('\n')
      writeFileSync(path('flows.jsonl'), `${lines.filter(isKept).join('\n')}\n`)
    },
  }
}

describe('--allow tested', () => {
  test('takes the entrance, the short record and the missing starts, which --allow all leaves', async () => {
    const { print, withTests } = openFirstHour()
    expect((await print(...withTests, '--allow', 'all')).out).toMatch(/^NOT READY +3 items/)
    const { code, out } = await openFirstHour().print(...withTests, '--allow', 'tested')
    const text = out.replace(/\s+/g, ' ')
    expect([code, text]).toEqual([0, expect.stringMatching(/^READY/)])
    expect(text).toContain('it would admit an intruder too')
    expect(text).toContain('--allow tested allowed public clients → edge/proxy:8080')
    expect(text).toContain('--allow tested accepted less than a week recorded of')
    expect(text).toContain('--allow tested accepted no recorded pod start of data/redis')
  })

  test('leaves an entrance to the id that denies it', async () => {
    const { review, withTests, path } = openFirstHour()
    const { items } = await review(...withTests)
    const entrance = items.find(({ title }) => title.endsWith('→ edge/proxy:8080') && /clients?/.test(title))
    await review(...withTests, '--deny', entrance.id, '--allow', 'tested')
    expect(readFileSync(path('policies/edge/portolan-access.txt'), 'utf8')).toMatch(/^deny .*edge\/proxy:8080/m)
  })

  test('accepts a short record of any length', async () => {
    const calls = (days: number[]) => ({
      workloads: ['shop/web', 'shop/api'],
      calls: [['shop/web', 'shop/api', 8080, days] as const],
    })
    const { review, record } = statedCluster(calls([1, 2, 3]))
    expect((await review('-n', 'shop', '--allow', 'tested')).code).toBe(0)
    record(calls([4, 5]))
    expect((await review('-n', 'shop')).code).toBe(0)
  })

  test.each(['169.254.169.254', 'fd00:ec2::254'])('leaves a call to the metadata address %s', async (address) => {
    const sketch = {
      workloads: ['shop/web', 'shop/api'],
      calls: [['shop/web', 'shop/api', 8080, [1, 2]] as const, ['shop/web', address, 80, [1, 2]] as const],
    }
    const { code, items } = await statedCluster(sketch).review('-n', 'shop', '--allow', 'tested')
    expect([code, items.map(({ title }) => title)]).toEqual([1, [expect.stringContaining(address)]])
    expect((await statedCluster(sketch).review('-n', 'shop', '--allow', 'tested', '--allow', 'all')).code).toBe(0)
  })

  test('leaves a call that only fails', async () => {
    const { review, withTests, path } = openFirstHour()
    const text = readFileSync(path('flows.jsonl'), 'utf8')
    const fail = (line: string): string =>
      /"worker"/.test(line) && /"port":6379/.test(line)
        ? JSON.stringify({ ...JSON.parse(line), decision: 'DROP', failure: 'timeout' })
        : line
    writeFileSync(path('flows.jsonl'), text.split('\n').map(fail).join('\n'))
    const { items } = await review(...withTests, '--allow', 'tested')
    expect(items.map(({ title }) => title)).toContain('shop/worker → data/redis:6379')
  })
})

test('--start all writes no policies for a namespace that the tests have deleted', async () => {
  const { review, path } = openFirstHour()
  expect((await review('--allow', 'tested')).code).toBe(0)
  expect([existsSync(path('policies/shop')), existsSync(path('policies/e2e'))]).toEqual([true, false])
})

test('the silence of an accepted short record makes no rule unused', async () => {
  const { review, withTests, keepFlows } = openFirstHour()
  await review(...withTests, '--allow', 'tested')
  keepFlows((line) => !(line.includes('"web"') && line.includes('"redis"')))
  const { code, items } = await review(...withTests)
  expect([code, items.filter(({ kind }) => kind === 'unused')]).toEqual([0, []])
})
