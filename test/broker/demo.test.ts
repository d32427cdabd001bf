import { type ChildProcess, spawn } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { stripVTControlCharacters } from 'node:util'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { type DemoBroker, startDemoBroker } from '../../src/cli/demo/demo-broker'
import { recordedDay } from '../../src/cli/demo/demo-day'
import { edgeTable } from '../../src/cli/demo/demo-edges'
import { readFrom } from '../../src/sources/read-from'
import type { EdgeRecord } from '../../src/wire/edge-record'
import { quietIo, runWords } from '../support/run-words'
import { expectToFit, tooWide } from '../support/terminal-width'
import { buildProgram, shortLived } from './broker-process'

const root = join(fileURLToPath(import.meta.url), '../../..')

type Ended = { readonly out: string; readonly err: string; readonly code: number | null }

function startDemo(
  args: readonly string[],
  env: NodeJS.ProcessEnv = {},
): { readonly child: ChildProcess; readonly ended: Promise<Ended> } {
  const child = spawn(process.execPath, [...shortLived, 'bin/portolan.js', 'demo', ...args], {
    cwd: root,
    env: { ...process.env, ...env },
  })
  let [out, err] = ['', '']
  child.stdout?.on('data', (chunk: Buffer) => {
    out += chunk.toString()
  })
  child.stderr?.on('data', (chunk: Buffer) => {
    err += chunk.toString()
  })
  const ended = new Promise<Ended>((done) => child.once('close', (code) => done({ out, err, code })))
  return { child, ended }
}

/** Returns the output between a heading and the next one. */
function stopOf(out: string, title: string): string {
  const from = out.indexOf(title)
  return from < 0 ? '' : (out.slice(from).split(/\n(?=\d+\. |Next steps)/)[0] ?? '')
}

