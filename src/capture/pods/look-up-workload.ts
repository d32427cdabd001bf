/** Finds a pod's top-level workload by reading its ReplicaSet or Job. */
import { LRUCache } from 'lru-cache'
import type { Labels, Workload } from '#flows/ip-owner'
import { ownerOf } from '#flows/pod-workload'
import type { ClusterClient } from '#sources/cluster/client'
import type { NodePod } from './pod-table'

export type OwnerReference = {
  readonly apiVersion: string
  readonly kind: string
  readonly name: string
  readonly uid: string
  readonly controller?: boolean
}

type WorkloadLookup = (namespace: string, owners: readonly OwnerReference[], labels: Labels) => NodePod['workload']

const resources: Readonly<Record<string, string>> = { 'apps/v1 ReplicaSet': 'replicasets', 'batch/v1 Job': 'jobs' }

/** If the owner cannot be read, the workload is derived from the owner's name. */
export function createWorkloadLookup(client: ClusterClient): WorkloadLookup {
  const byOwner = new LRUCache<string, NodePod['workload']>({ max: 1024 })
  return (namespace, owners, labels) => {
    const owner = owners.find(({ controller }) => controller) ?? owners[0]
    const derived =
      owner === undefined ? null : reportable(ownerOf({ owners: [{ ...owner, isController: true }], labels }))
    const resource = resources[`${owner?.apiVersion} ${owner?.kind}`]
    if (owner === undefined || resource === undefined || derived === null) return () => derived
    const key = `${namespace} ${owner.name} ${owner.uid}`
    const known = byOwner.get(key)
    if (known !== undefined) return known
    let workload: Workload | null | undefined
    void client
      .get(`/apis/${owner.apiVersion}/namespaces/${namespace}/${resource}/${encodeURIComponent(owner.name)}`)
      .catch(() => undefined)
      .then((object) => {
        const metadata = object?.metadata as { readonly ownerReferences?: readonly OwnerReference[] } | undefined
        workload =
          metadata === undefined
            ? derived
            : reportable(metadata.ownerReferences?.find(({ controller }) => controller) ?? owner)
      })
    const current: NodePod['workload'] = () => workload
    byOwner.set(key, current)
    return current
  }
}

/** The API server accepts any string in an owner reference, and the broker would reject the whole report for it. */
function reportable(workload: Workload | null): Workload | null {
  if (workload === null) return null
  const { kind, name } = workload
  return [kind, name].every((text) => /^\w[!-~]{0,252}$/.test(text)) ? { kind, name } : null
}
