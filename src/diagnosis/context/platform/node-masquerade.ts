/** Whether Calico or Flannel masquerades a pod's call to the node port of another node, when it leaves the pod's node. */
import { type Ip, printIp } from '#base/ip'
import { containsIp, parsePrefixOrIp } from '#base/prefix'
import { calicoObjectsOf } from '#network/calico/endpoints'
import { rangesWithoutMasquerade } from '#network/cilium/maps/render-ipmasq'
import { behindEntrance } from '#network/policy/evaluate/entrance'
import type { Cluster } from '#objects/model/cluster'
import { nodeIps } from '#objects/model/node'
import type { NodeMasquerade, PathQuery } from '#objects/model/path'
import { platformObjectsOf } from '#objects/model/platform-object'
import { agentsOf, flagValueOf } from './agents'
import { platformOf } from './detect-platform'

/** Undefined for any other call or plugin, and if the pod keeps its address. */
export function masqueradeOfCall(cluster: Cluster, question: PathQuery): NodeMasquerade | undefined {
  const { source, destination, port, protocol } = question
  const node = source.pod?.hostNetwork === false ? source.pod.nodeName : undefined
  const kind = platformOf(cluster).plugins[0]?.tunnelSource
  if (node === undefined || kind === undefined) return undefined
  const address = printIp(destination.ip)
  const owner = [...cluster.nodes.values()].find((one) => nodeIps(one).includes(address))
  if (owner === undefined || owner.meta.name === node) return undefined
  const [behind] = behindEntrance(cluster, { ip: destination.ip, port }, protocol)
  if (behind?.kind !== 'service' || behind.servicePort.nodePort !== port) return undefined
  return kind === 'calico' ? byCalico(cluster, node, source.ip, destination.ip) : byFlannel(cluster)
}

/** `natOutgoing` applies to every destination outside the pools (felix/rules/nat.go). */
function byCalico(cluster: Cluster, node: string, source: Ip, destination: Ip): NodeMasquerade | undefined {
  const poolOf = (ip: Ip) =>
    platformObjectsOf(cluster, 'pod-pool').find(({ cidr }) => {
      const prefix = parsePrefixOrIp(cidr)
      return prefix !== undefined && containsIp(prefix, ip)
    })
  const pool = poolOf(source)
  if (pool === undefined)
    return { kind: 'unknown', because: 'natOutgoing of the pod’s IPPool decides that, and the input lacks the IPPool' }
  const settings = calicoObjectsOf(cluster, 'felix')
  const [exclusions] = [`node.${node}`, 'default'].flatMap(
    (name) => settings.find(({ meta }) => meta.name === name)?.natOutgoingExclusions ?? [],
  )
  if (pool.hasNatOutgoing && exclusions !== 'IPPoolsAndHostIPs' && poolOf(destination) === undefined)
    return { kind: 'masqueraded', because: `IPPool ${pool.meta.name} has natOutgoing` }
  const unmasked = rangesWithoutMasquerade(cluster)
  return unmasked === undefined || unmasked.some((prefix) => containsIp(prefix, destination))
    ? undefined
    : { kind: 'masqueraded', because: 'ip-masq-agent masquerades everything outside nonMasqueradeCIDRs' }
}

/** `--ip-masq` applies to every destination outside the pod network (pkg/trafficmngr/iptables/iptables.go). */
function byFlannel(cluster: Cluster): NodeMasquerade {
  const agents = agentsOf(cluster, 'flannel')
  return agents.length > 0 && agents.every(({ args }) => flagValueOf(args, 'ip-masq') === 'true')
    ? { kind: 'masqueraded', because: 'flanneld runs with --ip-masq' }
    : { kind: 'unknown', because: 'the input does not show that flanneld runs with --ip-masq' }
}

export function describeMasqueradeDoubt({ because }: NodeMasquerade): string {
  return `the result depends on whether the pod’s node masquerades its call to another node’s port: ${because}`
}
