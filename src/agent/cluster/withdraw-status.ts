/** Removes a node's status from the cluster, so no binding claims enforcement after the datapath is gone. */
import type { ClusterClient } from '#sources/cluster-client'
import { listObjects } from '#sources/cluster-informer'
import { trafficPath } from '#sources/watch-cluster'
import { releaseAttachment } from './attachment-status'
import { openBindingStatus } from './binding-status'

export async function withdrawStatus(client: ClusterClient, node: string): Promise<void> {
  const bindings = await listObjects(client, { path: trafficPath('TrafficPolicyBinding') })
  const status = openBindingStatus(client, node, () => bindings?.items ?? [])
  for (const { metadata } of await status.load()) await status.remove(metadata)
  const local = await listObjects(client, { path: trafficPath('VPCAttachment'), fieldSelector: `status.node=${node}` })
  for (const attachment of local?.items ?? []) await releaseAttachment({ client, node }, attachment)
}
