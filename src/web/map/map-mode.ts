/** The mode of the map. Without flows, the map opens on the declared dependencies. */
import { useServer } from '../api/use-server'
import { useUrl } from '../shell/use-url'

const modes = ['observed', 'declared', 'allowed', 'unused'] as const
export type MapMode = (typeof modes)[number]

export function useMapMode(): { readonly mode: MapMode; readonly hasRange: boolean } {
  const given = useUrl().params.get('mode')
  const hasFlows = useServer().data?.hasFlows === true
  const mode = modes.find((one) => one === given) ?? (hasFlows ? 'observed' : 'declared')
  return { mode, hasRange: hasFlows && mode !== 'allowed' }
}
