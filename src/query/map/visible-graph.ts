/** Reduces a network map to what one view draws: collapsed namespaces, focus, and one link per pair. */
import { type MapEdge, type MapNode, type MapVerdict, type NetworkMap, objectNode } from './network-map'

export type GraphOptions = {
  readonly expanded: readonly string[]
  readonly collapsed: readonly string[]
  /** Keep only this node, or namespace card, and its neighbors. */
  readonly focus: string | null
  readonly showsDns: boolean
  readonly showsServices: boolean
}

export type Card = Omit<MapNode, 'kind'> & { readonly kind: MapNode['kind'] | 'namespace'; readonly hasDrops: boolean }

export type Link = {
  readonly id: string
  readonly from: string
  readonly to: string
  readonly verdict: MapVerdict
  readonly connections: number
  readonly edges: readonly MapEdge[]
}

export type Graph = { readonly cards: readonly Card[]; readonly links: readonly Link[] }

/** Above this many nodes, namespaces start collapsed. */
const collapseAbove = 50

export const namespaceId = (namespace: string): string => `namespace:${namespace}`

export function visibleGraph(map: NetworkMap, options: GraphOptions): Graph {
  const filtered = options.showsDns ? map : withoutDns(map)
  const routed = options.showsServices ? throughServices(filtered) : filtered
  const { nodes, edges } = options.focus === null ? routed : around(routed, options.focus)
  const isCollapsed = (namespace: string): boolean =>
    options.collapsed.includes(namespace) || (nodes.length > collapseAbove && !options.expanded.includes(namespace))
  const cardIds = new Map(
    nodes.map(({ id, namespace }) => [id, namespace !== null && isCollapsed(namespace) ? namespaceId(namespace) : id]),
  )
  const cardId = (id: string): string => cardIds.get(id) ?? id
  const dropping = new Set(edges.filter((edge) => edge.dropped > 0).map((edge) => cardId(edge.to)))
  const cards = [...groupBy(nodes, (node) => cardId(node.id))].map(([id, members]): Card => {
    const [first] = members
    const hasDrops = dropping.has(id)
    if (first.id === id) return { ...first, hasDrops }
    const detail = members.length === 1 ? '1 workload' : `${members.length} workloads`
    return { id, kind: 'namespace', namespace: null, name: first.namespace ?? '', detail, addresses: [], hasDrops }
  })
  const links = [...groupBy(edges, (edge) => `${cardId(edge.from)}>${cardId(edge.to)}`)].map(
    ([id, members]): Link => ({
      id,
      from: cardId(members[0].from),
      to: cardId(members[0].to),
      verdict: verdictOf(members),
      connections: members.reduce((sum, edge) => sum + edge.connections, 0),
      edges: members,
    }),
  )
  return { cards: cards.sort((a, b) => natural.compare(a.id, b.id)), links: links.sort(byId) }
}

const natural = new Intl.Collator('en', { numeric: true })
const byId = (a: { readonly id: string }, b: { readonly id: string }): number => (a.id < b.id ? -1 : 1)

function verdictOf(edges: readonly [MapEdge, ...MapEdge[]]): MapVerdict {
  if (edges.every((edge) => edge.verdict === edges[0].verdict)) return edges[0].verdict
  return edges.some((edge) => edge.dropped > 0) ? 'mixed' : 'unknown'
}

function groupBy<Item>(items: readonly Item[], keyOf: (item: Item) => string): Map<string, [Item, ...Item[]]> {
  const groups = new Map<string, [Item, ...Item[]]>()
  for (const item of items) {
    const key = keyOf(item)
    const group = groups.get(key)
    if (group === undefined) groups.set(key, [item])
    else group.push(item)
  }
  return groups
}

const endsOf = (edges: readonly MapEdge[]): Set<string> => new Set(edges.flatMap(({ from, to }) => [from, to]))

/** Every pod queries DNS, so those edges obscure the rest. Dropped queries always stay visible. */
function withoutDns(map: NetworkMap): NetworkMap {
  const isDns = (edge: MapEdge): boolean => edge.port.startsWith('53/') && edge.dropped === 0
  const dns = map.edges.filter(isDns)
  // A workload that only queries DNS stays, except on the map of unused connections.
  const optional = new Set(dns.flatMap(({ from, to, verdict }) => (verdict === 'unused' ? [from, to] : [to])))
  const edges = map.edges.filter((edge) => !isDns(edge))
  if (dns.length === 0 || edges.length === 0) return map
  const used = endsOf(edges)
  return {
    ...map,
    edges,
    nodes: map.nodes.filter(({ id, namespace }) => used.has(id) || (namespace !== null && !optional.has(id))),
  }
}

function throughServices(map: NetworkMap): NetworkMap {
  const nodes = new Map(map.nodes.map((node) => [node.id, node]))
  const edges = map.edges.flatMap((edge) => {
    const { service } = edge
    if (service === undefined || service === edge.to) return [edge]
    const [namespace = '', kind = '', name = ''] = service.split('/')
    if (!nodes.has(service)) nodes.set(service, objectNode(namespace, { kind, name }))
    return [
      { ...edge, to: service, port: edge.servicePort ?? edge.port },
      { ...edge, from: service },
    ]
  })
  return { ...map, nodes: [...nodes.values()], edges }
}

function around(map: NetworkMap, focus: string): NetworkMap {
  const center = new Set(
    map.nodes.filter(({ id, namespace }) => id === focus || namespaceId(namespace ?? '') === focus).map(({ id }) => id),
  )
  const edges = map.edges.filter(({ from, to }) => center.has(from) || center.has(to))
  const used = endsOf(edges)
  return { ...map, edges, nodes: map.nodes.filter(({ id }) => used.has(id) || center.has(id)) }
}
