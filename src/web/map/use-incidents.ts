/** The new and stopped connections of the Incidents view. The map draws them even if they belong to a hub. */
import { useQuery } from '@tanstack/react-query'
import { useMemo } from 'react'
import type { Incidents } from '#query/map/visible-graph'
import { api, bodyOf } from '../api/client'
import { useUrl } from '../shell/use-url'

/** If a whole cluster is new, no connection stands out. */
const maxPerKind = 5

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
    return new Map(
      lists.flatMap(([kind, { items }]) =>
        items.slice(0, maxPerKind).map(({ from, to }) => [`${from.id}>${to.id}`, kind] as const),
      ),
    )
  }, [data, isEnabled])
}
