/** Finds the settings of Cilium that keep trace events from Hubble. */

import { memoize } from '#base/memoize'
import { parseBooleanSetting } from '#network/cilium/policy/config-values'
import type { Cluster } from '#objects/model/cluster'
import { type CoverageGap, standingGap } from './coverage-gap'

/**
 * Without trace events, Hubble reports a forwarded connection only as a policy verdict, and so only in a direction that a
 * policy already restricts. An empty `hubble-monitor-events` means every type of event.
 */
export const gapsOfTraceSettings = memoize(({ configMaps }: Cluster): readonly CoverageGap[] => {
  const data = [...configMaps.values()].find(({ meta }) => meta.name === 'cilium-config')?.data ?? {}
  const types = (data['hubble-monitor-events'] ?? '').split(/[\s,]+/).filter((type) => type !== '')
  const gapOf = (setting: string, problem: string): CoverageGap =>
    standingGap(`${setting} in cilium-config ${problem}, so Hubble misses the connections that no policy restricts`)
  return [
    ...(parseBooleanSetting(data['bpf-events-trace-enabled']) === false
      ? [gapOf('bpf-events-trace-enabled', 'is false')]
      : []),
    ...(types.length > 0 && !types.includes('trace') ? [gapOf('hubble-monitor-events', 'lacks trace')] : []),
  ]
})
