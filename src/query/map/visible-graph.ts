/** Reduces a network map to what one view draws: collapsed namespaces, focus, and one link per pair. */
import { groupBy } from '#base/group-by'
import { countOf } from '#base/text'
import { findHubs } from './find-hubs'
import { anyWorkloadId, type MapEdge, type MapNode, type MapVerdict, type NetworkMap, objectNode } from './network-map'

export type GraphOptions = {
  /** The namespace that the user has stepped into. */
  readonly inside: string | null
  readonly hidden: readonly string[]
  /** Keep only this node, or namespace card, and its neighbors. */
  readonly focus: string | null
  readonly showsDns: boolean
  readonly showsServices: boolean
  readonly showsHubs: boolean
}

export type Card = Omit<MapNode, 'kind'> & {
  readonly kind: MapNode['kind'] | 'namespace' | 'group'
  readonly hasDrops: boolean
  readonly members: readonly MapNode[]
  /** Indexes of the hubs whose edges to this card are drawn as badges. */
  readonly badges: readonly number[]
}

export type Link = {
  readonly id: string
  readonly from: string
  readonly to: string
  readonly verdict: MapVerdict
  readonly connections: number
  readonly edges: readonly MapEdge[]
}

export type Graph = {
  readonly cards: readonly Card[]
  readonly links: readonly Link[]
  readonly hubs: readonly MapNode[]
}

/** Above these numbers, the map shows namespaces and groups instead of their members. */
const maxWorkloads = 30
const maxExternal = 5
const maxNeighbors = 10

export const namespaceId = (namespace: string): string => `namespace:${namespace}`

export function visibleGraph(map: NetworkMap, options: GraphOptions): Graph {
  const { inside, focus, hidden } = options
  const filtered = options.showsDns ? map : withoutDns(map)
  const routed = options.showsServices ? throughServices(filtered) : filtered
  const center = focus ?? (inside === null ? null : namespaceId(inside))
  const scoped = center === null ? routed : around(routed, center)
  const { hubs, hubOf } = findHubs(
    options.showsHubs ? { ...routed, edges: [] } : routed,
    (node) => node.id === focus || (inside !== null && node.namespace === inside),
  )
  const failing = endsOf(scoped.edges.filter(({ dropped }) => dropped > 0))
  const isShown = (id: string): boolean => !hidden.includes(id) || failing.has(id)
  const edges = scoped.edges.filter(
    (edge) => hubOf(edge) < 0 && (edge.dropped > 0 || (!hidden.includes(edge.from) && !hidden.includes(edge.to))),
  )
  const linked = endsOf(edges)
  const nodes = scoped.nodes.filter(
    ({ id, namespace }) =>
      isShown(id) && (center === null || linked.has(id) || id === focus || (inside !== null && namespace === inside)),
  )
  const isServer = ({ kind, id }: MapNode): boolean =>
    kind === 'external' && !id.endsWith(' clients') && !failing.has(id) && id !== focus
  const groupsExternal = nodes.filter(isServer).length > (focus === null ? maxExternal : maxNeighbors)
  const isLarge = inside !== null || nodes.filter(({ namespace }) => namespace !== null).length > maxWorkloads
  const neighbors = new Set(nodes.map(({ namespace }) => namespace))
  const groupsNeighbors = center !== null && neighbors.size > maxNeighbors
  const failingNamespaces = new Set(nodes.filter(({ id }) => failing.has(id)).map(({ namespace }) => namespace))
  const cardOf = (node: MapNode): string => {
    const { id, namespace } = node
    if (namespace === null) return groupsExternal && isServer(node) ? 'group:External' : id
    if (!isLarge || namespace === inside || id === focus) return id
    return groupsNeighbors && !failingNamespaces.has(namespace) ? 'group:Other namespaces' : namespaceId(namespace)
  }
  const cardIds = new Map(nodes.map((node) => [node.id, cardOf(node)]))
  const cardId = (id: string): string => cardIds.get(id) ?? id
  const dropping = new Set(edges.filter((edge) => edge.dropped > 0).map((edge) => cardId(edge.to)))
  const served = groupBy(
    scoped.edges.filter((edge) => hubOf(edge) >= 0),
    (edge) => cardId(hubs[hubOf(edge)]?.id === edge.to ? edge.from : edge.to),
  )
  const cards = [...groupBy(nodes, (node) => cardId(node.id))].map(([id, members]): Card => {
    const [first] = members
    const shared = { members, hasDrops: dropping.has(id), badges: [...new Set(served.get(id)?.map(hubOf))].sort() }
    if (first.id === id) return { ...first, ...shared }
    const kind = id.startsWith('group:') ? 'group' : 'namespace'
    // Next to workloads, a namespace card needs its kind more than its size.
    const isNeighbor = kind === 'namespace' && center !== null
    const detail = isNeighbor ? 'Namespace' : countOf(members.length, first.namespace === null ? 'name' : 'workload')
    return { id, kind, namespace: null, name: id.slice(kind.length + 1), detail, addresses: [], ...shared }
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
  return { cards: cards.sort((a, b) => natural.compare(a.id, b.id)), links: links.sort(byId), hubs }
}

const natural = new Intl.Collator('en', { numeric: true })
const byId = (a: { readonly id: string }, b: { readonly id: string }): number => (a.id < b.id ? -1 : 1)

function verdictOf(edges: readonly [MapEdge, ...MapEdge[]]): MapVerdict {
  if (edges.every((edge) => edge.verdict === edges[0].verdict)) return edges[0].verdict
  return edges.some((edge) => edge.dropped > 0) ? 'mixed' : 'unknown'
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
  // A focused workload is one of the workloads that `anyWorkloadId` stands for.
  const isWorkload = map.nodes.some(({ id, namespace }) => id === focus && namespace !== null)
  const edges = map.edges.filter(
    ({ from, to }) => center.has(from) || center.has(to) || (isWorkload && from === anyWorkloadId),
  )
  const used = endsOf(edges)
  return { ...map, edges, nodes: map.nodes.filter(({ id }) => used.has(id) || center.has(id)) }
}
