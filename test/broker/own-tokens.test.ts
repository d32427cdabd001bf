/** A broker that is given no token creates its own. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeAll, expect, onTestFinished, test } from 'vitest'
import { runWords } from '../support/run-words'
import { buildProgram, shortLived, startProcess } from './broker-process'

beforeAll(buildProgram)

function newDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'portolan-tokens-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  return directory
}

async function start(data: string) {
  const broker = await startProcess(['--data', data], {}, shortLived, [])
  onTestFinished(async () => void (await broker.end('SIGTERM')))
  return broker
}

test('only the owner of the data directory can read or report flows, also after a restart', async () => {
  const data = newDirectory()
  const first = await start(data)
  const tokenOf = (scope: string) => readFileSync(join(data, `${scope}.token`), 'utf8').trim()
  const bearer = (scope: string) => ({ Authorization: `Bearer ${tokenOf(scope)}` })
  const [read, ingest, admin] = ['read', 'ingest', 'admin'].map(bearer)
  expect(statSync(join(data, 'admin.token')).mode & 0o077).toBe(0)
  await expect.poll(first.output).toContain(`--token-file ${join(data, 'read.token')}`)
  expect(first.output()).not.toContain(tokenOf('read'))
  await first.end('SIGTERM')

  const broker = await start(data)
  const statusesOf = async (headers = {}) => [
    (await broker.get('/api/v1/flows', headers)).status,
    (await broker.post('/pod/traffic/batch', [], headers)).status,
    (await broker.get('/api/v1/backup', headers)).status,
  ]
  expect(await statusesOf()).toEqual([401, 401, 401])
  expect(await statusesOf(read)).toEqual([200, 403, 403])
  expect(await statusesOf(ingest)).toEqual([200, 200, 403])
  expect(await statusesOf(admin)).toEqual([200, 200, 200])
  expect((await runWords(['flows', '--broker', broker.url, '--token-file', join(data, 'read.token')])).code).toBe(0)
})

test('a mistyped data directory gets no token', async () => {
  const data = newDirectory()
  writeFileSync(join(data, 'app.yaml'), '')
  await expect(start(data)).rejects.toThrow(/contains other files/)
  expect(readdirSync(data)).toEqual(['app.yaml'])
})
