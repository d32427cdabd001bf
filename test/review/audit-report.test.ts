/** The report of `-o md`, as an auditor reads it. */
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { finishReview } from '../simulation/finish-review'
import { call, choiceOf, reviewed, web } from '../simulation/small-shop'
import { apiServer, nodes } from '../simulation/world'
import { caseFile, closedCluster, withFiles } from '../support/enforcement-cases'
import { statedCluster } from '../support/stated-cluster'

/** Returns the report without the escapes of Markdown. */
async function reportOf({ print }: ReturnType<typeof closedCluster>, ...words: string[]): Promise<string> {
  return (await print('-o', 'md', ...words)).out.replaceAll(/[\\`]/g, '').replaceAll('&gt;', '>')
}

test('it starts with each guarantee, its exceptions and its state, and says what it does not prove', async () => {
  const report = await reportOf(closedCluster(), '--never', 'shop/* -> data/*', '--except', 'shop/* -> data/pg:5432')
  expect(/^#### (.*)/m.exec(report)?.[1]).toBe('Guarantees and their evidence')
  expect(report).toContain('| never shop/* -> data/* | shop/* -> data/pg:5432 |')
  expect(report).toMatch(
    /never sandbox.* \| none \| enforced \| .*\n[| ]+Calico enforces NetworkPolicy \|\n[| ]+no recorded attempt confirms it/,
  )
  expect(report).toContain('What this report does not prove')
})

test('a breach is evidence against its guarantee, and is still named after its acceptance', async () => {
  const [cluster, night] = [closedCluster(), withFiles('one-night.jsonl')]
  expect(await reportOf(cluster, ...night)).toMatch(/\| refuted \| .*\n.*sandbox\/export-0 made 2,000 connections/)
  const { id } = (await cluster.review(...night)).items.find(({ code }) => code === 'record-contradicts')
  expect(await reportOf(cluster, ...night, '--allow', id)).toMatch(
    /\| enforced \| .*\n.*\n.*50 attempts were blocked.*\n.*breached on 2026-12-31/,
  )
})

test('the table has used access with its last day, and unused access with its reason and date', async () => {
  const report = await reportOf(closedCluster(), '--allow', 'shop/orders -> internet:8443', '--reason', 'failover')
  expect(report).toMatch(/\| shop\/orders \| data\/pg:5432 \| [1-9].* \| 2026-12-31 \|/)
  expect(report).toMatch(
    /\| shop\/orders \| the internet:8443 \| 0 \|.* failover \| \d{4}-\d\d-\d\d \| not in the record \|/,
  )
})

test('access from a handwritten rule names its policy', async () => {
  const cluster = closedCluster()
  cpSync(caseFile('open-egress.yaml'), join(cluster.root, 'shop/open.yaml'))
  expect(await reportOf(cluster)).toMatch(
    /\| shop\/orders \| the internet, every port \|.*admitted by NetworkPolicy shop\//,
  )
})

test('a rule for a name has one row, and closing every namespace is not a risk', async () => {
  const pay = { id: 'pay', kind: 'outside', name: 'pay.example.com', addresses: ['151.101.1.10'] }
  const shop = await reviewed({
    platform: 'cilium',
    hosts: [apiServer, nodes, pay],
    calls: [call('shop/web', 'pay', 443), call('shop/db', 'api-server', 6443)],
  })
  await finishReview(shop, 'questions')
  const { out } = await shop.run('policy', 'review', './policies', '-A', ...shop.inputs, '-o', 'md')
  const serversOf = (client) =>
    [...out.matchAll(new RegExp(`^\\| ${client} \\| (.*?) \\|`, 'gm'))].map(([, server]) => server)
  expect(serversOf('shop/web')).toEqual(['pay.example.com:443'])
  expect(serversOf('shop/db')).toContain('api-server:6443')
  expect(out).toContain('Accepted risks')
  expect(out).not.toContain('--start all:')
})

test('the evidence names each enforced kind, because a guarantee can depend on any', async () => {
  const cluster = closedCluster()
  const policy = {
    apiVersion: 'crd.projectcalico.org/v1',
    kind: 'GlobalNetworkPolicy',
    metadata: { name: 'other', uid: 'other' },
    spec: { selector: "app == 'absent'", types: ['Ingress'] },
  }
  const report = await reportOf(cluster, '--from', cluster.write('global.json', JSON.stringify(policy)))
  const [row] = /\| never sandbox.*\n.*/.exec(report)
  expect(row).toContain('Calico enforces NetworkPolicy')
  expect(row).toContain('GlobalNetworkPolicy')
})

test('the evidence has the forbidden connections that worked before the policies', async () => {
  const shop = await reviewed({ calls: [{ ...call('shop/web', 'shop/db', 5432), days: [8] }] })
  await shop.decide('--never', 'shop/web -> shop/db')
  const { out } = await shop.run('policy', 'review', './policies', '-A', ...shop.inputs, '-o', 'md')
  expect(out).toMatch(/in the whole period, \d+ such connections succeeded, the last on 2026-10-13/)
})

test('the row of all private addresses counts a client in any of their ranges', async () => {
  const hosts = [apiServer, nodes, { id: 'office', kind: 'outside', addresses: ['192.168.5.7'] }]
  const workloads = [{ ...web, entrance: 'load-balancer' }]
  const shop = await reviewed({ platform: 'cilium', hosts, workloads, calls: [call('office', 'shop/web', 8080)] })
  await shop.decide(...choiceOf(shop, 'any client → shop/web:8080', 'allow').args)
  const { out } = await shop.run('policy', 'review', './policies', '-A', ...shop.inputs, '-o', 'md')
  expect(out).toMatch(/\| private addresses \| shop\/web:8080 \| [1-9]\d*, with 192\.168\.5\.7 /)
})

test.each([2, 6])('among %i workloads, each allowed range of a workload has a row', async (count) => {
  const workloads = Array.from({ length: count }, (_, at) => `shop/app${at}`)
  const cluster = statedCluster({ workloads, calls: workloads.slice(1).map((client) => [client, 'shop/app0', 8080]) })
  await cluster.close()
  const patterns = [
    '81.2.69.0/24 -> shop/app0:8080',
    '91.7.7.0/24 -> shop/app0:8080',
    'shop/app0 -> 10.20.0.0/22:5432',
    'shop/app0 -> 10.30.0.0/22:5432',
  ]
  const report = await reportOf(cluster, ...patterns.flatMap((pattern) => ['--allow', pattern]))
  for (const pattern of patterns) expect(report).toContain(`| ${pattern.replace('->', '|')} |`)
})
