/** A week of Hubble events, with the policies that are READY for it, and one more fact of a real cluster in each test. */

import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { readFlowsFile } from '#flows/file/read-flows-file'
import { analyze } from '#query/analyze'
import { internetIdOf } from '../support/item-choices'
import { runWords } from '../support/run-words'

const scratch = mkdtempSync(join(tmpdir(), 'hubble-week-'))
afterAll(() => rmSync(scratch, { recursive: true }))
const pathOf = (name: string) => `test/policy/hubble/week/${name}`
const textOf = (name: string) => readFileSync(pathOf(name), 'utf8')
const week = ['cilium.json', 'week.jsonl.gz']

async function review(directory: string, files: readonly string[], ...flags: string[]): Promise<string> {
  const inputs = files.flatMap((file) => [file.includes('.jsonl') ? '--flows' : '-f', pathOf(file)])
  const { out, err } = await runWords(['policy', 'review', directory, '-n', 'shop', ...inputs, ...flags])
  return (out + err).replaceAll(/\s+/g, ' ')
}

// In place, the review would read this whole repository.
cpSync(pathOf('argo'), join(scratch, 'argo'), { recursive: true })
const gate = (flows: string) => review(join(scratch, 'argo'), [...week, flows])
const newDirectory = () => mkdtempSync(join(scratch, 'policies-'))

test.each(['late-reply', 'late-reply2', 'late-forwarded', 'stale', 'new-pod'])('%s is no new need', async (name) => {
  expect(await gate(`${name}.jsonl`)).toMatch(/^READY/)
})

test('a skipped late packet is noted', () => {
  expect(readFlowsFile(textOf('late-reply.jsonl')).findings).toMatchObject([
    { severity: 'info', message: expect.stringContaining('late packets') },
  ])
})

