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
