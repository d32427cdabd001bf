/** The two ends of a resolution, and whether a fault or an observation concerns them. */

import type { ObjectRef } from '#base/finding'
import { canonicalIp, parseIp, printIp } from '#base/ip'
import { containsIp, parsePrefixOrIp } from '#base/prefix'
import type { Context } from '#diagnosis/context/context'
import { printEntrance } from '#diagnosis/context/entrances/evaluate-entrance'
import type { Resolution } from '#diagnosis/dependencies/dependency'
import { isHostAlias, isLookedUp } from '#diagnosis/dependencies/stages/dns-query'
import { protocolOf } from '#diagnosis/dependencies/stages/port'
import { destinationsOfService } from '#diagnosis/node/failure-service'
import { haveOneOwner } from '#diagnosis/node/path-failures'
import { workloadOfPod } from '#flows/pod-workload'
import { ownerOf } from '#network/policy/evaluate/pod-owner'
import { entryPointsOfRoute } from '#network/routes/entry-points'
import type { Cluster } from '#objects/model/cluster'
import { keyOf, refOf } from '#objects/model/meta'
import { type ClusterNode, nodeIps } from '#objects/model/node'
import type { Pod } from '#objects/model/pod'
import type { Protocol } from '#objects/model/service'
import type { Connections } from '#objects/model/stage'

export type Ends = {
  readonly resolution: Resolution
  /** The pods that make the connection. Empty if the input does not show them. */
  readonly clients: readonly Pod[]
  /** The workload, the route and its Gateways, or the other object that stands for the client. */
  readonly owners: readonly ObjectRef[]
  readonly servers: readonly Pod[]
  readonly services: readonly string[]
  readonly host: string | undefined
  readonly port: number | undefined
  readonly protocol: Protocol | undefined
  /** Every IP address that the client can connect to. */
  readonly addresses: () => ReadonlySet<string>
}

export function endsOf(context: Context, resolution: Resolution): Ends {
  const { dependency, name, service, aliases = [], ports = [], backends = [] } = resolution
  const { client, from, target, direct = [] } = dependency
  const entries = client.kind === 'proxy' ? (client.entries ?? entryPointsOfRoute(context.cluster, client.route)) : []
  const owners =
    client.kind === 'workload'
      ? [client.workload.meta]
      : [from, ...entries.flatMap(({ gateway }) => gateway?.meta ?? [])]
  const [only] = ports.length === 1 ? ports : []
  let addresses: ReadonlySet<string> | undefined
  return {
    resolution,
    clients: client.kind === 'workload' ? client.workload.pods : entries.flatMap(({ pods }) => pods),
    owners: owners.map(refOf),
    servers: backends,
    services: [...(name === undefined ? [] : [name]), ...aliases.map(({ meta }) => meta)].map(keyOf),
    host: service?.externalName ?? (typeof target === 'string' ? target.replace(/\.$/, '') : undefined),
    port: dependency.port ?? only?.port,
    protocol: protocolOf(dependency) ?? only?.protocol,
    addresses: () => {
      addresses ??= new Set([
        ...(service === undefined ? [] : destinationsOfService(context, service)),
        ...direct.flatMap((end) =>
          end.kind === 'address'
            ? printIp(end.ip)
            : end.kind === 'node'
              ? nodeIps(end.node)
              : end.kind === 'pod'
                ? end.pod.podIPs
                : [],
        ),
      ])
      return addresses
    },
  }
}

/** `some` means that connections can avoid the fault: they can use other backends, or other nodes. */
export function overlapOf({ cluster }: Context, ends: Ends, connections: Connections): 'all' | 'some' | undefined {
  if (!isClient(cluster, ends, connections) || !isDestination(ends, connections)) return undefined
  const { backend, node, stage } = connections
  const { clients, servers, resolution } = ends
  if (node !== undefined) {
    if (resolution.dependency.client.kind === 'any') return 'all'
    return [...clients, ...servers].some(({ nodeName }) => nodeName === node) ? 'some' : undefined
  }
  if (backend === undefined || servers.length === 0) return 'all'
  const isOwn = (pod: Pod): boolean => belongsTo(cluster, pod, backend)
  if (!servers.some(isOwn)) return undefined
  // An unready pod gets no traffic, while a ready one that fails takes its share of the connections with it.
  return stage === 'pods' && !servers.every(isOwn) ? 'some' : 'all'
}

const isSame = (a: ObjectRef, b: ObjectRef): boolean =>
  a.name === b.name && a.kind === b.kind && (a.namespace ?? '') === (b.namespace ?? '')

