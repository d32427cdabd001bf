/** Which broker a command reads, if the environment and the command line both name one. */
import { afterEach, expect, test, vi } from 'vitest'
import { runWords } from '../support/run-words'

afterEach(() => vi.unstubAllEnvs())

test.each([['status'], ['flows'], ['who', '10.0.0.1']])('%s does not ignore a typed context', async (...words) => {
  vi.stubEnv('PORTOLAN_BROKER', 'http://127.0.0.1:1')
  expect(await runWords([...words, '--context', 'production'])).toMatchObject({
    code: 2,
    err: expect.stringContaining('unset PORTOLAN_BROKER'),
  })
})
