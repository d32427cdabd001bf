/** A forbidden connection that succeeded after its policies were applied is an item until a person accepts it. */
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { caseFile, closedCluster, withFiles } from '../support/enforcement-cases'

const [failure, success] = readFileSync(caseFile('one-night.jsonl'), 'utf8')
  .trim()
  .split('\n')
  .map((line) => JSON.parse(line))

/** The times are a day of December with a time, such as `29T01:00:00`, which is that of the apply. */
const timeOf = (time: string): string => `2026-12-${time}Z`
const worked = (from: string, until: string, more = {}) => ({
  ...success,
  hits: 20,
  firstSeen: timeOf(from),
  lastSeen: timeOf(until),
  ...more,
})
const failed = (from: string, until: string) => ({ ...failure, firstSeen: timeOf(from), lastSeen: timeOf(until) })
const lastOpened = (time: string) => ({ signals: { openedAt: Date.parse(timeOf(time)) * 1000 } })
const breachesIn = ({ items }) => items.flatMap(({ facts }) => facts[0].breaches ?? [])

function reviewWith(flows: readonly object[], { review, write } = closedCluster()) {
  return review('--flows', write('more.jsonl', flows.map((flow) => JSON.stringify(flow)).join('\n')))
}

test('a breach that ended last night has its time, bytes, pod and node', async () => {
  const { review, print } = closedCluster()
  expect(breachesIn(await review(...withFiles('one-night.jsonl')))).toMatchObject([
    {
      client: 'sandbox/export-0',
      nodes: ['node-1'],
      from: expect.stringContaining('12-31T02:00'),
      connections: 2000,
      bytes: 800_000_000,
    },
  ])
  const { out } = await print(...withFiles('one-night.jsonl'))
  expect(out).toMatch(/^UNKNOWN +1 denied connection got through/)
  expect(out).not.toContain('holds')
})

test.each(['one-night', 'one-node', 'all-nodes'])('%s refutes the guarantee and the denial', async (name) => {
  expect(await closedCluster().review(...withFiles(`${name}.jsonl`))).toMatchObject({
    code: 3,
    guarantee: { status: 'violated', state: 'refuted' },
    denial: { state: 'refuted' },
  })
})

test('--allow all does not accept a breach', async () => {
  expect((await closedCluster().review(...withFiles('one-night.jsonl'), '--allow', 'all')).code).toBe(3)
})

test('an acceptance covers that breach, and no later one', async () => {
  const cluster = closedCluster()
  const night = withFiles('one-night.jsonl')
  const { id } = (await cluster.review(...night)).items.find(({ code }) => code === 'record-contradicts')
  expect(await cluster.review(...night, '--allow', id)).toMatchObject({ code: 0, guarantee: { state: 'enforced' } })
  expect((await reviewWith([failure, success, worked('31T12:00:00', '31T12:09:00')], cluster)).code).toBe(3)
})

test.each([
  ['between two blocked periods', [failed('30T00:00:00', '30T23:00:00'), worked('30T12:00:00', '30T12:09:00')]],
  ['after days of silence', [worked('31T02:00:00', '31T02:00:00', { hits: 1 })]],
  [
    'in the same flow as the traffic before the apply',
    [worked('29T00:00:00', '29T05:00:00', lastOpened('29T05:00:00')), failed('29T01:00:05', '29T09:00:00')],
  ],
])('a new connection %s is a breach', async (_title, flows) => {
  expect(breachesIn(await reviewWith(flows))).toHaveLength(1)
})

test.each([
  ['traffic before the apply', [worked('28T06:00:00', '29T00:59:59'), failed('29T01:00:01', '31T22:00:00')]],
  ['the delay of a plugin', [failed('29T01:00:01', '31T22:00:00'), worked('29T01:00:05', '29T01:00:20')]],
  [
    'a trial that has ended',
    [worked('29T06:00:00', '29T22:00:00'), worked('30T06:00:00', '30T12:00:00'), failed('30T12:00:01', '31T22:00:00')],
  ],
  [
    "the accept of a mesh's proxy",
    [
      failure,
      {
        ...success,
        pod: { ...success.pod, name: 'export-7', labels: { app: 'export', 'linkerd.io/control-plane-ns': 'linkerd' } },
      },
    ],
  ],
])('%s is no breach', async (_title, flows) => {
  expect(breachesIn(await reviewWith(flows))).toEqual([])
})

