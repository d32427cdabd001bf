/** The broker's review of the applied policies, with its Events and its series. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeAll, expect, onTestFinished, test } from 'vitest'
import { callTool } from '#cli/mcp/call-tool'
import { tools } from '#cli/mcp/tools'
import { restrictReview } from '#query/applied/restrict-review'
import type { AppliedReview, WantedEvent } from '#wire/applied-record'
import { second } from '../store/fixtures'
import { runWords } from '../support/run-words'
import {
  call,
  db,
  dbService,
  defaultDeny,
  exporter,
  failed,
  outageOf,
  overdueTrial,
  policyOf,
  report,
  scanOf,
  shopObjects,
  skipToNextReview,
  viaService,
  web,
  wiki,
  worker,
} from './closed-shop'
import { describeBroker } from './engines'
import { fixedFeed } from './fixed-feed'

let feed = fixedFeed([])
const applyPolicies = (...policies: readonly object[]): void => {
  feed = fixedFeed([...shopObjects, ...policies])
}

describeBroker({ objects: { ...feed, read: () => feed.read() } }, (broker) => {
  const review = () => broker().read<AppliedReview>('/api/v1/applied-review')
  const outage = async () => (await review()).blocked.find(({ title }) => title === 'shop/web → data/db:5432')
  const events = async () => (await broker().send<{ items: WantedEvent[] }>('/api/v1/policy-events', {})).items
  const series = async (name: string): Promise<string[]> => {
    await review()
    const text = await (await broker().get('/metrics/traffic')).text()
    return text.split('\n').filter((line) => line.startsWith(`portolan_traffic_${name}{`))
  }
  const portolan = (...words: string[]) => runWords([...words, '--broker', broker().url])

  beforeAll(async () => {
    applyPolicies(defaultDeny, overdueTrial)
    const time = broker().clock.now() - 10 * second
    await report(broker(), [
      ...outageOf(web, time),
      call(exporter, time, { ...viaService, ...failed }),
      call(web, time, { ...failed, peer: wiki.address }),
      ...['198.51.100.7', '192.168.7.7'].map((peer) => call(db, time, { ...failed, direction: 'INGRESS', peer })),
      ...[400, 200, 0].map((age) => call(worker, time - age * second)),
    ])
    await broker().store.passes.foldEdges(broker().clock.now())
  })

  test('it lists a usual and a declared connection, but neither outside scanners nor an allowed one that fails', async () => {
    expect((await review()).blocked).toMatchObject([
      { title: 'shop/web → data/db:5432', isExpected: true, workedDays: 4, attempts: 1 },
      { title: 'data/exporter → data/db:5432', isExpected: true, workedDays: 0 },
    ])
  })

  test('each namespace is enforced, on trial or recording', async () => {
    expect((await review()).namespaces).toMatchObject([
      { name: 'data', enforced: ['ingress'] },
      { name: 'open', enforced: [], isOnTrial: true, recordedSince: null },
      { name: 'shop', enforced: [], recordedSince: expect.stringContaining('2026-09-06') },
    ])
  })

  test('the command of a blocked connection writes its rule', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'portolan-repair-'))
    onTestFinished(() => rmSync(directory, { recursive: true }))
    const [, ...words] = (await outage()).command.replace('DIR', directory).replace(' --broker', '').split(' ')
    const { out, err } = await portolan(...words, '-o', 'json')
    expect(out, err).toMatch(/"written": \[\s+"[^"]*data\//)
  })

  test("the client's pod and workload get an Event, which names only their own namespace's policies", async () => {
    const all = await events()
    const own = all.filter(({ object }) => object.namespace === 'shop')
    expect(own.map(({ object }) => object.name)).toEqual(['web', 'web-0'])
    expect(own[0].message).toBe(
      `Network policy blocks shop/web → data/db:5432 at the server's ingress. It worked on 4 days. The last attempt was at ${(await outage()).lastAttempt.slice(0, 19).replace('T', ' ')} UTC. Its id is ${(await outage()).id}. To repair it, unless the block is intended, run: portolan policy review -n shop --broker`,
    )
    expect(all.find(({ object }) => object.name === 'exporter').message).toContain('secret-deny')
  })

  test.each([
    'policy review -n shop',
    'top',
    'explain shop/web data/svc/postgres:5432',
    'explain data/svc/postgres',
    'explain shop/web',
  ])('%s gives the same id', async (command) => {
    expect((await portolan(...command.split(' '))).out).toContain((await outage()).id)
  })

  test('explain gives no id of another client', async () => {
    expect((await portolan('explain', 'shop/worker', 'data/svc/postgres:5432')).out).not.toContain((await outage()).id)
  })

  test('the MCP tool gives the id without --policies', async () => {
    const { text } = await callTool(tools.policy_review, { namespace: 'shop' }, { broker: broker().url })
    expect(text).toContain((await outage()).id)
  })

  test('an overdue trial gets an Event and a series', async () => {
    expect((await events()).filter(({ reason }) => reason === 'TrialForgotten')).toMatchObject([
      { object: { namespace: 'open' }, message: expect.stringContaining('due to end on 2020-01-02') },
    ])
    expect(await series('trial_forgotten')).toHaveLength(1)
  })

  test('a denied connection that keeps succeeding gets a series', async () => {
    expect(await series('not_enforced')).toEqual([expect.stringContaining('source="worker"')])
  })

  test('a report with a space in a DNS name gets an error that names the allowed characters', async () => {
    await expect(report(broker(), [call(web, broker().clock.now(), { dnsName: 'a b' })])).rejects.toThrow(
      'dnsName must have only ASCII letters, digits and punctuation',
    )
  })

  test('a reader of one namespace sees its connections, and nothing of the others', async () => {
    const own = restrictReview(await review(), ['shop'])
    expect(own).toMatchObject({ namespaces: [{ name: 'shop' }], blocked: [{ source: { name: 'web' } }], trials: [] })
    expect(JSON.stringify(own)).not.toMatch(/secret-deny|exporter/)
  })

  test('a scan that goes on keeps ten Events at most and one series, and does not hide the outage of its pod', async () => {
    const names = new Set<string>()
    const lines = new Set<string>()
    for (const firstPort of [3000, 2000, 1000]) {
      skipToNextReview(broker())
      await report(broker(), scanOf(web, broker().clock.now() - second, firstPort, 200))
      for (const { name, message } of await events()) if (message.includes('never succeeded')) names.add(name)
      for (const line of await series('blocked_unexpected')) lines.add(line)
    }
    expect([names.size, lines.size]).toEqual([10, 1])
    const ofScan = (await events()).find(({ name }) => names.has(name))
    expect(ofScan.message).toContain('a new call or an intruder, so the block may be intended. To examine it, run:')
    expect(ofScan.message).not.toContain('repair')
    expect((await events())[0].message).toContain((await outage()).id)
    expect((await review()).notes).toMatchObject([
      { text: expect.stringContaining('50 failed connections of shop/web') },
    ])
    expect(restrictReview(await review(), ['open']).notes).toEqual([])
  })

  test('hours later, the outage still has its series, and the scan has none', async () => {
    skipToNextReview(broker(), 5 * 3600)
    expect(await series('blocked')).toContainEqual(expect.stringContaining(`id="${(await outage()).id}"`))
    expect(await series('blocked_unexpected')).toEqual([])
  })

  test('a Service that is created again keeps its outage, and a deleted one has none', async () => {
    const others = [...shopObjects.filter((object) => object !== dbService), defaultDeny]
    feed = fixedFeed([...others, { ...dbService, metadata: { ...dbService.metadata, uid: 'another' } }])
    skipToNextReview(broker())
    expect(await outage()).toMatchObject({ workedDays: 4 })
    feed = fixedFeed([...others, policyOf('shop', 'no-egress', { policyTypes: ['Egress'] })])
    skipToNextReview(broker())
    expect((await review()).blocked.filter(({ isExpected }) => isExpected)).toEqual([])
  })

  test.each([
    ['a policy that allows everything', [defaultDeny, policyOf('data', 'emergency', { ingress: [{}] })]],
    ['the deletion of the policies', []],
  ])('%s ends the outage and the enforcement', async (_, policies) => {
    applyPolicies(...policies)
    skipToNextReview(broker())
    expect(await events()).toEqual([])
    expect(await series('namespace_enforced')).toContainEqual(expect.stringContaining('"data",direction="ingress"} 0'))
  })
})
