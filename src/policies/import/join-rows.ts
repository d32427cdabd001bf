/** Joins imported connections into few lines: their ports in a list, and their ends with `or`. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { compareText } from '#base/text'
import type { AccessPort } from '#policies/access/access'
import type { WrittenRule } from '#policies/reconcile/own-policies'
import type { EndWord } from '#policies/store/lines/end-word'
import type { Row, RowPorts } from '#policies/store/lines/row'
import { printRow, printRowPorts } from '#policies/store/lines/row'

export type WordedConnection = Pick<Row, 'fields'> & {
  readonly client: EndWord
  readonly server: EndWord
  readonly ports: readonly AccessPort[]
  readonly sources: readonly WrittenRule[]
}

export type ImportedRow = Row & { readonly ports: RowPorts; readonly sources: readonly WrittenRule[] }

type Part = 'clients' | 'servers' | 'ports'

/** Of two orders with equally few lines, the first one is taken. */
const orders: readonly (readonly Part[])[] = [
  ['ports', 'servers', 'clients'],
  ['ports', 'clients', 'servers'],
  ['clients', 'ports', 'servers'],
  ['servers', 'ports', 'clients'],
]

const maxLineLength = 120

export function joinRows(connections: readonly WordedConnection[]): readonly ImportedRow[] {
  const rows = connections.map(
    ({ client, server, ports, fields, sources }): ImportedRow => ({
      verb: 'allow',
      clients: [client],
      servers: [server],
      ports: rowPortsOf(ports),
      fields,
      sources,
    }),
  )
  return orders
    .map((order) => order.reduce<readonly ImportedRow[]>(joinAt, rows))
    .reduce((fewest, joined) => (joined.length < fewest.length ? joined : fewest))
}

function rowPortsOf(list: readonly AccessPort[]): RowPorts {
  return { text: printRowPorts(list), list, pattern: undefined }
}

const textOfRow = memoize(printRow)

/** Joins the rows that differ only in one part. */
function joinAt(rows: readonly ImportedRow[], part: Part): readonly ImportedRow[] {
  const sorted = rows.toSorted((a, b) => compareText(textOfRow(a), textOfRow(b)))
  return [...groupBy(sorted, (row) => keyWithout(row, part)).values()].flatMap((same) => {
    const joined: ImportedRow[] = []
    for (const row of same) {
      const last = joined.at(-1)
      const both = last && joinTwo(last, row, part)
      if (both === undefined || (part !== 'ports' && printRow(both).length > maxLineLength)) joined.push(row)
      else joined[joined.length - 1] = both
    }
    return joined
  })
}

/** A line has one protocol. The parser takes a name and single addresses in one line for one server. */
function keyWithout(row: ImportedRow, part: Part): string {
  if (part !== 'ports')
    return `${printRow({ ...row, [part]: [] })} ${row[part].some(({ end }) => end?.kind === 'name')}`
  const [port] = row.ports.list
  return `${printRow({ ...row, ports: undefined })} ${port?.kind === 'all' || port?.protocol}`
}

function joinTwo(first: ImportedRow, second: ImportedRow, part: Part): ImportedRow {
  const sources = [...first.sources, ...second.sources]
  return part === 'ports'
    ? { ...first, sources, ports: rowPortsOf([...first.ports.list, ...second.ports.list]) }
    : { ...first, sources, [part]: [...first[part], ...second[part]] }
}
