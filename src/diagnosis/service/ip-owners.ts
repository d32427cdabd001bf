/** Looks up the pod or node that currently has an address. */
import { addToGroup } from '#base/group-by'
import type { Cluster } from '#objects/model/cluster'
import { nodeIps } from '#objects/model/node'
import type { Pod } from '#objects/model/pod'

export type IpOwners = {
  readonly pods: ReadonlyMap<string, readonly Pod[]>
  readonly nodes: ReadonlyMap<string, string>
}

/** Skips finished pods, which have released their addresses. */
export function indexIpOwners(cluster: Cluster): IpOwners {
  const pods = new Map<string, Pod[]>()
  for (const pod of cluster.pods.values()) {
    if (pod.phase === 'Succeeded' || pod.phase === 'Failed') continue
    for (const ip of pod.podIPs) {
      addToGroup(pods, ip, pod)
    }
  }
  const nodes = new Map<string, string>()
  for (const node of cluster.nodes.values()) for (const ip of nodeIps(node)) nodes.set(ip, node.meta.name)
  return { pods, nodes }
}

/** An address shared by host-network pods is attributed to the node. */
export function ipOwnerOf({ pods, nodes }: IpOwners, ip: string): string | undefined {
  const node = nodes.get(ip)
  if (node !== undefined) return `node ${node}`
  const [first] = pods.get(ip) ?? []
  return first === undefined ? undefined : `pod ${first.meta.namespace}/${first.meta.name}`
}
