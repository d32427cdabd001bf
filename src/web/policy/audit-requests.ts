/** Starts and stops the broker's audit of a draft. */
import { useQuery } from '@tanstack/react-query'
import { ruleSyntaxOfKind } from '#query/map/rule-syntax'
import { api, bodyOf } from '../api/client'

type Policy = { readonly kind: string; readonly namespace: string; readonly name: string }

const route = '/api/v1/audit/policies/{namespace}/{name}'

export function useAuditSummary(isEnabled = true) {
  return useQuery({
    queryKey: ['audit'],
    queryFn: () => bodyOf(api.GET('/api/v1/audit/summary')),
    refetchInterval: 3000,
    enabled: isEnabled,
  })
}

export async function startAudit({ kind, namespace, name }: Policy, yaml: string): Promise<void> {
  await bodyOf(
    api.PUT(route, {
      params: { path: { namespace, name }, query: { semantics: ruleSyntaxOfKind(kind).semantics } },
      body: yaml,
      bodySerializer: String,
      headers: { 'Content-Type': 'application/yaml' },
    }),
  )
}

export async function stopAudit({ kind, namespace, name }: Policy): Promise<void> {
  await bodyOf(api.DELETE(route, { params: { path: { namespace, name }, query: { kind } } }))
}
