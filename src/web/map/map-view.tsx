/** The Map view: observed traffic, declared dependencies, what policy allows, or what is allowed but never used. */
import { useQuery } from '@tanstack/react-query'
import { type ReactNode, useMemo, useState } from 'react'
import { Link } from 'wouter'
import type { NetworkMap } from '#query/map/network-map'
import type { SearchMatch } from '#query/map/search-map'
import { type GraphOptions, visibleGraph } from '#query/map/visible-graph'
import { readMap } from '../api/read-map'
import { useIsCheckout, useMayAnalyze, useServer } from '../api/use-server'
import { AddressHistory } from '../flows/address-history'
import { Checkbox, LiveButton, SegmentedControl } from '../parts/controls'
import { FilterChips, FilterControls } from '../parts/filter-bar'
import { EmptyState, Notice, QueryResultView } from '../parts/states'
import { Histogram, RangeSelect } from '../parts/time-range'
import { UnusedRulesNotice } from '../policy/current-policies'
import { useSession } from '../review/session-store'
import { type UrlChanges, useUrl } from '../shell/use-url'
import { IncidentStrip } from '../top/top-view'
import { CardDetails } from './card-details'
import { LinkDetails } from './link-details'
import { MapDrawing } from './map-drawing'
import { type MapMode, mapQuery, useMapMode } from './map-mode'
import { MapSearch } from './map-search'
import { useIncidents } from './use-incidents'

const emptyHints: Readonly<Record<MapMode, string>> = {
  observed: 'No flows match. Widen the time range, remove a filter, or check under Health that agents are reporting.',
  declared: 'No workloads match. Remove a filter, or check that the input contains workloads.',
  allowed: 'No workloads match. Remove a filter, or check that the input contains pods or workloads.',
  unused: 'No policy rule allows a connection that went unused in this time range.',
}

export function MapView(): ReactNode {
  return useIsCheckout() ? <RecordMap /> : <LiveMap />
}

/** The map of `policy review --web`, which has all flows that the review has read. */
function RecordMap(): ReactNode {
  const { params, update } = useUrl()
  const [{ generation }] = useSession()
  const map = useQuery({ queryKey: ['record-map', generation], queryFn: ({ signal }) => readMap({}, signal) })
  return (
    <>
      <div className="toolbar">
        <MapSearch map={map.data} onPick={(match) => update(selectionOfMatch(map.data, match, params))} />
        <Checkbox label="DNS" isOn={params.has('dns')} onChange={(isOn) => update({ dns: isOn ? '1' : null })} />
        <HubsCheckbox map={map.data} />
        {params.has('focus') && (
          <button type="button" className="link" onClick={() => update({ focus: null })}>
            Show the whole map
          </button>
        )}
        <span className="spacer" />
        <span className="muted">All flows that the review has read</span>
      </div>
      <MapScope />
      <QueryResultView query={map}>
        {(loaded) => <MapBody map={loaded} mode="observed" height={655} emptyHint="The review has read no flows." />}
      </QueryResultView>
    </>
  )
}

function LiveMap(): ReactNode {
  const { params, filters, update } = useUrl()
  const { hasFlows = false, hasObjects = false } = useServer().data ?? {}
  const mayAnalyze = useMayAnalyze()
  const { mode, hasRange } = useMapMode()
  const [isLive, setLive] = useState(true)
  const query = mapQuery(params, hasFlows)
  const map = useQuery({
    ...query,
    refetchInterval: ({ state }) =>
      isLive &&
      ((mode === 'observed' || (mode === 'declared' && !hasFlows)) && (state.data?.edges.length ?? 0) < 500
        ? 3000
        : 20_000),
  })
  const hasStrip = mode === 'observed' && !params.has('in') && !params.has('namespace')
  const chips = [Object.keys(filters).length > 0 || params.has('focus'), params.has('in') || params.has('hide')]
  // The height of the map in a window of 1280 × 800. The layout never depends on the real window.
  const height = 655 - (mode === 'observed' ? 80 : 0) - (hasStrip ? 16 : 0) - 40 * chips.filter(Boolean).length
  const needsObjects = 'Start the broker with --watch-cluster or --from to evaluate policies'
  return (
    <>
      <div className="toolbar">
        {mayAnalyze && (
          <SegmentedControl
            label="Map mode"
            value={mode}
            onChange={(value) => update({ mode: value })}
            options={[
              {
                value: 'observed',
                label: 'Observed',
                disabled: !hasFlows,
                title: hasFlows ? 'Recorded traffic' : 'Needs a broker with recorded flows',
              },
              {
                value: 'declared',
                label: 'Declared',
                disabled: !hasObjects,
                title: hasObjects ? 'The addresses in settings, routes and load balancers' : needsObjects,
              },
              {
                value: 'allowed',
                label: 'Allowed',
                disabled: !hasObjects,
                title: hasObjects ? 'What current policies allow' : needsObjects,
              },
              {
                value: 'unused',
                label: 'Allowed, never used',
                disabled: !hasFlows || !hasObjects,
                title: hasObjects ? 'Allowed by policy, with no recorded flow in the time range' : needsObjects,
              },
            ]}
          />
        )}
        <MapSearch map={map.data} onPick={(match) => update(selectionOfMatch(map.data, match, params))} />
        <FilterControls key={mode} only={mode === 'observed' ? undefined : 'namespace'} />
        {(mode !== 'declared' || hasFlows) && (
          <Checkbox label="DNS" isOn={params.has('dns')} onChange={(isOn) => update({ dns: isOn ? '1' : null })} />
        )}
        {(mode === 'observed' || mode === 'declared') && (
          <Checkbox
            label="Services"
            isOn={params.has('services')}
            onChange={(isOn) => update({ services: isOn ? '1' : null })}
          />
        )}
        <HubsCheckbox map={map.data} />
        <span className="spacer" />
        {hasRange ? (
          <RangeSelect />
        ) : (
          mode === 'declared' && <span className="muted">Addresses in application code are not seen.</span>
        )}
        {mode === 'observed' && <LiveButton isOn={isLive} onChange={setLive} />}
      </div>
      <FilterChips only={mode === 'observed' ? undefined : 'namespace'} />
      <MapScope />
      {hasStrip && map.data && <IncidentStrip />}
      {mode === 'unused' && <UnusedRulesNotice />}
      <QueryResultView query={map}>
        {(loaded) => <MapBody key={JSON.stringify(query.queryKey)} map={loaded} mode={mode} height={height} />}
      </QueryResultView>
      {mode === 'observed' && map.data && <Histogram isLive={isLive} />}
    </>
  )
}