test.each([
  ['its last handshake', [worked('29T00:00:00', '29T20:00:00', { hits: 9000, ...lastOpened('29T00:59:00') })]],
  ['its flows of consecutive days', [worked('29T00:00:00', '29T23:59:50'), worked('30T00:00:00', '30T20:00:00')]],
])('a connection that was already open is named as that, by %s', async (_title, flows) => {
  expect(await reviewWith([...flows, failed('29T01:00:05', '29T09:00:00')])).toMatchObject({
    code: 0,
    warnings: expect.stringContaining('already open'),
  })
})

/** The flags for one more default deny of the server, which was created with the others. */
function withServerPolicy({ write }, metadata = {}, name = 'carrier'): string[] {
  const policy = {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { namespace: 'data', name, uid: name, creationTimestamp: timeOf('29T01:00:00'), ...metadata },
    spec: { podSelector: {}, policyTypes: ['Ingress'] },
  }
  return ['--from', write(`${name}.json`, JSON.stringify(policy))]
}

/** The same with another policy, which was written after the night of the breach. */
function afterLaterEdit(cluster, metadata = {}): string[] {
  const later = withServerPolicy(cluster, { creationTimestamp: timeOf('31T21:00:00') }, 'later')
  return [...withServerPolicy(cluster, metadata), ...later]
}

test.each([
  ['29T01:00:00', 1],
  ['31T20:00:00', 0],
])('after a later edit of a policy, a decision that was applied at %s leaves %i breach', async (time, count) => {
  const cluster = closedCluster()
  const edit = afterLaterEdit(cluster, {
    annotations: { 'portolan.dev/decisions': 'deny sandbox/* -> data/*' },
    managedFields: [{ manager: 'kubectl', operation: 'Update', time: timeOf(time), fieldsV1: { 'f:spec': {} } }],
  })
  expect(breachesIn(await cluster.review(...withFiles('one-night.jsonl'), ...edit))).toHaveLength(count)
})

test('after a later edit of a policy, the date of a denial and a later blocked attempt show a breach', async () => {
  const cluster = closedCluster()
  const line = 'deny ed1a2e86 sandbox/app=export -> data/app=pg on 5432 | by=id date=2026-12-28'
  cluster.write('policies/data/portolan-access.txt', `format 1\n\n${line}\n`)
  expect((await cluster.review(...withFiles('one-night.jsonl'), ...afterLaterEdit(cluster))).code).toBe(3)
})

test('after a later edit of a policy, a success against a decision without a date is a warning', async () => {
  const cluster = closedCluster()
  expect(await cluster.review(...withFiles('one-night.jsonl'), ...afterLaterEdit(cluster))).toMatchObject({
    code: 0,
    warnings: expect.stringContaining('succeeded after the policies were applied'),
  })
})

test('an edit at an unknown time makes a success a warning, because a rule can have allowed it until then', async () => {
  const cluster = closedCluster()
  const edit = withServerPolicy(cluster, { generation: 2 })
  expect(await cluster.review(...withFiles('one-night.jsonl'), ...edit)).toMatchObject({
    code: 0,
    warnings: expect.stringContaining('succeeded after the policies were applied'),
  })
})

test('a later write that changes no rule leaves the breach', async () => {
  const cluster = closedCluster()
  const managedFields = [{ manager: 'kubectl-label', operation: 'Update', time: timeOf('31T21:00:00'), fieldsV1: {} }]
  const edit = withServerPolicy(cluster, { generation: 1, managedFields })
  expect((await cluster.review(...withFiles('one-night.jsonl'), ...edit)).code).toBe(3)
})

test("the auditor's report names a success that is not shown to be a breach", async () => {
  const cluster = closedCluster()
  const { out } = await cluster.print(...withFiles('one-night.jsonl'), ...afterLaterEdit(cluster), '-o', 'md')
  expect(out).toContain('a forbidden connection succeeded after the apply on 1 day, last on 2026-12-31')
})
