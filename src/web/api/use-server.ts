/** What this server offers: recorded flows, cluster objects, or both. */
import { type UseQueryResult, useQuery } from '@tanstack/react-query'
import type { ServerRecord, TargetList } from '#wire/map-record'
import { api, bodyOf, isUnauthorized } from './client'

export const serverQuery = {
  queryKey: ['server'],
  queryFn: (): Promise<ServerRecord> => bodyOf(api.GET('/api/v1/server')),
  staleTime: 15_000,
}

export function useServer(): UseQueryResult<ServerRecord> {
  return useQuery({
    ...serverQuery,
    refetchInterval: ({ state }) => (isUnauthorized(state.error) ? false : 15_000),
  })
}

/** True for `policy review --web`. It has the sums of the flows that it has read, and no database to query. */
export function useIsCheckout(): boolean {
  return useServer().data?.review === 'checkout'
}

/** Whether the server explains flows and evaluates policies for this user. `--web` cannot, and a token for some namespaces may not. */
export function useMayAnalyze(): boolean {
  return useServer().data?.review === 'broker'
}

export function useTargets(): UseQueryResult<TargetList> {
  return useQuery({ queryKey: ['targets'], queryFn: () => bodyOf(api.GET('/api/v1/targets')), staleTime: 15_000 })
}
