import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { gzipSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { runWords } from '../../../test/support/run-words'

const explain = (input: string | Buffer, ...flags: string[]) =>
  runWords(['explain', '-', '--from', 'samples/demo', ...flags], { stdin: Readable.from([Buffer.from(input)]) })

const refused = '10:00:00 ERROR Get "http://10.96.0.80/hooks/T0KEN?k=hunter2": connection refused\n'
const log = `10:00:00 ERROR no backends for Service "analytics/report"\n${refused.repeat(3)}${'10:00:01 ERROR lookup pay.example.net: no such host\n'.repeat(2)}`

test('each distinct error of a log is answered, the most frequent first', async () => {
  const { out, code } = await explain(log)
  expect(code).toBe(1)
  await expect(out).toMatchFileSnapshot('../../../test/explain/answers/piped-log.txt')
})

test('JSON has the further answers, and neither the path nor the query', async () => {
  const { out } = await explain(log, '-o', 'json')
  const { verdict, further, unanswered } = JSON.parse(out)
  expect([verdict.symptom.count, ...further.map((one) => one.verdict.symptom.count), unanswered]).toEqual([3, 2, 1, 0])
  expect(out).not.toMatch(/T0KEN|hunter2/)
})

test('no part of a password becomes a host', async () => {
  const { out } = await explain(
    'psql: error: could not translate host name "leak7word@db" to address: Name or service not known',
    '-o',
    'json',
  )
  expect(out).not.toContain('leak7word')
  expect(JSON.parse(out).verdict.causes[0].finding.message).toBe(
    'the client uses a host name with an @, which is where a URL’s password ends',
  )
})

test.each([
  ['UTF-16', Buffer.from(`\ufeff${refused}`, 'utf16le')],
  ['gzip', gzipSync(refused)],
  ['a few bytes that are not text', Buffer.concat([Buffer.from([0x16, 0, 0xfc, 10]), Buffer.from(refused)])],
])('%s is read', async (_title, input) => {
  expect(await explain(input)).toEqual(await explain(refused))
})

test.each([
  [' \n', [], 'standard input is empty'],
  [Buffer.alloc(99, 0xfe), [], 'standard input is not text'],
  [gzipSync(log).subarray(0, -9), [], 'damaged gzip data'],
  [`${'INFO a '.repeat(2000)}${refused}`, [], 'the end of 1 line with more than 8,000 characters was not read'],
  ['10:00:00 INFO ready\n'.repeat(9), [], 'the text has no connection error'],
  [log, ['--from', '-'], 'cannot have both the log and the objects'],
])('bad input %# is an error', async (input, flags, message) => {
  expect(await explain(input, ...flags)).toEqual({ code: 2, out: '', err: expect.stringContaining(message) })
})

test('a log that does not end is answered at Ctrl-C', async () => {
  const child = spawn(process.execPath, ['bin/portolan.js', 'explain', '-', '--from', 'samples/demo'])
  child.stdin.write(refused)
  expect(String(await once(child.stderr, 'data'))).toContain('press Ctrl-C')
  child.kill('SIGINT')
  const [out, [code]] = await Promise.all([text(child.stdout), once(child, 'exit')])
  expect([code, out]).toEqual([1, expect.stringContaining('analytics/report')])
})
