/**
 * Renders cilium_ipcache, which maps prefixes to identities and nodes. Mirrors pkg/ipcache and pkg/node/manager, Cilium
 * 1.16 to 1.19.
 */
import { getOrAdd } from '#base/get-or-add'
import { type Family, type Ip, parseIp, printIp } from '#base/ip'
import { containsPrefix, hostPrefix, type Prefix, parsePrefix, printPrefix } from '#base/prefix'
import { compareText } from '#base/text'
import { reservedIdentityNumbers } from '#network/cilium/identities/numbers'
import { ciliumSupports } from '#objects/model/cilium-version'
import { locationOf, type Meta } from '#objects/model/meta'
import { mapsFinding } from './findings'
import { type EntrySource, entrySourceOf } from './map-source'
import type { NodeContext } from './node-context'
import { nodeAddresses } from './render-lxc'

export type IpcacheRow = {
  readonly prefix: Prefix
  readonly identity: number
  /** Absent when no tunnel is needed. The map then holds 0.0.0.0. */
  readonly tunnel?: Ip
  readonly key: number
  readonly flags: number
  readonly source: EntrySource
}

export const ipcacheFlags = { skipTunnel: 1, hasTunnel: 2, ipv6Tunnel: 4, remoteCluster: 8 } as const

type Facts = {
  readonly prefix: Prefix
  readonly identity: number
  readonly tunnel?: Ip | undefined
  readonly key?: number
  readonly source: EntrySource
}

/** Later sources override earlier ones, so a policy's prefix never replaces a node or pod entry. */
export function renderIpcache(context: NodeContext): readonly IpcacheRow[] {
  const { families } = context.settings
  const rows = new Map<string, IpcacheRow>()
  const facts = [
    ...worldRows(context),
    ...prefixRows(context),
    ...fallbackRows(context),
    ...nodeRows(context),
    ...podRows(context),
  ]
  for (const { prefix, identity, tunnel, key = 0, source } of facts) {
    if (!families.includes(prefix.ip.family)) continue
    const flags = flagsOf(context, tunnel)
    const row =
      tunnel === undefined ? { prefix, identity, key, flags, source } : { prefix, identity, tunnel, key, flags, source }
    rows.set(printPrefix(prefix), row)
  }
  // The default sort order, by code unit, is intended.
  return [...rows.keys()].sort().flatMap((text) => rows.get(text) ?? [])
}

/** With native routing, the entry still has a tunnel endpoint, which a datapath built without encapsulation ignores. */
function flagsOf({ settings }: NodeContext, tunnel: Ip | undefined): number {
  if (!ciliumSupports(settings.policy.version, 'ipcacheV2') || tunnel === undefined) return 0
  return ipcacheFlags.hasTunnel | (tunnel.family === 'ipv6' ? ipcacheFlags.ipv6Tunnel : 0)
}

function worldRows({ settings }: NodeContext): readonly Facts[] {
  return settings.families.flatMap((family) => {
    const prefix = parsePrefix(family === 'ipv4' ? '0.0.0.0/0' : '::/0')?.prefix
    if (prefix === undefined) return []
    const identity = worldIdentity(settings.policy.isDualStack, family)
    return [
      {
        prefix,
        identity,
        source: entrySourceOf('ipcache', undefined, { note: 'all other addresses have the world identity' }),
      },
    ]
  })
}

export function worldIdentity(isDualStack: boolean, family: Family): number {
  if (!isDualStack) return reservedIdentityNumbers.world
  return reservedIdentityNumbers[family === 'ipv4' ? 'world-ipv4' : 'world-ipv6']
}

/** From 1.18, pod CIDR entries route packets to the right node before the pod's own entry exists. */
function fallbackRows(context: NodeContext): readonly Facts[] {
  const { settings, node } = context
  if (!settings.isTunnel || !ciliumSupports(settings.policy.version, 'podCidrsInIpcache')) return []
  return podRanges(context).flatMap(({ prefix, name, meta, path }) => {
    const tunnel = tunnelAddress(context, name)
    if (name === node || tunnel === undefined) return []
    // A pod CIDR inherits the identity of the nearest prefix that a policy names.
    const around = context.identities.prefixes.identities.find((one) => containsPrefix(one.prefix, prefix))
    const identity = around?.number ?? worldIdentity(settings.policy.isDualStack, prefix.ip.family)
    const source = entrySourceOf('nodes', meta, { path, note: 'fallback for pods without an entry' })
    return [{ prefix, identity, tunnel, key: encryptionKey(context, name), source }]
  })
}

export type PodRange = {
  readonly prefix: Prefix
  readonly name: string
  readonly meta: Meta
  readonly path: string
}

/** The CIDRs of a CiliumNode take precedence over those of the Node. */
export function podRanges({ cluster }: Pick<NodeContext, 'cluster'>): readonly PodRange[] {
  const names = [...new Set([...cluster.nodes.keys(), ...cluster.ciliumNodes.keys()])].sort(compareText)
  return names.flatMap((name) => {
    const object = cluster.ciliumNodes.get(name)
    const node = cluster.nodes.get(name)
    const isObject = (object?.podCIDRs.length ?? 0) > 0
    const [meta, texts, at] = isObject
      ? [object?.meta, object?.podCIDRs, 'spec.ipam.podCIDRs']
      : [node?.meta, node?.podCIDRs, 'spec.podCIDRs']
    return (texts ?? []).flatMap((text, index) => {
      const prefix = parsePrefix(text)?.prefix
      return prefix === undefined || meta === undefined ? [] : [{ prefix, name, meta, path: `${at}[${index}]` }]
    })
  })
}

