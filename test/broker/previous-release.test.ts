/** Opens the data that earlier releases wrote, and compares the API's responses with each release's own. */
import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { brotliDecompressSync, gunzipSync } from 'node:zlib'
import { afterAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { startCaptureClock } from '#agent/capture/capture-clock'
import { createCaptureHealth } from '#agent/capture/capture-health'
import { startReportSender } from '#agent/capture/delivery/send-reports'
import { openSpool } from '#agent/capture/delivery/spool'
import { createBrokerPoster } from '#sources/broker-post'
import { readSettings } from '#sources/repository/settings'
import type { AgentReport } from '#wire/agent-report'
import type { EdgeRecord } from '#wire/edge-record'
import type { FlowRecord } from '#wire/flow-record'
import { describePostgres } from '../store/describe-stores'
import { createDatabase } from '../store/shared-postgres'
import { runWords } from '../support/run-words'
import { openBroker, type TestBroker, type TestBrokerOptions } from './running-broker'

type Release = {
  readonly version: string
  /** Shortly after the recording. */
  readonly now: string
  readonly spooledFlows: number
  readonly subdirectory?: string
}
const first: Release = { version: '0.1.0', now: '2026-12-26T04:50:00', spooledFlows: 16 }
const second: Release = { version: '0.2.0', now: '2026-12-26T16:34:00', spooledFlows: 4 }
const third: Release = { version: '0.3.0', now: '2026-12-27T10:44:00', spooledFlows: 4 }
const fourth: Release = { version: '0.4.0', now: '2026-12-28T11:01:00', spooledFlows: 4 }
const fifth: Release = { version: '0.5.0', now: '2026-12-29T12:00:00', spooledFlows: 4 }
const sixth: Release = { version: '0.6.0', now: '2026-12-29T21:20:00', spooledFlows: 4 }
const seventh: Release = { version: '0.7.0', now: '2026-12-30T12:03:00', spooledFlows: 4 }
const eighth: Release = { version: '0.8.0', now: '2026-12-31T11:56:00', spooledFlows: 19 }
const ninth: Release = { version: '0.9.0', now: '2027-01-01T06:08:00', spooledFlows: 25 }
const tenth: Release = { version: '0.10.0', now: '2027-01-02T14:42:00', spooledFlows: 24 }
const eleventh: Release = { version: '0.11.0', now: '2027-01-04T04:42:00', spooledFlows: 48 }
const twelfth: Release = { version: '0.12.0', now: '2027-01-04T21:20:00', spooledFlows: 4 }
const thirteenth: Release = { version: '0.13.0', now: '2027-01-06T05:55:00', spooledFlows: 4 }
const fourteenth: Release = { version: '0.14.0', now: '2027-01-10T10:15:00', spooledFlows: 4 }
const sinceSixth = [sixth, seventh, eighth, ninth, tenth, eleventh, twelfth, thirteenth, fourteenth]
const releases = [first, second, third, fourth, fifth, ...sinceSixth]

const recorded = ({ version, subdirectory = '' }: Release, name: string): string =>
  join('test/recordings', version, subdirectory, name)
const unzip = (release: Release, name: string): string => gunzipSync(readFileSync(recorded(release, name))).toString()
const reportsOf = (release: Release): readonly AgentReport[] =>
  JSON.parse(`[${unzip(release, 'reports.jsonl.gz').trim().split('\n')}]`)
const range = 'since=2026-12-26T00:00:00Z&until=2027-01-10T22:00:00Z'

const scratch = mkdtempSync(join(tmpdir(), 'portolan-previous-'))
afterAll(() => rmSync(scratch, { recursive: true }))
const newDirectory = (): string => mkdtempSync(join(scratch, 'data-'))

async function open({ now }: Release, place: Pick<TestBrokerOptions, 'data' | 'database'>): Promise<TestBroker> {
  const broker = await openBroker({ ...place, now })
  onTestFinished(broker.stop)
  return broker
}

function openEmbedded(release: Release): Promise<TestBroker> {
  const data = newDirectory()
  execFileSync('tar', ['-x', '-C', data], {
    input: brotliDecompressSync(readFileSync(recorded(release, 'embedded.tar.br'))),
  })
  return open(release, { data })
}

async function openDump(release: Release): Promise<TestBroker> {
  const database = (await createDatabase()).url()
  execFileSync('psql', ['--no-psqlrc', '--set=ON_ERROR_STOP=1', database], { input: unzip(release, 'postgres.sql.gz') })
  return open(release, { database })
}

async function expectSameData(release: Release, broker: TestBroker): Promise<void> {
  const responses: Readonly<Record<string, object>> = JSON.parse(unzip(release, 'responses.json.gz'))
  for (const [path, response] of Object.entries(responses))
    expect(await broker.read(path), path).toMatchObject(response)
  await expectFromWeb(broker, { TCP: 22, UDP: 0 })
}

/** Counts the connections that port 8080 received from `web`, in the flows and in the edges. */
async function expectFromWeb(broker: TestBroker, expected: Readonly<Record<string, number>>): Promise<void> {
  await broker.store.passes.foldEdges(broker.clock.now())
  const flows = await broker.read<{ items: FlowRecord[] }>(
    `/api/v1/flows?${range}&from.workload=web&direction=INGRESS&port=8080`,
  )
  const { items } = await broker.read<{ items: EdgeRecord[] }>(`/api/v1/edges?${range}`)
  const edges = items.filter(({ from, port }) => from.workload?.name === 'web' && port === 8080)
  for (const rows of [flows.items, edges.filter(({ observedAt }) => observedAt === 'to')]) {
    const totals: Record<string, number> = { TCP: 0, UDP: 0 }
    for (const { protocol, hits } of rows) totals[protocol] = (totals[protocol] ?? 0) + hits
    expect(totals).toEqual(expected)
  }
}

/** Sends every report twice, as after a lost acknowledgment. */
async function expectReportsStored(release: Release, broker: TestBroker): Promise<void> {
  for (const report of reportsOf(release).flatMap((one) => [one, one]))
    expect(await broker.send('/api/v1/agents/a/reports', report)).toMatchObject({ rejected: 0 })
  await expectFromWeb(broker, { TCP: 27, UDP: 3 })
  expect(await broker.read('/api/v1/agents')).toMatchObject({ items: [{ node: 'a', version: release.version }] })
}

// The embedded database of 0.5.0 has other traffic, and is tested with the long memory.
test.each([first, second, third, fourth, ...sinceSixth])(
  'the embedded database of $version opens with all its data',
  async (release) => {
    await expectSameData(release, await openEmbedded(release))
  },
)

test('a broker accepts the reports of an agent that is not upgraded yet', async () => {
  await expectReportsStored(fourteenth, await openEmbedded(fourteenth))
})

describe.each(releases)('release $version', (release) => {
  describePostgres('on PostgreSQL', () => {
    test('its database opens with all its data', async () => {
      await expectSameData(release, await openDump(release))
    })

    test('its backup restores all its data', async () => {
      const database = (await createDatabase()).url()
      expect(await runWords(['restore', recorded(release, 'portolan.backup'), '--database', database])).toMatchObject({
        code: 0,
      })
      await expectSameData(release, await open(release, { database }))
    })

    test('the current agent delivers its spool without loss', async () => {
      const broker = await openDump(release)
      const directory = newDirectory()
      cpSync(recorded(release, 'spool'), directory, { recursive: true })
      const health = createCaptureHealth({ info: vi.fn(), warn: vi.fn() })
      const sender = startReportSender({
        node: 'a',
        stream: 'upgraded',
        post: createBrokerPoster(broker.url, () => undefined),
        spool: openSpool({ directory, maxBytes: 1 << 20 }, health),
        clock: startCaptureClock(),
        health,
        state: () => (reportsOf(release)[0] as AgentReport).state,
      })
      onTestFinished(sender.stop)
      await expect.poll(() => readdirSync(directory), { timeout: 60_000 }).toEqual([])
      expect(sender.sentFlows()).toBe(release.spooledFlows)
      expect(health.log.warn).not.toHaveBeenCalled()
      await expectFromWeb(broker, { TCP: 27, UDP: 3 })
    })
  })
})

describe('the flows of 0.5.0 enter the long memory, and when its workloads ran is unknown', () => {
  const standby: Release = { ...fifth, now: '2026-12-29T09:00:00', subdirectory: 'standby' }
  async function expectRemembered(broker: TestBroker): Promise<void> {
    const { store, clock, url } = broker
    const read = async (): Promise<unknown> => {
      const lines = await (await broker.get('/api/v1/connections?remembered=true')).text()
      const flows: readonly FlowRecord[] = JSON.parse(`[${lines.trim().split('\n')}]`)
      const { out } = await runWords(['generate', 'netpol', '-A', '--broker', url, '-o', 'json'])
      return { hits: flows.reduce((sum, { hits }) => sum + hits, 0), rules: out.match(/6379/g)?.length }
    }
    const before = await read()
    expect(before).toMatchObject({ rules: 14 })
    expect((await store.memory.history())?.workloads.flatMap(({ captured }) => captured) ?? []).toEqual([])
    for await (const pods of store.streamPods({}))
      for (const { namespace, name } of pods) await store.markDead({ namespace, name }, clock.now())
    await store.passes.retain(clock.now() + 60 * 86_400e6, { flowDays: 14, podDays: 30 })
    expect(await broker.read('/api/v1/flows')).toMatchObject({ items: [] })
    expect(await read()).toEqual(before)
  }

  test('from its embedded database', async () => expectRemembered(await openEmbedded(standby)))
  test('from its backup', async () => expectRemembered(await restoreEmbedded(standby)))
  describePostgres('on PostgreSQL', () => {
    test('from its database', async () => expectRemembered(await openDump(standby)))
  })
})

async function restoreEmbedded(release: Release): Promise<TestBroker> {
  const data = newDirectory()
  expect(await runWords(['restore', recorded(release, 'portolan.backup'), '--data', data])).toMatchObject({ code: 0 })
  return open(release, { data })
}

const top = ({ url }: TestBroker, day: string, end: string) =>
  runWords(['top', '--broker', url, `--since=${day}T00:00:00Z`, `--until=${day}T${end}:00Z`])

test('a backup of 0.1.0 restores into the embedded database, and top says which ranges it lacks', async () => {
  const broker = await restoreEmbedded(first)
  const { code, out } = await top(broker, '2026-12-26', '05:00')
  expect(code).toBe(3)
  expect(out.replaceAll(/\s+/g, ' ')).toMatch(/^UNKNOWN top has data only from the upgrade on .* portolan flows/)
  expect((await top(broker, '2026-12-24', '05:00')).out).toContain('No flows were recorded in this range')
  await expectSameData(first, broker)
})

test.each([second, third, fourth, ...sinceSixth])(
  'a backup of $version restores into the embedded database, with its failures',
  async (release) => {
    const broker = await restoreEmbedded(release)
    await expectSameData(release, broker)
    expect((await top(broker, release.now.slice(0, 10), '22:00')).out).toMatch(/shop\/web +shop\/api +9\/TCP +refused/)
  },
)

test.each([
  { ...second, services: 2, pods: 3, api: '10.244.1.60' },
  { ...third, services: 2, pods: 2, api: '10.244.1.60' },
  { ...fourth, services: 2, pods: 2, api: '10.244.1.2' },
  { ...fifth, services: 2, pods: 2, api: '10.244.1.2' },
  { ...sixth, services: 2, pods: 2, api: '10.244.1.2' },
  { ...seventh, services: 2, pods: 2, api: '10.244.1.2' },
  { ...eighth, services: 2, pods: 5, api: '10.244.1.2' },
  { ...ninth, services: 3, pods: 5, api: '10.244.1.2' },
  { ...tenth, services: 3, pods: 5, api: '10.244.1.2' },
  { ...eleventh, services: 3, pods: 5, api: '10.244.1.2' },
  { ...twelfth, services: 2, pods: 2, api: '10.244.1.2' },
  { ...thirteenth, services: 2, pods: 2, api: '10.244.1.2' },
  { ...fourteenth, services: 2, pods: 2, api: '10.244.1.2' },
])('a collect archive of $version supplies its objects, node state and recorded failures', async (release) => {
  const from = ['--from', recorded(release, 'cluster.tar.gz')]
  const { code, out } = await runWords(['check', ...from])
  expect(code).toBe(0)
  expect(out).toContain(`${release.services} Services, ${release.pods} pods`)
  expect(out).toContain('the state of 1 of 1 node, and 1 recorded failure')
  const path = await runWords(['path', 'shop/deploy/web', `${release.api}:9`, ...from])
  expect(path.out.replaceAll(/\s+/g, ' ')).toMatch(/Observed: (?:refused 1 time|1 of 1 refused).* dev veth\w+/)
})

test.each([twelfth, thirteenth, fourteenth])(
  'a saved record of $version supplies its flows to a review',
  async (release) => {
    const input = ['--flows', recorded(release, 'record'), '--from', recorded(release, 'cluster.tar.gz')]
    const { code, out } = await runWords(['policy', 'review', newDirectory(), '-n', 'shop', ...input, '-o', 'json'])
    expect(code).toBe(1)
    expect(JSON.parse(out).items).toContainEqual(expect.objectContaining({ title: 'shop/web → shop/api:8080' }))
  },
)

test('a .portolan.yaml of 0.3.0 and 0.4.0 keeps the meaning of every key', async () => {
  expect(await readSettings(recorded(third, ''))).toMatchObject({
    paths: ['clusters/prod', 'charts'],
    exclude: ['**/examples'],
    values: [{ chart: 'charts/shop', files: ['env/prod.yaml'], namespace: 'shop', release: 'shop' }],
    apiVersions: ['monitoring.coreos.com/v1'],
    allowedHosts: ['ghcr.io', '*.example.com', 'registry.internal:5000'],
    downloadTimeoutSeconds: 60,
    ignore: ['explain.no-endpoints=shop/legacy'],
  })
})
