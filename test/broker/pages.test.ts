import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { scopesByTokenVariable } from '../../src/broker/auth/tokens'
import { numericSettingSpecs } from '../../src/broker/settings'
import { filterNames } from '../../src/wire/flow-query'
import { runWords } from '../support/run-words'
import { buildProgram, shortLived, startProcess } from './broker-process'
import { flowPost, podPost } from './messages'
import { openHttpBroker } from './running-broker'

const root = join(fileURLToPath(import.meta.url), '../../..')
const page = ['security', 'api'].map((name) => readFileSync(join(root, `docs/${name}.md`), 'utf8')).join('')

test('the help lists every setting with its variable, default and bounds', async () => {
  const help = (await runWords(['help', 'broker'])).out.replaceAll(/\s+/g, ' ')
  for (const { environment, fallback, least, most } of Object.values(numericSettingSpecs))
    expect(help).toContain(`(${least} to ${most}; default: ${fallback}, or ${environment})`)
})

test('the reference names every token variable and every filter', () => {
  for (const name of Object.keys(scopesByTokenVariable)) expect(page).toContain(`\`${name}\``)
  for (const { name } of filterNames()) {
    if (!/^(not|from|to)\./.test(name)) expect(page).toContain(`\`${name}\``)
  }
})

test('the OpenAPI document describes each request and answer', async () => {
  const broker = await openHttpBroker()
  type Operation = { summary?: string; responses: object; requestBody?: object; parameters?: object[] }
  const { openapi, paths } = await broker.read<{ openapi: string; paths: Record<string, Record<string, Operation>> }>(
    '/openapi.json',
  )
  expect(openapi).toBe('3.1.0')
  expect(Object.keys(paths).length).toBeGreaterThan(25)
  for (const [path, operations] of Object.entries(paths)) {
    for (const [method, { summary, responses, requestBody }] of Object.entries(operations)) {
      expect(summary, `${method} ${path}`).toBeTruthy()
      expect(Object.keys(responses), `${method} ${path}`).toContain('200')
      if (method === 'post') expect(requestBody, path).toBeDefined()
    }
  }
  const flows = paths['/api/v1/flows']?.get?.parameters ?? []
  expect(JSON.stringify(flows)).toContain('not.from.workload')
  expect((await broker.get('/docs/')).headers.get('content-type')).toMatch(/^text\/html/)
  await broker.stop()
})

test('the flow queries of the first steps work', async () => {
  const commands = readFileSync(join(root, 'docs/install.md'), 'utf8')
    .split('\n')
    .flatMap((line) => /^portolan ((?:flows|who) .*?)(?:\s+#.*)?$/.exec(line)?.[1] ?? [])
  expect(commands).toHaveLength(2)
  buildProgram()
  const directory = mkdtempSync(join(tmpdir(), 'portolan-readme-'))
  const broker = await startProcess(['--data', join(directory, 'flows')], {}, shortLived)
  const hourAgo = new Date(Date.now() - 3_500_000).toISOString().slice(0, -5)
  await broker.send(
    '/pod/spec',
    podPost({ name: 'web-1', ip: '10.244.1.31', start: `${hourAgo}Z`, seen: new Date().toISOString() }),
  )
  const flow = { pod: 'web-1', namespace: 'shop', ip: '10.244.1.31', peer: '203.0.113.1', decision: 'DROP' }
  await broker.send('/pod/traffic', flowPost({ ...flow, time: new Date(Date.now() - 1000).toISOString() }))
  for (const question of commands) {
    const { code, out } = await runWords([...question.split(' '), '--broker', broker.url])
    expect(code, question).toBe(0)
    expect(out, question).toContain('web-1')
  }
  expect(await broker.end('SIGINT')).toBe(0)
  rmSync(directory, { recursive: true, force: true })
})
