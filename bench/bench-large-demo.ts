/** The CPU time that `demo --size large` takes to start, and to serve its first Access page to Chromium. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import type { Browser } from 'playwright-core'
import { visit } from '../test/browser/chromium'
import { type Row, skippedRow } from './print-rows'

type CpuSeconds = Readonly<Record<'start' | 'access', number>>

const titles = {
  start: 'demo --size large until it listens, CPU time',
  access: 'the first Access page of that demo, CPU time of the server',
} as const

/** If PORTOLAN_BENCH_BASELINE names a built checkout of another version, the two take turns. */
export async function benchLargeDemo(
  browser: Browser,
  rounds: number,
  say: (message: string) => void,
): Promise<readonly Row[]> {
  if (process.platform !== 'linux') return [skippedRow(titles.start, 'the CPU time is read from /proc')]
  const baseline = process.env.PORTOLAN_BENCH_BASELINE
  const own: CpuSeconds[] = []
  const others: CpuSeconds[] = []
  for (let round = 1; round <= rounds; round++) {
    say(`the large demo, round ${round} of ${rounds} …`)
    own.push(await measureDemo(browser, '.'))
    if (baseline) others.push(await measureDemo(browser, baseline))
  }
  return (['start', 'access'] as const).map((step) => {
    const seconds = median(own.map((round) => round[step]))
    if (!baseline) return [titles[step], `${seconds.toFixed(1)} s`]
    const other = median(others.map((round) => round[step]))
    const figures = [`${seconds.toFixed(1)} s`, `${other.toFixed(1)} s`, (seconds / other).toFixed(2)]
    return [`${titles[step]}, against ${baseline}`, ...figures, '0.5']
  })
}

async function measureDemo(browser: Browser, checkout: string): Promise<CpuSeconds> {
  const words = ['bin/portolan.js', 'demo', '--size', 'large', '--listen', '127.0.0.1:0']
  const demo = spawn(process.execPath, words, { cwd: checkout, stdio: ['ignore', 'pipe', 'ignore'] })
  const closed = once(demo, 'close')
  try {
    const [banner] = await once(demo.stdout, 'data', { signal: AbortSignal.timeout(600_000) })
    const start = cpuSecondsOf(demo.pid)
    const { page } = await visit(browser, `${/http:[/\d.:]+\d/.exec(String(banner))?.[0]}/access`)
    await page.getByRole('region', { name: 'Ingress' }).waitFor({ timeout: 600_000 })
    const access = cpuSecondsOf(demo.pid) - start
    await page.close()
    return { start, access }
  } finally {
    demo.kill('SIGINT')
    await closed
  }
}

/** Adds the fields utime and stime, which include every thread of the process. */
function cpuSecondsOf(pid: number | undefined): number {
  const [user, system] = readFileSync(`/proc/${pid}/stat`, 'utf8').replace(/.*\) /s, '').split(' ').slice(11, 13)
  return (Number(user) + Number(system)) / 100
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1] ?? Number.NaN
}