test.each([
  ['a denied SYN', '"source_port":8080,"destination_port":51234,"flags":{"SYN":true}', 51_234],
  ['denied data of an old connection', '"source_port":51234,"destination_port":9000,"flags":{"ACK":true}', 9000],
])('%s stays a flow', (_, header, peerPort) => {
  const { value } = readFlowsFile(textOf('late-reply.jsonl').replace(/"source_port.*?\}/, header))
  expect(value).toMatchObject([{ direction: 'EGRESS', decision: 'DROP', peerPort }])
})

test('a late ACK counts for its connection once the server port is known, and follows conntrack until then', () => {
  const serverPorts = (text: string) =>
    readFlowsFile(text).value.map((flow) => (flow.direction === 'EGRESS' ? flow.peerPort : flow.ownPort))
  expect(serverPorts(textOf('new-pod.jsonl') + textOf('late-forwarded.jsonl'))).toEqual([8080, 8080, 8080, 8080])
  expect(serverPorts(textOf('late-forwarded.jsonl'))).toEqual([51_234, 51_234])
})

test('a SYN to the address of an ended pod names that pod, as the flow of an agent does', () => {
  expect(readFlowsFile(textOf('old-pod.jsonl')).value.at(-1)).toMatchObject({
    peer: null,
    decision: 'DROP',
    outcome: { kind: 'rejected', reason: 'ended-before', nearest: { kind: 'pod', name: 'api-5b8f7c9d64-x2k8p' } },
  })
})

test('a file with only a report of lost events is a gap', async () => {
  expect(await gate('lost.jsonl')).toContain('Hubble lost events on node n1')
})

test('one event covers both pods of a node', async () => {
  const files = [...week, 'cache.json', 'same-node.jsonl.gz']
  expect(await review(newDirectory(), files, '--allow', 'usual')).toMatch(/^READY/)
})

test('the former replica of an operator belongs to the workload of the present one', async () => {
  const directory = newDirectory()
  const output = await review(directory, [...week, 'owners.json', 'owners.jsonl.gz'], '--allow', 'all')
  const policies = readdirSync(directory).map((file) => readFileSync(join(directory, file), 'utf8'))
  expect(policies.join()).toContain('cnpg.io/cluster')
  expect(policies.join() + output).not.toMatch(/NotIn|db-1|without an owner/)
})

test('one minute of each hour is a sample, which is one item that the user can accept', async () => {
  const [directory, files] = [newDirectory(), ['cilium.json', 'hourly-copies.jsonl.gz']]
  expect(await review(directory, files, '--allow', 'usual')).toMatch(/^UNKNOWN.*the export covers 3 hours/)
  const { items } = JSON.parse(await review(directory, files, '-o', 'json'))
  expect(items).toMatchObject([
    { kind: 'unseen', evidence: expect.arrayContaining([expect.stringContaining('sample')]) },
    { section: 'baseline' },
  ])
  expect(await review(directory, files, '--allow', items[0].id)).toMatch(/^READY/)
})

test('missing names are told with the DNS rule, unless the platform has none', async () => {
  const reviewOn = (objects: string) => review(newDirectory(), [objects, 'week.jsonl.gz', 'no-names.jsonl.gz'])
  expect(await reviewOn('cilium.json')).toMatch(/shop\/web to the internet have no DNS names.*"enableDefaultDeny"/)
  expect(await reviewOn('gke.json')).toContain('GKE has no such rule')
  expect(await review(newDirectory(), week)).not.toContain('DNS names')
})

test('the Gateway proxy that an agent reports gets a rule for its entity, and none for an address', () => {
  const inbound = readFlowsFile(textOf('new-pod.jsonl')).value.filter(({ direction }) => direction === 'INGRESS')
  const flows = inbound.map((flow) => ({ ...flow, peer: null, outcome: null, peerAddress: 'ingress' }))
  const cluster = analyze({ manifests: [{ name: 'cilium.json', text: textOf('cilium.json') }] })
  const policyOf = (kind: 'networkpolicy' | 'ciliumnetworkpolicy') =>
    cluster.generate({ kind, allNamespaces: true, flows }).policies.map(({ text }) => text)
  expect(policyOf('ciliumnetworkpolicy').join()).toMatch(/fromEntities:\s+- ingress/)
  expect(policyOf('networkpolicy').join()).not.toMatch(/cidr|from: \[\]|- ports/)
})

const writtenIn = (directory: string): string =>
  readdirSync(directory)
    .map((name) => readFileSync(join(directory, name), 'utf8'))
    .join('')

/** Allows the items that match, and returns the files. */
async function allowing(files: readonly string[], title: RegExp): Promise<string> {
  const directory = newDirectory()
  const { items } = JSON.parse(await review(directory, files, '-o', 'json'))
  const ids = items.filter((item) => title.test(item.title)).flatMap(({ id }) => ['--allow', id])
  expect(ids).not.toEqual([])
  const after = JSON.parse(await review(directory, files, '--allow', 'all', ...ids, '-o', 'json'))
  expect(after.items.filter(({ kind }) => kind === 'denied')).toEqual([])
  return writtenIn(directory)
}

test('a public address without a name is a choice between the internet and that address', async () => {
  const [directory, files] = [newDirectory(), [...week, 'no-names.jsonl.gz']]
  const { status, items } = JSON.parse(await review(directory, files, '--allow', 'usual', '-o', 'json'))
  expect([status, writtenIn(directory).includes('/32')]).toEqual(['not-ready', false])
  await review(directory, files, '--allow', internetIdOf(items[0]))
  expect(writtenIn(directory)).toMatch(/0\.0\.0\.0\/0|world/)
  expect(await allowing(files, /→ \d/)).toContain('/32')
})

test('the choice of the recorded address does not return as a fragile item', async () => {
  const [directory, files] = [newDirectory(), [...week, 'no-names.jsonl.gz']]
  const [{ id, title }] = JSON.parse(await review(directory, files, '--allow', 'usual', '-o', 'json')).items
  const kinds = async (...flags: string[]) => {
    const { items } = JSON.parse(await review(directory, files, ...flags, '-o', 'json'))
    return items.filter((item) => item.title === title).map(({ kind }) => kind)
  }
  expect(await kinds('--allow', id)).toEqual([])
  rmSync(join(directory, 'portolan-decisions.txt'))
  expect(await kinds()).toEqual(['fragile'])
})

test('Cilium is offered the DNS proxy for every pod, and GKE is not', async () => {
  expect(await allowing(week, /DNS proxy/)).toMatch(/endpointSelector: {}.*matchPattern: '\*'/s)
  expect(await review(newDirectory(), ['gke.json', 'week.jsonl.gz'])).not.toContain('DNS proxy')
})

test('on EKS, the second Service port of a target port gets a rule for the ClusterIP', async () => {
  expect(await allowing(['eks.json', 'eks.jsonl'], /→/)).toMatch(/\/32.*port: 443/s)
})

test('on AKS, a rule for a name comes with a warning unless the add-on runs', async () => {
  expect(await review(newDirectory(), ['aks.json', 'week.jsonl.gz'], '--allow', 'all')).toContain('ACNS')
})

test('on GKE, a call to the nodes gets a rule with only its port', async () => {
  expect(await allowing(['gke.json', 'week.jsonl.gz', 'gke.jsonl.gz'], /the nodes/)).toContain(
    '- ports: [{port: 8126, protocol: TCP}, {port: 10250, protocol: TCP}]',
  )
})

test('46 ports are written in lists that Cilium accepts', async () => {
  expect(await review(newDirectory(), [...week, 'ports.jsonl.gz'], '--allow', 'usual')).toMatch(/^READY/)
})
