/** Hubble exports as people make them: filtered, masked and rotated. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { afterAll, expect, test } from 'vitest'
import { coverageFinding, exportCoverageOf } from '#flows/export-coverage'
import { flowsFileReader, readFlowsFile } from '#flows/file/read-flows-file'
import { createHubbleJoin } from '#flows/join-hubble-events'
import type { ReviewResult } from '#query/review/review-result'
import { at } from '../support/observed'
import { runWords } from '../support/run-words'

const scratch = mkdtempSync(join(tmpdir(), 'hubble-'))
afterAll(() => rmSync(scratch, { recursive: true }))
const pathOf = (name: string) => `test/policy/hubble/${name}.jsonl`
const linesOf = (name: string) => readFileSync(pathOf(name), 'utf8').trim().split('\n')

async function deniedIn(flows: string): Promise<readonly string[]> {
  const inputs = ['--flows', flows, '--from', 'test/policy/hubble/objects.yaml', '-o', 'json']
  const { out } = await runWords(['policy', 'review', join(scratch, 'new'), '-n', 'shop', ...inputs])
  const { items }: ReviewResult = JSON.parse(out)
  const connections = items.flatMap(({ kind, connections }) => (kind === 'denied' ? connections : []))
  const texts = connections.map(({ source, destination, port }) => `${source} ${destination}:${port}`)
  return [...new Set(texts.map((text) => text.replaceAll(/\w+\/Deployment\//g, '')))].sort()
}

test.each([
  ['replies', ['prom web:8080', 'web db:5432']],
  ['mixed-mask', ['prom web:8080', 'web db:5432']],
  ['no-labels', ['prom web:8080', 'web db:5432']],
  ['doc-mask', ['web db:5432']],
  ['no-reply-flag', ['web db:5432']],
  ['two-names', ['web db:5432', 'web login.example.net:443', 'web storage.example.net:443']],
])('the export %s gives each connection, and no other', async (name, expected) => {
  expect(await deniedIn(pathOf(name))).toEqual(expected)
})

test('the shortest field mask of Cilium’s manual gives both ends, and a drop at one node fails both', () => {
  const { time, l4, IP, is_reply } = JSON.parse(linesOf('doc-mask')[0] ?? '').flow
  const ends = { source: { namespace: 'shop', pod_name: 'web' }, destination: { namespace: 'shop', pod_name: 'db' } }
  const read = (...verdicts: string[]) =>
    readFlowsFile(
      verdicts.map((verdict) => JSON.stringify({ flow: { time, l4, IP, is_reply, verdict, ...ends } })).join('\n'),
    ).value
  expect(read('FORWARDED').map(({ pod, direction }) => `${pod.name} ${direction}`)).toEqual([
    'web EGRESS',
    'db INGRESS',
  ])
  expect(new Set(read('FORWARDED', 'DROPPED').map(({ decision }) => decision))).toEqual(new Set(['DROP']))
})

test('a reply from the port of a Service is no second connection', () => {
  const [request = '', , , reply = ''] = linesOf('replies')
  const { value } = readFlowsFile([reply.replace('"source_port":5432', '"source_port":80'), request].join('\n'))
  expect(value.map(({ peerPort }) => peerPort)).toEqual([5432])
})

test('a directory of rotated files is one export', async () => {
  const [directory, lines] = [join(scratch, 'export'), linesOf('replies')]
  mkdirSync(join(directory, 'n1'), { recursive: true })
  writeFileSync(join(directory, 'n1/events-2026-12-01T10-00-00.000.log.gz'), gzipSync(lines.slice(0, 4).join('\n')))
  writeFileSync(join(directory, 'n1/events.log'), '')
  writeFileSync(join(directory, 'n2.log'), lines.slice(4).join('\n'))
  writeFileSync(join(directory, 'README'), 'no flows')
  expect(await deniedIn(directory)).toEqual(['prom web:8080', 'web db:5432'])
})

test('connections are released while the export is read, each one once', () => {
  const [events, joiner] = [linesOf('replies').slice(0, 4).join('\n'), createHubbleJoin()]
  const reader = flowsFileReader('flows', joiner)
  let released = 0
  for (let port = 33_000; port < 43_000; port++)
    released += reader.add(
      `${events.replaceAll('41004', `${port}`).replaceAll('2026-12-01T10:00:00Z', new Date(port * 1000).toISOString())}\n`,
    ).length
  const held = joiner.take().length
  expect([released + held, held <= 1000]).toEqual([20_000, true])
})

test('the lines of other namespaces count only as covered time, unless they are truncated', () => {
  const lineAt = (time: string, namespace: string) =>
    `${linesOf('replies')[0]?.replaceAll('shop', namespace).replace('10:00', time).slice(0, -1)},"node_name":"east/n1","time":"2026-12-01T${time}:00Z"}\n`
  const joiner = createHubbleJoin()
  const reader = flowsFileReader('flows', joiner, 'shop')
  reader.add(`${lineAt('10:00', 'shop')}${lineAt('10:50', 'workshop')}${lineAt('15:00', 'pay')}`)
  reader.add(`${lineAt('16:00', 'pay').slice(0, 300)}\n`)
  expect(reader.end().map(({ code }) => code)).toEqual(['flows.cut-short'])
  expect(joiner.take().map(({ pod }) => pod.namespace)).toEqual(['shop'])
  expect(exportCoverageOf([coverageFinding(joiner.meter)])?.nodes.get('n1')).toEqual([
    { from: at('2026-12-01T10:00:00'), until: at('2026-12-01T10:50:00') },
    { from: at('2026-12-01T15:00:00'), until: at('2026-12-01T15:00:00') },
  ])
})

test('a call of another namespace to a name is read, because it can show that the name has moved', () => {
  const line = linesOf('two-names').find((one) => one.includes('destination_names')) ?? ''
  const joiner = createHubbleJoin()
  flowsFileReader('flows', joiner, 'pay').add(`${line.slice(0, -1)},"node_name":"n1","time":"2026-12-01T10:00:00Z"}\n`)
  expect(joiner.take().map(({ detail }) => detail?.dnsName)).toContain('login.example.net')
})
