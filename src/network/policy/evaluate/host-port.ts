/** Finds the pod behind a hostPort. */
import type { Cluster } from '#objects/model/cluster'
import type { Pod } from '#objects/model/pod'
import type { Protocol } from '#objects/model/service'
import { isTerminated } from './endpoint-facts'

export type NodePort = { readonly node: string; readonly port: number; readonly protocol: string }

/** Finds the pod and the port that a node's hostPort forwards to. Host-network pods listen on the node directly. */
export function hostPortBackend(
  { pods }: Cluster,
  { node, port, protocol }: NodePort,
): { readonly pod: Pod; readonly port: number; readonly protocol: Protocol } | undefined {
  for (const pod of pods.values()) {
    if (pod.nodeName !== node || pod.hostNetwork || isTerminated(pod)) continue
    const own = pod.containers
      .flatMap(({ ports }) => ports)
      .find((one) => one.hostPort === port && one.protocol === protocol)
    if (own !== undefined) return { pod, port: own.containerPort, protocol: own.protocol }
  }
  return undefined
}

export function podBehindHostPort(cluster: Cluster, at: NodePort): Pod | undefined {
  return hostPortBackend(cluster, at)?.pod
}