export function belongsTo(cluster: Cluster, pod: Pod, object: ObjectRef): boolean {
  return [pod.meta, ownerOf(cluster, pod)].some((owner) => isSame(object, owner))
}

function isClient(cluster: Cluster, { resolution, clients, owners }: Ends, connections: Connections): boolean {
  const { client: caller, path: field } = resolution.dependency
  const { client, path, clientNode, isFromOutside, isOfSomeClients, service, host, address } = connections
  if (connections.isOfTls && resolution.dependency.http?.isTls !== true) return false
  if (caller.kind === 'any') return client === undefined || (service ?? host ?? address) !== undefined
  if (isOfSomeClients || (isFromOutside && caller.kind !== 'outside')) return false
  const isExternal = caller.kind === 'outside' && caller.endpoints.every(({ kind }) => kind === 'address')
  const { entrance } = resolution.dependency
  if (connections.isToClusterIp && (isExternal || entrance !== undefined)) return false
  if (connections.isUntraced && entrance !== undefined && resolution.results?.some(({ access }) => access)) return false
  if (connections.entrance !== undefined && connections.entrance !== (entrance ? printEntrance(entrance) : null))
    return false
  if (clientNode !== undefined && clients.length > 0 && !clients.some(({ nodeName }) => nodeName === clientNode))
    return false
  if (path !== undefined && field !== '' && path !== field) return false
  if (client === undefined) return true
  if (typeof client === 'string') {
    if (caller.kind === 'outside') return canonicalIp(caller.name) === undefined || caller.name === client
    // Only the server records the connections of a host-network pod, as those of a node.
    return clients.some(
      ({ hostNetwork, nodeName }) => hostNetwork && isOfNode(cluster.nodes.get(nodeName ?? ''), client),
    )
  }
  if (caller.kind === 'outside') return false
  if (owners.some((owner) => isSame(client, owner))) return true
  if (client.kind !== 'Pod') return clients.some((pod) => isSame(client, ownerOf(cluster, pod)))
  // The broker lists one pod for each workload and node, and a pod that is gone is recognized by its name.
  const pod = cluster.pods.get(`${client.namespace}/${client.name}`)
  return clients.some((candidate) =>
    pod === undefined
      ? candidate.meta.namespace === client.namespace &&
        client.name.startsWith(`${workloadOfPod(candidate.meta).name}-`)
      : candidate === pod || (haveOneOwner(candidate, pod) && candidate.nodeName === pod.nodeName),
  )
}

function isDestination(ends: Ends, connections: Connections): boolean {
  const { stage, service, host, address, port, usualPort, protocol, client } = connections
  const { dependency, ports = [], results = [] } = ends.resolution
  // A client that is given an address makes no query, whatever happens to its other connections.
  const isByAddress =
    dependency.client.kind === 'workload' &&
    dependency.doubt !== 'discovery' &&
    !isLookedUp(dependency) &&
    !isHostAlias(dependency)
  if (stage === 'name' && isByAddress && ends.resolution.outcome.kind !== 'no-service') return false
  if ((service ?? host ?? address) === undefined) {
    // A server can run on another port than its usual one, so only a written port excludes it.
    const known = [ends.port, ...results.map((backend) => backend.port)]
    if (port !== undefined && port !== usualPort && ends.port !== undefined && !known.includes(port)) return false
    return stage !== 'name' || client !== undefined || isLookedUp(dependency)
  }
  if (protocol !== undefined && (ends.protocol ?? protocol) !== protocol) return false
  // An address without a port can mean another port of the Service.
  const isAnyPort =
    port === undefined ||
    (ends.port === undefined && (dependency.path === '' || ports.length === 0 || client !== undefined))
  const isPort = isAnyPort || port === ends.port
  if (isPort && service !== undefined && ends.services.includes(keyOf(service))) return true
  if (isPort && host !== undefined && host === ends.host) return true
  if (address === undefined || !ends.addresses().has(address)) return false
  // The nodes have other ports than this Service's.
  const isOfPorts =
    ports.some((entry) => entry.nodePort === port || entry.port === port) ||
    results.some((entry) => entry.port === port)
  return port === undefined || isOfPorts || (ports.length === 0 && isPort)
}

/** A node sends from its own addresses, or from that of a bridge or a tunnel in its pod CIDR. */
function isOfNode(node: ClusterNode | undefined, address: string): boolean {
  const ip = parseIp(address)
  if (node === undefined || ip === undefined) return false
  const cidrs = node.podCIDRs.flatMap((text) => parsePrefixOrIp(text) ?? [])
  return nodeIps(node).includes(address) || cidrs.some((cidr) => containsIp(cidr, ip))
}
