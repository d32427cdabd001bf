/** The mode of the map, and its request. Without flows, the map opens on the declared dependencies. */
import type { NetworkMap } from '#query/map/network-map'
import { readMap } from '../api/read-map'
import { useIsCheckout, useServer } from '../api/use-server'
import { selectionOf, useUrl } from '../shell/use-url'

const modes = ['observed', 'declared', 'allowed', 'unused'] as const
export type MapMode = (typeof modes)[number]

export function useMapMode(): { readonly mode: MapMode; readonly hasRange: boolean } {
  const hasFlows = useServer().data?.hasFlows === true
  const mode = modeOf(useUrl().params, hasFlows)
  return useIsCheckout() ? { mode: 'observed', hasRange: false } : { mode, hasRange: hasFlows && mode !== 'allowed' }
}

export type MapQuery = {
  readonly queryKey: readonly unknown[]
  readonly queryFn: (context: { readonly signal: AbortSignal }) => Promise<NetworkMap>
}

export function mapQuery(params: URLSearchParams, hasFlows: boolean): MapQuery {
  const { filters, range } = selectionOf(params)
  const mode = modeOf(params, hasFlows)
  const query = { ...(mode === 'observed' ? filters : { namespace: filters.namespace ?? [] }), ...range, mode }
  return { queryKey: ['map', query], queryFn: ({ signal }) => readMap(query, signal) }
}

const modeOf = (params: URLSearchParams, hasFlows: boolean): MapMode =>
  modes.find((one) => one === params.get('mode')) ?? (hasFlows ? 'observed' : 'declared')
