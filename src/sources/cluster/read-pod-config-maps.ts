/** Reads the ConfigMaps that pods use, one by one, and keeps only their hosts and ports. */
import { clusterOrigin } from '#base/finding'
import { isRecord } from '#base/json'
import { reduceConfigMap } from '#manifests/kinds/config-map'
import type { RawObject } from '#manifests/text/raw-object'
import type { Gap } from '#model/gap'
import type { ConfigMapUse } from '#model/pod-settings'
import { type ApiClient, ApiRequestError } from './request'

const parallelRequests = 16

/** `wanted` is keyed by `namespace/name`. The gap is optional, so a role without ConfigMaps changes no verdict. */
export async function readPodConfigMaps(
  client: ApiClient,
  wanted: ReadonlyMap<string, readonly ConfigMapUse[]>,
  take: (object: RawObject) => void,
): Promise<readonly Gap[]> {
  const pending = [...wanted].filter(([key]) => /^[a-z\d][a-z\d-]*\/[a-z\d][a-z\d.-]*$/.test(key))
  const unreadable = new Set<string>()
  const work = async (): Promise<void> => {
    for (let next = pending.shift(); next !== undefined; next = pending.shift()) {
      const [key, uses] = next
      const [namespace = '', name = ''] = key.split('/')
      if (unreadable.has(namespace)) continue
      try {
        const { metadata, data } = await client.get(`/api/v1/namespaces/${namespace}/configmaps/${name}`)
        const uid = isRecord(metadata) ? metadata.uid : undefined
        const value = { metadata: { namespace, name, uid }, data: reduceConfigMap(data, uses) }
        take({
          kind: 'ConfigMap',
          apiVersion: 'v1',
          value,
          origin: clusterOrigin(client.context, { kind: 'ConfigMap', namespace, name }),
        })
      } catch (error) {
        if (!(error instanceof ApiRequestError)) throw error
        if (error.problem.status !== 404) unreadable.add(namespace)
      }
    }
  }
  await Promise.all(Array.from({ length: parallelRequests }, work))
  const kind = 'the ConfigMaps that pods use'
  return unreadable.size === 0
    ? []
    : [{ reason: 'unreadable', kind, isOptional: true, message: `${kind} cannot be read`, hint: 'update the role' }]
}
