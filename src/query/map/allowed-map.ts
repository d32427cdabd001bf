/** The map of what policies allow, and of the part that no recorded flow has used. */

import { groupBy } from '#base/group-by'
import { ipFromBigint, ipToBigint, parseIp, printIp } from '#base/ip'
import { joinWithLimit } from '#base/text'
import { type Context, memoizePerContext } from '#diagnosis/context/context'
import { contextWithEnforcedPolicies, unenforcedFindings } from '#diagnosis/context/platform/enforcement'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { allConnectionsLabel, showConnections } from '#network/policy/connection-text'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { ExternalEndpoint, MatrixEndpoint } from '#network/policy/matrix/matrix'
import type { AccessPort } from '#policies/access/access'
import { containsPorts } from '#policies/access/beyond'
import { queryMatrix } from '#query/policy/matrix'
import { edgeReasons } from './edge-reasons'
import { mapOfAbsentPeers } from './map-of-absent-peers'
import {
  anyWorkloadId,
  externalNode,
  type MapEdge,
  type MapNode,
  maxAddressesPerNode,
  type NetworkMap,
} from './network-map'
import { endpointClassesOf, podNode } from './node-endpoints'

/** The map of allowed connections is limited to this many workloads, because the number of pairs grows quadratically. */
const maxWorkloads = 400
const maxEdges = 20_000
/** The size of a /8. Unnamed address ranges of at least this size share one map node. */
const wideRange = 2n ** 24n - 1n

const allPorts = 'all ports'

const matrixOf = memoizePerContext((context) => queryMatrix(context))

type Ports = {
  readonly label: string
  readonly range: AccessPort
  readonly isCertain: boolean
  readonly includes: (port: string) => boolean
}

/** With `observed`, keeps only the ports and port ranges that none of its traffic used. */
export function allowedMap(given: Context, namespaces: readonly string[], observed?: NetworkMap): NetworkMap {
  const context = contextWithEnforcedPolicies(given)
  const { scoped, notes } = limitScope(context, namespaces)
  const { matrix, findings } = matrixOf(scoped)
  const isWanted = ({ namespace }: MapNode): boolean => namespaces.length === 0 || namespaces.includes(namespace ?? '')
  const workloads = new Map<MatrixEndpoint, MapNode>(matrix.workloads.map((end) => [end, nodeOf(end, 'clients')]))
  const nodes = new Map(
    [...workloads.values()].filter((node) => observed === undefined && isWanted(node)).map((node) => [node.id, node]),
  )
  const usageOf = observed && usageIn(observed)
  const { base } = preparedPoliciesOf(context)
  const isSelected = (node: MapNode, direction: 'ingress' | 'egress'): boolean =>
    node.namespace !== null &&
    endpointClassesOf(context, base, node).some((of) => policiesSelecting(base, direction, of).policies.length > 0)
  const edges = new Map<string, MapEdge>()
  const rangesByLabel = new Map<string, AccessPort[]>()
  for (const { src, dst, conn } of matrix.rows) {
    const [from, to] = [workloads.get(src) ?? nodeOf(src, 'clients'), workloads.get(dst) ?? nodeOf(dst, 'servers')]
    if (!isWanted(from) && !isWanted(to)) continue
    // Skip pairs that no policy selects, because there is no rule to remove for them.
    if (usageOf !== undefined && !isSelected(from, 'egress') && !isSelected(to, 'ingress')) continue
    for (const ports of parseConnections(conn)) {
      const usage = usageOf?.({ src, dst, from, to, ports }) ?? 'allowed'
      if (usage === 'used') continue
      nodes.set(from.id, from).set(to.id, to)
      rangesByLabel.set(ports.label, [ports.range])
      const edge: MapEdge = {
        from: from.id,
        to: to.id,
        port: ports.label,
        verdict: ports.isCertain ? usage : 'unknown',
        connections: 0,
        dropped: 0,
        bytes: null,
      }
      edges.set(`${from.id}>${to.id} ${ports.label}`, edge)
    }
  }
  const explain = (edge: MapEdge): MapEdge => {
    const [from, to] = [nodes.get(edge.from), nodes.get(edge.to)]
    return from && to ? { ...edge, reasons: edgeReasons(context, from, to, edge) } : edge
  }
  const { open, others } = findOpenTargets(
    [...edges.values()],
    nodes,
    new Set([...workloads.values()].map(({ id }) => id)),
    rangesByLabel,
  )
  const total = open.length + others.length
  const shown = [
    ...open.map((edge) => ({ ...explain(edge), from: anyWorkloadId })),
    ...others.slice(0, Math.max(0, maxEdges - open.length)).map(explain),
  ]
  const gaps = findings.filter(({ code }) => code === 'coverage.gap').map(({ message }) => message)
  if (gaps.length > 0) notes.push(`The map may be incomplete: ${joinWithLimit(gaps, 3)}.`)
  else if (preparedPoliciesOf(context).base.policies.length === 0 && context === given)
    notes.push('No network policy was found, so every connection is allowed.')
  for (const { code, message, hint } of findings) if (code === 'policy.before-dnat') notes.push(`${message}; ${hint}.`)
  if (total > maxEdges)
    notes.push(`Showing ${maxEdges} of ${total} allowed connections. Filter by namespace to see the rest.`)
  const absent = observed === undefined ? mapOfAbsentPeers(context, isWanted) : { nodes: [], edges: [], notes: [] }
  return {
    nodes: [...nodes.values(), ...absent.nodes],
    edges: [...shown, ...absent.edges.filter(({ from, to }) => nodes.has(from) || nodes.has(to))],
    notes: [
      ...unenforcedFindings(given).map(({ message }) => `${message}.`),
      ...notes,
      ...absent.notes,
      ...(observed?.notes ?? []),
    ],
  }
}

