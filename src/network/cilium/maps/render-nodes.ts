/**
 * Renders cilium_tunnel_map, cilium_node_map_v2 and the routes to other nodes' pods. Mirrors pkg/maps/tunnel,
 * pkg/maps/nodemap and pkg/datapath/linux/node.go, Cilium 1.16 to 1.19.
 */
import { type Ip, printIp } from '#base/ip'
import { type Prefix, prefixesOverlap, printPrefix } from '#base/prefix'
import { compareText } from '#base/text'
import { ciliumSupports } from '#objects/model/cilium-version'
import { locationOf } from '#objects/model/meta'
import { mapsFinding } from './findings'
import { type EntrySource, entrySourceOf } from './map-source'
import type { NodeContext } from './node-context'
import { podRanges, tunnelAddress } from './render-ipcache'
import { nodeAddresses } from './render-lxc'

/** The key is the CIDR's first address, because the datapath masks the destination before the lookup. */
export type TunnelRow = { readonly range: Prefix; readonly nodeIp: Ip; readonly source: EntrySource }

/** Each agent allocates its own node IDs. These are in name order, and the local node is 0. */
export type NodeIdRow = { readonly ip: Ip; readonly nodeId: number; readonly spi: number; readonly source: EntrySource }

export type RouteRow = {
  readonly destination: Prefix
  readonly via?: Ip
  readonly device?: string
  readonly source: EntrySource
}

/** The entries of the tunnel map, which exists up to Cilium 1.17. Later releases keep the pod CIDRs in the ipcache. */
export function renderTunnels(context: NodeContext): readonly TunnelRow[] {
  const { settings, node } = context
  if (!settings.isTunnel || ciliumSupports(settings.policy.version, 'podCidrsInIpcache')) return []
  const rows = new Map<string, TunnelRow>()
  for (const { prefix, name, meta, path } of podRanges(context)) {
    const nodeIp = tunnelAddress(context, name)
    if (name === node || nodeIp === undefined || !settings.families.includes(prefix.ip.family)) continue
    rows.set(printIp(prefix.ip), { range: prefix, nodeIp, source: entrySourceOf('nodes', meta, { path }) })
  }
  return [...rows.values()]
}

export function renderNodeIds(context: NodeContext): readonly NodeIdRow[] {
  const { cluster, node, settings } = context
  const names = [...new Set([...cluster.nodes.keys(), ...cluster.ciliumNodes.keys()])]
    .filter((name) => name !== node)
    .sort(compareText)
  const of = (name: string, nodeId: number): readonly NodeIdRow[] =>
    nodeAddresses(context, name)
      .filter(({ ip }) => settings.families.includes(ip.family))
      .map(({ ip, source }) => ({ ip, nodeId, spi: cluster.ciliumNodes.get(name)?.encryptionKey ?? 0, source }))
  return [...of(node, 0), ...names.flatMap((name, index) => of(name, index + 1))]
}

/** Routes to other nodes' pods: through the router in tunnel mode, through the node with direct routes, or none. */
export function renderRoutes(context: NodeContext): readonly RouteRow[] {
  const { settings, node } = context
  const routers = nodeAddresses(context, node).filter(({ type }) => type === 'CiliumInternalIP')
  return podRanges(context).flatMap(({ prefix, name, meta, path }): readonly RouteRow[] => {
    const { family } = prefix.ip
    if (!settings.families.includes(family)) return []
    const router = routers.find(({ ip }) => ip.family === family)?.ip
    const source = entrySourceOf('nodes', meta, { path })
    const byRouter = {
      destination: prefix,
      device: 'cilium_host',
      source,
      ...(router !== undefined && { via: router }),
    }
    if (name === node || settings.isTunnel) return [byRouter]
    const via = nodeAddresses(context, name).find(({ ip, type }) => type === 'InternalIP' && ip.family === family)?.ip
    return settings.hasDirectRoutes && via !== undefined ? [{ destination: prefix, via, source }] : []
  })
}

/** Reports overlapping pod CIDRs, whose packets reach only one of the nodes. */
export function reportPodCidrOverlaps(context: NodeContext): void {
  const ranges = podRanges(context)
  for (const [index, one] of ranges.entries()) {
    const other = ranges
      .slice(0, index)
      .find(({ prefix, name }) => name !== one.name && prefixesOverlap(prefix, one.prefix))
    if (other === undefined) continue
    context.findings.push(
      mapsFinding('maps.pod-ranges-overlap', {
        message: `its pod CIDR ${printPrefix(one.prefix)} overlaps ${printPrefix(other.prefix)} of ${other.name}; pods with their own ipcache entry are still reachable`,
        ...locationOf(one.meta),
        path: one.path,
      }),
    )
  }
}
