/**
 * The model compared with two running Cilium 1.19 nodes: their map listings in every format, their Hubble events, and the
 * outcome of each connection. The cluster was healthy.
 */
import { readFileSync } from 'node:fs'
import { gunzipSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { readFlowsFile } from '#flows/file/read-flows-file'
import { analyze, parseInputs } from '#query/analyze'
import { answerQuestion } from '#query/dependency/answer-question'
import { parseQuestion } from '#query/dependency/parse-question'
import { queryMapsDiff } from '#query/node/cilium-maps'
import { replayFlows } from '#query/path/replay-flows'

const read = (name: string) => gunzipSync(readFileSync(`test/recordings/cilium/${name}.gz`)).toString()
const inputs = { manifests: [{ name: 'objects.json', text: read('objects.json') }] }
const context = parseInputs(inputs)
const analysis = analyze(inputs)
const dumps = Object.entries<string>(JSON.parse(read('dumps.json'))).map(([file, text]) => ({ file, text }))
const filesOf = (pattern: string) => dumps.filter(({ file }) => new RegExp(pattern).test(file))

function differences(files: typeof dumps): readonly string[] {
  const { result, findings } = queryMapsDiff(context, { node: files[0]?.file.split('/')[0] ?? '', dumps: files })
  return [
    ...result.filter(({ severity }) => severity !== 'info'),
    ...findings.filter(({ code }) => code.startsWith('maps.dump-') && code !== 'maps.dump-not-compared'),
  ].map(({ origin, message }) => `${origin?.file}: ${message}`)
}

test.each([
  'node-a/text/',
  'node-a/json/',
  'node-a/mapget/',
  'node-a/raw/',
  'node-a/',
  'node-b/',
  'node-a/text/ip-list',
  'node-a/text/bpf-lb-list-frontends',
  'node-a/text/(endpoint-list|bpf-policy-get-all\\.)',
  'node-a/text/(endpoint-list|bpf-policy-get-all\\.|bpf-ipcache-list)',
])('the recorded listings %s match the computed maps', (pattern) => {
  expect(differences(filesOf(pattern))).toEqual([])
})

test.each([
  ['ip-list', 'k8s:app=cart', 'k8s:app=till', /in the ipcache has identity/],
  ['bpf-policy-get-all.txt', /Deny {5}(?=Egress {6}cidr:203.0.113.0\/24)/g, 'Allow    ', /expected denied/],
])('maps diff reports a changed entry in the recorded listing %s', (name, from, to, message) => {
  const files = filesOf(`node-a/text/(endpoint-list|${name})`).map(({ file, text }) => ({
    file,
    text: file.includes(name) ? text.replace(from, to) : text,
  }))
  expect(differences(files)).toContainEqual(expect.stringMatching(message))
})

test('a map listing without any readable row is an error, not an empty map', () => {
  const garbled = { file: 'ip-list.txt', text: 'IP          IDENTITY   SOURCE\n10.1.2/33   7          x\n' }
  const report = queryMapsDiff(context, { node: 'node-a', dumps: [garbled, ...filesOf('node-a/text/service-list')] })
  expect(report).toMatchObject({ status: 'unknown', result: [], isPartial: true })
  expect(report.findings).toContainEqual(expect.objectContaining({ code: 'maps.dump-unreadable', severity: 'error' }))
})

test('every Hubble event agrees with its computed path', () => {
  const { result, findings } = replayFlows(context, {
    flows: { name: 'hubble', text: read('hubble.jsonl') },
    time: '2026-12-25T22:00:00Z',
  })
  expect(result).toHaveLength(1128)
  expect(findings.filter(({ code }) => code.startsWith('flow-check.'))).toEqual([])
})

/** The lab's router sent each client's packets for a virtual IP to one node. */
const entryNodes: Readonly<Record<string, string>> = {
  '198.51.100.7': 'node-a',
  '203.0.113.5': 'node-a',
  '198.51.100.8': 'node-b',
  '203.0.113.6': 'node-b',
}

test('the computed path of every recorded connection has its real outcome and source address', () => {
  const rows = read('connections.tsv').trim().split('\n').slice(1)
  const wrong = rows.filter((row) => {
    const [source = '', protocol = '', sourcePort, address = '', port = '', target = '', outcome, detail = ''] =
      row.split('\t')
    const [, client = '', local = ''] = detail.split(' ')
    const isService = /^(?:clusterip|nodeport|lb|external)/.test(target) && local.startsWith('10.244.')
    const question = {
      source,
      to: address,
      port,
      protocol: protocol === 'icmp' ? 'ICMP' : protocol === 'udp' ? 'UDP' : 'TCP',
      reply: true,
      ...(protocol !== 'icmp' && { sourcePort: Number(sourcePort) }),
      ...(/^(?:10\.|192\.0\.2\.)/.test(address) && { node: entryNodes[source] }),
    } as const
    const { request, reply } = analysis.path({ ...question, ...(outcome === 'ok' && isService && { backend: local }) })
    const { kind } = reply?.verdict ?? request.verdict
    if (outcome === 'ok') {
      const seen = request.steps.at(-1)?.packet.source.split(':')[0]
      return kind !== 'allowed' || (protocol !== 'icmp' && seen !== client.split(':')[0])
    }
    // Nothing outside the cluster answers on 192.0.2.0/24.
    const hasLeft = kind === 'allowed' || request.verdict.because[0].code === 'cilium.beyond-cluster'
    const leftCluster = hasLeft && request.steps.at(-1)?.packet.destination.startsWith('192.0.2.')
    if (outcome !== 'timeout') return kind !== 'rejected'
    // A client that timed out does not know its backend, so a drop on the way to any of them agrees.
    const isDropped = ({ address: backend }: (typeof request.targets)[number]) =>
      analysis.path({ ...question, backend }).request.verdict.kind === 'dropped'
    return kind !== 'dropped' && !leftCluster && !(request.targets.length > 1 && request.targets.some(isDropped))
  })
  expect([rows.length, wrong]).toEqual([1310, []])
}, 120_000)

test('policy eval and explain find no fault in a recorded call to a translated address that worked', () => {
  const rows = read('connections.tsv')
    .trim()
    .split('\n')
    .map((row) => row.split('\t'))
  const worked = rows.filter(
    ([, , , , , target = '', outcome]) => outcome === 'ok' && /^(?:nodeport|lb|hostport)\b/.test(target),
  )
  const wrong = worked.filter(([source = '', name, , to = '', port]) => {
    const question = { source, to, port, protocol: name === 'udp' ? 'UDP' : 'TCP' } as const
    const { status } = answerQuestion(context, parseQuestion(context, question)).answer
    return analysis.evaluate(question).allowed !== true || status === 'failed' || status === 'unknown'
  })
  expect([worked.length, wrong]).toEqual([205, []])
}, 120_000)

test('a default-deny verdict names only the policies that enable default deny', () => {
  const { verdict } = analysis.path({ source: '198.51.100.7', to: 'shop/cart-0', port: 7, node: 'node-b' }).request
  expect(verdict.because.map(({ object }) => object?.name)).toEqual(['cart-0', 'cart-deny', 'cart'])
})

test('generate accepts a pod name and produces the policy of its workload', () => {
  const flows = readFlowsFile(read('hubble.jsonl')).value
  const { policies } = analysis.generate({ kind: 'ciliumnetworkpolicy', workload: 'data/db-0', flows })
  expect(policies.map(({ name }) => name)).toEqual(['db-statefulset'])
})
