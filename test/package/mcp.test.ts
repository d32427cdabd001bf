/** `portolan mcp` as it is built, with the official client. */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { callEveryTool, connect, generations } from './mcp-client'

const portolan = resolve('bin/portolan.js')
const directory = mkdtempSync(join(tmpdir(), 'portolan-mcp-'))
afterAll(() => rmSync(directory, { recursive: true, force: true }))

function write(name: string, value: object): string {
  writeFileSync(join(directory, name), JSON.stringify(value))
  return join(directory, name)
}

test('every tool works with a broker, in both generations of the protocol', async () => {
  const demo = spawn(portolan, ['demo', '--listen=127.0.0.1:0'])
  onTestFinished(async () => void (demo.kill() && (await once(demo, 'exit'))))
  let output = ''
  for (const stream of [demo.stdout, demo.stderr])
    stream.on('data', (chunk) => {
      output += chunk
    })
  await expect.poll(() => output, { timeout: 200_000 }).toContain('Ctrl-C')
  for (const generation of generations) await callEveryTool(portolan, String(/http:\S+/.exec(output)), generation)
})

test('a bad call is a tool error with its cause, and the server goes on', async () => {
  const { call } = await connect(portolan, ['--from', 'samples/demo'])
  for (const [name, input, cause] of [
    ['explain', {}, 'target'],
    ['explain', { target: 'shop/web', probe: true }, 'probe is not an argument'],
    ['explain', { target: '--probe' }, '--probe'],
    ['explain', { target: '-' }, 'target must'],
    ['policy_review', { namespace: '../shop' }, 'namespace must'],
    ['who', { ip: '10.244.1.31' }, 'portolan mcp --broker URL'],
  ] as const)
    expect(await call(name, input)).toEqual({ isError: true, text: expect.stringContaining(cause) })
  expect(await call('explain', { target: 'analytics/report' })).toEqual({
    isError: false,
    text: expect.stringMatching(/^Input: files samples\/demo; no broker.*\n\nFAIL /),
  })
})

test('an unreachable cluster is a tool error that names the context', async () => {
  const kubeconfig = write('kubeconfig', {
    clusters: [{ name: 'down', cluster: { server: 'http://127.0.0.1:1' } }],
    contexts: [{ name: 'staging', context: { cluster: 'down' } }],
  })
  const { call } = await connect(portolan, ['--kubeconfig', kubeconfig, '--context', 'staging'])
  for (const [name, input] of [
    ['check', {}],
    ['explain', { target: 'shop/web' }],
  ] as const)
    expect(await call(name, input)).toEqual({
      isError: true,
      text: expect.stringMatching(/^Input: context staging;.*127\.0\.0\.1:1/s),
    })
})

test('a long result keeps its verdict and what was not checked, and reports the cut', async () => {
  const items = Array.from({ length: 150 }, (_, index) => ({
    apiVersion: 'networking.k8s.io/v1',
    kind: 'Ingress',
    metadata: { name: `site-${index}`, namespace: `team-${index}` },
    spec: { defaultBackend: { service: { name: 'absent', port: { number: 80 } } } },
  }))
  const { call } = await connect(portolan, ['--from', write('many.json', { apiVersion: 'v1', kind: 'List', items })])
  expect((await call('check', { wide: true })).text).toMatch(
    /^Input: .*\n\n[A-Z]+ .*\n\[Cut to fit: \d+ lines of \d+\..*\nNot checked: .*\nNext call: /s,
  )
})

test('the server prints nothing and exits when its input ends', () => {
  expect(spawnSync(portolan, ['mcp'], { input: '', encoding: 'utf8' })).toMatchObject({ status: 0, stdout: '' })
})

test('the skill has its front matter', () => {
  const skill = readFileSync('skills/portolan/SKILL.md', 'utf8')
  expect(skill).toMatch(/^---\nname: portolan\ndescription: .{1,1024}\n/)
})
