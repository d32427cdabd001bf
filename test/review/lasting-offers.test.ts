/** A rule for single addresses is offered a lasting one before the first outage, and an unused rule says why it is unused. */

import { describe, expect, test } from 'vitest'
import type { Call } from '../support/cluster-sketch'
import { internetIdOf } from '../support/item-choices'
import { openRecording } from '../support/recorded-cases'
import { copyOfCase } from '../support/review-copy'
import { statedCluster } from '../support/stated-cluster'

function openLasting(name: string, namespace: string) {
  const recording = openRecording(`lasting/${name}`, namespace)
  recording.use({ flows: ['flows.jsonl.gz'] })
  return recording
}

describe('a rule for single addresses', () => {
  const workloads = ['shop/api', 'shop/cart', 'billing/ledger']
  const calls = workloads.map((client): Call => [client, '10.20.1.15 db.example.com', 5432])

  test('of a private name is one item for all clients, whose second id survives a failover', async () => {
    const cluster = statedCluster({ workloads, calls })
    const { items, status } = await cluster.close()
    expect([status, items]).toMatchObject(['ready', [{ code: 'rule-fragile', connections: { length: 3 } }]])
    const [, lasting] = items[0].choices
    expect(await cluster.review(...lasting.args)).toMatchObject({ status: 'ready', items: [] })
    expect(await cluster.evaluate('billing/deployment/ledger', '10.20.37.4:5432')).toBe(0)
    expect(await cluster.evaluate('billing/deployment/ledger', '10.20.37.4:22')).toBe(1)
    expect(await cluster.evaluate('billing/deployment/ledger', '10.21.0.1:5432')).toBe(1)
  })

  test('stays as it is if the user accepts it', async () => {
    const cluster = statedCluster({ workloads, calls })
    const { items } = await cluster.close()
    expect(await cluster.review('--allow', items[0].id)).toMatchObject({ status: 'ready', items: [] })
    expect(await cluster.evaluate('shop/deployment/api', '10.20.37.4:5432')).toBe(1)
  })

  test('is offered the name once the cluster has rules for names', async () => {
    const cluster = statedCluster({ workloads, calls })
    await cluster.close()
    const objects = `---
{apiVersion: v1, kind: Node, metadata: {name: a, labels: {eks.amazonaws.com/compute-type: auto}}}`
    cluster.record({ workloads, calls, objects })
    const [, lasting] = (await cluster.review()).items.find(({ code }) => code === 'rule-fragile').choices
    expect(lasting.effect).toEqual({ kind: 'allow-name' })
    expect((await cluster.review(...lasting.args)).codes).not.toContain('rule-fragile')
    expect(cluster.read('policies/shop/shop.api-deployment-names.applicationnetworkpolicy.yaml')).toContain(
      'db.example.com',
    )
  })

  test('of the nodes covers a declared call from any node, and is offered their subnet', async () => {
    const { review, evaluate } = openLasting('host-proxy', 'portal')
    const { status, items } = await review('--allow', 'usual')
    expect([status, items]).toMatchObject(['ready', [{ code: 'rule-fragile', title: 'the nodes → portal/web:8080' }]])
    const fromNextNode = () => evaluate('192.168.10.99', 'portal/deployment/web:8080')
    expect(await fromNextNode()).toBe(1)
    expect(await review(...items[0].choices[1].args)).toMatchObject({ status: 'ready', items: [] })
    expect(await fromNextNode()).toBe(0)
  })
})

