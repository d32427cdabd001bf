/** States which optional input could not be read. */
import { joinWithLimit } from '#base/text'
import type { Cluster } from '#model/cluster'
import type { Gap } from '#model/gap'
import { platformOf } from './detect-platform'

function optionalGaps({ gaps }: Cluster): readonly Gap[] {
  return [...gaps.values()].filter(({ isOptional }) => isOptional)
}

/** An assumption for each unreadable ConfigMap that this platform uses. */
export function unreadSettings(cluster: Cluster): readonly string[] {
  const gaps = optionalGaps(cluster)
  if (gaps.length === 0) return []
  const { distribution, plugins } = platformOf(cluster)
  const names = [distribution?.dns?.configMap, distribution?.proxyConfig?.configMap]
    .map((key) => key?.split('/')[1])
    .concat(plugins.flatMap(({ configMaps = [] }) => configMaps))
  const unread = gaps.flatMap(({ name }) => (name !== undefined && names.includes(name) ? name : []))
  return unread.length === 0 ? [] : [`default settings, because ConfigMap ${joinWithLimit(unread)} cannot be read`]
}

export function unreadKinds(cluster: Cluster): readonly string[] {
  return [...new Set(optionalGaps(cluster).flatMap(({ kind, name }) => (name === undefined ? (kind ?? []) : [])))]
}
