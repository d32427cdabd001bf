/** Records with a past: servers that were replaced, jobs that run monthly, and decisions that age. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { open } from '../support/review-cases'
import { runWords } from '../support/run-words'

const usual = ['--allow', 'usual']

test.each([
  ['blocked-job', [], 'denied shop/invoices → 172.20.3.4:22'],
  ['same-host', ['--allow', 'all'], 'unseen shop/web → partner.example.net'],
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

test('an obsolete connection is not counted among the denied ones', async () => {
  const { needs, items } = await open('code/replaced-server').review()
  const listed = items.flatMap(({ connections }) => connections).length
  expect(needs).toMatchObject({ denied: listed, obsolete: 1, decided: 0 })
})

test('the rule of a monthly call stays in use between two calls', async () => {
  expect((await open('code/monthly').review('--allow', 'all', '--fail-on', 'unused')).status).toBe('ready')
})

test('a denial does not take a port from another peer of a shared rule', async () => {
  const { review } = open('code/shared-rule')
  const { items, written } = await review('--deny', '82873ffd')
  expect(items).toContainEqual(expect.objectContaining({ code: 'connection-admitted' }))
  expect(written.filter((file) => !/portolan-|default-deny/.test(file))).toEqual([])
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
    expect(text()).toMatch(
      /from=2026-12-01T07:30:00Z until=2026-12-01T10:00:00Z date=\S+ reason="a \\"planned\\" upgrade # 12"/,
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

describe('the other commands', () => {
  const sample = ['--flows', 'samples/review/flows.jsonl', '--from', 'samples/review/cluster.yaml']

  test('pass the recorded connections that the user denied, and only those', async () => {
    const { root } = open('code/applied')
    const codes = async () => [
      (await runWords(['check', '--apply', root, ...sample])).code,
      (await runWords(['policy', 'audit', '--policies', root, ...sample])).code,
    ]
    await runWords(['policy', 'review', root, '-n', 'shop', ...sample, ...usual, '--deny', '548c4bc7'])
    expect(await codes()).toEqual([1, 1])
    await runWords(['policy', 'review', root, '-n', 'shop', ...sample, '--deny', 'febf6d34'])
    expect(await codes()).toEqual([0, 0])
  })

  test('pass a declared connection that the user denied', async () => {
    const { review, root, from } = open('code/decided')
    await review(...usual)
    expect((await runWords(['check', '--apply', root, ...from])).code).toBe(1)
    await review('--deny', '76cb89eb')
    expect((await runWords(['check', '--apply', root, ...from])).code).toBe(0)
  })

  test('do not pass a rule for the address of a pod', async () => {
    const { run, root, from, flows } = open('code/pod-address')
    const audit = await runWords(['policy', 'audit', '--policies', root, '--flows', flows, ...from])
    expect([(await run()).code, audit.code]).toEqual([3, 3])
  })

  test('name the unexplained connections that a draft leaves out', async () => {
    const { err } = await runWords(['generate', 'networkpolicy', '-n', 'shop', ...sample])
    expect(err).toMatch(/files\.example\.net:443.*shop\/db:5432.*2 unexplained connections left out/s)
  })
})
