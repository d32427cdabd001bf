/** Reduces a network map to what one view draws: collapsed namespaces, focus, and one link per pair. */
import { groupBy } from '#base/group-by'
import { pluralize } from '#base/text'
import { findBusyCards, findHubs, type Hub } from './find-hubs'
import {
  anyWorkloadId,
  hasFailure,
  isBroken,
  type MapEdge,
  type MapNode,
  type MapVerdict,
  type NetworkMap,
  objectNode,
} from './network-map'
import { registrableDomainOf } from './registrable-domain-of'

export type GraphOptions = {
  /** The namespace that the user has stepped into. */
  readonly inside: string | null
  readonly hidden: readonly string[]
  /** The ID of a card to focus on. Only that card and its neighbors are shown. */
  readonly focus: string | null
  readonly showsDns: boolean
  readonly showsServices: boolean
  readonly showsHubs: boolean
}

/** New and stopped connections, by `FROM>TO`. */
export type Incidents = ReadonlyMap<string, 'new' | 'stopped'>

type FailureState = 'failing' | 'earlier'

export type Card = Omit<MapNode, 'kind'> & {
  readonly kind: MapNode['kind'] | 'namespace' | 'group' | 'domain'
  /** Whether connections to this card are failing, or have failed. */
  readonly failure: FailureState | undefined
  readonly members: readonly MapNode[]
  /** Indexes into `Graph.hubs`. This card's connections to those shared services are drawn as badges instead of lines. */
  readonly badges: readonly number[]
}

export type Link = {
  readonly id: string
  readonly from: string
  readonly to: string
  readonly verdict: MapVerdict
  readonly connections: number
  readonly edges: readonly MapEdge[]
  /** Set if the link is drawn as a badge instead of a line. */
  readonly isBadge?: boolean
  /** Such a link is always drawn. It takes no part in the layout if it is also a badge. */
  readonly incident?: 'new' | 'stopped' | undefined
}

export type Graph = {
  readonly cards: readonly Card[]
  readonly links: readonly Link[]
  readonly hubs: readonly Hub[]
  /** The hubs that have a connection with nearly every card. They have no badges. */
  readonly common: readonly Hub[]
}

/** Above these numbers, the map shows namespaces and groups instead of their members. */
const maxWorkloads = 30
const maxExternal = 5
const maxNeighbors = 10

export const namespaceCardId = (namespace: string): string => `namespace:${namespace}`
export const domainCardId = ({ name }: MapNode): string => `domain:${registrableDomainOf(name)}`
export const externalCardId = 'group:External'

const isExternalServer = ({ kind, id }: MapNode): boolean => kind === 'external' && !id.endsWith(' clients')

export function failureOf(edges: readonly MapEdge[]): FailureState | undefined {
  if (edges.some(isBroken)) return 'failing'
  const failed = edges.filter(hasFailure)
  if (failed.length === 0) return undefined
  return failed.some(({ isFailing }) => isFailing !== false) ? 'failing' : 'earlier'
}