describe('an unused rule', () => {
  const workloads = ['shop/api', 'shop/recs', 'billing/legacy', 'billing/ledger']
  const early = [1, 2, 3]
  const calls: Call[] = [
    ['shop/api', 'billing/ledger', 8080],
    ['billing/ledger', 'shop/recs', 8080],
    ['shop/api', 'shop/recs', 8080, early],
    ['shop/api', 'billing/legacy', 8080, early],
  ]

  test('is one item for both namespaces, and --remove gone takes it only if its workload is gone', async () => {
    const cluster = statedCluster({ workloads, calls: calls.map(([client, server, port]) => [client, server, port]) })
    await cluster.close()
    cluster.record({ workloads: workloads.filter((one) => one !== 'billing/legacy'), ended: ['billing/legacy'], calls })
    const unused = async (...words: string[]) => {
      const { items, code, err } = await cluster.review('--since', '2026-11-05T00:00:00Z', ...words)
      expect(code, err).toBe(0)
      return items.filter(({ kind }) => kind === 'unused').map(({ title, facts }) => [title, facts[0].gone])
    }
    const silent = ['shop/api → shop/recs:8080', null]
    expect(await unused()).toEqual([['shop/api → billing/legacy:8080', 'Deployment billing/legacy'], silent])
    expect(await unused('--remove', 'gone')).toEqual([silent])
    expect(await unused('--remove', 'gone')).toEqual([silent])
    expect(cluster.read('policies/shop/shop.api-deployment.networkpolicy.yaml')).not.toContain('legacy')
  })

  test.each([
    ['--allow', 0],
    ['--remove', 1],
  ])('for the internet is one item for both IP families, which %s settles', async (verb, status) => {
    const cluster = statedCluster({
      workloads,
      calls: [...calls, ['shop/api', '52.10.4.9 pager.example.com', 443, early]],
    })
    const internetId = (await cluster.close()).items.map(internetIdOf).find(Boolean)
    await cluster.review('--allow', internetId)
    const unused = async (...words: string[]) => {
      const { items, err } = await cluster.review('--since', '2026-11-05T00:00:00Z', ...words)
      expect(err).not.toContain('error')
      return items.filter(({ kind, title }) => kind === 'unused' && title.endsWith(':443'))
    }
    const items = await unused('--remove', 'gone')
    expect(items).toMatchObject([{ title: 'shop/api → the internet:443' }])
    expect(items[0].facts[0]).toMatchObject({ lastUsed: '2026-11-03', gone: null })
    expect(await unused(verb, items[0].id)).toEqual([])
    expect(await cluster.evaluate('shop/deployment/api', '52.10.4.9:443')).toBe(status)
  })

  test('that matches no pod says why, and is not gone', async () => {
    const { items } = await openLasting('by-hand', 'shop').review()
    expect(items.filter(({ kind }) => kind === 'unused').map(({ facts }) => facts[0])).toMatchObject([
      { gone: null, unmatched: 'no-pod' },
      { gone: null, unmatched: 'host-network' },
    ])
  })
})

test('a month later, an upload behind the internet fails the review, and a silent rule is listed', async () => {
  const { review } = copyOfCase('later', 'test/review-files/months')
  expect(
    await review('./policies/shop -n shop --from ./cluster.yaml --flows ./flows.jsonl.gz --remove gone'),
  ).toMatchObject({
    code: 1,
    items: [
      { code: 'connection-undecided', title: 'shop/api → drop.example.net:443' },
      { code: 'rule-unused', title: 'shop/api → shop/recs:8080' },
    ],
  })
})

test('a call that only a shared setting declares names the workload that makes it', async () => {
  const { items } = await openLasting('shared-settings', 'scan').review('--allow', 'usual')
  expect(items).toHaveLength(2)
  for (const { facts } of items) expect(facts).toContainEqual({ kind: 'shared-setting', callers: ['scan/operator'] })
})

test('a declared call to the API server gets a rule for its endpoints', async () => {
  const { review, write, use, allowEach, policyText } = openLasting('host-proxy', 'portal')
  const proxy = `{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: own}, spec: {controller: k8s.io/ingress-nginx}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: own, namespace: portal}, spec: {ingressClassName: own, defaultBackend: {service: {name: web, port: {number: 80}}}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: proxy, namespace: portal}
spec:
  selector: {matchLabels: {app: proxy}}
  template:
    metadata: {labels: {app: proxy}}
    spec: {containers: [{name: c, image: x, args: [/nginx-ingress-controller, --controller-class=k8s.io/ingress-nginx], ports: [{name: http, containerPort: 80}]}]}
`
  write('proxy.yaml', proxy)
  use({ objects: ['cluster.yaml', 'proxy.yaml'] })
  await allowEach()
  expect(policyText()).toMatch(/cidr: 192\.168\.10\.5\/32\}?\s+ports: \[\{port: 6443/)
  expect((await review()).items.map(({ code }) => code)).not.toContain('rule-open')
})

describe('the executors of Spark', () => {
  const titlesOf = ({ blocking }) => blocking.filter(({ kind }) => kind === 'denied').map(({ title }) => title)

  const groups = ['Group data/spark-role=driver', 'Group data/spark-role=executor']

  test('have a name of their own, and keep their ids', async () => {
    const { review } = openLasting('executors', 'data')
    expect(titlesOf(await review())).toEqual([
      ...groups,
      'data/etl → data/etl-exec:32768-60999',
      'data/etl-exec → data/etl:7078',
    ])
    const dayWithoutFlows = ['--allow', '4e046cbd']
    const decided = await review('--allow', '667b4c83', '--allow', '4fc2a894', ...dayWithoutFlows)
    expect(decided).toMatchObject({ status: 'ready', blocking: [] })
  })

  test('are not one end with a driver that has no owner', async () => {
    const { review, read, write, use, allowEach, policyText } = openLasting('executors', 'data')
    write('bare.jsonl', read('flows.jsonl.gz').replaceAll(/\{"kind":"SparkApplication"[^}]*\}/g, 'null'))
    use({ flows: ['bare.jsonl'] })
    expect(titlesOf(await review())).toEqual([
      ...groups,
      'data/etl-driver → data/etl-exec:32768-60999',
      'data/etl-exec → data/etl-driver:7078',
    ])
    expect((await allowEach()).status).toBe('ready')
    expect(policyText()).toContain('spark-role: executor')
  })
})
