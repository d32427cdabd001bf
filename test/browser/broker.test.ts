/** The UI of a broker that requires a token, behind a proxy that serves it under a sub-path. */
import { once } from 'node:events'
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest'
import { Failure } from '#base/failure'
import type { ClusterClient } from '#sources/cluster/client'
import { feedFromFiles } from '#sources/object-feed'
import { recordBlockedReport } from '../broker/blocked-report'
import { clientOf } from '../broker/broker-client'
import { openBroker, type TestBroker } from '../broker/running-broker'
import { readTree } from '../support/read-tree'
import { runWords } from '../support/run-words'
import { answer, item, summary } from './review-steps'
import { button, details, downloaded, edgesOf, link, patiently, startServer, test, textOf, withBrowser } from './steps'

const open = withBrowser()
const token = 'read-token-for-the-browser-tests'
const prefix = '/tools/portolan'
let broker: TestBroker
let url: string

/** An API server that knows one user, who may list the pods of one namespace. */
const authCluster = {
  signal: AbortSignal.abort(),
  async create(path: string, { spec }) {
    if (spec.token === 'unreviewable') throw new Failure('cluster.unreachable', 'https://10.0.0.1:6443 is unreachable')
    if (path.endsWith('tokenreviews'))
      return { status: { authenticated: spec.token === 'developer', user: { username: 'dev' } } }
    return { status: { allowed: spec.resourceAttributes.namespace === 'team' } }
  },
} as unknown as ClusterClient

const proxy = createServer((incoming, outgoing) => {
  if (!incoming.url?.startsWith(`${prefix}/`)) return void outgoing.writeHead(404).end()
  const upstream = request(
    broker.url + incoming.url.slice(prefix.length),
    { method: incoming.method, headers: incoming.headers },
    (response) => {
      response.pipe(outgoing.writeHead(response.statusCode ?? 502, response.headers))
    },
  )
  incoming.pipe(upstream).on('error', () => outgoing.destroy())
  outgoing.on('close', () => upstream.destroy())
})

