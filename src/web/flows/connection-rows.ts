/** The connections that the Flows view lists by workload: those that match the search, in the chosen order. */
import type { MapEdge, MapNode, NetworkMap } from '#query/map/network-map'
import { printCause, printMapNode } from '#query/map/traffic-text'
import { readMap } from '../api/read-map'
import type { MapQuery } from '../map/map-mode'
import type { TimeRange } from '../shell/use-url'

export type Row = { readonly id: string; readonly edge: MapEdge; readonly from: MapNode; readonly to: MapNode }
type Column = { readonly title: string; readonly style?: string; readonly key: (row: Row) => number | string }

/** Rows within this time of the newest one count as equally recent, so that live updates do not shuffle them. */
const recentMs = 600_000
const failureRank = ({ edge }: Row): number => (edge.isFailing ? 2 : Number(edge.dropped > 0))
const timeOf = (time: string | undefined): number => Date.parse(time ?? '') || 0

/** The first click sorts text upward and numbers downward. */
export const columns: Readonly<Record<string, Column>> = {
  verdict: { title: 'Verdict', style: 'w-cause', key: (row) => -failureRank(row) },
  source: { title: 'Source', key: ({ from }) => printMapNode(from) },
  destination: { title: 'Destination', key: ({ to }) => printMapNode(to) },
  port: { title: 'Port', style: 'w-port', key: ({ edge }) => edge.port },
  connections: { title: 'Connections', style: 'w-count number', key: ({ edge }) => -edge.connections },
  bytes: { title: 'Bytes', style: 'w-port number', key: ({ edge }) => -(edge.bytes ?? 0) },
  first: { title: 'First seen', style: 'w-count optional', key: ({ edge }) => -timeOf(edge.firstSeen) },
  last: { title: 'Last seen', style: 'w-count optional', key: ({ edge }) => -timeOf(edge.lastSeen) },
}
const natural = new Intl.Collator('en', { numeric: true })

export function connectionsQuery(selection: TimeRange): MapQuery {
  const query = { ...selection, mode: 'observed' } as const
  return { queryKey: ['map', query], queryFn: ({ signal }) => readMap(query, signal) }
}

export function sortingOf(params: URLSearchParams): { readonly sorted: string; readonly isReversed: boolean } {
  const sort = params.get('sort') ?? ''
  return { sorted: sort.replace(/^-/, ''), isReversed: sort.startsWith('-') }
}

export function shownRowsOf(map: NetworkMap, params: URLSearchParams): readonly Row[] {
  const { sorted, isReversed } = sortingOf(params)
  return sortRows(rowsOf(map, params), columns[sorted], isReversed)
}

/** `find` matches names, DNS names, ports, causes and policies. Failed DNS queries are always listed. */
function rowsOf({ nodes, edges }: NetworkMap, params: URLSearchParams): readonly Row[] {
  const byId = new Map(nodes.map((node) => [node.id, node]))
  const words = (params.get('find') ?? '').toLowerCase().split(' ').filter(Boolean)
  const showsDns = params.has('dns') || params.has('port')
  return edges.flatMap((edge) => {
    const [from, to] = [byId.get(edge.from), byId.get(edge.to)]
    if (from === undefined || to === undefined || (!showsDns && edge.port.startsWith('53/') && edge.dropped === 0))
      return []
    const cause = edge.cause === undefined ? 'allowed' : `${edge.cause} ${printCause(edge.cause, edge.policies)}`
    const state = `${edge.cause === 'denied' ? 'blocked' : ''} ${edge.dropped > 0 ? 'failed' : ''}`
    const text = `${state} ${printMapNode(from)} ${printMapNode(to)} ${edge.port} ${cause}`.toLowerCase()
    return words.every((word) => text.includes(word))
      ? [{ id: `${from.id}>${to.id} ${edge.port}`, edge, from, to }]
      : []
  })
}

/** By default, current failures come first, then the latest activity. */
function sortRows(rows: readonly Row[], column: Column | undefined, isReversed: boolean): readonly Row[] {
  const newest = rows.reduce((time, { edge }) => Math.max(time, timeOf(edge.lastSeen)), 0)
  const byDefault = ({ edge }: Row): number =>
    edge.isFailing ? -1 : Math.max(recentMs, newest - timeOf(edge.lastSeen))
  return rows
    .map((row) => ({ row, key: (column?.key ?? byDefault)(row) }))
    .sort((a, b) => {
      const order = typeof a.key === 'string' ? natural.compare(a.key, String(b.key)) : a.key - Number(b.key)
      return (isReversed ? -order : order) || (a.row.id < b.row.id ? -1 : 1)
    })
    .map(({ row }) => row)
}
