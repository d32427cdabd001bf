/** A temporary directory in memory, if there is room. On disk, each embedded database flushes a thousand new files. */
import { chmodSync, existsSync, mkdtempSync, rmSync, statfsSync } from 'node:fs'

const memory = '/dev/shm'
const neededBytes = 8e9

/** Vitest's global setup. The workers inherit the environment. */
export function setup(): void {
  if (!existsSync(memory)) return
  const { bavail, bsize } = statfsSync(memory)
  if (bavail * bsize < neededBytes) return
  const directory = mkdtempSync(`${memory}/portolan-test-`)
  process.on('exit', () => rmSync(directory, { recursive: true, force: true, maxRetries: 3 }))
  // PostgreSQL runs as another user.
  chmodSync(directory, 0o1777)
  process.env.PORTOLAN_TEST_TMPDIR = directory
}
