/** Flows and connections as CSV that a spreadsheet opens without running formulas. */
import { printCsvCells } from '#base/csv'
import type { MapEdge } from '#query/map/network-map'
import type { FlowRecord } from '#wire/flow-record'
import { endsOf, onePerConnection, verdictOf } from './flow-ends'

const header =
  'first_seen,last_seen,source_namespace,source,source_ip,destination_namespace,destination,destination_ip,port,protocol,verdict,direction,connections,bytes,cause,rule,source_workload,destination_workload'

export function printCsv(flows: readonly FlowRecord[]): string {
  const rows = onePerConnection(flows).map(({ flow }) => {
    const { source, destination, port } = endsOf(flow)
    const { backend } = flow
    const ends = [source, destination].flatMap(({ namespace, name, address }) => [namespace, name, address])
    return printCsvCells([
      flow.firstSeen,
      flow.lastSeen,
      ...ends,
      port,
      flow.protocol,
      verdictOf(flow),
      flow.direction,
      flow.hits,
      flow.bytes,
      flow.failure,
      flow.rule,
      source.workload,
      backend?.workload
        ? `${backend.namespace}/${backend.workload.kind}/${backend.workload.name}`
        : destination.workload,
    ])
  })
  return [header, ...rows, ''].join('\r\n')
}

export type NamedConnection = { readonly source: string; readonly destination: string; readonly edge: MapEdge }

const connectionHeader = 'source,destination,port,verdict,connections,failed,bytes,cause,policies,first_seen,last_seen'

export function printConnectionsCsv(connections: readonly NamedConnection[]): string {
  const rows = connections.map(({ source, destination, edge }) =>
    printCsvCells([
      source,
      destination,
      edge.port,
      edge.verdict,
      edge.connections,
      edge.dropped,
      edge.bytes,
      edge.cause,
      edge.policies?.join('; '),
      edge.firstSeen,
      edge.lastSeen,
    ]),
  )
  return [connectionHeader, ...rows, ''].join('\r\n')
}