function limitScope(
  context: Context,
  namespaces: readonly string[],
): { readonly scoped: Context; readonly notes: string[] } {
  const pods = [...context.cluster.pods].map(([key, pod]) => ({ key, pod, id: podNode(pod).id }))
  const total = new Set(pods.map(({ id }) => id)).size
  if (total <= maxWorkloads) return { scoped: context, notes: [] }
  const wanted = pods.filter(({ pod }) => namespaces.length === 0 || namespaces.includes(pod.meta.namespace))
  const kept = new Set([...new Set(wanted.map(({ id }) => id))].sort().slice(0, maxWorkloads))
  const cluster = {
    ...context.cluster,
    pods: new Map(wanted.filter(({ id }) => kept.has(id)).map(({ key, pod }) => [key, pod])),
  }
  return {
    scoped: { ...context, cluster },
    notes: [
      `Showing only connections among ${kept.size} of ${total} workloads. Add namespace filters to choose up to ${maxWorkloads}.`,
    ],
  }
}

function nodeOf(end: MatrixEndpoint, role: 'clients' | 'servers'): MapNode {
  if (end.kind === 'outside') return rangeNode(end, role)
  const pods =
    end.kind === 'workload' ? end.members.flatMap((endpoint) => (endpoint.kind === 'pod' ? [endpoint.pod] : [])) : []
  const addresses = pods
    .flatMap(({ meta, podIPs }) => (meta.assumed.length === 0 ? podIPs : []))
    .slice(0, maxAddressesPerNode)
  return pods[0] === undefined ? externalNode('external', end.name, '') : { ...podNode(pods[0]), addresses }
}

function rangeNode({ family, from, to }: ExternalEndpoint, role: string): MapNode {
  const first = printIp(ipFromBigint(family, from))
  const size = to - from + 1n
  const isCidr = (size & (size - 1n)) === 0n && from % size === 0n
  const exact =
    from === to
      ? first
      : isCidr
        ? `${first}/${33 - size.toString(2).length}`
        : `${first}-${printIp(ipFromBigint(family, to))}`
  // The ranges that remain of 0.0.0.0/0 after its exceptions are drawn as one map node.
  const isRemainder = !isCidr && to - from >= wideRange
  const name = size === 2n ** 32n ? 'Any IP' : isRemainder ? 'Wide IP ranges' : exact
  return {
    ...externalNode('external', name, `External ${role}`),
    id: `external:${name} ${role}`,
    addresses: name === exact ? [first] : [],
  }
}

