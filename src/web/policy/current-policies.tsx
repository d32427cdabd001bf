/** The policies that apply now, as the map shows them. */
import { type UseQueryResult, useQuery } from '@tanstack/react-query'
import type { ReactNode } from 'react'
import { Link } from 'wouter'
import type { PolicyList } from '#query/map/list-policies'
import { api, bodyOf } from '../api/client'
import { useServer } from '../api/use-server'
import { Notice } from '../parts/states'
import { type TimeRange, useUrl } from '../shell/use-url'

/** With a range, the result also has the usage of each rule. */
export function usePolicies(query: Partial<TimeRange>): UseQueryResult<PolicyList> {
  const enabled = useServer().data?.hasObjects === true
  return useQuery({
    queryKey: ['policies', query],
    queryFn: (): Promise<PolicyList> => bodyOf(api.GET('/api/v1/policies', { params: { query } })),
    enabled,
  })
}

export function UnusedRulesNotice(): ReactNode {
  const { range, link } = useUrl()
  const { data } = usePolicies(range)
  if (data === undefined) return null
  const unused = data.policies.flatMap(({ rules }) => rules).filter(({ usage }) => usage === 'unused')
  const open = data.workloads.filter(({ ingress, egress }) => ingress.policies.length + egress.policies.length === 0)
  return (
    <Notice tone="info">
      Rules without a flow in this time range: {unused.length}. They can still be needed, and Review lists the unused
      ones. {open.length > 0 && `Workloads without a policy: ${open.length} of ${data.workloads.length}. `}
      <Link className="link" href={link('/policy', { show: 'policies' })}>
        Rules by policy
      </Link>
    </Notice>
  )
}
