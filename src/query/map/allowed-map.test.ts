import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { parseInputs } from '#query/analyze'
import { allowedMap } from './allowed-map'
import { type MapEdge, type NetworkMap, objectNode } from './network-map'

const demo = ['cluster', 'ingress', 'policies'].map((name) => ({
  name,
  text: readFileSync(`samples/demo/${name}.yaml`, 'utf8'),
}))
const web = objectNode('shop', { kind: 'Deployment', name: 'web' })
const db = objectNode('shop', { kind: 'StatefulSet', name: 'db' })
const webToDb = ({ edges }: NetworkMap) => edges.find(({ from, to }) => from === web.id && to === db.id)?.verdict

test.each<[string, Partial<MapEdge>, string | undefined]>([
  ['a flow on the allowed port marks the connection as used', {}, undefined],
  ['a flow on another port leaves the connection unused', { port: '5432/UDP' }, 'unused'],
  ['a dropped flow leaves the connection unused', { verdict: 'dropped' }, 'unused'],
  ['a flow to a Service with an unknown backend makes the usage unknown', { to: 'shop/Service/db' }, 'unknown'],
])('unused allowed connections: %s', (_title, change, verdict) => {
  const edge: MapEdge = {
    from: web.id,
    to: db.id,
    port: '5432/TCP',
    verdict: 'allowed',
    connections: 1,
    dropped: 0,
    bytes: null,
    ...change,
  }
  expect(
    webToDb(allowedMap(parseInputs({ manifests: demo }), [], { nodes: [web, db], edges: [edge], notes: [] })),
  ).toBe(verdict)
})

test('an unsupported policy makes the edges that it could change unknown', () => {
  const text =
    'apiVersion: crd.antrea.io/v1beta1\nkind: NetworkPolicy\nmetadata: {name: deny, namespace: shop}\nspec: {ingress: [{action: Drop}]}'
  const map = allowedMap(parseInputs({ manifests: [...demo, { name: 'antrea', text }] }), [])
  expect([webToDb(map), map.notes]).toEqual(['unknown', [expect.stringContaining('shop/deny')]])
})

test('a cluster with too many workloads for the map is limited to the selected namespace, with a note', () => {
  const items = Array.from({ length: 450 }, (_, index) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: `p${index}`, namespace: `n${index % 45}` },
    spec: { containers: [{ name: 'c' }] },
  }))
  const map = allowedMap(
    parseInputs({ manifests: [{ name: 'pods', text: JSON.stringify({ kind: 'List', items }) }] }),
    ['n7'],
  )
  expect(map.nodes.filter(({ kind }) => kind === 'pod')).toHaveLength(10)
  expect(map.notes).toEqual([
    expect.stringContaining('10 of 450 workloads'),
    expect.stringContaining('No network policy'),
  ])
})

test('a port that every workload can reach is one edge, although one caller may use a wider range', () => {
  const pods = ['a', 'b', 'c', 'dex'].map((name) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace: 'shop', labels: { name } },
    spec: { containers: [{ name: 'c' }] },
  }))
  const ingress = [
    { from: [{ podSelector: {} }], ports: [{ port: 5558 }] },
    { from: [{ podSelector: { matchLabels: { name: 'a' } } }], ports: [{ port: 5556, endPort: 5557 }] },
  ]
  const policy = {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { name: 'dex', namespace: 'shop' },
    spec: { podSelector: { matchLabels: { name: 'dex' } }, ingress },
  }
  const text = JSON.stringify({ kind: 'List', items: [...pods, policy] })
  const { edges } = allowedMap(parseInputs({ manifests: [{ name: 'shop', text }] }), [])
  expect(edges.filter(({ to }) => to.endsWith('/dex')).map(({ from, port }) => `${from} ${port}`)).toEqual([
    'any-workload 5558/TCP',
    'shop/Pod/a 5556-5558/TCP',
  ])
})
