/** The review of a short record of a cluster that was already running: open connections, cached names, and a second record. */

import { readdirSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { type ClusterSketch, deployment, flowsOf, objectsOf } from '../support/cluster-sketch'
import { statedCluster } from '../support/stated-cluster'
import { expandLines } from '../support/stored-lines'

const flat = (text: string): string => text.replace(/\s+/g, ' ')
const workloads = ['shop/web', 'shop/api', 'shop/db']
const webToApi = ['shop/web', 'shop/api', 8080, [1]] as const
const apiToDb = ['shop/api', 'shop/db', 8080, [1]] as const
const blocking = (items: readonly { kind: string; title: string }[]): readonly string[] =>
  items.filter(({ kind }) => kind !== 'fragile').map(({ title }) => title)

describe('a declared name without flows, beside an unnamed address on its port', () => {
  function openCached(...addresses: string[]) {
    const calls = addresses.map((address) => ['shop/web', address, 443, [1]] as const)
    const sketch = { workloads: ['shop/web', 'shop/api'], calls: [webToApi, ...calls] }
    const cluster = statedCluster(sketch)
    const setting = "image: x, env: [{name: PAY_URL, value: 'https://pay.example.net'}]"
    cluster.write(
      'cluster.yaml',
      objectsOf(sketch)
        .replace('image: x', setting)
        .replace(/image: x(?=, ports)/, setting),
    )
    return { ...cluster, review: (...words: string[]) => cluster.review('-n', 'shop', ...words) }
  }
  const offersOf = (items) =>
    items.flatMap(({ choices }) => choices).filter(({ effect }) => effect.kind === 'same-server')

  test('one choice says that they are the same server, and allows only that address', async () => {
    const { review, read } = openCached('198.51.100.20')
    const [offer] = offersOf((await review()).items)
    expect(offer).toMatchObject({ effect: { address: '198.51.100.20' }, isSuggested: true })
    const { items } = await review(...offer.args)
    expect(blocking(items).join()).not.toMatch(/pay\.example|198\.51/)
    expect(expandLines(read('policies/portolan-access.txt')).match(/^allow .*?(?= \|)/gm)).toEqual([
      expect.stringContaining('kube-dns on 53'),
      expect.stringContaining('198.51.100.20/32 on 443'),
    ])
    expect(read('policies/portolan-decisions.txt')).toContain('is the server at 198.51.100.20')
  })

  test('none of several addresses is suggested', async () => {
    const offers = offersOf((await openCached('198.51.100.20', '203.0.113.9').review()).items)
    expect(offers.map(({ isSuggested }) => isSuggested)).toEqual([false, false])
  })

  test('--allow tested gives the address its rule, lists the name, and makes no guess', async () => {
    const { review, read } = openCached('198.51.100.20')
    const { code, findings } = await review('--allow', 'tested')
    expect([code, JSON.stringify(findings)]).toEqual([
      0,
      expect.stringContaining('pay.example.net:443 is declared, and was not recorded'),
    ])
    expect(read('policies/portolan-access.txt')).toContain('198.51.100.20:443')
    expect(read('policies/portolan-access.txt')).not.toMatch(/internet|0\.0\.0\.0/)
    expect(read('policies/portolan-decisions.txt')).not.toContain('is the server at')
    expect((await review()).code).toBe(0)
  })

  test('without such an address, --allow tested leaves the name to a person', async () => {
    expect((await openCached().review('--allow', 'tested')).code).toBe(1)
  })
})

describe('--allow tested', () => {
  test('names a workload that did not run in every run, and passes', async () => {
    const { print } = statedCluster({ workloads, calls: [webToApi, apiToDb], objects: deployment('shop/legacy') })
    for (const _ of ['first', 'second']) {
      const { code, out } = await print('-n', 'shop', '--allow', 'tested')
      expect([code, flat(out)]).toEqual([0, expect.stringMatching(/shop\/legacy did not run.* it can reach DNS/)])
    }
  })

  test('does not accept a running workload that the record has missed', async () => {
    const { code, items } = await statedCluster({ workloads, calls: [webToApi] }).review(
      '-n',
      'shop',
      '--allow',
      'tested',
    )
    expect([code, blocking(items)]).toEqual([3, ['Deployment shop/db']])
  })

  test('lists the rule of a call that this run did not make, keeps it, and passes', async () => {
    const { print, record, read } = statedCluster({
      workloads,
      calls: [webToApi, apiToDb, ['shop/web', 'shop/db', 8080, [1]]],
    })
    expect((await print('-n', 'shop', '--allow', 'tested')).out).not.toContain('did not use')
    const access = read('policies/portolan-access.txt')
    record({ workloads, calls: [webToApi, apiToDb] })
    const { code, out } = await print('-n', 'shop', '--allow', 'tested')
    expect([code, flat(out).match(/did not use the rule for .*?,/g)]).toEqual([
      0,
      [expect.stringContaining('shop/web → shop/db')],
    ])
    expect(read('policies/portolan-access.txt')).toBe(access)
  })
})

describe('under the applied policies', () => {
  /** Closes the namespace with the first record, applies the files, and then has the second record. */
  async function applyAndRecord(first: ClusterSketch, flows: string, createdAt = '2026-10-01T00:00:00Z') {
    const cluster = statedCluster(first)
    const review = (...words: string[]) => cluster.review('-n', 'shop', ...words)
    const accepted = (await review('--allow', 'all')).items.flatMap(({ id, kind }) =>
      kind === 'unseen' ? ['--allow', id] : [],
    )
    expect((await review(...accepted)).code).toBe(0)
    const policies = readdirSync(cluster.path('policies'))
      .filter((name) => name.endsWith('.yaml'))
      .map((name) =>
        cluster
          .read(`policies/${name}`)
          .replaceAll(/^metadata:/gm, "metadata:\n  creationTimestamp: '2026-11-01T06:00:00Z'"),
      )
    const objects = objectsOf(first).replaceAll(
      /(kind: Deployment\nmetadata: {)/g,
      `$1creationTimestamp: '${createdAt}', `,
    )
    cluster.write('cluster.yaml', [objects, ...policies].join('\n---\n'))
    cluster.write('flows.jsonl', flows.replaceAll('T05:00', 'T07:00'))
    return { ...cluster, review }
  }
  const closed = { workloads, calls: [webToApi, apiToDb] }
  const openCall = flowsOf({ workloads, calls: [['shop/web', 'shop/db', 8080, [1]]] }).replaceAll(
    '"hits":40',
    '"hits":40,"node":"a","wasOpen":true,"bytes":900',
  )

  test('an open connection that they deny will fail when it reconnects, and is no breach', async () => {
    const { review, print } = await applyAndRecord(closed, flowsOf(closed) + openCall)
    const { code, items } = await review('--allow', 'tested')
    expect([code, blocking(items)]).toEqual([1, ['shop/web → shop/db:8080']])
    const text = flat((await print('-n', 'shop', '-o', 'wide')).out)
    expect(text).toContain('1 open connection will fail when it reconnects')
    expect(text).not.toMatch(/got through|does not enforce|30 days|only one day/)
    expect((await review('--deny', items[0].id)).code).toBe(0)
  })

  test('once the files allow that connection, the review says to apply them', async () => {
    const { review } = await applyAndRecord(closed, flowsOf(closed) + openCall)
    const { summary, apply } = await review('--allow', (await review()).items[0].id)
    expect([summary.stillOpen, apply.enforce.length > 0]).toEqual([['shop/web → shop/db:8080'], true])
  })

  const withJob = {
    ...closed,
    ended: ['shop/report'],
    calls: [...closed.calls, ['shop/report', 'shop/db', 8080, [1]] as const],
    objects: deployment('shop/report'),
  }

  test.each([
    ['older than the policies is not asked about again', '2026-10-01T00:00:00Z', []],
    ['newer than the policies is asked about', '2026-11-01T06:30:00Z', ['Deployment shop/report']],
  ])('a workload that did not run in the second record and is %s', async (_, createdAt, titles) => {
    const { review } = await applyAndRecord(withJob, flowsOf(closed), createdAt)
    expect(blocking((await review()).items)).toEqual(titles)
  })
})
