/** The new and stopped connections of the Incidents view. The map draws them even if they belong to a hub. */
import { useQuery } from '@tanstack/react-query'
import { useMemo } from 'react'
import type { Incidents } from '#query/map/visible-graph'
import { api, bodyOf } from '../api/client'
import { useUrl } from '../shell/use-url'

/** If a whole cluster is new, no connection stands out. */
const maxPerKind = 5
const none: Incidents = new Map()

export function useIncidents(isEnabled: boolean): Incidents {
  const query = { ...useUrl().range, by: 'bytes' } as const
  const { data } = useQuery({
    queryKey: ['top', query],
    queryFn: () => bodyOf(api.GET('/api/v1/top', { params: { query } })),
    enabled: isEnabled,
  })
  return useMemo(() => {
    const lists =
      isEnabled && data
        ? ([
            ['new', data.new],
            ['stopped', data.gone],
          ] as const)
        : []
    const entries = lists.flatMap(([kind, { items }]) =>
      items.slice(0, maxPerKind).map(({ from, to }) => [`${from.id}>${to.id}`, kind] as const),
    )
    // A new object would make the map compute its graph again.
    return entries.length === 0 ? none : new Map(entries)
  }, [data, isEnabled])
}
