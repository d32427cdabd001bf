import { describe, expect, test } from 'vitest'
import { itemId } from '#policies/store/item-id'
import { type ClusterSketch, flowsOf } from '../support/cluster-sketch'
import { statedCluster } from '../support/stated-cluster'

const nodesAndApiServer = `---
{apiVersion: v1, kind: Node, metadata: {name: b}, status: {addresses: [{type: InternalIP, address: 192.168.7.2}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: kubernetes, namespace: default}, spec: {clusterIP: 10.96.0.1, ports: [{name: https, port: 443}]}}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: kubernetes, namespace: default, labels: {kubernetes.io/service-name: kubernetes}}
addressType: IPv4
endpoints: [{addresses: [192.168.9.1]}, {addresses: [192.168.9.2]}]
ports: [{name: https, port: 6443}]
`
const ambientNamespace = `---
{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {istio.io/dataplane-mode: ambient}}}
`
const newNode = `---
{apiVersion: v1, kind: Node, metadata: {name: c, creationTimestamp: '2026-11-08T00:00:00Z'}, status: {addresses: [{type: InternalIP, address: 192.168.7.3}]}}
`

/** A peer of shop/web outside the pods. `recorded` is its address, with a name after a space. */
type Peer = {
  readonly key: string
  readonly direction: 'ingress' | 'egress'
  readonly recorded: string
  readonly port: number
}

const nodes: Peer = { key: 'the nodes', direction: 'ingress', recorded: '192.168.7.2', port: 8080 }
const apiServer: Peer = { key: 'the API server', direction: 'ingress', recorded: '192.168.9.1', port: 8080 }
const address: Peer = { key: '192.168.50.5', direction: 'ingress', recorded: '192.168.50.5', port: 8080 }
const name: Peer = { key: 'name db.example.com', direction: 'egress', recorded: '52.1.2.3 db.example.com', port: 443 }

const policyFile = 'policies/shop/handwritten.yaml'
const unrecordedAddress = '192.168.200.5'

function shopWith({ key, direction, recorded, port }: Peer, objects = '') {
  const sketch: ClusterSketch = {
    workloads: ['shop/web', 'shop/db'],
    calls: [['shop/web', 'shop/db', 8080]],
    objects: nodesAndApiServer + objects,
  }
  const cluster = statedCluster(sketch)
  const isEgress = direction === 'egress'
  const calls = flowsOf({ ...sketch, calls: [['shop/web', recorded, port]] })
  cluster.write('flows.jsonl', flowsOf(sketch) + (isEgress ? calls : reversed(calls)))
  const ends = isEgress ? `shop/Deployment/web ${key}` : `${key} shop/Deployment/web`
  return {
    ...cluster,
    id: itemId('denied', 'shop', `${ends} ${port}/TCP`),
    admit(block = 'cidr: 192.168.0.0/16', ports = `[{port: ${port}}]`): string {
      const policy = `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: vpc, namespace: shop}
spec:
  podSelector: {matchLabels: {app: web}}
  policyTypes: [${isEgress ? 'Egress' : 'Ingress'}]
  ${direction}:
    - ${isEgress ? 'to' : 'from'}:
        - ipBlock: {${block}}
      ports: ${ports}
`
      cluster.write(policyFile, policy)
      return policy
    },
    async isAllowed(peer: string): Promise<boolean> {
      const [client, server] = isEgress ? ['shop/deploy/web', peer] : [peer, 'shop/deploy/web']
      return (await cluster.evaluate(client, `${server}:${port}`)) === 0
    },
  }
}

/** Turns the calls of a pod into calls to that pod. */
function reversed(flows: string): string {
  return flows.replaceAll(/.+/g, (line) => {
    const { pod, peer, ...flow } = JSON.parse(line)
    return JSON.stringify({
      ...flow,
      direction: 'INGRESS',
      pod: { ...pod, port: peer.port },
      peer: { ...peer, port: 0 },
    })
  })
}

