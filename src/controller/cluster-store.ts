/** The controller's object store on the Kubernetes API. */
import type { ClusterClient } from '#sources/cluster-client'
import { applyStatus, readTrafficObjects, watchTrafficObjects } from '#sources/watch-cluster'
import { controllerFieldManager } from '#wire/condition-patch'
import type { ObjectStore } from './object-store'

const kinds = ['TrafficPolicy', 'TrafficPolicyBinding', 'VPCAttachment', 'EdgeService'] as const

export function openClusterStore(client: ClusterClient): ObjectStore {
  return {
    read: () => readTrafficObjects(client, kinds),
    watch({ take, tell }) {
      const watch = watchTrafficObjects(client, { kinds, changed: () => take(watch.read()), error: tell })
      return { refresh: () => {}, close: watch.close }
    },
    apply: (patch) => applyStatus(client, patch, controllerFieldManager),
  }
}
