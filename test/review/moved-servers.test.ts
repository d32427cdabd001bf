/** A server that moves, where the evidence is outside the client's own recent flows. */
import { expect, test } from 'vitest'
import { type Call, deployment } from '../support/cluster-sketch'
import { statedCluster } from '../support/stated-cluster'

const workloads = ['shop/api', 'billing/ledger']
const before = [1, 2, 3, 4, 5, 6]
const callsTo = (server: string, port: number, days = before): Call[] =>
  workloads.map((client) => [client, server, port, days])
const denied = ({ items }) => items.filter(({ kind }) => kind === 'denied')

const [former, present] = ['172.16.4.10', '172.16.9.31']
const apiServerAt = (address: string): string => `---
{apiVersion: v1, kind: Service, metadata: {name: kubernetes, namespace: default}, spec: {clusterIP: 10.96.0.1, ports: [{name: https, port: 443}]}}
---
{apiVersion: v1, kind: Endpoints, metadata: {name: kubernetes, namespace: default}, subsets: [{addresses: [{ip: ${address}}], ports: [{name: https, port: 443}]}]}
`

async function moveApiServer(calls: readonly Call[], later: readonly Call[] = []) {
  const cluster = statedCluster({ workloads, calls, objects: apiServerAt(former) })
  await cluster.close()
  cluster.record({ workloads, calls: [...calls, ...later], objects: apiServerAt(present) })
  return cluster
}

test.each<[string, Call[]]>([
  ['no client', []],
  ['one client', [['shop/api', present, 443, [7]]]],
])('flows to an endpoint of the API server follow its move when %s has called the new one', async (_, later) => {
  const cluster = await moveApiServer(callsTo(former, 443), later)
  expect(await cluster.review('-n', 'billing')).toMatchObject({ status: 'not-ready' })
  const items = denied(await cluster.review())
  expect(items).toMatchObject([{ code: 'server-moved', title: 'billing/ledger and shop/api → the API server:443' }])
  expect(items[0].facts[0]).toMatchObject({ from: [former], to: [present] })
  expect(await cluster.review('--allow', items[0].id)).toMatchObject({ status: 'ready' })
  for (const client of ['shop/deployment/api', 'billing/deployment/ledger'])
    expect(await cluster.evaluate(client, `${present}:443`)).toBe(0)
})

test('another server on the port of the API server is not a former endpoint', async () => {
  const cluster = await moveApiServer([...callsTo(former, 443), ...callsTo('172.16.4.11', 443)])
  expect(denied(await cluster.review()).map(({ facts }) => facts[0])).toMatchObject([{ from: [former] }])
})

test('--remove gone takes a former address of the API server that no flow names', async () => {
  const calls = callsTo('10.96.0.1', 443, [...before, 7, 8, 9])
  const cluster = statedCluster({ workloads, calls, objects: apiServerAt(former) })
  const service = '"peer":{"kind":"service","namespace":"default","name":"kubernetes"'
  cluster.write('flows.jsonl', cluster.read('flows.jsonl').replaceAll('"peer":{"kind":null', service))
  await cluster.close()
  cluster.write('cluster.yaml', cluster.read('cluster.yaml').replace(former, present))
  await cluster.review('--allow', 'all')
  await cluster.review('--remove', 'gone')
  expect(await cluster.evaluate('shop/deployment/api', `${former}:443`)).toBe(1)
  expect(await cluster.evaluate('shop/deployment/api', `${present}:443`)).toBe(0)
})