function selectionOfMatch(map: NetworkMap | undefined, match: SearchMatch, params: URLSearchParams): UrlChanges {
  const isFound = (id: string): boolean =>
    match.kind === 'node' ? id === match.node.id : id.startsWith(`${match.name}/`)
  const hide = params.getAll('hide').filter((id) => !isFound(id))
  if (match.kind === 'namespace') return { in: match.name, select: null, focus: null, hide }
  const { id } = match.node
  const edges = map?.edges.filter(({ from, to }) => from === id || to === id) ?? []
  return {
    select: id,
    focus: (map?.nodes.length ?? 0) > 30 ? id : null,
    ...(edges.length > 0 && edges.every(({ port }) => port.startsWith('53/')) && { dns: '1' }),
    in: null,
    hide,
  }
}

function HubsCheckbox({ map }: { readonly map: NetworkMap | undefined }): ReactNode {
  const { params, update } = useUrl()
  if (map === undefined || (map.nodes.length <= 30 && map.edges.length <= 30)) return null
  return <Checkbox label="Hubs" isOn={params.has('hubs')} onChange={(isOn) => update({ hubs: isOn ? '1' : null })} />
}

/** The way back from one namespace, and from hidden cards. */
function MapScope(): ReactNode {
  const { link, params, update } = useUrl()
  if (!params.has('in') && !params.has('hide')) return null
  return (
    <div className="toolbar chips">
      {params.has('in') && (
        <>
          <button type="button" className="link" onClick={() => update({ in: null, select: null, focus: null })}>
            ← All namespaces
          </button>
          <h2>{params.get('in')}</h2>
          <Link className="link" href={link('/review', { find: params.get('in') })}>
            Review for default deny
          </Link>
        </>
      )}
      {params.has('hide') && (
        <button type="button" className="link" onClick={() => update({ hide: null })}>
          Show hidden cards
        </button>
      )}
    </div>
  )
}

type BodyProps = {
  readonly map: NetworkMap
  readonly mode: MapMode
  readonly height: number
  readonly emptyHint?: string
}

function MapBody({ map, mode, height, emptyHint = emptyHints[mode] }: BodyProps): ReactNode {
  const { params, update } = useUrl()
  // Serialize the options, so that a change of the selected card does not recompute the graph.
  const options = JSON.stringify({
    inside:
      params.get('in') ??
      params.get('expand') ??
      (params.getAll('namespace').length === 1 && map.nodes.length > 30 ? params.get('namespace') : null),
    hidden: params.getAll('hide'),
    showsHubs: params.has('hubs'),
    focus: params.get('focus'),
    showsDns: params.has('dns'),
    showsServices: params.has('services'),
  } satisfies GraphOptions)
  const incidents = useIncidents(!useIsCheckout() && mode === 'observed' && map.nodes.length > 30)
  const graph = useMemo(() => visibleGraph(map, JSON.parse(options), incidents), [map, options, incidents])
  const selected = params.get('select')
  const hasSelection = selected !== null
  // A panel lists the real peers: also the hubs, and the callers behind a Service.
  const listed = useMemo(
    () => (hasSelection ? visibleGraph(map, { ...JSON.parse(options), showsHubs: true, showsServices: false }) : graph),
    [map, options, graph, hasSelection],
  )
  const card = graph.cards.find(({ id }) => id === selected)
  const ofLink = [graph, listed].find(({ links }) => links.some(({ id }) => id === selected))
  const link = ofLink?.links.find(({ id }) => id === selected)
  const address = params.get('address')
  const select = (id: string | null): void => {
    const picked = graph.cards.find((one) => one.id === id)
    if (picked?.kind === 'namespace') update({ in: picked.name, select: null, focus: null })
    else if (picked?.kind === 'domain') update({ focus: id, select: null })
    else update({ select: id, address: null, at: null })
  }
  return (
    <>
      {map.notes.map((note) => (
        <Notice key={note} tone="info">
          {note}
        </Notice>
      ))}
      <div className="split">
        {graph.cards.length === 0 ? (
          <EmptyState title="Nothing to draw">{emptyHint}</EmptyState>
        ) : (
          <MapDrawing
            key={options}
            graph={graph}
            height={Math.max(
              480,
              map.notes.reduce((rest, note) => rest - 12 - 20 * Math.ceil(note.length / 190), height),
            )}
            selected={(card ?? link)?.id ?? null}
            onSelect={select}
          />
        )}
        {address !== null ? (
          <AddressHistory address={address} />
        ) : card ? (
          <CardDetails card={card} graph={card.kind === 'workload' || card.kind === 'pod' ? listed : graph} />
        ) : (
          link && ofLink && <LinkDetails link={link} cards={ofLink.cards} />
        )}
      </div>
    </>
  )
}
