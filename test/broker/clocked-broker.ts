/** A broker process whose clock and background jobs follow simulated time. It also works with earlier releases. */
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { clientOf } from './broker-client'

export type ClockedBroker = ReturnType<typeof clientOf> & {
  readonly pid: number
  readonly setTime: (milliseconds: number) => Promise<void>
  /** Also runs each job that is due, once. */
  readonly runJobsAt: (milliseconds: number) => Promise<void>
  /** The warnings and errors in its log. */
  readonly problems: () => string
  readonly stop: () => Promise<void>
}

export async function startClockedBroker(
  args: readonly string[],
  startMs: number,
  checkout = '.',
): Promise<ClockedBroker> {
  const flags = ['--listen=127.0.0.1:0', '--log-level=warn', '--request-timeout=600', '--requests-per-minute=0']
  const child = fork(join(checkout, 'bin/portolan.js'), ['broker', '--insecure', ...flags, ...args], {
    execArgv: ['--require', fileURLToPath(new URL('simulated-clock.cjs', import.meta.url))],
    env: { ...process.env, PORTOLAN_TEST_START_MS: String(startMs) },
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
  })
  let problems = ''
  child.stderr?.on('data', (chunk) => {
    problems += String(chunk)
  })
  const exited = once(child, 'exit')
  let fail: (error: Error) => void = () => undefined
  void exited.then(() => fail(new Error(`the broker exited: ${problems}`)))
  const url = await new Promise<string>((done, reject) => {
    fail = reject
    child.stdout?.once('data', (chunk) => done(/answers on (\S+)/.exec(String(chunk))?.[1] ?? ''))
  })
  const advance = (time: number, runsJobs: boolean): Promise<void> =>
    new Promise((done, reject) => {
      fail = reject
      child.once('message', (jobs) => (jobs === 0 ? reject(new Error('no background job was found')) : done()))
      child.send({ time, runsJobs })
    })
  return {
    ...clientOf({ url }),
    pid: child.pid ?? 0,
    setTime: (time) => advance(time, false),
    runJobsAt: (time) => advance(time, true),
    problems: () => problems,
    stop: async () => {
      child.kill('SIGKILL')
      await exited
    },
  }
}

/** The size of all files in a directory that is in use. */
export function directoryBytes(directory: string): number {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' }).reduce(
    (sum, name) => sum + (statSync(join(directory, name), { throwIfNoEntry: false })?.size ?? 0),
    0,
  )
}
