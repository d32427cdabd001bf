import { expect, test } from 'vitest'
import type { Call } from '../../../../test/support/cluster-sketch'
import { internetIdOf } from '../../../../test/support/item-choices'
import { copyOfCase } from '../../../../test/support/review-copy'
import { statedCluster } from '../../../../test/support/stated-cluster'

function openFailover() {
  const copy = copyOfCase('failover', 'test/review-files/months')
  const review = (...words: string[]) =>
    copy.review('./policies/shop -n shop --from ./cluster.yaml --flows ./flows.jsonl.gz', ...words)
  const backup = (): string => copy.read('policies/shop/shop.backup-cronjob.networkpolicy.yaml')
  return { review, backup }
}

test('a private server that moves is one item, whose id also repairs the idle client', async () => {
  const { review, backup } = openFailover()
  const written = backup()
  const { items } = await review()
  expect(backup()).toBe(written)
  expect(items).toMatchObject([
    {
      code: 'server-moved',
      kind: 'denied',
      section: 'blocked',
      choices: expect.arrayContaining([expect.objectContaining({ isSuggested: true })]),
    },
  ])
  expect(items[0].facts[0]).toMatchObject({ from: ['10.20.1.15'], to: ['10.20.2.77'], idleClients: ['shop/backup'] })
  expect(internetIdOf(items[0])).toBeUndefined()
  const repaired = await review('--allow', items[0].id)
  expect(repaired).toMatchObject({ status: 'ready', items: [{ code: 'rule-fragile' }] })
  expect(backup()).toContain('10.20.2.77/32')
})

test('its second id allows the network of the server, and can be repeated and undone', async () => {
  const { review, backup } = openFailover()
  const { id } = (await review()).items[0].choices.find(({ effect }) => effect.kind === 'allow-range')
  expect(await review('--allow', id)).toMatchObject({ status: 'ready', items: [] })
  expect(backup()).toContain('10.20.0.0/16')
  expect(await review('--allow', id)).toMatchObject({ code: 0 })
  const undone = await review('--remove', id)
  expect(undone.items, undone.err).toMatchObject([{ code: 'server-moved' }])
  expect(backup()).not.toContain('10.20.0.0/16')
})

test('the ids of single clients still repair only those', async () => {
  const { review } = openFailover()
  const { items } = await review('--allow', 'bb905fdd', '--allow', 'e753b870', '--allow', '80861363')
  expect(items.filter(({ kind }) => kind === 'denied')).toMatchObject([
    { code: 'server-moved', title: 'shop/backup → orders.db.example.com:5432' },
  ])
})

const workloads = ['shop/api', 'billing/ledger']
const before = [1, 2, 3, 4, 5, 6]
const callsTo = (server: string, port: number, days: number[]): Call[] =>
  workloads.map((client) => [client, server, port, days])

test('a client in another namespace is part of the item', async () => {
  const calls = callsTo('10.20.1.15 db.example.com', 5432, before)
  const cluster = statedCluster({ workloads, calls })
  await cluster.close()
  cluster.record({ workloads, calls: [...calls, ['shop/api', '10.20.2.77 db.example.com', 5432, [7]]] })
  const denied = (await cluster.review()).items.filter(({ kind }) => kind === 'denied')
  expect(denied).toMatchObject([{ code: 'server-moved', title: 'billing/ledger and shop/api → db.example.com:5432' }])
  await cluster.review('--allow', denied[0].id)
  expect(await cluster.evaluate('billing/deployment/ledger', '10.20.2.77:5432')).toBe(0)
})

test('a name whose addresses are used side by side has not moved', async () => {
  const calls = callsTo('10.20.1.15 db.example.com', 5432, [...before, 7, 8])
  const cluster = statedCluster({ workloads, calls })
  await cluster.close()
  cluster.record({ workloads, calls: [...calls, ['shop/api', '10.20.2.77 db.example.com', 5432, [6, 7, 8]]] })
  expect((await cluster.review()).codes).not.toContain('server-moved')
})

test('a new address of the API server is one item', async () => {
  const objectsAt = (address: string): string => `---
{apiVersion: v1, kind: Service, metadata: {name: kubernetes, namespace: default}, spec: {clusterIP: 10.96.0.1, ports: [{name: https, port: 443, targetPort: 6443}]}}
---
{apiVersion: v1, kind: Endpoints, metadata: {name: kubernetes, namespace: default}, subsets: [{addresses: [{ip: ${address}}], ports: [{name: https, port: 6443}]}]}
`
  const calls = callsTo('10.96.0.1', 443, before)
  const cluster = statedCluster({ workloads, calls, objects: objectsAt('172.16.4.10') })
  const service =
    '"node":"a","backend":{"address":"172.16.4.10","port":6443},"peer":{"kind":"service","namespace":"default","name":"kubernetes"'
  cluster.write('flows.jsonl', cluster.read('flows.jsonl').replaceAll('"peer":{"kind":null', service))
  await cluster.close()
  cluster.write('cluster.yaml', cluster.read('cluster.yaml').replace('172.16.4.10', '172.16.9.31'))
  const denied = (await cluster.review()).items.filter(({ kind }) => kind === 'denied')
  expect(denied.map(({ facts }) => facts[0])).toMatchObject([
    { kind: 'server-moved', from: ['172.16.4.10'], to: ['172.16.9.31'] },
  ])
  await cluster.review('--allow', denied[0].choices[1].id)
  for (const client of ['shop/deployment/api', 'billing/deployment/ledger'])
    expect(await cluster.evaluate(client, '172.16.200.1:6443')).toBe(0)
  // The range has the former address, which therefore keeps no rule of its own.
  expect((await cluster.review('--since', '2026-11-02T00:00:00Z')).codes).not.toContain('rule-unused')
})
