/** Compares the declared map with recorded traffic: what is declared but unused, and what is used but undeclared. */
import { groupBy } from '#base/group-by'
import type { DeclaredMap } from './declared-map'
import { type MapEdge, type MapNode, type NetworkMap, sumEdges } from './network-map'

/** `isComplete` is false if the observed map lacks some flows, which then proves nothing unused. */
export function joinUsage(declared: DeclaredMap, observed: NetworkMap, isComplete: boolean): NetworkMap {
  const nodes = new Map(declared.nodes.map((node) => [node.id, node]))
  const seen = new Map(observed.nodes.map((node) => [node.id, node]))
  const byPair = groupBy(observed.edges, ({ from, to }) => `${from}>${to}`)
  const byTarget = groupBy(observed.edges, ({ to }) => to)
  /** The flows of an entry point come from its proxy, or from outside the cluster. */
  const entersAt = (entry: MapNode, from: MapNode | undefined): boolean => {
    const proxies = declared.proxies.get(entry.id)
    if (from === undefined) return false
    if (proxies !== undefined && proxies.length > 0) return proxies.includes(from.id)
    return from.namespace === null && from.kind !== 'unattributed'
  }
  /** If the proxy of an entry point is not identified, a client from another namespace can be it. */
  const mayBeUsed = ({ from, to, port }: MapEdge): boolean =>
    nodes.get(from)?.role === 'entry' &&
    (declared.proxies.get(from) ?? []).length === 0 &&
    (byTarget.get(to) ?? []).some(
      (one) =>
        !used.has(one) &&
        (one.port === port || port === 'any port') &&
        seen.get(one.from)?.namespace !== seen.get(to)?.namespace,
    )
  const flowsOf = ({ from, to, port, service, servicePort }: MapEdge): readonly MapEdge[] => {
    const source = nodes.get(from)
    const toward = (id = ''): readonly MapEdge[] =>
      source?.role === 'entry'
        ? (byTarget.get(id) ?? []).filter((one) => entersAt(source, seen.get(one.from)))
        : (byPair.get(`${from}>${id}`) ?? [])
    return [
      ...toward(to).filter((one) => one.port === port || port === 'any port'),
      ...(service === to ? [] : toward(service).filter((one) => one.port === servicePort)),
    ]
  }
  // Flows show which of the workloads that share a setting make the connection.
  const matched = declared.edges.flatMap((edge) => {
    const { possibleClients = [], ...rest } = edge
    const callers = possibleClients.map((from) => ({ ...rest, from })).filter((one) => flowsOf(one).length > 0)
    return (callers.length > 0 ? callers : [edge]).map((one) => ({ edge: one, flows: flowsOf(one) }))
  })
  const used = new Set(matched.flatMap(({ flows }) => flows))
  const usedFields = new Set(matched.flatMap(({ edge, flows }) => (flows.length > 0 ? fieldsOf(edge) : [])))
  const edges = matched.flatMap(({ edge, flows }): readonly MapEdge[] => {
    const [first, ...others] = flows
    if (first !== undefined) return [withFlows(edge, sumEdges([first, ...others]))]
    // An address without a port stands for every port of its Service, and the flows show which one it means.
    if (edge.problem === undefined && fieldsOf(edge).every((field) => usedFields.has(field))) return []
    if (!isComplete || mayBeUsed(edge)) return [edge]
    return [{ ...edge, usage: 'unused', verdict: edge.problem === undefined ? 'unused' : edge.verdict }]
  })
  for (const edge of observed.edges.filter((one) => !used.has(one))) {
    for (const node of [edge.from, edge.to].flatMap((id) => seen.get(id) ?? []))
      nodes.set(node.id, nodes.get(node.id) ?? node)
    // Nobody declares DNS queries or the probes of a node.
    const isImplied = edge.port.startsWith('53/') || seen.get(edge.from)?.kind === 'node'
    edges.push(isImplied ? edge : { ...edge, usage: 'undeclared' })
  }
  const withAddresses = (node: MapNode): MapNode => ({ ...node, addresses: (seen.get(node.id) ?? node).addresses })
  for (const { from, possibleClients } of declared.edges)
    if (possibleClients !== undefined && !edges.some((one) => one.from === from)) nodes.delete(from)
  return { nodes: [...nodes.values()].map(withAddresses), edges, notes: [...declared.notes, ...observed.notes] }
}

const fieldsOf = ({ from, to, declaredBy = [] }: MapEdge): readonly string[] =>
  declaredBy.map((field) => `${from}>${to} ${field}`)

function withFlows(edge: MapEdge, recorded: MapEdge): MapEdge {
  const { reasons: _doubt, ...rest } = edge
  return {
    ...rest,
    ...recorded,
    from: edge.from,
    to: edge.to,
    ...(edge.port !== 'any port' && { port: edge.port }),
    ...(edge.verdict === 'dropped' && { verdict: 'dropped' }),
    usage: 'used',
  }
}
