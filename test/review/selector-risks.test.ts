/** An item says what else the selector of its rule admits, and is then not usual. */
import { expect, test } from 'vitest'
import { type ClusterSketch, flowsOf } from '../support/cluster-sketch'
import { statedCluster } from '../support/stated-cluster'

type Client = { readonly kind: string; readonly name: string; readonly labels: object; readonly days: number[] }

/** Returns the choice that allows the clients, which only the flows show. */
async function allowChoiceOf(clients: readonly Client[], objects = '') {
  const sketch: ClusterSketch = { workloads: ['ml/store'], ended: clients.map(({ name }) => `ml/${name}`), calls: [] }
  const cluster = statedCluster({ ...sketch, objects })
  const flows = clients.map(({ kind, name, labels, days }) =>
    flowsOf({ ...sketch, calls: [[`ml/${name}`, 'ml/store', 8080, days]] })
      .replaceAll(JSON.stringify({ kind: 'Deployment', name }), JSON.stringify({ kind, name }))
      .replaceAll(JSON.stringify({ app: name }), JSON.stringify(labels)),
  )
  cluster.write('flows.jsonl', flows.join(''))
  const { items } = await cluster.review('--start', 'all')
  const item = items.find(({ kind, code }) => kind === 'denied' && code !== 'group-offered')
  expect(item.section).not.toBe('usual')
  return item.choices.find(({ verb }) => verb === 'allow')
}

const everyDay = [1, 2, 3, 4, 5, 6, 7, 8, 9]

test('a selector that excludes the known workloads by value admits the future ones', async () => {
  const runs = ['backfill-20261101', 'backfill-20261104', 'backfill-20261107'].map((name, at) => ({
    kind: 'Application',
    name,
    labels: { app: name, type: 'flink' },
    days: everyDay.slice(at * 3, at * 3 + 3),
  }))
  const clicks = `---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: ml, name: clicks}
spec:
  selector: {matchLabels: {app: clicks}}
  template: {metadata: {labels: {app: clicks, type: flink}}, spec: {containers: [{name: c, image: x}]}}
`
  expect((await allowChoiceOf(runs, clicks)).warnings).toEqual([
    'The rule for backfill admits every present and future pod of its namespace that matches type=flink,app NotIn (clicks).',
    'A later pod with other labels has no rule, so its connections fail.',
  ])
})

test.each([
  ['', []],
  [', except Jobs with the label task', [{ name: 'report', labels: { task: 'report' } }]],
])('a job without labels admits every Job%s', async (except, others) => {
  const objects = others.map(
    ({ name, labels }) => `---
apiVersion: batch/v1
kind: CronJob
metadata: {namespace: ml, name: ${name}}
spec:
  schedule: 0 5 * * *
  jobTemplate: {spec: {template: {metadata: {labels: ${JSON.stringify(labels)}}, spec: {containers: [{name: c, image: x}]}}}}
`,
  )
  const { warnings } = await allowChoiceOf(
    [{ kind: 'CronJob', name: 'purge', labels: {}, days: everyDay }],
    objects.join(''),
  )
  expect(warnings).toEqual([
    `No lasting label selects purge, so the rule admits every present and future Job of its namespace${except}.`,
  ])
})
