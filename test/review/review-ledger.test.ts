/** Inputs on which a review once lost a connection, or called files READY that cut one off. */
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { open } from '../support/review-cases'
import { runWords } from '../support/run-words'

const all = ['--allow', 'all']

test.each([
  ['code/no-dns', [], 'denied 2 workloads → cluster DNS'],
  ['code/other-namespace', [], 'denied shop/web → bank/ledger:9000'],
  ['code/calico-pass', ['--semantics', 'calico', ...all], 'open ingress of shop bypasses its default deny'],
  ['code/declared-443', all, 'denied shop/web → pay.example.net:443'],
  ['code/load-balancer', all, 'denied any client → shop/web:8080'],
  ['code/stop-waiting', [], 'denied shop/web → shop/api:8080'],
  ['code/dropped-label', [], 'denied shop/web → shop/db:5432'],
  ['code/one-replica', [], 'denied shop/web → shop/db:5432'],
  ['code/deny-partly', [], 'open shop/web → paste.example.org:443'],
  ['code/deny-crowd', [], 'open public clients → shop/db:5432'],
  ['outages/declared-name', all, 'denied shop/api → refunds.example.org:443'],
  ['outages/declared-webhook', all, 'denied any client → shop/operator:10250'],
  ['outages/peers', [], 'denied shop/queue → shop/queue:4369'],
  ['outages/metadata', [], 'denied shop/upload → 169.254.169.252:988'],
  ['outages/ping', [], 'denied shop/fetcher → vpn/gateway:8/ICMP'],
  ['outages/addresses', all, 'denied shop/sync → the internet:443'],
  ['upstream/metadata', [], 'denied shop/web → the node-local address 169.254.170.23:80'],
  ['upstream/declared-name', [], 'denied shop/web → api.cards.example.net:443'],
  ['upstream/localhost', [], 'denied the nodes → shop/web:8080'],
  ['upstream/no-names', [], 'denied shop/web → 52.94.0.0/22:443'],
  ['lab/hairpin', [], 'denied hairpin/app → hairpin/app:8080'],
  ['lab/hostnet', [], 'denied the nodes → hostnet/app:8080'],
  ['lab/rotate', all, 'denied rotate/app → pay.example.net:443'],
  ['lab/cached', all, 'denied cached/app → geo.example.net:443'],
  ['lab/dynport', all, 'denied dynport/app → dynport/ftp:32768-60999'],
  ['lab/shop', all, 'denied dev/miner → shop/cache:6379'],
])('%s %j is not ready, because of "%s"', async (name, words, title) => {
  const { status, titles } = await open(name).review(...words)
  expect([status, titles]).toEqual(['not-ready', expect.arrayContaining([expect.stringContaining(title)])])
})

test.each([
  'outages/declared-name',
  'outages/declared-webhook',
  'outages/peers',
  'outages/metadata',
  'outages/ping',
  'outages/hook-labels',
  'outages/addresses',
  'outages/router',
  'upstream/metadata',
  'upstream/no-names',
  'lab/hairpin',
  'lab/hostnet',
  'lab/rotate',
  'lab/nodeport',
  'lab/dynport',
  'lab/canary',
  'lab/peers',
])('%s gets ready by allowing its items, and then the audit denies none of its flows', async (name) => {
  const { finish, root, from, flows } = open(name)
  await finish()
  const { out } = await runWords(['policy', 'audit', '--policies', root, '--flows', flows, ...from, '-o', 'json'])
  expect(JSON.parse(out).denied.flows).toBe(0)
})

test('a missing default deny is an item, and allowing it writes the policies', async () => {
  const { review, text } = open('code/deny-moves')
  const { review: fresh, text: written } = open('code/scanners')
  const { id } = (await fresh()).blocking.find(
    ({ title }) => title === 'shop has no default deny for ingress and egress',
  )
  await fresh('--allow', id)
  expect([written().includes('zz-default-deny-egress'), written().includes(id)]).toEqual([true, false])
  expect((await review()).titles.join() + text()).not.toMatch(/no default deny|zz-default/)
})

test.each([
  ['link-local', '7114bee3'],
  ['own-node', '5ec6fbf5'],
])('the rule of %s is in use', async (name, id) => {
  const { run, review } = open(`code/${name}`)
  expect((await review()).items.filter(({ kind }) => kind === 'unused')).toEqual([])
  expect(await run('--remove', id)).toMatchObject({ code: 2 })
})

test('each flow or setting that cannot be evaluated is an item, which the user can accept', async () => {
  const { review, finish, text } = open('code/unknown-flows')
  const { status, needs, titles } = await review(...all)
  expect([status, needs.unknown]).toEqual(['unknown', 5])
  for (const end of ['shop/export', 'shop/import', 'auth/sso', 'mail.example.net', 'svc/ledger'])
    expect(titles).toContainEqual(expect.stringMatching(new RegExp(`^unseen .*${end}`)))
  await finish()
  expect(text()).not.toMatch(/10\.96\.7\.7|app: sso/)
})

