/** The review of a week with daily releases, read from a real broker: the CPU time of both sides, and the bytes between them. */

import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { clientOf } from '../../test/broker/broker-client'
import { findPostgres, startPostgres } from '../../test/store/postgres'
import { cpuMicros } from '../bench-baseline'
import { cpuMsOf, startBroker } from '../bench-broker'
import { measureReview } from '../compare-reviews'
import { type Row, skippedRow } from '../print-rows'
import { flowsOf, report } from '../team-cluster'
import { storeWeek, type Week } from './store-week'

type Say = (text: string) => void

type Reading = {
  readonly brokerSeconds: number
  readonly commandSeconds: number
  readonly bytes: number
  readonly brokerMegabytes: number
}

export async function benchWeekly(isQuick: boolean, temporary: string, say: Say): Promise<readonly Row[]> {
  const found = findPostgres()
  if (!found.ok) return [skippedRow('weekly', found.reason)]
  const directory = resolve(process.env.PORTOLAN_BENCH_DATA || temporary)
  const settings = ['shared_buffers=512MB', 'max_wal_size=4GB', 'checkpoint_timeout=30min']
  const postgres = await startPostgres(
    settings,
    process.env.PORTOLAN_BENCH_DATA ? join(directory, 'postgres') : undefined,
  )
  try {
    const sizes = isQuick ? ([20, 60, 200] as const) : ([200, 500, 2000] as const)
    const small = await storeWeek(postgres, sizes[0], directory, say)
    const middle = await storeWeek(postgres, sizes[1], directory, say)
    const large = await storeWeek(postgres, sizes[2], directory, say)
    say('reviewing …')
    const [ofSmall, ofLarge] = [await review(small.embedded), await review(large.embedded)]
    const rows = [
      ...(await compareWithBaseline(`${sizes[1]} workloads, embedded`, middle.embedded, ['0.45', '0.05'])),
      cpuRow(`${sizes[2]} workloads, embedded, against ${sizes[0]}`, ofLarge, ofSmall, '11, and 768 MiB in the broker'),
      ...(await compareWithBaseline(`${sizes[1]} workloads, PostgreSQL`, middle.postgres, ['1', ''])),
      ...(await compareWithBaseline(`${sizes[2]} workloads, PostgreSQL`, large.postgres, ['1', ''])),
    ]
    const [own, other] = [await readSums(large.postgres), await readSums(large.embedded)]
    const ratio = (own.rows / other.rows).toFixed(2)
    const reports = `the slowest of ${other.reports} reports of an agent while the embedded database sends them`
    return [
      ...rows,
      ['its rows, against those of the embedded database', `${own.rows}`, `${other.rows}`, ratio, '1'],
      [reports, `${other.slowestMs} ms`, '', '', '1000 ms'],
    ]
  } finally {
    postgres.remove()
  }
}

async function compareWithBaseline(
  title: string,
  week: Week,
  [cpuTarget, bytesTarget]: readonly [string, string],
): Promise<readonly Row[]> {
  const baseline = process.env.PORTOLAN_BENCH_BASELINE
  const own = await review(week)
  const other = baseline ? await review(week, baseline) : undefined
  const megabytes = ({ bytes }: Reading): string => `${(bytes / 1e6).toFixed(2)} MB`
  const against = other === undefined ? ['', ''] : [megabytes(other), (own.bytes / other.bytes).toFixed(3)]
  return [cpuRow(title, own, other, cpuTarget), ['its bytes', megabytes(own), ...against, bytesTarget]]
}

function cpuRow(title: string, own: Reading, other: Reading | undefined, target: string): Row {
  const total = ({ brokerSeconds, commandSeconds }: Reading): number => brokerSeconds + commandSeconds
  const print = (one: Reading): string =>
    `${total(one).toFixed(1)} s (broker ${one.brokerSeconds.toFixed(1)} s, command ${one.commandSeconds.toFixed(1)} s)`
  const against = other === undefined ? ['', ''] : [print(other), (total(own) / total(other)).toFixed(2)]
  const memory = `${own.brokerMegabytes} MB in the broker`
  return [`CPU time of policy review -A for a week of ${title}`, print(own), ...against, target, memory]
}

/** The broker and the command are both those of `checkout`. */
async function review({ directory, flags, serverPid }: Week, checkout = '.'): Promise<Reading> {
  const broker = await startBroker(flags, join(checkout, 'bin/portolan.js'))
  const relay = await startRelay(broker.port)
  try {
    const cpuSeconds = (): number => cpuMsOf(broker.pid) / 1000 + (serverPid ? cpuMicros(serverPid) / 1e6 : 0)
    await waitUntilIdle(cpuSeconds)
    const before = cpuSeconds()
    const inputs = ['--broker', relay.url, '--from', join(directory, 'objects.json')]
    const command = await measureReview([join(directory, 'policies'), '-A', ...inputs], checkout)
    return {
      brokerSeconds: cpuSeconds() - before,
      commandSeconds: command.cpuSeconds,
      bytes: relay.bytes(),
      brokerMegabytes: broker.peakMegabytes(),
    }
  } finally {
    relay.close()
    await broker.end()
  }
}

/** A broker that has just started still compiles its database. */
async function waitUntilIdle(cpuSeconds: () => number): Promise<void> {
  for (let [tries, last] = [0, 0]; tries < 20 && cpuSeconds() - last > 0.05; tries++) {
    last = cpuSeconds()
    await sleep(1000)
  }
}

/** Forwards a loopback port to the broker, and counts the bytes of its responses. */
async function startRelay(port: number) {
  let bytes = 0
  const server = createServer((client) => {
    const broker = connect(port, '127.0.0.1')
    broker.on('data', (chunk) => {
      bytes += chunk.length
    })
    client.on('error', () => broker.destroy())
    broker.on('error', () => client.destroy())
    client.pipe(broker).pipe(client)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return { url, bytes: () => bytes, close: () => server.close() }
}

/** Counts the sums of the week, while an agent sends a report every 300 ms. */
async function readSums({ flags }: Week): Promise<Readonly<Record<'rows' | 'reports' | 'slowestMs', number>>> {
  const broker = await startBroker(flags)
  try {
    const client = clientOf({ url: `http://127.0.0.1:${broker.port}` })
    // The week ends at midnight, so it lacks the flows of the reports.
    const until = `${new Date().toISOString().slice(0, 10)}T00:00:00Z`
    const send = (): Promise<void> => report(client, flowsOf([0, 12], 0), [0, 1, 2, 3])
    // The first report also prepares its statements.
    await send()
    let text: string | undefined
    const reading = client.get(`/api/v1/connections?sums=true&until=${until}`).then(async (response) => {
      text = await response.text()
    })
    const times: number[] = []
    while (text === undefined) {
      const start = performance.now()
      await send()
      times.push(performance.now() - start)
      await Promise.race([sleep(300), reading])
    }
    const rows = text.split('\n').filter((line) => line !== '').length
    return { rows, reports: times.length, slowestMs: Math.round(Math.max(...times)) }
  } finally {
    await broker.end()
  }
}
