/** View state lives in the query string, so every view can be shared as a link. */
import { useMemo } from 'react'
import { useLocation } from 'wouter'
import { useSearch } from 'wouter/use-browser-location'

export type UrlChanges = Readonly<Record<string, string | readonly string[] | null | undefined>>
export type TimeRange = { readonly since: string; readonly until?: string }

export type UrlState = {
  readonly params: URLSearchParams
  /** Flow filters, named as in the HTTP API. */
  readonly filters: Readonly<Record<string, string[]>>
  readonly range: TimeRange
  readonly update: (changes: UrlChanges, options?: { readonly replace: boolean }) => void
  /** A link to a view that keeps the time range. */
  readonly link: (path: string, changes?: UrlChanges) => string
}

export const isFilterName = (name: string): boolean =>
  /^(not\.)?(((from|to)\.)?(pod|namespace|label|workload|ip)|name|port|protocol|verdict|direction|peer)$/.test(name)

export function useUrl(): UrlState {
  const search = useSearch()
  const [path, navigate] = useLocation()
  return useMemo(() => {
    const params = new URLSearchParams(search)
    const [since, until] = [params.get('since'), params.get('until')]
    return {
      params,
      ...selectionOf(params),
      update: (changes, options) =>
        navigate(path + changed(location.search, changes), { ...options, state: history.state }),
      link: (to, changes) => to + changed('', { since, until, ...changes }),
    }
  }, [search, path, navigate])
}

export function selectionOf(params: URLSearchParams): Pick<UrlState, 'filters' | 'range'> {
  const until = params.get('until')
  return {
    filters: Object.fromEntries([...params.keys()].filter(isFilterName).map((name) => [name, params.getAll(name)])),
    range: { since: params.get('since') ?? '-24h', ...(until !== null && { until }) },
  }
}

function changed(search: string, changes: UrlChanges): string {
  const params = new URLSearchParams(search)
  for (const [name, values] of Object.entries(changes)) {
    params.delete(name)
    for (const value of new Set([values ?? []].flat())) params.append(name, value)
  }
  return params.size === 0 ? '' : `?${params.toString().replaceAll('%2F', '/')}`
}
