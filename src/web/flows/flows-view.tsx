/** The Flows view: connections by workload, or the recorded and live flows behind them. */
import { useInfiniteQuery, useMutation, useQueryClient } from '@tanstack/react-query'
import { Download } from 'lucide-react'
import { type ReactNode, type Ref, useImperativeHandle, useMemo, useRef, useState } from 'react'
import { printMapNode } from '#query/map/traffic-text'
import type { FlowRecord } from '#wire/flow-record'
import { api, pageOf } from '../api/client'
import { useServer } from '../api/use-server'
import { Checkbox, LiveButton, SegmentedControl } from '../parts/controls'
import { download } from '../parts/download'
import { FilterChips, FilterControls } from '../parts/filter-bar'
import { plural } from '../parts/format'
import { EmptyState, NoFlows, Notice, QueryResultView } from '../parts/states'
import { Histogram, RangeSelect } from '../parts/time-range'
import { type TimeRange, useUrl } from '../shell/use-url'
import { AddressHistory } from './address-history'
import { connectionsQuery, type Row, shownRowsOf } from './connection-rows'
import { ConnectionList } from './connection-table'
import { FlowDetails } from './flow-details'
import { FlowTable } from './flow-table'
import { printConnectionsCsv, printCsv } from './print-csv'
import { flowKey, useLiveFlows } from './use-live-flows'

const maxCsvRows = 100_000

/** `next` is the cursor of the first page that is not among them. */
type ReadFlows = { readonly flows: readonly FlowRecord[]; readonly next: string | null }

const nothingRead: ReadFlows = { flows: [], next: '' }

export function FlowsView(): ReactNode {
  const { params, filters, range, update } = useUrl()
  const [isLive, setLive] = useState(true)
  const query = { ...filters, ...range }
  const [flow, address] = [params.get('flow'), params.get('address')]
  const view = params.get('view') === 'records' || flow !== null || address !== null ? 'records' : 'workloads'
  const client = useQueryClient()
  const shown = useRef<ReadFlows>(null)
  const csv = useMutation({
    mutationFn: async () => {
      // The live tail can skip flows, so only a paused table is exported as it stands.
      if (view === 'records') return downloadCsv(query, (isLive ? null : shown.current) ?? nothingRead)
      downloadConnections(shownRowsOf(await client.ensureQueryData(connectionsQuery(query)), params))
      return { isPartial: false }
    },
  })
  if (useServer().data?.hasFlows !== true) return <NoFlows />
  return (
    <>
      <div className="toolbar">
        <SegmentedControl
          label="Grouping"
          value={view}
          onChange={(value) => update({ view: value, flow: null, address: null, select: null })}
          options={[
            { value: 'workloads', label: 'By workload', title: 'One row per connection, counted over the time range' },
            { value: 'records', label: 'Flow records', title: 'One row per pair of pods and UTC day' },
          ]}
        />
        {view === 'workloads' && (
          <input
            type="search"
            size={26}
            aria-label="Search connections"
            placeholder="Name, domain, cause or policy"
            defaultValue={params.get('find') ?? ''}
            onChange={({ target }) => update({ find: target.value || null }, { replace: true })}
          />
        )}
        <FilterControls />
        {view === 'workloads' ? (
          <Checkbox label="DNS" isOn={params.has('dns')} onChange={(isOn) => update({ dns: isOn ? '1' : null })} />
        ) : (
          <span className="muted">Each record counts a whole UTC day.</span>
        )}
        <span className="spacer" />
        <button type="button" className="button" disabled={csv.isPending} onClick={() => csv.mutate()}>
          <Download /> CSV
        </button>
        <RangeSelect />
        {range.until === undefined && <LiveButton isOn={isLive} onChange={setLive} />}
      </div>
      <FilterChips />
      {csv.error && <Notice tone="bad">The download failed. {csv.error.message}</Notice>}
      {csv.data?.isPartial && (
        <Notice>
          The file contains the newest {plural(maxCsvRows, 'flow')}. Narrow the time range to get the rest.
        </Notice>
      )}
      {view === 'workloads' ? (
        <ConnectionList isLive={isLive && range.until === undefined} />
      ) : (
        <div className="split">
          <FlowList key={JSON.stringify(query)} ref={shown} isLive={isLive && range.until === undefined} />
          {address !== null ? (
            <AddressHistory address={address} />
          ) : (
            flow !== null && <FlowDetails id={flow} firstSeen={params.get('at') ?? ''} />
          )}
        </div>
      )}
      <Histogram isLive={isLive} />
    </>
  )
}

function FlowList({ isLive, ref }: { readonly isLive: boolean; readonly ref: Ref<ReadFlows> }): ReactNode {
  const { filters, range } = useUrl()
  const stored = useInfiniteQuery({
    queryKey: ['flows', filters, range],
    queryFn: ({ pageParam }) => readPage({ ...filters, ...range }, pageParam),
    initialPageParam: '',
    refetchInterval: ({ state }) => state.error !== null && state.data === undefined && 5000,
    getNextPageParam: (page) => page.next,
  })
  const live = useLiveFlows(filters, isLive && stored.data !== undefined)
  // Sort by first-seen time, so that a row stays in place while its counters grow.
  const flows = useMemo(() => {
    const all = [...(stored.data?.pages.flatMap((page) => page.items) ?? []), ...live.flows]
    return [...new Map(all.map((flow) => [flowKey(flow), flow])).values()].sort(
      (a, b) => Date.parse(b.firstSeen) - Date.parse(a.firstSeen),
    )
  }, [stored.data, live.flows])
  const { next } = stored.data?.pages.at(-1) ?? nothingRead
  useImperativeHandle(ref, () => ({ flows, next }), [flows, next])
  return (
    <div className="column">
      {isLive && live.problem !== null && <Notice>{live.problem}</Notice>}
      <QueryResultView query={stored}>
        {() =>
          flows.length === 0 ? (
            <EmptyState title="No flows match">Widen the time range or remove a filter.</EmptyState>
          ) : (
            <FlowTable
              flows={flows}
              onEnd={stored.hasNextPage && !stored.isFetching && !stored.isError ? stored.fetchNextPage : undefined}
            />
          )
        }
      </QueryResultView>
    </div>
  )
}

function readPage(query: TimeRange, cursor: string): Promise<{ items: FlowRecord[]; next: string | null }> {
  return pageOf(
    api.GET('/api/v1/flows', { params: { query: { ...query, limit: '500', ...(cursor !== '' && { cursor }) } } }),
  )
}

async function downloadCsv(query: TimeRange, read: ReadFlows): Promise<{ readonly isPartial: boolean }> {
  const flows = [...read.flows]
  const known = new Set(flows.map(flowKey))
  let cursor = read.next
  while (cursor !== null && flows.length < maxCsvRows) {
    const page = await readPage(query, cursor)
    flows.push(...page.items.filter((flow) => !known.has(flowKey(flow))))
    cursor = page.next
  }
  download('portolan-flows.csv', printCsv(flows))
  return { isPartial: cursor !== null }
}

function downloadConnections(rows: readonly Row[]): void {
  const named = rows.map(({ from, to, edge }) => ({ source: printMapNode(from), destination: printMapNode(to), edge }))
  download('portolan-connections.csv', printConnectionsCsv(named))
}
