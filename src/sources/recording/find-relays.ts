/** Finds the Services of Hubble Relay. Any team can give a Service that name, and would then supply every flow of the record. */

import { recordOf, recordsIn } from '#base/json'
import type { ClusterClient } from '../cluster/client'
import { type ApiObject, listObjects } from '../cluster/informer'
import { findBackend } from '../pods/forward-service'

/** GKE runs Relay apart from its Cilium, in a namespace that it reserves. */
const gkeRelayNamespace = 'gke-managed-dpv2-observability'

export type FoundRelays = { readonly trusted: readonly ApiObject[]; readonly others: readonly ApiObject[] }

/** Lists only the Services that have a ready pod. */
export async function findRelays(client: ClusterClient): Promise<FoundRelays> {
  const list = await listObjects(client, { path: '/api/v1/services', fieldSelector: 'metadata.name=hubble-relay' })
  const [trusted, others]: [ApiObject[], ApiObject[]] = [[], []]
  for (const service of list?.items ?? []) {
    if ((await findBackend(client, service)) === undefined) continue
    const { namespace = '' } = service.metadata
    if (namespace === gkeRelayNamespace || (await hasCiliumAgent(client, namespace))) trusted.push(service)
    else others.push(service)
  }
  return { trusted, others }
}

/** A name is easily copied. A running pod on the host network shows that the cluster trusts the namespace with its nodes. */
async function hasCiliumAgent(client: ClusterClient, namespace: string): Promise<boolean> {
  const path = `/api/v1/namespaces/${namespace}/pods`
  const pods = await listObjects(client, { path, fieldSelector: 'status.phase=Running' })
  return (pods?.items ?? []).some(({ spec }) => {
    const { hostNetwork, containers } = recordOf(spec)
    return hostNetwork === true && recordsIn(containers).some(({ name }) => name === 'cilium-agent')
  })
}
