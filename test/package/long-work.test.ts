/** The progress of a computation, in a process of its own, because a thread writes it to the file descriptor. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'

async function progressOf(work: string): Promise<string> {
  const script = `
    import { processIo } from './src/cli/io.ts'
    import { reportingLongWork } from './src/cli/report-long-work.ts'
    const io = reportingLongWork(processIo())
    ${work}
  `
  const args = ['--import', 'tsx', '--input-type=module', '--eval', script]
  return (await promisify(execFile)(process.execPath, args)).stderr
}

test('a computation that blocks the event loop shows its step', async () => {
  const work = `
    io.onStep('reviewing')
    for (const end = Date.now() + 8000; Date.now() < end; );
  `
  expect(await progressOf(work)).toMatch(/^(?:reviewing \(\d+ s\)\n)+$/)
})

test('a command that waits shows nothing', async () => {
  expect(await progressOf('await new Promise((resolve) => setTimeout(resolve, 4000))')).toBe('')
})
