/** The Map view: observed traffic, what policy allows, or what is allowed but never used. */
import { useQuery } from '@tanstack/react-query'
import { type ReactNode, useMemo, useState } from 'react'
import type { MapNode, NetworkMap } from '#query/map/network-map'
import { type Card, type GraphOptions, visibleGraph } from '#query/map/visible-graph'
import { api, bodyOf } from '../api/client'
import { useServer } from '../api/use-server'
import { AddressHistory } from '../flows/address-history'
import { Checkbox, LiveButton, Segments } from '../parts/controls'
import { FilterChips, FilterControls } from '../parts/filter-bar'
import { Empty, Loaded, Notice } from '../parts/states'
import { Histogram, RangeSelect } from '../parts/time-range'
import { type Changes, useUrl } from '../shell/use-url'
import { MapCanvas } from './map-canvas'
import { CardDetails, LinkDetails } from './map-details'
import { MapSearch } from './map-search'

const modes = ['observed', 'allowed', 'unused'] as const
type Mode = (typeof modes)[number]

const emptyHints: Readonly<Record<Mode, string>> = {
  observed: 'No flows match. Widen the time range, remove a filter, or check under Health that agents are reporting.',
  allowed: 'No workloads match. Remove a filter, or check that the input contains pods or workloads.',
  unused: 'No policy rule allows a connection that went unused in this time range.',
}

export function MapView(): ReactNode {
  const { params, filters, range, update } = useUrl()
  const { hasFlows = false, hasObjects = false } = useServer().data ?? {}
  const mode = modes.find((one) => one === params.get('mode')) ?? (hasFlows ? 'observed' : 'allowed')
  const [isLive, setLive] = useState(true)
  const query = { ...(mode === 'observed' ? filters : { namespace: filters.namespace ?? [] }), ...range, mode }
  const map = useQuery({
    queryKey: ['map', query],
    queryFn: ({ signal }): Promise<NetworkMap> => bodyOf(api.GET('/api/v1/map', { params: { query }, signal })),
    refetchInterval: ({ state }) =>
      isLive && (mode === 'observed' && (state.data?.edges.length ?? 0) < 500 ? 3000 : 20_000),
  })
  const reveal = ({ id, namespace }: MapNode): void => {
    const edges = map.data?.edges.filter(({ from, to }) => from === id || to === id) ?? []
    update({
      select: id,
      focus: (map.data?.nodes.length ?? 0) > 50 ? id : null,
      ...(edges.length > 0 && edges.every(({ port }) => port.startsWith('53/')) && { dns: '1' }),
      ...(namespace !== null && toggled(params, namespace, 'expand')),
    })
  }
  const needsObjects = 'Start the broker with --watch-cluster or --from to evaluate policies'
  return (
    <>
      <div className="toolbar">
        <Segments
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
        <MapSearch nodes={map.data?.nodes ?? []} onPick={reveal} />
        <FilterControls key={mode} only={mode === 'observed' ? undefined : 'namespace'} />
        <Checkbox label="DNS" isOn={params.has('dns')} onChange={(isOn) => update({ dns: isOn ? '1' : null })} />
        {mode === 'observed' && (
          <Checkbox
            label="Services"
            isOn={params.has('services')}
            onChange={(isOn) => update({ services: isOn ? '1' : null })}
          />
        )}
        <span className="spacer" />
        {mode !== 'allowed' && <RangeSelect />}
        {mode === 'observed' && <LiveButton isOn={isLive} onChange={setLive} />}
      </div>
      <FilterChips only={mode === 'observed' ? undefined : 'namespace'} />
      <Loaded query={map}>{(loaded) => <MapBody key={JSON.stringify(query)} map={loaded} mode={mode} />}</Loaded>
      {mode === 'observed' && map.data && <Histogram isLive={isLive} />}
    </>
  )
}

function MapBody({ map, mode }: { readonly map: NetworkMap; readonly mode: Mode }): ReactNode {
  const { params, update } = useUrl()
  // A string, so that selecting a card does not recompute the graph.
  const options = JSON.stringify({
    expanded: params.getAll('expand'),
    collapsed: params.getAll('collapse'),
    focus: params.get('focus'),
    showsDns: params.has('dns'),
    showsServices: params.has('services'),
  } satisfies GraphOptions)
  const graph = useMemo(() => visibleGraph(map, JSON.parse(options)), [map, options])
  const card = graph.cards.find(({ id }) => id === params.get('select'))
  const link = graph.links.find(({ id }) => id === params.get('select'))
  const address = params.get('address')
  const open = ({ kind, name, id }: Card): void =>
    update(kind === 'namespace' ? { ...toggled(params, name, 'expand'), select: null } : { focus: id })
  return (
    <>
      {map.notes.map((note) => (
        <Notice key={note} tone="info">
          {note}
        </Notice>
      ))}
      <div className="split">
        {graph.cards.length === 0 ? (
          <Empty title="Nothing to draw">{emptyHints[mode]}</Empty>
        ) : (
          <MapCanvas
            key={options}
            graph={graph}
            selected={(card ?? link)?.id ?? null}
            onSelect={(id) => update({ select: id, address: null })}
            onCollapse={(namespace) => update(toggled(params, namespace, 'collapse'))}
          />
        )}
        {address !== null ? (
          <AddressHistory address={address} />
        ) : card ? (
          <CardDetails card={card} graph={graph} onOpen={open} />
        ) : (
          link && <LinkDetails link={link} graph={graph} />
        )}
      </div>
    </>
  )
}

function toggled(params: URLSearchParams, namespace: string, action: 'expand' | 'collapse'): Changes {
  const opposite = action === 'expand' ? 'collapse' : 'expand'
  return {
    [action]: [...params.getAll(action), namespace],
    [opposite]: params.getAll(opposite).filter((other) => other !== namespace),
  }
}