/** Parses the `conn` field of the matrix: `TCP 80,8000-8080; unknown UDP 53`. */
function parseConnections(conn: string): readonly Ports[] {
  return conn.split('; ').flatMap((part): readonly Ports[] => {
    const text = part.replace(/^((unknown|partly) )+/, '')
    const isCertain = text === part
    if (text === allConnectionsLabel)
      return [{ label: allPorts, range: { kind: 'all' }, isCertain, includes: () => true }]
    const [protocol = '', ranges = ''] = text.split(' ')
    return ranges.split(',').map((range) => {
      const [low = 0, high = low] = range.split('-').map(Number)
      const includes = (port: string): boolean =>
        port.endsWith(`/${protocol}`) && Number.parseInt(port, 10) >= low && Number.parseInt(port, 10) <= high
      return {
        label: `${showConnections(range)}/${protocol}`,
        range: { kind: 'numbers', protocol, from: low, to: high },
        isCertain,
        includes,
      }
    })
  })
}

type Allowed = {
  readonly src: MatrixEndpoint
  readonly dst: MatrixEndpoint
  readonly from: MapNode
  readonly to: MapNode
  readonly ports: Ports
}

function usageIn(observed: NetworkMap): (allowed: Allowed) => 'used' | 'unused' | 'unknown' {
  const nodes = new Map(observed.nodes.map((node) => [node.id, node]))
  const byEnd = new Map(observed.nodes.map(({ id }): [string, MapEdge[]] => [id, []]))
  for (const edge of observed.edges)
    if (edge.verdict !== 'dropped') for (const id of [edge.from, edge.to]) byEnd.get(id)?.push(edge)
  const matches = (id: string, end: MatrixEndpoint, node: MapNode): boolean => {
    if (end.kind !== 'outside') return id === node.id
    const seen = nodes.get(id)
    if (seen?.namespace !== null) return false
    // If the recorded address list reached its size limit, it is incomplete, so the range may have been used.
    return (
      node.addresses.length === 0 ||
      seen.addresses.length === maxAddressesPerNode ||
      seen.addresses.some((address) => inRange(address, end))
    )
  }
  return ({ src, dst, from, to, ports }) => {
    const edges = (byEnd.get(src.kind === 'outside' ? to.id : from.id) ?? []).filter((edge) =>
      matches(edge.from, src, from),
    )
    if (edges.some((edge) => matches(edge.to, dst, to) && ports.includes(edge.port))) return 'used'
    // A call to a Service with an unknown backend could have reached this workload.
    const isUncertain =
      observed.notes.length > 0 || edges.some((edge) => edge.to.startsWith(`${to.namespace}/Service/`))
    return isUncertain ? 'unknown' : 'unused'
  }
}

function inRange(address: string, { family, from, to }: ExternalEndpoint): boolean {
  const ip = parseIp(address)
  return ip?.family === family && ipToBigint(ip) >= from && ipToBigint(ip) <= to
}

/** Without policies every pair is connected. A target that every workload can reach gets one edge instead. */
function findOpenTargets(
  edges: readonly MapEdge[],
  nodes: Map<string, MapNode>,
  workloads: ReadonlySet<string>,
  rangesByLabel: ReadonlyMap<string, readonly AccessPort[]>,
): Readonly<Record<'open' | 'others', readonly MapEdge[]>> {
  const any = { ...externalNode('node', 'Any workload', `All ${workloads.size} workloads`), id: anyWorkloadId }
  const keyOf = ({ to, port, verdict }: MapEdge): string => `${to} ${port} ${verdict}`
  const isFromWorkload = ({ from, to }: MapEdge): boolean => from !== to && workloads.has(from)
  const callers = new Map<string, number>()
  for (const incoming of groupBy(edges.filter(isFromWorkload), ({ to, verdict }) => `${to} ${verdict}`).values()) {
    const byPort = [...groupBy(incoming, ({ port }) => port).values()]
    // A caller that may use a wider range can reach the port too.
    for (const [edge] of byPort) {
      const able = byPort
        .filter(([{ port }]) => containsPorts(rangesByLabel.get(port) ?? [], rangesByLabel.get(edge.port) ?? []))
        .flat()
      callers.set(keyOf(edge), new Set(able.map(({ from }) => from)).size)
    }
  }
  const isOpen = (edge: MapEdge): boolean =>
    workloads.size > 3 &&
    isFromWorkload(edge) &&
    !edge.port.startsWith('53/') &&
    callers.get(keyOf(edge)) === workloads.size - Number(workloads.has(edge.to))
  const merged = new Map(edges.filter(isOpen).map((edge) => [keyOf(edge), edge]))
  if (merged.size > 0) nodes.set(any.id, any)
  return { open: [...merged.values()], others: edges.filter((edge) => !isOpen(edge)) }
}
