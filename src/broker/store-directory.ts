/** Builds the identity directory for audits from the stored pods, Services and workloads. */

import type { Store } from '#broker/store/store'
import { type Directory, joinWorkloads, type KnownPod, type KnownService, type KnownWorkload } from '#flows/directory'
import { workloadsOfCluster } from '#flows/directory-of-cluster'
import { printPodOwner, printServiceOwner } from '#wire/owner-record'
import type { Broker } from './broker'
import type { Clock } from './clock'
import { toKnownPod, toKnownService } from './directory-records'

/** Reads only running pods, because flows keep the labels of terminated ones. Deleted Services are included for their ports. */
export async function readStoreDirectory(store: Store): Promise<Directory> {
  const pods: KnownPod[] = []
  for await (const page of store.streamPods({ isDead: false }))
    for (const pod of page) pods.push(toKnownPod(printPodOwner(pod)))
  const services: KnownService[] = []
  for await (const page of store.streamServices({ withDeleted: true })) {
    for (const service of page) services.push(toKnownService(printServiceOwner(service)))
  }
  return {
    pods,
    services,
    nodes: [],
    workloads: await store.memory.workloads(),
    namespaces: await store.memory.namespaces(),
  }
}

/** The workloads in the broker's own objects, and those that the controller reported. Pods count for the owner of a ReplicaSet. */
export async function readWorkloads({ store, cluster }: Broker): Promise<readonly KnownWorkload[]> {
  const own = workloadsOfCluster(cluster?.()).filter(({ kind }) => kind !== 'ReplicaSet')
  return joinWorkloads(own, await store.memory.workloads())
}

const microsFresh = 60_000_000

/** Caches the directory for a minute. That is safe because the peer stored with a flow takes precedence over the directory. */
export function cachedDirectory(store: Store, clock: Clock): () => Promise<Directory> {
  let last: { readonly at: number; readonly directory: Directory } | undefined
  return async () => {
    const now = clock.now()
    if (last !== undefined && Math.abs(now - last.at) < microsFresh) return last.directory
    const directory = await readStoreDirectory(store)
    last = { at: now, directory }
    return directory
  }
}
