/** Opens the data that release 0.1.0 wrote, and compares the API's responses with that release's own. */
import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { brotliDecompressSync, gunzipSync } from 'node:zlib'
import { afterAll, expect, onTestFinished, test, vi } from 'vitest'
import { startCaptureClock } from '#capture/capture-clock'
import { createCaptureHealth } from '#capture/capture-health'
import { startReportSender } from '#capture/delivery/send-reports'
import { openSpool } from '#capture/delivery/spool'
import { createBrokerPoster } from '#sources/broker-post'
import type { AgentReport } from '#wire/agent-report'
import type { EdgeRecord } from '#wire/edge-record'
import type { FlowRecord } from '#wire/flow-record'
import { runWords } from '../run-words'
import { describePostgres } from '../store/describe-stores'
import { createDatabase } from '../store/shared-postgres'
import { openBroker, type TestBroker, type TestBrokerOptions } from './running-broker'

const recorded = (name: string): string => join('test/recordings/0.1.0', name)
const unzip = (name: string): string => gunzipSync(readFileSync(recorded(name))).toString()
const responses: Readonly<Record<string, object>> = JSON.parse(unzip('responses.json.gz'))
const reports: readonly AgentReport[] = JSON.parse(`[${unzip('reports.jsonl.gz').trim().split('\n')}]`)
const range = 'since=2026-12-26T00:00:00Z&until=2026-12-26T05:00:00Z'

const scratch = mkdtempSync(join(tmpdir(), 'portolan-previous-'))
afterAll(() => rmSync(scratch, { recursive: true }))
const newDirectory = (): string => mkdtempSync(join(scratch, 'data-'))

async function open(place: Pick<TestBrokerOptions, 'data' | 'database'>): Promise<TestBroker> {
  const broker = await openBroker({ ...place, now: '2026-12-26T04:50:00' })
  onTestFinished(broker.stop)
  return broker
}

async function openDump(): Promise<TestBroker> {
  const database = (await createDatabase()).url()
  execFileSync('psql', ['--no-psqlrc', '--set=ON_ERROR_STOP=1', database], { input: unzip('postgres.sql.gz') })
  return open({ database })
}

async function expectSameData(broker: TestBroker): Promise<void> {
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
async function expectReportsStored(broker: TestBroker): Promise<void> {
  for (const report of reports.flatMap((one) => [one, one]))
    expect(await broker.send('/api/v1/agents/a/reports', report)).toMatchObject({ rejected: 0 })
  await expectFromWeb(broker, { TCP: 27, UDP: 3 })
  expect(await broker.read('/api/v1/agents')).toMatchObject({ items: [{ node: 'a', version: '0.1.0' }] })
}

test('an embedded database of 0.1.0 opens with all its data, and accepts the reports of a 0.1.0 agent', async () => {
  const data = newDirectory()
  execFileSync('tar', ['-x', '-C', data], { input: brotliDecompressSync(readFileSync(recorded('embedded.tar.br'))) })
  const broker = await open({ data })
  await expectSameData(broker)
  await expectReportsStored(broker)
})

test('a backup of 0.1.0 restores all its data into the embedded database', async () => {
  const data = newDirectory()
  expect(await runWords(['restore', recorded('portolan.backup'), '--data', data])).toMatchObject({ code: 0 })
  await expectSameData(await open({ data }))
})

test('top says that it lacks the flows from before the upgrade, but only for a range that has some', async () => {
  const data = newDirectory()
  await runWords(['restore', recorded('portolan.backup'), '--data', data])
  const { url } = await open({ data })
  const top = (day: string) =>
    runWords(['top', '--broker', url, `--since=${day}T00:00:00Z`, `--until=${day}T05:00:00Z`])
  const { code, out } = await top('2026-12-26')
  expect(code).toBe(3)
  expect(out.replaceAll(/\s+/g, ' ')).toMatch(/^UNKNOWN top has data only from the upgrade on .* portolan flows/)
  expect((await top('2026-12-24')).out).toContain('No flows were recorded in this range')
})

describePostgres('release 0.1.0 on PostgreSQL', () => {
  test('a 0.1.0 database opens with all its data, and accepts the reports of a 0.1.0 agent', async () => {
    const broker = await openDump()
    await expectSameData(broker)
    await expectReportsStored(broker)
  })

  test('a 0.1.0 backup restores all its data', async () => {
    const database = (await createDatabase()).url()
    expect(await runWords(['restore', recorded('portolan.backup'), '--database', database])).toMatchObject({ code: 0 })
    await expectSameData(await open({ database }))
  })

  test('the current agent delivers a 0.1.0 spool without loss', async () => {
    const broker = await openDump()
    const directory = newDirectory()
    cpSync(recorded('spool'), directory, { recursive: true })
    const health = createCaptureHealth({ info: vi.fn(), warn: vi.fn() })
    const sender = startReportSender({
      node: 'a',
      stream: 'upgraded',
      post: createBrokerPoster(broker.url, () => undefined),
      spool: openSpool({ directory, maxBytes: 1 << 20 }, health),
      clock: startCaptureClock(),
      health,
      state: () => (reports[0] as AgentReport).state,
    })
    onTestFinished(sender.stop)
    await expect.poll(() => readdirSync(directory), { timeout: 60_000 }).toEqual([])
    expect(sender.sentFlows()).toBe(16)
    expect(health.log.warn).not.toHaveBeenCalled()
    await expectFromWeb(broker, { TCP: 27, UDP: 3 })
  })
})