function prefixRows({ identities }: NodeContext): readonly Facts[] {
  const { apiServers } = identities
  return identities.prefixes.identities.map(({ prefix, number, names }) => {
    const isServer = prefix.length === hostPrefix(prefix.ip).length && apiServers.has(printIp(prefix.ip))
    const learned = names.length > 0 ? `learned for ${names.join(', ')}` : 'used by a policy'
    const note = isServer ? 'an API server outside the cluster' : learned
    return { prefix, identity: number, source: entrySourceOf('ipcache', undefined, { note }) }
  })
}

function nodeRows(context: NodeContext): readonly Facts[] {
  const { cluster, node } = context
  const names = [...new Set([...cluster.nodes.keys(), ...cluster.ciliumNodes.keys()])].sort(compareText)
  return names.flatMap((name) => {
    const isOwn = name === node
    const tunnel = tunnelAddress(context, name)
    const addresses = nodeAddresses(context, name).map(({ ip, type, source }): Facts => {
      const isReached = !isOwn && hasTunnel(context, type)
      return {
        prefix: hostPrefix(ip),
        identity: isOwn ? reservedIdentityNumbers.host : remoteNumber(context, name, ip),
        ...(isReached && { tunnel, key: encryptionKey(context, name) }),
        source,
      }
    })
    return [...addresses, ...roleRows(context, name, isOwn ? undefined : tunnel)]
  })
}

/**
 * The router address is always reached through the tunnel. Other node addresses are only if node traffic is encrypted or
 * filtered.
 */
function hasTunnel({ settings }: NodeContext, type: string): boolean {
  return type === 'CiliumInternalIP' || settings.encryptsNodes || (settings.isTunnel && settings.policy.hasHostFirewall)
}

function remoteNumber({ identities, settings }: NodeContext, name: string, ip: Ip): number {
  const { apiServers, nodeNumbers } = identities
  const own = settings.policy.hasNodeLabels || settings.policy.cidrMatchesNodes ? nodeNumbers.get(name) : undefined
  if (own !== undefined) return own
  const isServer = apiServers.has(printIp(ip))
  return reservedIdentityNumbers[isServer ? 'kube-apiserver' : 'remote-node']
}

function roleRows(context: NodeContext, name: string, tunnel: Ip | undefined): readonly Facts[] {
  const object = context.cluster.ciliumNodes.get(name)
  const roles = [
    { texts: object?.healthIps ?? [], path: 'spec.health', identity: reservedIdentityNumbers.health },
    { texts: object?.ingressIps ?? [], path: 'spec.ingress', identity: reservedIdentityNumbers.ingress },
  ]
  return roles.flatMap(({ texts, path, identity }) =>
    texts.flatMap((text) => {
      const ip = parseIp(text)
      if (ip === undefined) return []
      return [{ prefix: hostPrefix(ip), identity, tunnel, source: entrySourceOf('nodes', object?.meta, { path }) }]
    }),
  )
}

function podRows(context: NodeContext): readonly Facts[] {
  const { cluster } = context
  const nodes = new Map<string, { tunnel: Ip | undefined; key: number }>()
  const reached = (name: string): { tunnel: Ip | undefined; key: number } =>
    getOrAdd(nodes, name, () => ({ tunnel: tunnelAddress(context, name), key: encryptionKey(context, name) }))
  return context.pods.flatMap(({ pod, ips, identity }) => {
    const { nodeName } = pod
    const isLocal = nodeName === context.node || nodeName === undefined
    const { tunnel, key } = isLocal ? { tunnel: undefined, key: 0 } : reached(nodeName)
    if (!isLocal && tunnel === undefined) reportLost(context, pod.meta, nodeName)
    const object = cluster.ciliumEndpoints.get(`${pod.meta.namespace}/${pod.meta.name}`)
    return ips.map(({ ip, path }) => {
      const source =
        object === undefined
          ? entrySourceOf('ipcache', pod.meta, { path })
          : entrySourceOf('ipcache', object.meta, { path: 'status.networking.addressing' })
      return { prefix: hostPrefix(ip), identity, tunnel, key, source }
    })
  })
}

function reportLost({ findings }: NodeContext, meta: Meta, nodeName: string): void {
  const message = `its node ${nodeName} is not in the input or has no address, so its ipcache entry has no tunnel endpoint`
  findings.push(mapsFinding('maps.node-unknown', { message, ...locationOf(meta), path: 'spec.nodeName' }))
}

/** The node's IPv4 InternalIP, or else its IPv6 one, which the maps can hold only since 1.18. */
export function tunnelAddress(context: Pick<NodeContext, 'cluster' | 'settings'>, name: string): Ip | undefined {
  const own = nodeAddresses(context, name).filter(({ type }) => type === 'InternalIP')
  const ipv4 = own.find(({ ip }) => ip.family === 'ipv4')?.ip
  if (ipv4 !== undefined || !ciliumSupports(context.settings.policy.version, 'ipcacheV2')) return ipv4
  return own[0]?.ip
}

function encryptionKey({ cluster }: NodeContext, name: string): number {
  return cluster.ciliumNodes.get(name)?.encryptionKey ?? 0
}
