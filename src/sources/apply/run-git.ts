/** Reads the history of a checkout. */

import { readProgramOutput } from '#system/programs'
import { maxInputBytes } from '../decode-text'

/**
 * Returns undefined if the command fails. A job in a container seldom owns its checkout, which Git would refuse.
 * The callers only read Git's objects and its index. That starts no hook or filter, and a partial clone fetches nothing.
 */
export function runGit(cwd: string, ...args: readonly string[]): Promise<string | undefined> {
  const env = { ...process.env, GIT_NO_LAZY_FETCH: '1', GIT_ALLOW_PROTOCOL: 'none', GIT_TERMINAL_PROMPT: '0' }
  const settings = ['-c', 'safe.directory=*', '-c', 'safe.bareRepository=explicit', '-c', 'core.fsmonitor=false']
  return readProgramOutput('git', [...settings, ...args], { cwd, env, maxBuffer: maxInputBytes }).catch(() => undefined)
}
