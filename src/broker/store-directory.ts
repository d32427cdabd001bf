/** The pods and Services that the store knows, as the directory that audits look identities up in. */

import type { Directory, KnownPod, KnownService } from '#flows/directory'
import type { Store } from '#store/store'
import { printPodOwner, printServiceOwner } from '#wire/owner-record'
import type { Clock } from './clock'
import { knownPod, knownService } from './directory-records'

/** Living pods: of those that are gone the flows themselves keep labels. Deleted Services tell which ports there were. */
export async function readStoreDirectory(store: Store): Promise<Directory> {
  const pods: KnownPod[] = []
  for await (const page of store.streamPods({ isDead: false }))
    for (const pod of page) pods.push(knownPod(printPodOwner(pod)))
  const services: KnownService[] = []
  for await (const page of store.streamServices({ withDeleted: true })) {
    for (const service of page) services.push(knownService(printServiceOwner(service)))
  }
  return { pods, services, nodes: [], workloads: [] }
}

const microsFresh = 60_000_000

/** Read at most once a minute: what a flow was stamped with counts, and the directory only adds to it. */
export function rememberedDirectory(store: Store, clock: Clock): () => Promise<Directory> {
  let last: { readonly at: number; readonly directory: Directory } | undefined
  return async () => {
    const now = clock.now()
    if (last !== undefined && Math.abs(now - last.at) < microsFresh) return last.directory
    const directory = await readStoreDirectory(store)
    last = { at: now, directory }
    return directory
  }
}
