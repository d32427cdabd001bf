import { expect, test } from 'vitest'
import { externalNode, type MapEdge, objectNode } from './network-map'
import { externalCardId, type GraphOptions, visibleGraph } from './visible-graph'

const options: GraphOptions = {
  inside: null,
  hidden: [],
  focus: null,
  showsDns: false,
  showsServices: false,
  showsHubs: false,
}
const workload = (name: string) => objectNode('shop', { kind: 'Deployment', name })
const edge = (to: string, port: string, dropped = 0): MapEdge => ({
  from: workload('web').id,
  to,
  port,
  connections: 1,
  dropped,
  verdict: dropped > 0 ? 'dropped' : 'allowed',
  bytes: null,
})

test('a hidden DNS server’s link still shows as partly dropped if some queries to it were denied', () => {
  const dns = workload('dns')
  const map = { nodes: [workload('web'), dns], edges: [edge(dns.id, '53/UDP'), edge(dns.id, '53/TCP', 1)], notes: [] }
  expect(visibleGraph(map, options).links).toMatchObject([{ verdict: 'mixed' }])
})

test('focusing on the External card shows its domains, and focusing on a domain shows its host names', () => {
  const names = ['a.example.com', 'b.example.com', 'x.one.co.uk', 'x.two.co.uk', 'example.org', 'a.b.example.org']
  const servers = names.map((name) => externalNode('external', name, 'Internet'))
  const map = { nodes: [workload('web'), ...servers], edges: servers.map(({ id }) => edge(id, '443/TCP')), notes: [] }
  const shown = (focus: string | null) => visibleGraph(map, { ...options, focus }).cards.map(({ name }) => name)
  expect(shown(null)).toEqual(['External', 'web'])
  expect(shown(externalCardId)).toEqual(['example.com', 'example.org', 'one.co.uk', 'two.co.uk', 'web'])
  expect(shown('domain:example.com')).toEqual(['a.example.com', 'b.example.com', 'web'])
})

test('a hub that nearly every card calls has no badges, and its incidents are still drawn', () => {
  const apps = Array.from({ length: 12 }, (_, team) => objectNode(`team-${team}`, { kind: 'Deployment', name: 'app' }))
  const hub = workload('kafka')
  const edges = apps.map(({ id }) => ({ ...edge(hub.id, '9092/TCP'), from: id }))
  const incidents = new Map([[`${apps[0]?.id}>${hub.id}`, 'stopped' as const]])
  const graph = visibleGraph({ nodes: [hub, ...apps], edges, notes: [] }, options, incidents)
  expect([graph.hubs, graph.cards.flatMap(({ badges }) => badges)]).toEqual([[], []])
  expect(graph.common).toMatchObject([{ name: 'kafka' }])
  expect(graph.links).toMatchObject([{ from: apps[0]?.id, to: hub.id, incident: 'stopped' }])
})

test('an application opens on its workloads, however many absent Services it names', () => {
  const absent = Array.from({ length: 40 }, (_, index) => ({
    ...objectNode('data', { kind: 'Service', name: `db-${index}` }),
    role: 'absent' as const,
  }))
  const map = { nodes: [workload('web'), ...absent], edges: absent.map(({ id }) => edge(id, '80/TCP')), notes: [] }
  expect(visibleGraph(map, options).cards.map(({ kind }) => kind)).not.toContain('namespace')
})

test('the only caller of a workload that calls every namespace keeps its own card', () => {
  const [scraper, dashboard] = ['web', 'dashboard'].map(workload)
  const scraped = Array.from({ length: 40 }, (_, at) => objectNode(`team-${at}`, { kind: 'Deployment', name: 'app' }))
  const edges = [
    ...scraped.map(({ id }) => edge(id, '9100/TCP')),
    { ...edge(scraper.id, '9090/TCP'), from: dashboard.id },
  ]
  const map = { nodes: [scraper, dashboard, ...scraped], edges, notes: [] }
  const { cards } = visibleGraph(map, { ...options, focus: scraper.id })
  expect(cards.map(({ name }) => name)).toEqual(['Other namespaces', 'dashboard', 'web'])
})

test('a focused workload keeps the callers of its Service', () => {
  const db = workload('db')
  const map = {
    nodes: [workload('web'), db],
    edges: [{ ...edge(db.id, '5432/TCP'), service: 'shop/Service/sql' }],
    notes: [],
  }
  const { cards } = visibleGraph(map, { ...options, showsServices: true, focus: db.id })
  expect(cards.map(({ name }) => name).sort()).toEqual(['db', 'sql', 'web'])
})
