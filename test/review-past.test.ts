/** Records with a past: servers that were replaced, jobs that run monthly, and decisions that age. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { open } from './support/review-cases'

const usual = ['--allow', 'usual']

test.each([
  ['blocked-job', [], 'denied shop/invoices → 172.20.3.4:22'],
  ['same-host', usual, 'unseen shop/web → partner.example.net'],
  ['widened', [], 'open shop/web → any address, every port'],
  ['remark', [], 'open lab/notebook → shop/db:5432'],
  ['numbered-job', ['--allow', 'all'], 'denied shop/migrate → shop/db:5432'],
  ['new-nodes', usual, 'denied the nodes → shop/web:8080'],
  ['second-backend-hubble', ['--allow', 'all'], 'unseen less than a week recorded of shop'],
])('%s %j leaves only "%s"', async (name, words, title) => {
  const { status, titles } = await open(`code/${name}`).review(...words)
  expect([status === 'ready', titles]).toEqual([false, [title]])
})

test.each(['replaced-server', 'second-backend', 'second-backend-hubble'])(
  'in %s, the job reaches every backend that its Service has now',
  async (name) => {
    const { finish, evaluate } = open(`code/${name}`)
    await finish()
    expect(await evaluate('shop/cronjob/invoices', 'shop/svc/api')).toBe(0)
  },
)

test.each([
  ['operator', ['cnpg.io/cluster: pg']],
  ['failover', ['172.20.1.5/32', '172.20.2.5/32']],
  ['new-nodes', ['192.168.0.0/24']],
  ['numbered-job', ['job-name, operator: Exists']],
  ['new-scraper', ['monitoring/prometheus → shop/']],
])('the rules for %s name %j', async (name, peers) => {
  const { finish, text } = open(`code/${name}`)
  await finish()
  for (const peer of peers) expect(text()).toContain(peer)
})

test('the released counts include an obsolete need among the denied ones', async () => {
  expect(await open('code/replaced-server').review(...usual)).toMatchObject({
    status: 'ready',
    needs: { denied: 1, obsolete: 1, decided: 0 },
  })
})

test('the rule of a monthly call stays in use between two calls', async () => {
  expect((await open('code/monthly').review(...usual, '--fail-on', 'unused')).status).toBe('ready')
})

test('a denial does not take a port from another peer of a shared rule', async () => {
  const { run, text } = open('code/shared-rule')
  const before = text()
  expect(await run('--deny', '82873ffd')).toMatchObject({ code: 2, err: expect.stringContaining('would also close') })
  expect(text()).toBe(before)
})

test('cluster DNS cannot be denied for every workload', async () => {
  const { run, review } = open('code/no-dns')
  const { id } = (await review()).items.find(({ title }) => title.includes('cluster DNS'))
  expect(await run('--deny', id)).toMatchObject({ code: 2, err: expect.stringContaining('could resolve no name') })
})

describe('an accepted gap', () => {
  const gap = 'unseen a gap in the record of shop/worker'
  const later = ['--flows', 'test/review-files/code/second-gap/later.jsonl']

  test('is stored with its period and its reason, and covers no later one', async () => {
    const { review, text } = open('code/second-gap')
    expect((await review('--allow', '7ec199ea', '--reason', 'a "planned" upgrade # 12')).titles).not.toContain(gap)
    expect(text()).toContain(
      'from=2026-12-01T07:30:00Z until=2026-12-01T10:00:00Z reason="a \\"planned\\" upgrade # 12"',
    )
    expect((await review(...later)).titles).toContain(gap)
  })

  test('of 0.7.0 covers a gap that has ended, and none that is still open', async () => {
    const { review, root } = open('code/second-gap')
    await review('--allow', '7ec199ea')
    const path = join(root, 'portolan-decisions.txt')
    writeFileSync(path, readFileSync(path, 'utf8').replace(/ \| .*/, ''))
    expect((await review()).titles).not.toContain(gap)
    expect((await review(...later)).titles).toContain(gap)
  })
})

test('an accepted rule is reviewed again when it loses an exception', async () => {
  const { review, root, text } = open('code/widened')
  const path = join(root, 'shop.yaml')
  const wide = readFileSync(path, 'utf8')
  writeFileSync(path, wide.replace('0.0.0.0/0', '0.0.0.0/0, except: [169.254.0.0/16]'))
  expect((await review('--allow', '5bb77e6c')).status).toBe('ready')
  // A stored digest must mean the same to every later release.
  expect(/digest=(\w+)/.exec(text())[1]).toMatchInlineSnapshot(`"bd973f6bd003"`)
  writeFileSync(path, wide)
  expect((await review()).status).toBe('not-ready')
})