export function visibleGraph(map: NetworkMap, options: GraphOptions, incidents: Incidents = new Map()): Graph {
  const { inside, focus, hidden } = options
  const filtered = options.showsDns ? map : withoutDns(map)
  const routed = options.showsServices ? throughServices(filtered) : filtered
  const centers = [inside === null ? null : namespaceCardId(inside), focus].filter((one) => one !== null)
  const scoped = centers.reduce(around, routed)
  const isScoped = centers.length > 0
  const { hubs, hubOf } = findHubs(
    options.showsHubs ? { ...routed, edges: [] } : routed,
    (node) => node.id === focus || (inside !== null && node.namespace === inside),
  )
  const failing = endsOf(scoped.edges.filter(hasFailure))
  const isShown = (id: string): boolean => !hidden.includes(id) || failing.has(id)
  const edges = scoped.edges.filter(
    (edge) => hubOf(edge) < 0 && (hasFailure(edge) || (!hidden.includes(edge.from) && !hidden.includes(edge.to))),
  )
  const linked = endsOf(isScoped ? edges : [])
  const nodes = scoped.nodes.filter(
    ({ id, namespace }) =>
      isShown(id) && (!isScoped || linked.has(id) || id === focus || (focus === null && namespace === inside)),
  )
  const isServer = (node: MapNode): boolean =>
    isExternalServer(node) && !failing.has(node.id) && node.id !== focus && domainCardId(node) !== focus
  const groupsExternal = nodes.filter(isServer).length > (focus === null ? maxExternal : maxNeighbors)
  const neighbors = new Set(nodes.map(({ namespace }) => namespace))
  // Entry points and absent Services do not make an application larger.
  const workloads = nodes.filter(({ namespace, role }) => namespace !== null && role !== 'absent' && role !== 'entry')
  const isOneNamespace = new Set(workloads.map(({ namespace }) => namespace)).size === 1
  const isLarge = inside !== null || (!isOneNamespace && workloads.length > maxWorkloads)
  const groupsNeighbors =
    isScoped && !nodes.some((node) => isExternalServer(node) && isCenter(node, focus)) && neighbors.size > maxNeighbors
  const failingNamespaces = new Set(nodes.filter(({ id }) => failing.has(id)).map(({ namespace }) => namespace))
  const named = groupsNeighbors && focus !== null ? fewNeighborsOf(focus, edges) : new Set<string>()
  const cardOf = (node: MapNode): string => {
    const { id, namespace } = node
    if (focus === externalCardId && isServer(node)) return domainCardId(node)
    if (namespace === null) return groupsExternal && isServer(node) ? externalCardId : id
    if (!isLarge || namespace === inside || id === focus || named.has(id)) return id
    return groupsNeighbors && !failingNamespaces.has(namespace) ? 'group:Other namespaces' : namespaceCardId(namespace)
  }
  const cardIds = new Map(nodes.map((node) => [node.id, cardOf(node)]))
  const cardId = (id: string): string => cardIds.get(id) ?? id
  const incoming = groupBy(edges, (edge) => cardId(edge.to))
  const served = groupBy(
    scoped.edges.filter((edge) => hubOf(edge) >= 0),
    (edge) => cardId(hubs[hubOf(edge)]?.id === edge.to ? edge.from : edge.to),
  )
  const cards = [...groupBy(nodes, (node) => cardId(node.id))].map(([id, members]): Card => {
    const [first] = members
    const badges = [...new Set(served.get(id)?.map(hubOf))].sort()
    const shared = { members, badges, failure: failureOf(incoming.get(id) ?? []) }
    if (first.id === id) return { ...first, ...shared }
    const kind = id.startsWith('group:') ? 'group' : id.startsWith('domain:') ? 'domain' : 'namespace'
    // On a card next to workloads, show that it is a namespace instead of how many workloads it has.
    const isNeighbor = kind === 'namespace' && isScoped
    const detail = isNeighbor ? 'Namespace' : pluralize(members.length, first.namespace === null ? 'name' : 'workload')
    return { id, kind, namespace: null, name: id.slice(kind.length + 1), detail, addresses: [], ...shared }
  })
  const incidentOf = ({ from, to }: MapEdge): Link['incident'] => incidents.get(`${from}>${to}`)
  const pinned =
    incidents.size === 0
      ? []
      : scoped.edges.filter(
          (edge) => incidentOf(edge) && hubOf(edge) >= 0 && cardIds.has(edge.from) && cardIds.has(edge.to),
        )
  const links = [...groupBy([...edges, ...pinned], (edge) => `${cardId(edge.from)}>${cardId(edge.to)}`)].map(
    ([id, members]): Link => ({
      id,
      from: cardId(members[0].from),
      to: cardId(members[0].to),
      verdict: verdictOf(members),
      connections: members.reduce((sum, edge) => sum + edge.connections, 0),
      edges: members,
      isBadge: hubOf(members[0]) >= 0,
      incident: incidents.size === 0 ? undefined : members.map(incidentOf).find(Boolean),
    }),
  )
  const graph = { cards: cards.sort((a, b) => natural.compare(a.id, b.id)), links: links.sort(byId), hubs, common: [] }
  return withoutCommonBadges(options.showsHubs || focus !== null ? graph : withGroupBadges(graph), inside)
}

/** Returns the callers of a card if they are few, and likewise its servers. A crowd on one side must not hide the other. */
function fewNeighborsOf(id: string, edges: readonly MapEdge[]): ReadonlySet<string> {
  const callers = new Set(edges.flatMap(({ from, to }) => (to === id ? from : [])))
  const servers = new Set(edges.flatMap(({ from, to }) => (from === id ? to : [])))
  return new Set([callers, servers].flatMap((side) => (side.size <= maxNeighbors ? [...side] : [])))
}

