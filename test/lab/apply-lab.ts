/** Runs `policy apply` in a lab, on policies that a test writes into a directory. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { portolan } from './chart'
import type { Json } from './control-plane'
import type { Lab } from './lab'

export type CommandResult = { readonly status: number | string; readonly out: string; readonly all: string }

const killer = fileURLToPath(new URL('kill-after-write.cjs', import.meta.url))

/** With `killAfter`, the process gets SIGKILL as soon as it has reported that many writes. */
export async function runInLab(lab: Lab, words: readonly string[], killAfter?: number): Promise<CommandResult> {
  const env = killAfter === undefined ? {} : { NODE_OPTIONS: `--require=${killer}`, KILL_AFTER: String(killAfter) }
  const running = lab.hub.spawn([...portolan, ...words], { env, cwd: lab.directory, input: '' })
  const status = await running.ended
  return { status, out: running.stdout(), all: running.output() }
}

/** Replaces the content of a directory of the lab. */
export function writePolicies(lab: Lab, directory: string, policies: readonly Json[]): void {
  const path = join(lab.directory, directory)
  rmSync(path, { recursive: true, force: true })
  mkdirSync(path)
  for (const [at, policy] of policies.entries()) writeFileSync(join(path, `${at}.yaml`), JSON.stringify(policy))
}