describe('a decision changes only its item', () => {
  test('dropped clients do not open a port to the internet', async () => {
    const { review, text } = open('code/scanners')
    expect((await review(...all)).titles).toContain('denied failed public clients → shop/db:5432')
    expect(text()).not.toContain('0.0.0.0/0')
  })

  test('a removal that cuts off a rare client is refused', async () => {
    expect(await open('code/remove-open').run('--remove', '354bfaa2')).toMatchObject({
      code: 2,
      err: expect.stringContaining('lab/debug → shop/db:5432 is open, so it takes --allow'),
    })
  })

  test('two Jobs whose names look generated keep their own access', async () => {
    const { review, evaluate } = open('code/job-names')
    await review(...all)
    expect([
      await evaluate('shop/job/backup-pgsql', 'shop/sts/db:5432'),
      await evaluate('shop/job/backup-mssql', 'shop/sts/db:5432'),
    ]).toEqual([0, 1])
  })

  test('a denial holds after its client gets an owner', async () => {
    expect(await open('code/deny-moves').review(...all)).toMatchObject({
      written: [],
      needs: { denied: 0, decided: 1 },
    })
  })

  test('an unrelated ipBlock does not keep a declared call from getting both rules', async () => {
    const { review, evaluate } = open('code/ip-block')
    expect((await review(...all)).needs).toMatchObject({ denied: 0, unknown: 0 })
    expect(await evaluate('shop/deploy/web', 'shop/deploy/api:8080')).toBe(0)
  })

  test('a handwritten rule for a whole namespace is not deleted for the denial of one client', async () => {
    const { run, text } = open('code/old-denial')
    const before = text()
    expect(await run('--remove', '354bfaa2')).toMatchObject({ code: 2 })
    expect(text()).toBe(before)
  })
})

describe('a rule names what lasts', () => {
  test.each([
    ['lab/hostnet', 'every node', /(?:cidr: 192\.168\.77\.\d+\/32.*){3}/s],
    ['lab/dynport', 'a range of ports', /port: 32768, endPort: 60999/],
    ['lab/rotate', 'a range of addresses', /203\.0\.113\.0\/24/],
    ['outages/addresses', 'the internet without the private ranges', /0\.0\.0\.0\/0.*10\.0\.0\.0\/8/s],
  ])('%s gets %s', async (name, _, pattern) => {
    const { finish, text } = open(name)
    await finish()
    expect(text()).toMatch(pattern)
  })

  test('a canary without replicas is a backend of its Service', async () => {
    const { review } = open('lab/canary')
    const { blocking } = await review()
    expect(blocking.find(({ title }) => title.includes('svc/api')).connections).toContainEqual(
      expect.objectContaining({ destination: 'canary/Deployment/api-next' }),
    )
  })

  test('the address of a node in the pod network is fragile', async () => {
    expect((await open('upstream/openshift').review(...all)).items).toContainEqual(
      expect.objectContaining({ kind: 'fragile', title: '10.244.2.2 → shop/web:8080' }),
    )
  })
})

test('the audit denies a pod’s call to its own Service, and does not pass a call from its own node', async () => {
  const countsOf = async (name: string) => {
    const { review, root, from, flows } = open(name)
    await review('--allow', (await review()).blocking.find(({ kind }) => kind === 'open').id)
    const { out } = await runWords(['policy', 'audit', '--policies', root, '--flows', flows, ...from, '-o', 'json'])
    return JSON.parse(out)
  }
  expect((await countsOf('lab/hairpin')).groups).toContainEqual(
    expect.objectContaining({ subject: 'hairpin/Deployment/app', direction: 'ingress' }),
  )
  expect((await countsOf('lab/hostnet')).unknowns).toContainEqual(expect.objectContaining({ reason: 'next-pod' }))
})

const asksAgain = { code: 1, out: expect.stringContaining('shop/web → shop/db:5432') }
// From 0.11.0, the stored access has the denials too, so the review notices that their file is gone.
const refuses = { code: 2, err: expect.stringContaining('portolan-decisions.txt') }

test.each([
  ['0.6.0', asksAgain],
  ['0.7.0', asksAgain],
  ['0.8.0', asksAgain],
  ['0.9.0', asksAgain],
  ['0.10.0', asksAgain],
  ['0.11.0', refuses],
  ['0.12.0', refuses],
])('the files and the decisions of %s stay READY, and its denials still hold', async (version, withoutDecisions) => {
  const root = mkdtempSync(join(tmpdir(), 'portolan-ledger-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  cpSync(`test/recordings/${version}/policies`, root, { recursive: true })
  const input = ['--flows', 'samples/review/flows.jsonl', '--from', 'samples/review/cluster.yaml']
  const review = () => runWords(['policy', 'review', root, '-n', 'shop', ...input])
  expect(await review()).toMatchObject({
    code: 0,
    out: expect.stringContaining('shop/web → shop/db:5432, blocked by a deny line'),
  })
  rmSync(join(root, 'portolan-decisions.txt'))
  expect(await review()).toMatchObject(withoutDecisions)
})

test('-o wide lists the id of each connection of an item', async () => {
  const { root, flows, from, review } = open('outages/addresses')
  const { connections } = (await review()).items.find((item) => item.connections.length > 1)
  const { out } = await runWords(['policy', 'review', root, '-n', 'shop', '--flows', flows, ...from, '-o', 'wide'])
  for (const { id } of connections) expect(out).toContain(id)
})

test('a router on the host network gets the same address of every node, unless a wider rule covers them', async () => {
  const narrow = open('outages/router')
  const recorded = (await narrow.review()).blocking.filter(({ title }) => !title.startsWith('any node'))
  await narrow.review(...recorded.flatMap(({ id }) => ['--allow', id]))
  expect(narrow.text()).toMatch(/10\.244\.1\.2\/32.*10\.244\.2\.2\/32/s)
  const wide = open('outages/router')
  await wide.finish()
  expect(wide.text()).not.toContain('/32')
})
