/** The table of flow records, by pod. */

import type { ReactNode } from 'react'
import { wordOfFailure } from '#query/map/traffic-text'
import type { FlowRecord } from '#wire/flow-record'
import { useMayAnalyze } from '../api/use-server'
import { printBytes, printCount, printTime } from '../parts/format'
import { Verdict } from '../parts/verdict'
import { type UrlChanges, useUrl } from '../shell/use-url'
import { endsOf, type FlowEnd, onePerConnection, verdictOf } from './flow-ends'
import { flowKey } from './use-live-flows'
import { rowHeight, VirtualTable } from './virtual-table'

type Props = { readonly flows: readonly FlowRecord[]; readonly onEnd: (() => unknown) | undefined }

export function FlowTable({ flows, onEnd }: Props): ReactNode {
  const head = (
    <>
      <th className="w-verdict">Verdict</th>
      <th>Source</th>
      <th>Destination</th>
      <th className="w-port">Port</th>
      <th className="w-port optional">Seen at</th>
      <th className="w-port number optional">Connections</th>
      <th className="w-time">First, last seen</th>
      <th className="w-open">
        <span className="visually-hidden">Details</span>
      </th>
    </>
  )
  return (
    <VirtualTable label="Flows" head={head} rows={onePerConnection(flows)} onEnd={onEnd}>
      {(row, index) => <Row key={flowKey(row.flow)} {...row} index={index} />}
    </VirtualTable>
  )
}

type RowProps = { readonly flow: FlowRecord; readonly isSeenTwice: boolean; readonly index: number }

function Row({ flow, isSeenTwice, index }: RowProps): ReactNode {
  const { params, update } = useUrl()
  const { source, destination, port } = endsOf(flow)
  const hasDetails = useMayAnalyze()
  return (
    <tr
      aria-rowindex={index + 2}
      className={params.get('flow') === flow.id ? 'flow selected' : 'flow'}
      style={{ height: rowHeight }}
      onClick={() => hasDetails && update({ view: 'records', flow: flow.id, at: flow.firstSeen, address: null })}
    >
      <td>
        <Value filter={{ verdict: flow.decision }}>
          <Verdict value={wordOfFailure(flow.failure ?? verdictOf(flow))} />
        </Value>
      </td>
      <EndCell end={source} side="from" />
      <EndCell end={destination} side="to" />
      <td>
        <Value filter={port ? { port: String(port) } : { protocol: flow.protocol }}>
          {port ? `${port}/` : ''}
          {flow.protocol}
        </Value>
      </td>
      <td className="optional muted">
        <Value filter={{ direction: flow.direction.toLowerCase() }}>
          {isSeenTwice ? 'both ends' : flow.direction === 'EGRESS' ? 'source' : 'destination'}
        </Value>
      </td>
      <td className="number optional">
        {printCount(flow.hits)}
        {typeof flow.bytes === 'number' && <small>{printBytes(flow.bytes)}</small>}
      </td>
      <td className="w-time">
        {printTime(flow.firstSeen)}
        <small>{printTime(flow.lastSeen)}</small>
      </td>
      <td>
        {hasDetails && (
          <button type="button" className="link">
            Details
          </button>
        )}
      </td>
    </tr>
  )
}

function EndCell({ end, side }: { readonly end: FlowEnd; readonly side: 'from' | 'to' }): ReactNode {
  const byAddress = { [`${side}.ip`]: end.address }
  return (
    <td>
      <Value
        filter={
          end.kind === 'pod'
            ? { [`${side}.pod`]: end.namespace ? `${end.namespace}/${end.name}` : end.name }
            : byAddress
        }
      >
        <b className={end.kind === 'unattributed' ? 'warn-text' : ''}>{end.name}</b>
        {(end.kind === 'service' || end.kind === 'node') && (
          <span className="tag">{end.kind === 'node' ? 'host network' : 'Service'}</span>
        )}
      </Value>
      <small className="row">
        {end.namespace && <Value filter={{ [`${side}.namespace`]: end.namespace }}>{end.namespace}</Value>}
        {end.address && <Value filter={byAddress}>{end.address}</Value>}
      </small>
    </td>
  )
}

function Value({ filter, children }: { readonly filter: UrlChanges; readonly children: ReactNode }): ReactNode {
  const { update } = useUrl()
  return (
    <button
      type="button"
      className="value clip"
      title={`Filter by ${Object.values(filter).join()}`}
      onClick={(event) => {
        event.stopPropagation()
        update(filter)
      }}
    >
      {children}
    </button>
  )
}
