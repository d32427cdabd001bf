import { expect, test } from 'vitest'
import { readProgramOutput } from './programs'

test.skipIf(process.platform === 'win32')(
  'the time limit ends a program that catches SIGTERM, as Helm does',
  async () => {
    const running = readProgramOutput('sh', ['-c', 'trap "" TERM; exec sleep 3600'], { timeout: 500 })
    await expect(running).rejects.toMatchObject({ killed: true, signal: 'SIGKILL' })
  },
)