test('a rule without a comment is not ready after the move if the flows name the Service of the API server', async () => {
  const cluster = statedCluster({ workloads, calls: callsTo('10.96.0.1', 443), objects: apiServerAt(former) })
  const service = '"peer":{"kind":"service","namespace":"default","name":"kubernetes"'
  cluster.write('flows.jsonl', cluster.read('flows.jsonl').replaceAll('"peer":{"kind":null', service))
  await cluster.close()
  const file = 'policies/shop/shop.api-deployment.networkpolicy.yaml'
  cluster.write(file, cluster.read(file).replaceAll(/#.*/g, ''))
  expect(await cluster.review('-n', 'shop')).toMatchObject({ status: 'ready' })
  cluster.write('cluster.yaml', cluster.read('cluster.yaml').replace(former, present))
  expect(denied(await cluster.review('-n', 'shop'))).toMatchObject([{ title: 'shop/api → the API server:443' }])
})

const [oldDatabase, newDatabase] = ['10.20.1.15 db.example.com', '10.20.2.77 db.example.com']

test('the review of one namespace sees the address that another namespace got for a name', async () => {
  const calls = callsTo(oldDatabase, 5432)
  const cluster = statedCluster({ workloads, calls })
  await cluster.close()
  cluster.record({ workloads, calls: [...calls, ['shop/api', newDatabase, 5432, [7]]] })
  const items = denied(await cluster.review('-n', 'billing'))
  expect(items).toMatchObject([{ code: 'server-moved', title: 'billing/ledger → db.example.com:5432' }])
  await cluster.review('-n', 'billing', '--allow', items[0].id)
  expect(await cluster.evaluate('billing/deployment/ledger', '10.20.2.77:5432')).toBe(0)
})

/** Closes the cluster with `calls`. Then only shop/api goes on, and its `later` calls are in December. */
async function aMonthLater(calls: readonly Call[], later: readonly Call[], objects = '') {
  const others = [...new Set(calls.map(([client]) => client))].filter((client) => client !== 'shop/api')
  const cluster = statedCluster({ workloads: ['shop/api', ...others], calls })
  await cluster.close()
  const november = cluster.read('flows.jsonl')
  cluster.record({ workloads: ['shop/api'], calls: later, objects })
  cluster.write('flows.jsonl', november + cluster.read('flows.jsonl').replaceAll('2026-11', '2026-12'))
  return cluster
}

const daily = (clients: readonly string[]): Call[] => clients.map((client) => [client, oldDatabase, 5432])

test('a client that has had no replicas for weeks is part of the move and of its range', async () => {
  const idle = deployment('shop/idle').replace('spec:\n', 'spec:\n  replicas: 0\n')
  const cluster = await aMonthLater(daily(['shop/api', 'shop/idle']), [['shop/api', newDatabase, 5432]], idle)
  const items = denied(await cluster.review())
  expect(items).toMatchObject([{ code: 'server-moved', title: 'shop/api and shop/idle → db.example.com:5432' }])
  await cluster.review('--allow', items[0].choices.find(({ effect }) => effect.kind === 'allow-range').id)
  expect(cluster.read('policies/shop/shop.idle-deployment.networkpolicy.yaml')).toContain('10.20.0.0/16')
})

test('a deleted client is not part of the move, and the removal of its rule blocks nothing', async () => {
  const cluster = await aMonthLater(daily(['shop/api', 'shop/dead']), [['shop/api', newDatabase, 5432]])
  const review = await cluster.review('--remove', 'gone')
  expect(denied(review)).toMatchObject([{ title: 'shop/api → db.example.com:5432' }])
  expect(cluster.read('policies/shop/portolan-decisions.txt')).toMatch(/^retire .* shop\/dead/m)
  expect(review.summary.stopping).toMatchObject({ decided: [], ended: [{ client: 'shop/dead' }] })
})

test('a namespace without recent flows is unknown until its workloads are decided', async () => {
  const cluster = await aMonthLater(daily(workloads), daily(['shop/api']), deployment('billing/ledger'))
  const { code, items } = await cluster.review()
  const unseen = items.filter(({ kind }) => kind === 'unseen')
  expect([code, unseen.map(({ title }) => title).join()]).toEqual([3, expect.stringContaining('billing/ledger')])
  expect((await cluster.print(...unseen.flatMap(({ id }) => ['--allow', id]))).code).toBe(0)
})

test('the address of a server whose ports keep changing is one item, which stays accepted', async () => {
  const transfers = (days: readonly number[]): Call[] =>
    days.map((day) => ['shop/api', '10.20.3.3 ftp.example.com', 40_000 + day * 71, [day]])
  const cluster = statedCluster({ workloads: ['shop/api'], calls: transfers([...before, 7, 8]) })
  const [range] = denied(await cluster.close())
  const { items } = await cluster.review('--allow', range.id)
  expect(items).toMatchObject([
    {
      code: 'rule-fragile',
      title: 'shop/api → ftp.example.com:32768-60999',
      choices: [{ effect: { kind: 'accept' } }],
    },
  ])
  await cluster.review('--allow', items[0].id)
  cluster.record({ workloads: ['shop/api'], calls: transfers([...before, 7, 8, 9]) })
  expect(await cluster.review()).toMatchObject({ status: 'ready', items: [] })
})
