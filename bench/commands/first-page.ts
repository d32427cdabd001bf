/** Measures `policy review --web` of an open cluster, from its start to the first question in Chromium. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { visit } from '../../test/browser/chromium'
import { programOf, type Usage } from './run-measured'

const limitMs = 900_000

/** The usage is that of the server, on Linux. `input` has the objects and the flows. */
export async function measureFirstPage(browser: Browser, input: string): Promise<Usage> {
  const [directory, state] = [join(input, 'in-browser'), join(input, 'in-browser-state')]
  for (const path of [directory, state]) rmSync(path, { recursive: true, force: true })
  const words = ['policy', 'review', directory, '--web', '--start', 'all']
  const server = spawn(
    process.execPath,
    [programOf('.'), ...words, '--from', 'objects.json', '--flows', 'flows.jsonl'],
    {
      cwd: input,
      env: { ...process.env, XDG_STATE_HOME: state },
      stdio: ['ignore', 'pipe', 'ignore'],
    },
  )
  try {
    const [banner] = await once(server.stdout, 'data', { signal: AbortSignal.timeout(limitMs) })
    const { page } = await visit(browser, (/http:\S+/.exec(String(banner))?.[0] ?? '').replace('/#', '/review#'))
    await page.locator('article h2:focus').waitFor({ timeout: limitMs })
    return usageOf(server.pid)
  } finally {
    server.kill('SIGKILL')
  }
}

function usageOf(pid: number | undefined): Usage {
  const [user, system] = readFileSync(`/proc/${pid}/stat`, 'utf8').replace(/.*\) /s, '').split(' ').slice(11, 13)
  const [, kilobytes] = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? []
  return { seconds: (Number(user) + Number(system)) / 100, megabytes: Math.round(Number(kilobytes) / 1024) }
}
