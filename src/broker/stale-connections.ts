/**
 * Drops the idle connections of a report whose peer is gone. conntrack keeps such an entry for days if its pod ended without
 * closing it, and the next pod with that address would inherit the connection. The store knows only the pods that agents
 * have reported so far, so the cluster's objects decide for a node whose agent starts later.
 */
import { printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { isAddressInAny, type Prefix, parsePrefixOrIp } from '#base/prefix'
import { peerAddressAfterDnat } from '#broker/store/agents/hold-flows'
import { canonicalAddress } from '#flows/address'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { type Instant, parseInstant } from '#flows/instant'
import type { Cluster } from '#objects/model/cluster'
import type { NodeReport, ReportedFlow } from '#wire/agent-report'

export function withoutStaleConnections(
  report: NodeReport,
  clockOffset: number,
  readCluster: () => Cluster | undefined,
): NodeReport {
  const cluster = report.flows.some(({ idleSince }) => idleSince !== undefined) ? readCluster() : undefined
  if (cluster === undefined) return report
  const { startsByAddress, isPodAddress } = podAddressesOf(cluster)
  const isStale = (flow: ReportedFlow): boolean => {
    if (flow.idleSince === undefined) return false
    const address = canonicalAddress(peerAddressAfterDnat(flow))
    const startedAt = startsByAddress.get(address)
    return startedAt === undefined ? isPodAddress(address) : startedAt > flow.idleSince + clockOffset
  }
  return { ...report, flows: report.flows.filter((flow) => !isStale(flow)) }
}

type PodAddresses = {
  readonly startsByAddress: ReadonlyMap<string, Instant>
  /** Whether only a pod can have this address. */
  readonly isPodAddress: (address: string) => boolean
}

const podAddressesOf = memoize((cluster: Cluster): PodAddresses => {
  const { nodes, pods } = directoryOfCluster(cluster)
  const running = pods.filter(({ isHostNetwork }) => !isHostNetwork)
  const startsByAddress = new Map(
    running.flatMap(({ namespace, name, addresses }) => {
      const startedAt = parseInstant(cluster.pods.get(`${namespace}/${name}`)?.startTime ?? '') ?? 0
      return addresses.map((address) => [canonicalAddress(address), startedAt] as const)
    }),
  )
  const networksByNode = new Map(
    nodes.map(({ name, podNetworks = [] }) => [name, podNetworks.flatMap((range) => parsePrefixOrIp(range) ?? [])]),
  )
  // A plugin with its own address pools ignores the CIDRs of the Nodes, and gives any address in them to a node's tunnel.
  const followsNodeCidrs =
    running.length > 0 &&
    running.every(({ nodeName, addresses }) =>
      addresses.every((address) => isAddressInAny(address, networksByNode.get(nodeName ?? '') ?? [])),
    )
  const networks = followsNodeCidrs ? [...networksByNode.values()].flat() : []
  const ofNodes = new Set([
    ...nodes.flatMap(({ addresses }) => addresses.map(canonicalAddress)),
    ...networks.flatMap(gatewaysOf),
  ])
  return { startsByAddress, isPodAddress: (address) => !ofNodes.has(address) && isAddressInAny(address, networks) }
})

/** A node takes the first two addresses of its pod CIDR, for its tunnel and its bridge. */
function gatewaysOf({ ip }: Prefix): readonly string[] {
  const next = ip.words.map((word, place) => (place === ip.words.length - 1 ? word + 1 : word))
  return [printIp(ip), printIp({ ...ip, words: next })]
}