beforeAll(async () => {
  broker = await openBroker({ authCluster, tokens: [{ source: 'test', value: token, scopes: ['read'] }] })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}${prefix}`
})
afterAll(async () => {
  proxy.close()
  await broker.stop()
})

async function record(namespace: string, names: string[], ageSeconds = 0, into = broker) {
  const now = into.clock.now()
  const flow = {
    direction: 'EGRESS',
    protocol: 'TCP',
    ownPort: 0,
    peerAddress: '203.0.113.9',
    peerPort: 443,
    decision: 'ALLOW',
    time: now - ageSeconds * 1e6,
  } as const
  const { bad } = await into.store.ingest({
    rows: names.map((name) => ({ ...flow, pod: { namespace, name, address: '10.0.0.1' } })),
    now,
  })
  expect(bad).toEqual([])
}

async function signIn(path: string, secret = token) {
  const opened = await open(url + path)
  await opened.page.getByLabel('Token').fill(secret)
  await button(opened.page, 'Sign in').click()
  return opened
}

test('a wrong token is rejected with a message', async () => {
  const { page } = await signIn('/', 'mistyped')
  await textOf(page.getByRole('main')).toContain('rejected this token')
})

test('the live tail works with a token, pauses, resumes and reconnects, with no token in a URL', async () => {
  const { page, requests } = await signIn('/flows?view=records&namespace=live')
  const main = page.getByRole('main')
  await textOf(main).toContain('No flows match')
  await record('live', ['first-pod'])
  await textOf(main).toContain('first-pod')
  await button(page, /^Live/).click()
  await record('live', ['second-pod'])
  await page.waitForTimeout(1000)
  expect(await main.textContent()).not.toContain('second-pod')
  await button(page, /^Paused/).click()
  await textOf(main).toContain('second-pod')
  proxy.closeAllConnections()
  await record('live', ['third-pod'])
  await textOf(main).toContain('third-pod')
  await button(page, 'second-pod').click()
  await expect.poll(() => page.locator('.flow').count(), patiently).toBe(1)
  expect(requests.filter((one) => one.includes(token) || !one.startsWith(url))).toEqual([])
  await button(page, 'Sign out').click()
  await page.getByLabel('Token').waitFor()
})

test('a live update adds a workload without moving the others', async () => {
  await record('stable', ['m', 'n'])
  const { page } = await signIn('/?namespace=stable')
  await edgesOf(page).toHaveLength(2)
  const before = await button(page, 'stable/m, Pod').getAttribute('transform')
  await record('stable', ['a'])
  await button(page, 'stable/a, Pod').waitFor()
  expect(await button(page, 'stable/m, Pod').getAttribute('transform')).toBe(before)
})

test('markup and formulas in names stay text in the page and in exports', async () => {
  const markup = '<img src=x onerror=alert(1)>'
  await record('names', [markup, '=1+1'])
  const { page } = await signIn('/?namespace=names')
  await button(page, `names/${markup}, Pod`).click()
  await textOf(details(page)).toContain(markup)
  const svg = String(await downloaded(page, 'Export SVG'))
  expect(svg).toContain('&lt;img src=x')
  expect(svg).not.toContain('<img')
  expect(String((await downloaded(page, 'Export PNG')).subarray(1, 4))).toBe('PNG')
  await link(page.getByRole('navigation'), 'Flows').click()
  await button(page, markup).waitFor()
  expect(await page.locator('img').count()).toBe(0)
  await button(page, 'Flow records').click()
  expect(String(await downloaded(page, 'CSV'))).toContain(",'=1+1,")
})

test('a large map is shown as a matrix, and the flow list renders only visible rows and loads more on demand', async () => {
  await record(
    'big',
    Array.from({ length: 700 }, (_, index) => `pod-${index}`),
    600,
  )
  const { page } = await signIn('/?namespace=big')
  const cells = page.getByLabel('Connections', { exact: true })
  const position = { x: 10, y: 30 }
  await cells.hover({ position })
  const client = await page.locator('.matrix .rows .name').nth(1).textContent()
  expect(await cells.locator('title').textContent()).toContain(`${client} → `)
  const [name, corner] = [await page.locator('.matrix .columns .name').first().boundingBox(), await cells.boundingBox()]
  expect(name.x).toBe(corner.x)
  expect(await page.locator('.matrix .columns').evaluate((row) => getComputedStyle(row).columnGap)).toBe('normal')
  expect(String(await downloaded(page, 'Export CSV')).match(/pod-\d+/g)).toHaveLength(700)
  await button(page, /Copy link/).waitFor()
  await cells.click({ position })
  expect(new URL(page.url()).searchParams.get('select')).toContain(`/${client}>`)
  await link(page.getByRole('navigation'), 'Flows').click()
  await page.locator('[aria-rowcount="701"]').waitFor()
  await button(page, 'Flow records').click()
  await page.locator('[aria-rowcount="501"]').waitFor()
  await page.locator('.flow-table').evaluate((table) => table.scrollTo(0, table.scrollHeight))
  await page.locator('[aria-rowcount="701"]').waitFor()
  expect(await page.locator('.flow').count()).toBeLessThan(50)
  expect(
    String(await downloaded(page, 'CSV'))
      .trim()
      .split('\n'),
  ).toHaveLength(701)
})

test('an export has what the screen shows', async () => {
  await record('export', ['ledger', 'web', 'api'])
  const { page } = await signIn('/?namespace=export&port=443')
  await button(page, 'export/ledger, Pod').waitFor()
  const svg = String(await downloaded(page, 'Export SVG'))
  expect(svg).toMatch(/>Observed traffic from \S+ to \S+; [^<]*port is 443[^<]*<.*>Allowed</s)
  await link(page.getByRole('navigation'), 'Flows').click()
  await page.getByLabel('Search connections').fill('ledger')
  await page.locator('[aria-rowcount="2"]').waitFor()
  const [, ...rows] = String(await downloaded(page, 'CSV'))
    .trim()
    .split('\r\n')
  expect(rows).toEqual([expect.stringMatching(/^export\/ledger,.*,443\/TCP,allowed,/)])
})

test('the export of paused flow records has no newer flow than the table', async () => {
  await record('paused', ['early'])
  const { page } = await signIn('/flows?view=records&namespace=paused')
  await page.locator('[aria-rowcount="2"]').waitFor()
  await button(page, 'Live: pause updates').click()
  const before = String(await downloaded(page, 'CSV'))
  await record('paused', ['early', 'late'])
  expect(before).toContain('early')
  expect(String(await downloaded(page, 'CSV'))).toBe(before)
})

test('an invalid filter and missing cluster objects are explained', async () => {
  const { page } = await signIn('/?port=http')
  await textOf(page.getByRole('alert')).toContain('The value of “port” must')
  await link(page, /^Problems/).click()
  await textOf(page.getByRole('main')).toContain('--watch-cluster')
})

test('the Problems page shows the size of the database, the free space and the days left', async () => {
  const { page } = await signIn('/')
  await link(page, /^Problems/).click()
  await textOf(page.getByRole('main')).toMatch(/Storage.*MB used, .*B free, .* left at the current traffic/s)
})

test('with one of two nodes reporting and a pod not captured, the Agents table says what status says', async () => {
  const own = await openBroker({ objects: await feedFromFiles(['samples/demo']) })
  onTestFinished(own.stop)
  const uncaptured = [{ namespace: 'shop', name: 'db-0', reason: 'no-interface' }]
  const counts = { pods: 2, interfaces: 1, queuedReports: 0, lost: {}, problems: [] }
  const state = { version: '0.0.0-test', source: 'bpf', mode: 'audit', ...counts, uncaptured }
  const through = own.clock.now()
  const report = { stream: 'test', sequence: 1, through, pendingAddresses: [], pods: [], hasAllPods: false, flows: [] }
  await own.send('/api/v1/agents/node-a/reports', { clockOffset: 0, state, report })
  const { code, out } = await runWords(['status', '--broker', own.url])
  expect(code).toBe(1)
  const status = out.replaceAll(/\s+/g, ' ')

  const { page } = await open(`${own.url}/checks`)
  const agents = page.getByRole('region', { name: 'Agents' })
  await textOf(agents).toMatch(/node-b\s+No agent.*node-a.*shop\/db-0 is not captured/s)
  expect(status).toContain(`FAIL ${await agents.locator('header .badge.bad').innerText()}`)
  for (const note of await agents.locator('small').allInnerTexts()) expect(status).toContain(note)
})

test('pages have a strict Content-Security-Policy, and a missing asset is a 404', async () => {
  const policy = (await broker.get('/flows')).headers.get('content-security-policy')
  expect(policy).toContain("default-src 'none'")
  expect(policy).not.toContain('unsafe')
  expect((await broker.get('/assets/missing.js')).status).toBe(404)
})

test('a token for one namespace is offered only what it may use', async () => {
  await record('team', ['own-pod'])
  await broker.store.passes.foldEdges(broker.clock.now())
  const { page } = await signIn('/map', 'developer')
  const forbidden: string[] = []
  page.on('response', (response) => response.status() === 403 && forbidden.push(response.url()))
  await button(page, /own-pod to /).click()
  await link(details(page), 'Flow records').waitFor()
  expect(await link(page, 'Explain').count()).toBe(0)
  await link(details(page), 'Flow records').click()
  await page.locator('.flow .w-time').click()
  expect(await button(page, 'Details').count()).toBe(0)
  await link(page, /^Problems/).click()
  await textOf(page.getByRole('main')).toContain('This token reads only some namespaces')
  expect(await button(page, 'Explain').count()).toBe(0)
  await link(page, 'Review').click()
  await textOf(page.getByRole('main')).toContain('Your namespaces')
  expect(forbidden).toEqual([])
})

test('a failed sign-in does not show the address of the API server', async () => {
  const { page } = await signIn('/', 'unreviewable')
  await textOf(page.getByRole('alert')).toContain('could not review the token')
  expect(await page.locator('body').textContent()).not.toContain('10.0.0.1')
  expect(broker.log()).toContain('10.0.0.1:6443')
})

test('a token for one namespace does not learn the address of a cluster that cannot be read', async () => {
  const feed = await feedFromFiles(['samples/demo'])
  const objects = { ...feed, name: 'https://10.0.0.1:6443', warning: () => 'https://10.0.0.1:6443 is unreachable' }
  const own = await openBroker({ authCluster, objects, tokens: [{ source: 'test', value: token, scopes: ['read'] }] })
  onTestFinished(own.stop)
  await record('team', ['own-pod'], 0, own)
  await own.store.passes.foldEdges(own.clock.now())
  const serverFor = async (secret: string) =>
    (await own.get('/api/v1/server', { Authorization: `Bearer ${secret}` })).text()
  expect(await serverFor(token)).toContain('10.0.0.1')
  expect(await serverFor('developer')).toContain('A cluster-wide token shows why')
  expect(await serverFor('developer')).not.toContain('10.0.0.1')
})

test.each([
  ['an open cluster', ['samples/demo']],
  ['a closed cluster', ['samples/demo', 'samples/demo-teams']],
])('the review of %s ends with its lines, and with one command that writes them', async (_, samples) => {
  const own = await startServer(
    'broker',
    '--insecure',
    '--data',
    ':memory:',
    ...samples.flatMap((one) => ['--from', one]),
  )
  onTestFinished(async () => void (await own.stop()))
  await recordBlockedReport(clientOf(own), new Date().toISOString())
  const { page } = await open(`${own.url}/review?find=analytics/report`)
  await textOf(item(page)).toContain('analytics/report → shop/db:5432')
  await answer(page, /^Allow/).click()
  await button(page, 'Summary').click()
  const end = page.getByRole('region', { name: 'Make these decisions in your checkout' })
  const line = 'allow analytics/report -> shop/db:5432'
  await end.getByText(/^\+ /).first().waitFor()
  await textOf(end).toContain(`+ ${line}`)
  expect(await button(summary(page), /files/i).count()).toBe(0)

  const directory = mkdtempSync(join(tmpdir(), 'portolan-checkout-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  cpSync('samples/demo/policies.yaml', join(directory, 'policies.yaml'))
  const words = (await end.locator('.command-line code').textContent()).split(' ').slice(1)
  await runWords(words.map((word) => (word === 'policies' ? directory : word)))
  expect(JSON.stringify(readTree(directory))).toContain(line)
})

test('signing out asks before it deletes the drafts of the tab', async () => {
  const { page } = await signIn('/')
  await page.evaluate(`sessionStorage.setItem('portolan-draft:db.yaml', 'kind: NetworkPolicy')`)
  await button(page, 'Sign out').click()
  await button(page, 'Delete them and sign out').click()
  await page.getByLabel('Token').waitFor()
  expect(await page.evaluate('sessionStorage.length')).toBe(0)
})

test('an unknown path links to the home page, also under a prefix', async () => {
  const { page } = await open(`${url}/no/such/page`)
  await link(page, 'Open Portolan').click()
  await page.getByLabel('Token').waitFor()
})