test('demo --once prints the text tour and the sample flows, and exits', async () => {
  buildProgram()
  const { out, err, code } = await startDemo(['--once']).ended
  expect([code, err]).toEqual([0, ''])

  const edges = stopOf(out, 'Who talked to whom?')
  expect(edges).toMatch(/shop\/CronJob\/db-backup +shop\/StatefulSet\/db +5432\/TCP +48 +ALLOW/)
  expect(edges).toMatch(/analytics\/Deployment\/report +shop\/StatefulSet\/db +5432\/TCP +36 +ALLOW/)
  expect(edges).toMatch(/monitoring\/DaemonSet\/node-probe \(host network\) +shop\/StatefulSet\/db +5432\/TCP/)
  expect(edges).toMatch(/Unattributed +shop\/StatefulSet\/db +5432\/TCP +3 +ALLOW/)
  expect(edges).toMatch(/shop\/Deployment\/client +shop\/StatefulSet\/db +5432\/TCP +3 +DROP/)
  expect(edges).toMatch(/Internet +shop\/Deployment\/checkout +8080\/TCP/)
  expect(edges).toMatch(/shop\/Deployment\/web +kube-system\/Deployment\/coredns +53\/UDP/)
  // The third checkout pod was reported late. The total is 202 + 202 from the others, plus its 5.
  expect(edges).toMatch(/shop\/Deployment\/checkout +shop\/StatefulSet\/db +5432\/TCP +409 +ALLOW/)

  expect(stopOf(out, 'Who owned an IP at a given time?')).toMatch(/closest +pod shop\/client-/)
  expect(stopOf(out, 'What would default deny cut off?')).toMatch(
    /NOT READY.*10\.244\.2\.31 → shop\/db.*--deny +6f57e23e/s,
  )
  expect(stopOf(out, 'Take the namespace to default deny')).toMatch(/^ +READY +shop.*Wrote +policies\//ms)
  expect(stopOf(out, 'Why does this connection fail?')).toContain('Service shop/empty selects app=ghost')
  expect(out).toMatch(/1\. Who talked.*3\. What would default deny.*5\. Why does/s)
  expect(out).toMatch(/\nNext steps\n/)
  expect(out).not.toContain('keeps running')
}, 120_000)

describe('the recorded day', () => {
  const directory = mkdtempSync(join(tmpdir(), 'portolan-demo-test-'))
  let broker: DemoBroker
  async function startAndPlay(): Promise<void> {
    const listen = { address: '127.0.0.1', port: 0 }
    broker = await startDemoBroker(quietIo, { data: join(directory, 'data'), listen, mayMove: false })
    await broker.play(recordedDay((await readFrom([join(root, 'samples/shop')])).value))
  }
  beforeAll(startAndPlay)
  afterAll(async () => {
    await broker?.stop()
    rmSync(directory, { recursive: true, force: true })
  })

  test('broker queries fit 80 and 120 columns', async () => {
    const audit = 'policy audit --policies samples/recorded-day/tighter.yaml'
    for (const line of [
      'flows',
      'flows -o wide --limit 50',
      'who 10.244.1.31 --at 2026-10-06T17:00:00Z -o wide',
      'status',
      audit,
    ]) {
      for (const columns of [80, 120]) {
        const { code } = await expectToFit([...line.split(' '), '--broker', broker.url], columns)
        expect(code, line).toBeLessThan(2)
      }
    }
  })

  test('loading the sample flows into the same database again does not count them twice', async () => {
    const readEdges = async (): Promise<string> => {
      const answer = await fetch(`${broker.url}/api/v1/edges?since=-24h&limit=1000`)
      return edgeTable(((await answer.json()) as { items: EdgeRecord[] }).items)
    }
    const before = await readEdges()
    expect(before.split('\n').length).toBeGreaterThan(15)
    await broker.stop()
    await startAndPlay()
    expect(await readEdges()).toBe(before)
  })
})

test('the demo’s text tour fits 80 columns, except for commands', async () => {
  const { out } = await runWords(['demo', '--once'], { isTerminal: true, isMonochrome: true, columns: 80 })
  expect(out).toContain('Next steps')
  expect(tooWide(out, 80)).toEqual([])
})

test('the demo cleans up when its output is closed early', async () => {
  buildProgram()
  const directory = mkdtempSync(join(tmpdir(), 'portolan-demo-test-'))
  // From version 22, Node.js keeps its compile cache in that directory too.
  const { child, ended } = startDemo(['--once'], { TMPDIR: directory, NODE_DISABLE_COMPILE_CACHE: '1' })
  child.stdout?.once('data', () => child.stdout?.destroy())
  await ended
  expect(readdirSync(directory)).toEqual([])
  rmSync(directory, { recursive: true, force: true })
}, 120_000)

test('--tour prints the broker URL and runs until it is interrupted', async () => {
  buildProgram()
  const { child, ended } = startDemo(['--tour', '--listen', '127.0.0.1:0'])
  const stop = (): void => void child.kill('SIGKILL')
  process.once('exit', stop)
  const url = await new Promise<string>((done, fail) => {
    let out = ''
    child.stdout?.on('data', (chunk: Buffer) => {
      out += chunk.toString()
      const found = /The broker keeps running[\s\S]*?(http:\/\/[\d.:]+)\/docs/.exec(out)?.[1]
      if (found !== undefined) done(found)
    })
    void ended.then(({ err, code }) => fail(new RangeError(`it ended with ${code}: ${err}`)))
  })
  expect((await fetch(`${url}/health`)).status).toBe(200)
  child.kill('SIGINT')
  expect((await ended).code).toBe(0)
  process.off('exit', stop)
}, 120_000)

test('check --broker names the five problems of the live demo once each, and top and flows take every name', async () => {
  buildProgram()
  const { child, ended } = startDemo(['--listen', '127.0.0.1:0'])
  onTestFinished(async () => void (child.kill('SIGINT') && (await ended)))
  const url = await new Promise<string>((done) =>
    child.stdout?.on('data', (chunk) => done(/http:\/\/[\d.:]+/.exec(String(chunk))?.[0] ?? '')),
  )
  const expected = [
    ['explain.no-endpoints'],
    ['explain.endpoint-missing-from-rules', 'payments/svc/gateway'],
    ['check.dependency-blocked', 'shop/svc/db'],
    ['flow.failing', 'shop/svc/checkout'],
    ['flow.degraded', 'shop/svc/catalog'],
  ]
  const problemsOf = ({ findings }) =>
    findings
      .filter(({ severity }) => severity !== 'info')
      .map((one) => [one.code, ...new Set([one, ...one.related].flatMap((each) => each.connection?.target ?? []))])
  const kubeconfig = join(mkdtempSync(join(tmpdir(), 'portolan-demo-test-')), 'config')
  const cluster = { name: 'c', cluster: { server: 'https://127.0.0.1:1' } }
  const context = { name: 'c', context: { cluster: 'c' } }
  writeFileSync(kubeconfig, JSON.stringify({ clusters: [cluster], contexts: [context], 'current-context': 'c' }))
  onTestFinished(() => void vi.unstubAllEnvs())
  for (const path of [kubeconfig, '/dev/null']) {
    vi.stubEnv('KUBECONFIG', path)
    expect(problemsOf(JSON.parse((await runWords(['check', '--broker', url, '-o', 'json'])).out))).toEqual(expected)
  }
  const drafts = join(dirname(kubeconfig), 'drafts')
  const drafted = await runWords(['generate', 'networkpolicy', '-n', 'shop', '--broker', url, '--output-dir', drafts])
  expect(drafted.err).toContain('the connections of the recycled IPs above are not counted, and are denied')
  expect((await runWords(['check', '--broker', url, '--apply', drafts])).out).toMatch(
    /Recorded flows: \d+ still allowed/,
  )
  const policies = join(dirname(kubeconfig), 'policies')
  const review = (...words: string[]) =>
    runWords(['policy', 'review', policies, '-n', 'marketing', '--broker', url, ...words])
  const { items } = JSON.parse((await review('-o', 'json')).out)
  const suspicious = items.filter(({ section }) => section === 'suspicious')
  expect(suspicious.map(({ title }) => title).sort()).toEqual([
    'marketing/blog → 7 servers, 4 ports',
    'marketing/blog → cdn.metrics-sync.example:443',
  ])
  expect(await review(...suspicious.flatMap(({ id }) => ['--deny', id]), '--allow', 'usual')).toMatchObject({ code: 0 })
  const { blocked } = await (await fetch(`${url}/api/v1/applied-review`)).json()
  expect(blocked).toMatchObject([{ title: 'analytics/report → shop/db:5432' }])
  const { out: report } = await runWords(['policy', 'review', policies, '-A', '--broker', url, '-o', 'md'])
  expect(report).toMatch(/Cluster.*the broker.*127\.0\.0\.1.*Commit.*unknown.*Period\W+20[\d-]+ to 20/s)
  // The scan has failed attempts too, which no policy denies.
  expect(/Blocked attempts[^#]*/.exec(report)?.[0].match(/[\w/]+ → [\w/:]+/g)).toEqual([blocked[0].title])
  const explain = (...words: string[]) => runWords(['explain', 'analytics/report', 'shop/svc/db:5432', ...words])
  expect((await explain('--broker', url)).out).toContain(blocked[0].command)
  const repair = mkdtempSync(join(dirname(kubeconfig), 'repair-'))
  await runWords(['policy', 'review', repair, '-A', '--broker', url, '--allow', blocked[0].id])
  expect((await explain('--from', 'samples/demo', '--from', repair)).out).toMatch(/✓ policy/)
  rmSync(dirname(kubeconfig), { recursive: true })
  expect((await runWords(['explain', 'https://shop.example.com/reports', '--broker', url])).out).toContain('HTTP 503')

  const run = (line: string, io = {}) => runWords([...line.split(' '), '--broker', url], io)
  const rowsOf = ({ out }) =>
    out
      .match(/^20.*/gm)
      .map((row) => row.split(/ +/).slice(1, 5).join(' '))
      .sort()
  for (const name of ['shop/cache', 'shop/sts/cache', 'shop/svc/cache:6379', 'cache.shop.svc.cluster.local']) {
    expect(rowsOf(await run(`flows ${name}`))).toEqual(['shop/catalog shop/cache 6379/TCP ALLOW'])
    expect((await run(`flows --to-workload ${name}`)).out).toContain('shop/cache-0')
    expect((await run(`top ${name}`)).out).toMatch(/Largest by bytes \(1\)\n.*\nshop\/catalog +shop\/cache/)
  }
  expect(rowsOf(await run('flows shop/db --verdict DROP'))).toEqual(['analytics/report shop/db 5432/TCP DENIED'])
  expect(rowsOf(await run('flows https://api.bank.example/v1'))).toEqual([
    'payments/gateway api.bank.example 443/TCP ALLOW',
  ])
  expect((await run('top api.bank.example')).out).toMatch(/\(1\)\n.*\npayments\/gateway +api.bank.example/)
  expect((await run('top https://shop.example.com/')).out).toMatch(/ingress-nginx\/controller +shop\/web/)
  expect((await run('top shop/db', { isTerminal: true })).out).toContain('\u001b[31mdenied\u001b[0m')
  for (const line of ['top shop/cahce', 'flows shop/cahce', 'flows --to-workload shop/cahce', 'flows -n shpo'])
    expect(await run(line)).toMatchObject({ code: 2, out: '', err: expect.stringMatching(/did you mean shop/) })
  expect(await run('explain shop/db')).toMatchObject({ code: 1, out: expect.stringContaining('analytics/report') })
  expect(await run('explain https://api.bank.example/')).toMatchObject({
    code: 0,
    out: expect.stringContaining('payments/gateway'),
  })
  expect((await run('path shop/checkout payments/gateway')).out).not.toContain('DENIED')
  expect((await run('flows -f samples/demo')).code).toBe(2)
  const { out: narrow } = await run('top', { isTerminal: true, columns: 80 })
  expect(
    Math.max(
      ...stripVTControlCharacters(narrow)
        .split('\n')
        .map((line) => line.length),
    ),
  ).toBeLessThanOrEqual(80)
  const archive = join(mkdtempSync(join(tmpdir(), 'portolan-demo-test-')), 'demo.tar.gz')
  onTestFinished(() => rmSync(dirname(archive), { recursive: true }))
  expect((await run(`collect ${archive}`)).out).toMatch(/^Wrote [1-9]\d+ objects/)
  expect((await run('who shop/db')).err).toContain('portolan flows shop/db')
}, 120_000)

test('an invalid port is rejected before any output', async () => {
  const { out, err, code } = await startDemo(['--listen', 'here']).ended
  expect([out, code]).toEqual(['', 2])
  expect(err).toContain('--listen here: write IP:PORT such as 127.0.0.1:8090')
})
