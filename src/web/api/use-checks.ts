/** The findings of `check`, which the header, the map and the Problems page share. */
import { type UseQueryResult, useIsFetching, useQuery } from '@tanstack/react-query'
import { useEffect, useState } from 'react'
import type { ChecksRecord } from '#wire/analysis-record'
import type { ProblemRecord } from '#wire/dependency-record'
import { ApiError, api, bodyOf } from './client'
import { useMayAnalyze, useServer } from './use-server'

/** A server without cluster objects answers with HTTP 404, and the query then stops. */
export function useChecks(isWanted = true): UseQueryResult<ChecksRecord> {
  const { data: server } = useServer()
  return useQuery({
    queryKey: ['checks'],
    queryFn: () => bodyOf(api.GET('/api/v1/checks', { params: { query: { nodes: 'true' } } })),
    enabled: useMayAnalyze() && isWanted,
    staleTime: 15_000,
    retryOnMount: false,
    refetchInterval: ({ state: { error } }) =>
      error instanceof ApiError && [403, 404].includes(error.status) ? false : server?.hasFlows ? 30_000 : 5000,
  })
}

/** The errors and warnings, which any page can wait for. The list is empty while they are unknown. */
export function useProblems(): readonly ProblemRecord[] {
  return useChecks(useHasPageLoaded()).data?.findings.filter(({ severity }) => severity !== 'info') ?? []
}

/** A page loads its code and its data in several steps, with shorter pauses than this. */
const quietMs = 700

/** The server has one worker for all analysis, so the check of a large cluster would delay the page that the user has opened. */
function useHasPageLoaded(): boolean {
  const isLoading =
    useIsFetching({ predicate: ({ queryKey, state }) => queryKey[0] !== 'checks' && state.data === undefined }) > 0
  const [hasLoaded, setLoaded] = useState(false)
  useEffect(() => {
    const timer = isLoading ? undefined : setTimeout(() => setLoaded(true), quietMs)
    return () => clearTimeout(timer)
  }, [isLoading])
  return hasLoaded
}