/** A badge that nearly every card has says nothing about any of them. */
function withoutCommonBadges(graph: Graph, inside: string | null): Graph {
  const peers = graph.cards.filter(({ members }) =>
    members.some(({ namespace }) => namespace !== null && (inside ?? namespace) === namespace),
  )
  const countOf = (index: number): number => peers.filter(({ badges }) => badges.includes(index)).length
  const isCommon = (index: number): boolean => peers.length >= 5 && countOf(index) >= 0.7 * peers.length
  const kept = [...graph.hubs.keys()].filter((index) => !isCommon(index))
  return {
    ...graph,
    cards: graph.cards.map((card) => ({
      ...card,
      badges: card.badges.map((hub) => kept.indexOf(hub)).filter((hub) => hub >= 0),
    })),
    hubs: graph.hubs.filter((_hub, index) => !isCommon(index)),
    common: graph.hubs.filter((_hub, index) => isCommon(index)),
  }
}

/** Treats a card that most others connect to as a hub, whose links become badges. Its own card remains. */
function withGroupBadges(graph: Graph): Graph {
  const busy = findBusyCards({ ...graph, links: graph.links.filter(({ isBadge }) => !isBadge) })
  if (busy.length === 0) return graph
  const hubOf = (link: Link): number =>
    !link.isBadge && failureOf(link.edges) === undefined
      ? busy.findIndex(({ id, sides }) => sides.some((side) => link[side] === id))
      : -1
  const links = graph.links.map((link) => ({ ...link, isBadge: link.isBadge === true || hubOf(link) >= 0 }))
  const badged = graph.links.filter((link) => hubOf(link) >= 0)
  const cards = graph.cards.map((card) => {
    const own = badged.filter(({ from, to }) => from === card.id || to === card.id)
    return { ...card, badges: [...card.badges, ...new Set(own.map((link) => graph.hubs.length + hubOf(link)))].sort() }
  })
  return { ...graph, cards, links, hubs: [...graph.hubs, ...busy.map(({ id, name, sides }) => ({ id, name, sides }))] }
}

const natural = new Intl.Collator('en', { numeric: true })
const byId = (a: { readonly id: string }, b: { readonly id: string }): number => (a.id < b.id ? -1 : 1)

function verdictOf(edges: readonly [MapEdge, ...MapEdge[]]): MapVerdict {
  const [first, ...others] = new Set(
    edges.map(({ verdict, hasRecovered }) => (hasRecovered && verdict === 'mixed' ? 'allowed' : verdict)),
  )
  if (first !== undefined && others.length === 0) return first
  return edges.some(hasFailure)
    ? 'mixed'
    : edges.some(({ usage }) => usage !== undefined && usage !== 'unused')
      ? 'allowed'
      : 'unknown'
}

function endsOf(edges: readonly MapEdge[]): Set<string> {
  const ends = new Set<string>()
  for (const { from, to } of edges) ends.add(from).add(to)
  return ends
}

/** Every pod queries DNS, so those edges obscure the rest. Dropped queries always stay visible. */
function withoutDns(map: NetworkMap): NetworkMap {
  const isQuery = ({ port }: MapEdge): boolean => port.startsWith('53/')
  // Keep the successful DNS queries of a pair that also has dropped ones, so that its link does not look wholly dropped.
  const failing = new Set(
    map.edges.filter((edge) => isQuery(edge) && hasFailure(edge)).map(({ from, to }) => `${from} ${to}`),
  )
  const isDns = (edge: MapEdge): boolean => isQuery(edge) && !failing.has(`${edge.from} ${edge.to}`)
  const dns = map.edges.filter(isDns)
  // A workload whose only connection is DNS keeps its card, except on the map of unused connections.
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

function isCenter(node: MapNode, focus: string | null): boolean {
  if (node.id === focus) return true
  if (node.namespace !== null) return namespaceCardId(node.namespace) === focus
  return isExternalServer(node) && (focus === externalCardId || domainCardId(node) === focus)
}

function around(map: NetworkMap, focus: string): NetworkMap {
  const center = new Set(map.nodes.filter((node) => isCenter(node, focus)).map(({ id }) => id))
  // Edges from `anyWorkloadId` also apply to a focused workload.
  const isWorkload = map.nodes.some(({ id, namespace }) => center.has(id) && namespace !== null)
  // With Services shown, the callers of a workload have their edges to its Service.
  const services = new Set(
    map.edges.flatMap(({ from, to, service }) => (from === service && center.has(to) ? from : [])),
  )
  const edges = map.edges.filter(
    ({ from, to }) => center.has(from) || center.has(to) || services.has(to) || (isWorkload && from === anyWorkloadId),
  )
  const used = endsOf(edges)
  return { ...map, edges, nodes: map.nodes.filter(({ id }) => used.has(id) || center.has(id)) }
}
