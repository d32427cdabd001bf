/** The default broker in simulated time: its directory and memory over 60 days, and the WAL that idle agents cause. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { directoryBytes, startClockedBroker } from '../../test/broker/clocked-broker'
import { dayMs, hourMs, midCluster, startAgents } from '../../test/broker/mid-cluster'
import { peakMegabytes } from '../bench-broker'
import type { BenchRows } from '../bench-postgres'
import { skippedRow } from '../print-rows'

const startMs = Date.parse('2026-01-01T00:00:00Z')
/** Half of the chart's default volume. */
const targetBytes = 5 * 2 ** 30
const megabytes = (bytes: number): string => `${(bytes / 1e6).toFixed(1)} MB`

export async function benchLongRun(isQuick: boolean, data: string, say: (text: string) => void): Promise<BenchRows> {
  const [days, teams, clients] = isQuick ? [60, 2, 400] : [60, 20, 5000]
  const broker = await startClockedBroker(['--data', data], startMs)
  try {
    const agents = await startAgents(broker, midCluster(teams), startMs - dayMs)
    const sizes: number[] = []
    for (let day = 0; day < days; day++) {
      for (const hour of [6, 12, 18, 24])
        await agents.reportHours(startMs + day * dayMs + hour * hourMs, 6, clients / 4)
      sizes.push(directoryBytes(data))
      const wal = megabytes(directoryBytes(join(data, 'pg_wal')))
      say(
        `day ${day + 1}: ${megabytes(sizes[day] ?? 0)} with ${wal} of WAL; peak memory ${peakMegabytes(broker.pid)} MB`,
      )
    }
    if (broker.problems() !== '') throw new Error(broker.problems())
    const [before = 0, last = 0, largest, peak] = [
      sizes.at(-21),
      sizes.at(-1),
      Math.max(...sizes),
      peakMegabytes(broker.pid),
    ]
    const title = `${days} days with ${teams} teams and ${clients} new internet clients per day`
    return [
      [
        `${title}: growth of the data directory in the last 20 days`,
        `${(100 * (last / before - 1)).toFixed(2)}%`,
        '',
        '',
        '1%',
        '',
      ],
      [
        `${title}: largest data directory, against half of the default volume`,
        megabytes(largest),
        megabytes(targetBytes),
        (largest / targetBytes).toFixed(2),
        '1',
        `${peak} MB (400)`,
      ],
    ]
  } finally {
    await broker.stop()
  }
}

export async function benchIdleWal(isQuick: boolean, directory: string): Promise<BenchRows> {
  // Six hours include one checkpoint. A baseline without checkpoints repeats itself every hour.
  const own = await idleWalPerDay('.', join(directory, 'idle'), isQuick ? 1 : 6)
  const title = 'WAL per day with six idle agents'
  const baseline = process.env.PORTOLAN_BENCH_BASELINE
  if (!baseline)
    return [[title, megabytes(own)], skippedRow('its baseline', 'set PORTOLAN_BENCH_BASELINE to a built checkout')]
  const other = await idleWalPerDay(baseline, join(directory, 'idle-baseline'), 1)
  return [[`${title}, against the baseline`, megabytes(own), megabytes(other), (own / other).toFixed(2), '0.2', '']]
}

async function idleWalPerDay(checkout: string, data: string, hours: number): Promise<number> {
  const broker = await startClockedBroker(['--data', data], startMs, checkout)
  try {
    const agents = await startAgents(broker, midCluster(20), startMs - dayMs)
    // The warm-up stores the pods and runs the first retention and vacuum.
    const warmUpSeconds = 120
    let start = 0
    for (let second = 0; second <= warmUpSeconds + hours * 3600; second++) {
      if (second === warmUpSeconds) start = walPosition(data)
      await broker.runJobsAt(startMs + second * 1000)
      await agents.report(startMs + second * 1000, second % 60 === 0)
    }
    return ((walPosition(data) - start) * 24) / hours
  } finally {
    await broker.stop()
  }
}

/** The address of the last WAL page. Each page has its address at byte 8, and recycled segments have older ones. */
function walPosition(data: string): number {
  let last = 0
  for (const name of readdirSync(join(data, 'pg_wal')).filter((one) => /^[0-9A-F]{24}$/.test(one))) {
    const segment = readFileSync(join(data, 'pg_wal', name))
    for (let page = 0; page < segment.length; page += 8192)
      last = Math.max(last, Number(segment.readBigUInt64LE(page + 8)))
  }
  return last
}
