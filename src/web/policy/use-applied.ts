/** The broker's review of the applied policies. It needs both flows and objects. */
import { type UseQueryResult, useQuery } from '@tanstack/react-query'
import type { AppliedReview } from '#wire/applied-record'
import { api, bodyOf } from '../api/client'
import { useIsCheckout, useServer } from '../api/use-server'

export function useApplied(): UseQueryResult<AppliedReview> {
  const { hasFlows = false, hasObjects = false } = useServer().data ?? {}
  return useQuery({
    queryKey: ['applied-review'],
    queryFn: (): Promise<AppliedReview> => bodyOf(api.GET('/api/v1/applied-review')),
    enabled: !useIsCheckout() && hasFlows && hasObjects,
    refetchInterval: 15_000,
  })
}