describe.each([
  ['without a mesh', ''],
  ['in ambient mode', ambientNamespace],
])('a handwritten range %s', (_, objects) => {
  test.each<Peer>([
    nodes,
    { ...nodes, direction: 'egress', port: 9100 },
    apiServer,
    { ...apiServer, direction: 'egress', port: 6443 },
    address,
    { ...address, direction: 'egress', port: 5432 },
  ])('leaves out $key after a denial of its $direction, and keeps its other addresses', async (peer) => {
    const shop = shopWith(peer, objects)
    shop.admit()
    await shop.close()
    expect(await shop.review('--deny', shop.id)).toMatchObject({ code: 0 })
    expect(shop.read(policyFile)).toContain(`${peer.recorded}/32`)
    expect(await shop.isAllowed(peer.recorded)).toBe(false)
    expect(await shop.isAllowed(unrecordedAddress)).toBe(true)
  })
})

test('a denial of the API server leaves out its unrecorded endpoint too', async () => {
  const shop = shopWith(apiServer)
  shop.admit()
  await shop.close()
  await shop.review('--deny', shop.id)
  expect(await shop.isAllowed('192.168.9.2')).toBe(false)
})

test('a denial of nodes that keep changing keeps the other addresses of their subnet', async () => {
  const shop = shopWith(nodes, newNode)
  shop.admit('cidr: 192.168.7.0/24')
  await shop.close()
  await shop.review('--deny', shop.id)
  expect(await shop.isAllowed('192.168.7.3')).toBe(false)
  expect(await shop.isAllowed('192.168.7.200')).toBe(true)
})

test('a node that joins after the denial makes the range an item', async () => {
  const shop = shopWith(nodes)
  shop.admit()
  await shop.close()
  await shop.review('--deny', shop.id)
  shop.write('cluster.yaml', shop.read('cluster.yaml') + newNode)
  expect(await shop.review()).toMatchObject({ code: 1, codes: expect.arrayContaining(['connection-admitted']) })
})

test.each([
  ['the nodes on one of several ports', nodes, undefined, '[{port: 8080}, {port: 9090}]'],
  ['a name inside a CIDR', name, 'cidr: 52.0.0.0/8', undefined],
  [
    'a name inside the internet',
    name,
    'cidr: 0.0.0.0/0, except: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]',
    undefined,
  ],
])('a denial of %s is stored and leaves the rule, because no exception fits it', async (_, peer, block, ports) => {
  const shop = shopWith(peer)
  const policy = shop.admit(block, ports)
  await shop.close()
  const { code, out } = await shop.print('--deny', shop.id)
  expect(code).toBe(1)
  expect(out).toMatch(/handwritten\.yaml:\d+/)
  expect(out).toContain('narrow the rule by hand')
  expect(shop.read(policyFile)).toBe(policy)
})

test.each<Peer>([nodes, address, { ...address, direction: 'egress', port: 5432 }])(
  'the choice that enforces a denial takes only $key out of a later $direction range',
  async (peer) => {
    const shop = shopWith(peer)
    await shop.close('--deny', shop.id)
    shop.admit()
    const { items } = await shop.review()
    const { choices } = items.find(({ code }) => code === 'connection-admitted')
    expect(await shop.review(...choices.find(({ verb }) => verb === 'remove').args)).toMatchObject({ code: 0 })
    expect([await shop.isAllowed(peer.recorded), await shop.isAllowed(unrecordedAddress)]).toEqual([false, true])
  },
)

test('new traffic to an address inside a range with several ports is marked, because no exception fits it', async () => {
  const peer: Peer = { ...address, direction: 'egress', port: 443 }
  const shop = shopWith(peer)
  const flows = shop.read('flows.jsonl').trim().split('\n')
  const isOfPeer = (line: string): boolean => line.includes(peer.recorded)
  shop.write('flows.jsonl', `${[...flows.filter((line) => !isOfPeer(line)), flows.findLast(isOfPeer)].join('\n')}\n`)
  const policy = shop.admit(undefined, '[{port: 443}, {port: 80}]')
  await shop.close()
  const { choices } = (await shop.review()).items.find(({ code }) => code === 'connection-undecided')
  const denial = choices.find(({ verb }) => verb === 'deny')
  expect(denial.effect.kind).toBe('mark-unwanted')
  expect(await shop.review(...denial.args)).toMatchObject({
    code: 1,
    codes: expect.arrayContaining(['connection-admitted']),
  })
  expect(shop.read(policyFile)).toBe(policy)
})
