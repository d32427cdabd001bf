/** `policy allow`, `policy block` and the guarantees know the same ways to a server as `explain`. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { addresses, type EntranceCluster, entranceCluster, outsideClient, platforms } from '../support/entrance-cluster'
import { runWords } from '../support/run-words'
import { combinations, variants } from '../support/variants'

const server = 'store/stock:7000'

const clients = [
  { client: 'internet', caller: outsideClient, clientNode: 1 },
  { client: 'store/till', caller: 'store/till', clientNode: 1 },
  { client: 'store/till', caller: 'store/till', clientNode: 2 },
]

async function closedStore(cluster: EntranceCluster, ...lines: string[]) {
  const root = mkdtempSync(join(tmpdir(), 'portolan-ways-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const [policies, objects] = [join(root, 'policies'), join(root, 'objects.json')]
  writeFileSync(objects, JSON.stringify({ apiVersion: 'v1', kind: 'List', items: entranceCluster(cluster) }))
  mkdirSync(policies)
  writeFileSync(join(policies, 'portolan-access.txt'), ['format 3', 'namespace store', ...lines, ''].join('\n'))
  const policy = (...words: string[]) => runWords(['policy', ...words, policies, '--from', objects])
  await policy('compile')
  const explain = async (caller: string, address: string) =>
    runWords(['explain', caller, address, '--from', objects, '--from', policies])
  return { policy, explain }
}

const platformNames = Object.keys(platforms) as (keyof typeof platforms)[]

test.each(combinations(platformNames, ['Cluster', 'Local']))(
  'on %s, explain does not fail after ALLOWED, with %s',
  async (platform, externalTrafficPolicy) => {
    for (const { client, caller, clientNode } of clients) {
      const store = await closedStore({ platform, clientNode, service: { externalTrafficPolicy } })
      const called = [...(client === 'internet' ? [] : ['10.43.2.5:7000']), addresses['a load balancer']]
      for (const address of called) {
        const { code } = await store.policy('allow', client, client === 'internet' ? server : address)
        const isFailing = (await store.explain(caller, address)).code === 1
        expect({ client, clientNode, address, code }).toEqual({ client, clientNode, address, code: isFailing ? 1 : 0 })
      }
    }
  },
)

test.each(variants(4, platformNames))(
  'on %s, no way works after BLOCKED, also if a line admits the nodes',
  async (platform) => {
    for (const { client, caller, clientNode } of clients) {
      const lines = [`allow nodes -> ${server}`, 'allow store/till -> internet:*', 'allow store/till -> nodes:*']
      const store = await closedStore({ platform, clientNode }, ...lines)
      const { code } = await store.policy('block', client, server)
      expect([0, 1, 3]).toContain(code)
      if (code !== 0) continue
      for (const address of Object.values(addresses)) {
        const { code: status, out } = await store.explain(caller, address)
        expect({ client, address, works: status === 0 || out.includes('works if') }).toMatchObject({ works: false })
      }
    }
  },
)

test('a guarantee does not hold while a load balancer leads around it', async () => {
  const { policy } = await closedStore({ platform: 'Calico with iptables' }, `allow nodes -> ${server}`)
  const { code, out } = await policy('review', '-n', 'store', '--never', 'internet -> store/stock')
  expect([code, out]).toEqual([1, expect.stringMatching(/by the load balancer.*Service\s+store\/stock/s)])
  expect((await policy('compile', '--check')).code).toBe(1)
  const bypass = expect.stringContaining('by the load balancer')
  expect(await policy('print')).toMatchObject({ code: 1, out: '', err: bypass })
  expect(await policy('apply', '--dry-run')).toMatchObject({ code: 2, err: bypass })
})

test.each([
  ['Cluster', 1],
  ['Local', 0],
])('policy allow internet, if the only way is a node port with %s, gives %i', async (externalTrafficPolicy, code) => {
  const service = { type: 'NodePort', externalIPs: [], externalTrafficPolicy }
  const { policy } = await closedStore({ platform: 'Calico with iptables', service, hasOnlyNodePort: true })
  const cause = code === 0 ? /ALLOWED/ : /fails\s+by\s+the\s+node\s+port/
  expect(await policy('allow', 'internet', server)).toMatchObject({ code, out: expect.stringMatching(cause) })
  // A refused line is not stored.
  expect((await policy('compile', '--check')).code).toBe(0)
})
