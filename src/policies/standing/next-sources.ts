/**
 * The addresses from which an outside client can arrive once its Service has another `externalTrafficPolicy`.
 * With `Local`, the pod sees the client's own address. With `Cluster`, it sees one of the node that forwards the call.
 */

import { type Ip, printIp } from '#base/ip'
import { lastIpOf } from '#base/prefix'
import { tunnelAddressesOf } from '#diagnosis/context/platform/node-source'
import type { PeerIdentity } from '#flows/identify-peer'
import { type AuditEndpoint, peerDestinations } from '#network/policy/audit/flow-endpoints'
import { keyOf } from '#objects/model/meta'
import { isExposed } from '#objects/model/service'
import type { DeployedService, ServiceExposure } from '#policies/files/deployed-objects'
import { sourceRangesOf } from '#policies/files/deployed-objects'
import { anyAddress, type End, hasPublicAddress, type Need, privateAddresses } from '#policies/needs/need'
import { hostAt, presentNodes } from '#policies/needs/node-needs'
import type { ClassifiedUse, Judging } from './judging'

/** Returns nothing if the Service keeps its policy, or if that policy does not affect the client's address. */
export function nextSourcesOf(
  judging: Judging,
  { source }: Need,
  { fact, isProbe, pair }: ClassifiedUse,
  service: DeployedService,
): readonly AuditEndpoint[] {
  const { policyIndex, inventory } = judging
  const { exposure } = service
  const present = policyIndex.cluster.services.get(keyOf(service))
  if (exposure === undefined || present === undefined || !isExposed(present)) return []
  if (exposure.externalTrafficPolicy === present.externalTrafficPolicy) return []
  // A flow that the client's own agent recorded comes from inside the cluster.
  if (!fact?.isAllowed || fact.isEgress || isProbe) return []

  const identities =
    exposure.externalTrafficPolicy === 'Cluster'
      ? forwardingNodes(judging, pair.source)
      : clientsBehindNode(source, exposure)
  return identities
    .flatMap((identity) => peerDestinations(policyIndex, inventory.index, { identity, at: pair, isTarget: false }))
    .map(({ endpoint }) => endpoint)
}

/** A node masquerades with the address of the outgoing interface, which can be its tunnel. */
function forwardingNodes({ inventory, policyIndex }: Judging, { endpoint }: AuditEndpoint): readonly PeerIdentity[] {
  if (endpoint.kind !== 'address') return []
  const nodes = presentNodes(inventory.index, printIp(endpoint.ip))
  if (nodes.length === 0) return privateAddresses.map((address) => hostAt(address, null))
  const { cluster } = policyIndex
  const tunnels = [...cluster.nodes.values()].flatMap((node) =>
    tunnelAddressesOf(cluster, node)
      .filter(({ family }) => family === endpoint.ip.family)
      .map((ip) => hostAt(printIp(ip), node.meta.name)),
  )
  return [...nodes, ...tunnels]
}

/** The record does not show who called through a node, so it can be any client that the Service accepts. */
function clientsBehindNode(recorded: End, exposure: ServiceExposure): readonly PeerIdentity[] {
  if (hasPublicAddress(recorded)) return []
  const ranges = sourceRangesOf(exposure)
  if (ranges.length === 0) return [{ kind: 'address', address: anyAddress }]
  return ranges.flatMap((range) => [range.ip, lastIpOf(range)]).map(identityOf)
}

function identityOf(ip: Ip): PeerIdentity {
  return { kind: 'address', address: printIp(ip) }
}
