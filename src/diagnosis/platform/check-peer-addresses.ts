/** Checks the address that the network plugin chose on each node, to which the other nodes send pod traffic. */

import type { Severity } from '#base/finding'
import { groupBy } from '#base/group-by'
import { parseIp } from '#base/ip'
import { isAddressInAny } from '#base/prefix'
import { privateRanges } from '#base/special-ranges'
import { agentsOf, realNodesOf } from '#diagnosis/context/platform/agents'
import { platformOf } from '#diagnosis/context/platform/detect-platform'
import { platformFinding } from '#diagnosis/context/platform/findings'
import type { Cluster } from '#objects/model/cluster'
import type { ExplainFinding } from '#objects/model/explanation'
import { type ClusterNode, nodeIps } from '#objects/model/node'

/** `nodes` are the nodes whose traffic the finding can affect. */
/** `isOfServices` means that only connections to Service addresses fail. */
export type NodeProblem = {
  readonly nodes: readonly string[]
  readonly finding: ExplainFinding
  readonly isOfServices?: true
}

type Peer = { readonly node: ClusterNode; readonly address: string }

const privateIpv4Ranges = privateRanges.filter(({ ip }) => ip.family === 'ipv4')

function isPrivate({ address }: Peer): boolean {
  return isAddressInAny(address, privateIpv4Ranges)
}

export function peerAddressProblems(cluster: Cluster): readonly NodeProblem[] {
  const { plugins } = platformOf(cluster)
  // Next to another plugin, Calico only enforces policy.
  const [plugin] = plugins
  if (plugin?.peerAddress === undefined || plugins.length > 1) return []
  const { annotation, fix } = plugin.peerAddress
  // A Node that is not ready can be a leftover whose address was reused.
  const peers = realNodesOf(cluster).flatMap((node): readonly Peer[] => {
    const [address = ''] = node.meta.annotations[annotation]?.split('/') ?? []
    return node.isReady && parseIp(address)?.family === 'ipv4' ? [{ node, address }] : []
  })
  const report = (own: readonly Peer[], severity: Severity, message: string): readonly NodeProblem[] => {
    if (own[0] === undefined) return []
    const finding = platformFinding('platform.peer-address', own[0].node.meta, {
      severity,
      path: 'metadata.annotations',
      message: `${plugin.title} ${message}`,
      evidence: own.map(({ node, address }) => `node ${node.meta.name} (${nodeIps(node).join(', ')}) uses ${address}`),
      hint: fix,
    })
    return [{ nodes: own.map(({ node }) => node.meta.name), finding }]
  }
  const shared = [...groupBy(peers, ({ address }) => address).values()].filter((group) => group.length > 1).flat()
  if (shared.length > 0)
    return report(shared, 'error', 'uses the same address on several nodes, so their pods cannot reach each other')
  const hidden = peers.filter(
    (peer) => isPrivate(peer) && nodeIps(peer.node).some((address) => !isPrivate({ ...peer, address })),
  )
  const outside = peers.find(({ node }) => nodeIps(node).every((address) => !isPrivate({ node, address })))
  if (outside !== undefined && !isPrivate(outside) && hidden.length > 0) {
    const message = `uses private addresses on some nodes, which node ${outside.node.meta.name} may not reach from its public address ${outside.address}`
    return report(hidden, 'warning', message)
  }
  // Nodes often have a separate network for pod traffic, so a node on a different interface is reported only if its agent is not ready.
  const strays = peers.filter(({ node, address }) => !nodeIps(node).includes(address))
  if (strays.length === peers.length) return []
  const agents = plugin.agents.flatMap((name) => agentsOf(cluster, name))
  const down = new Set(agents.flatMap(({ pod }) => (pod?.isReady === false ? [pod.nodeName] : [])))
  return report(
    strays.filter(({ node }) => down.has(node.meta.name)),
    'warning',
    'chose an address that the Node does not list, so it probably detected the wrong interface',
  )
}
