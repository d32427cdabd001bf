/** One row per pair of workloads and port, with the counts of the time range. Every column sorts. */
import { useQuery } from '@tanstack/react-query'
import type { ReactNode } from 'react'
import type { NetworkMap } from '#query/map/network-map'
import { useIntermittent } from '../api/use-top'
import { LinkDetails } from '../map/link-details'
import { printAgo, printBytes, printTime } from '../parts/format'
import { EmptyState, Notice, QueryResultView } from '../parts/states'
import { EdgeVerdict } from '../parts/verdict'
import { useUrl } from '../shell/use-url'
import { columns, connectionsQuery, type Row, shownRowsOf, sortingOf } from './connection-rows'
import { rowHeight, VirtualTable } from './virtual-table'

export function ConnectionList({ isLive }: { readonly isLive: boolean }): ReactNode {
  const { filters, range } = useUrl()
  const map = useQuery({
    ...connectionsQuery({ ...filters, ...range }),
    refetchInterval: ({ state }) =>
      (isLive || state.error !== null) && ((state.data?.edges.length ?? 0) < 500 ? 3000 : 20_000),
  })
  return <QueryResultView query={map}>{(loaded) => <ConnectionTable map={loaded} />}</QueryResultView>
}

function ConnectionTable({ map }: { readonly map: NetworkMap }): ReactNode {
  const { params, update } = useUrl()
  const intermittent = useIntermittent()
  const { sorted, isReversed } = sortingOf(params)
  const rows = shownRowsOf(map, params)
  const selected = rows.find(({ id }) => id === params.get('select'))
  const head = Object.entries(columns).map(([name, { title, style, key }]) => {
    const isAscending = (rows[0] !== undefined && typeof key(rows[0]) === 'string') !== isReversed
    return (
      <th
        key={name}
        className={style}
        aria-sort={name === sorted ? (isAscending ? 'ascending' : 'descending') : undefined}
      >
        <button
          type="button"
          className="sort"
          onClick={() => update({ sort: sorted === name && !isReversed ? `-${name}` : name })}
        >
          {title} <span aria-hidden="true">{name !== sorted ? '↕' : isAscending ? '↑' : '↓'}</span>
        </button>
      </th>
    )
  })
  return (
    <>
      {map.notes.map((note) => (
        <Notice key={note} tone="info">
          {note}
        </Notice>
      ))}
      <div className="split">
        {rows.length === 0 ? (
          <EmptyState title="No flows match">Widen the time range, remove a filter, or turn on DNS.</EmptyState>
        ) : (
          <VirtualTable label="Connections" head={head} rows={rows}>
            {(row, index) => (
              <ConnectionRow
                key={row.id}
                row={row}
                index={index}
                isSelected={row === selected}
                isIntermittent={intermittent.has(`${row.from.id} ${row.to.id} ${row.edge.port}`)}
              />
            )}
          </VirtualTable>
        )}
        {selected && (
          <LinkDetails
            link={{ ...selected.edge, id: selected.id, edges: [selected.edge] }}
            cards={[selected.from, selected.to]}
          />
        )}
      </div>
    </>
  )
}

function ConnectionRow({
  row,
  index,
  isSelected,
  isIntermittent,
}: {
  readonly row: Row
  readonly index: number
  readonly isSelected: boolean
  readonly isIntermittent: boolean
}): ReactNode {
  const { update } = useUrl()
  const { id, edge, from, to } = row
  return (
    <tr
      aria-rowindex={index + 2}
      className={isSelected ? 'flow selected' : 'flow'}
      style={{ height: rowHeight }}
      onClick={() => update({ select: id })}
    >
      <td>
        <EdgeVerdict edge={edge} isIntermittent={isIntermittent} />
        {edge.policies && (
          <small className="clip" title={edge.policies.join(', ')}>
            by {edge.policies.map((name) => name.split(' ').at(-1)).join(', ')}
          </small>
        )}
      </td>
      {[from, to].map((end, side) => (
        <td key={side === 0 ? 'from' : 'to'}>
          <button type="button" className="value clip" title={end.id} tabIndex={-side}>
            <b>{end.name}</b>
          </button>
          <small className="clip">{end.namespace ?? end.detail}</small>
        </td>
      ))}
      <td>{edge.port}</td>
      <td className="number">
        {edge.isEstimate && 'about '}
        {edge.connections.toLocaleString('en-US')}
        {edge.verdict === 'mixed' && <small>{edge.dropped.toLocaleString('en-US')} failed</small>}
      </td>
      <td className="number">{edge.bytes !== null && printBytes(edge.bytes)}</td>
      {[edge.firstSeen, edge.lastSeen].map((time, column) => (
        <td key={column === 0 ? 'first' : 'last'} className="optional">
          {time && printAgo(time)}
          <small>{time && printTime(time, 'minute')}</small>
        </td>
      ))}
    </tr>
  )
}
