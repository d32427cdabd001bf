/** Exact and longest-prefix lookups in one node's maps, with the printed form of each entry. */
import { addToGroup, groupBy } from '#base/group-by'
import { type Ip, printEndpoint, printIp } from '#base/ip'
import { containsIp, longestMatch, type Prefix, prefixOf, printPrefix } from '#base/prefix'
import { ipcacheText, lxcText } from '#network/cilium/maps/dump/dump-addresses'
import { gatewayText } from '#network/cilium/maps/dump/dump-egress'
import { backendText, serviceMasterText, serviceText } from '#network/cilium/maps/dump/dump-services'
import type { BackendRow, ServiceRow } from '#network/cilium/maps/lb-rows'
import { egressLayout, ipcacheLayout, ipMasqLayout, lbLayout } from '#network/cilium/maps/map-layouts'
import type { EntrySource } from '#network/cilium/maps/map-source'
import type { MaglevRow, NodeMaps } from '#network/cilium/maps/node-maps'
import type { EgressRow } from '#network/cilium/maps/render-egress'
import { type IpcacheRow, worldIdentity } from '#network/cilium/maps/render-ipcache'
import type { IpMasqRow } from '#network/cilium/maps/render-ipmasq'
import type { LxcRow } from '#network/cilium/maps/render-lxc'
import type { TunnelRow } from '#network/cilium/maps/render-nodes'
import type { EndpointPolicy, PolicyMapRow } from '#network/cilium/maps/render-policy-maps'
import type { SourceRangeRow } from '#network/cilium/maps/render-services'
import type { PolicyEntry } from '#network/cilium/policy/map/policy-entry'
import type { PolicyMap } from '#network/cilium/policy/map/policy-map'
import type { MapLookup } from '#objects/model/path'

/** The entry that a lookup found, and a description of the lookup. */
export type MapLookupResult<Row> = { readonly row: Row | undefined; readonly lookup: MapLookup }

export type NodeTables = {
  readonly name: string
  readonly maps: NodeMaps
  readonly lxc: (ip: Ip) => MapLookupResult<LxcRow>
  readonly ipcache: (ip: Ip) => MapLookupResult<IpcacheRow>
  readonly service: (key: ServiceKey) => MapLookupResult<ServiceRow>
  readonly slot: (service: ServiceRow, backend: BackendRow) => MapLookup
  readonly backend: (id: number, like: Ip) => MapLookupResult<BackendRow>
  readonly reverseNat: (number: number, like: Ip) => MapLookupResult<ServiceRow>
  readonly maglev: (service: ServiceRow) => MaglevRow | undefined
  readonly sourceRange: (service: ServiceRow, ip: Ip) => MapLookupResult<SourceRangeRow>
  readonly egress: (source: Ip, destination: Ip) => MapLookupResult<EgressRow>
  readonly ipMasq: (ip: Ip) => MapLookupResult<IpMasqRow>
  readonly tunnel: (ip: Ip) => MapLookupResult<TunnelRow>
  readonly policy: (endpointId: number) => PolicyTable | undefined
}

export type ServiceKey = {
  readonly ip: Ip
  readonly port: number
  readonly protocol: number
  readonly scope: 'external' | 'internal'
}

export type PolicyTable = {
  readonly of: EndpointPolicy
  readonly map: PolicyMap
  readonly rows: ReadonlyMap<PolicyEntry, PolicyMapRow>
}

/** An LPM trie, represented as exact entries per prefix length, longest first. */
type PrefixIndex<Row> = {
  readonly lengths: readonly number[]
  readonly rows: ReadonlyMap<string, Row>
}

export function indexNodeMaps(maps: NodeMaps): NodeTables {
  const { settings, context } = maps
  const { version } = settings.policy
  const lxc = new Map(maps.lxc.map((row) => [printIp(row.ip), row]))
  const ipcache = prefixIndex(maps.ipcache)
  const services = new Map(maps.lb.services.map((row) => [serviceKeyText(row), row]))
  const backends = new Map(maps.lb.backends.map((row) => [row.id, row]))
  const reverse = new Map(maps.lb.services.filter(({ isWildcard }) => !isWildcard).map((row) => [row.revNat, row]))
  const maglev = new Map(maps.maglev.map((row) => [row.service, row]))
  const masq = prefixIndex(maps.ipMasq)
  return {
    name: context.node,
    maps,
    lxc: (ip) => {
      const row = lxc.get(printIp(ip))
      return found('cilium_lxc', `${printIp(ip)}:0`, row, (one) => shortLxc(lxcText(one, version)))
    },
    ipcache: (ip) => {
      const row = longest(ipcache, ip)
      const { name } = ipcacheLayout(version)
      return found(name, printIp(ip), row, (one) => `${printPrefix(one.prefix)} ${ipcacheText(one, version)}`)
    },
    service: (key) => {
      const row = services.get(serviceKeyText(key))
      const { name } = lbLayout('services', key.ip.family, settings)
      return found(name, keyText(maps, key), row, serviceMasterText)
    },
    slot: (service, backend) => {
      const { name } = lbLayout('services', service.ip.family, settings)
      const slot = service.slots.indexOf(backend) + 1
      const value = `${backendText(backend)} (${service.revNat}) (${slot})`
      return { map: name, key: serviceText(maps, service, slot), value, ...lookupSourceOf(backend.source) }
    },
    backend: (id, like) => {
      const { name } = lbLayout('backends', like.family, settings)
      return found(name, String(id), backends.get(id), (one) => `${backendText(one)}${stateText(one)}`)
    },
    reverseNat: (number, like) => {
      const { name } = lbLayout('reverseNat', like.family, settings)
      const text = (one: ServiceRow): string => printEndpoint(printIp(one.ip), one.port)
      return found(name, String(number), reverse.get(number), text)
    },
    maglev: (service) => maglev.get(service),
    sourceRange: (service, ip) => {
      const own = maps.lb.sourceRanges.filter(({ revNat }) => revNat === service.revNat)
      const { name } = lbLayout('sourceRange', ip.family, settings)
      return found(name, `${printIp(ip)} (${service.revNat})`, longestMatch(own, ip), (one) => printPrefix(one.prefix))
    },
    egress: egressLookup(maps),
    ipMasq: (ip) =>
      found(ipMasqLayout(ip.family).name, printIp(ip), longest(masq, ip), (one) => printPrefix(one.prefix)),
    tunnel: (ip) => {
      const row = maps.tunnels.find(({ range }) => containsIp(range, ip))
      const key = row === undefined ? `the pod CIDR of ${printIp(ip)}` : `${printIp(row.range.ip)}:0`
      return found('cilium_tunnel_map', key, row, (one) => `${printIp(one.nodeIp)}:0`)
    },
    policy: policyLookup(maps),
  }
}

/** Omits the interface index and MAC addresses, which are zero in computed maps. */
function shortLxc(text: string): string {
  return text.replace(/ ifindex=.*$/, '').replaceAll(/ +/g, ' ')
}

function found<Row extends { readonly source: EntrySource }>(
  map: string,
  key: string,
  row: Row | undefined,
  text: (row: Row) => string,
): MapLookupResult<Row> {
  if (row === undefined) return { row, lookup: { map, key } }
  return { row, lookup: { map, key, value: text(row).trim(), ...lookupSourceOf(row.source) } }
}

export function lookupSourceOf({ object, path, origin }: EntrySource): Pick<MapLookup, 'object' | 'path' | 'origin'> {
  return {
    ...(object !== undefined && { object }),
    ...(path !== undefined && { path }),
    ...(origin !== undefined && { origin }),
  }
}

function prefixIndex<Row extends { readonly prefix: Prefix }>(rows: readonly Row[]): PrefixIndex<Row> {
  const lengths = [...new Set(rows.map(({ prefix }) => prefix.length))].sort((a, b) => b - a)
  return { lengths, rows: new Map(rows.map((row) => [printPrefix(row.prefix), row])) }
}

function longest<Row>({ lengths, rows }: PrefixIndex<Row>, ip: Ip): Row | undefined {
  for (const length of lengths) {
    if (length > 32 && ip.family === 'ipv4') continue
    const row = rows.get(printPrefix(prefixOf(ip, length)))
    if (row !== undefined) return row
  }
  return undefined
}

function serviceKeyText({ ip, port, protocol, scope }: ServiceKey): string {
  return `${printIp(ip)} ${port} ${protocol} ${scope}`
}

function keyText(maps: NodeMaps, key: ServiceKey): string {
  return serviceText(maps, key, 0)
}

function stateText({ state }: BackendRow): string {
  return state === 'active' ? '' : ` (${state})`
}

function egressLookup(maps: NodeMaps): NodeTables['egress'] {
  const bySource = groupBy(maps.egress, (row) => printIp(row.sourceIp))
  return (source, destination) => {
    let best: EgressRow | undefined
    for (const row of bySource.get(printIp(source)) ?? []) {
      const { destination: range } = row
      if (containsIp(range, destination) && range.length > (best?.destination.length ?? -1)) best = row
    }
    const text = (one: EgressRow): string =>
      `${printPrefix(one.destination)} egress ${printIp(one.egressIp)} gateway ${gatewayText(one.gatewayIp)}`
    return found(
      egressLayout(source.family, maps.settings.policy.version).name,
      `${printIp(source)} ${printIp(destination)}`,
      best,
      text,
    )
  }
}

function policyLookup(maps: NodeMaps): NodeTables['policy'] {
  const known = new Map<number, PolicyTable | undefined>()
  const byId = new Map(maps.policies.map((one) => [one.endpoint.id, one]))
  return (id) => {
    if (known.has(id)) return known.get(id)
    const of = byId.get(id)
    const table = of === undefined ? undefined : policyTable(of, maps)
    known.set(id, table)
    return table
  }
}

function policyTable(of: EndpointPolicy, { settings }: NodeMaps): PolicyTable {
  const rows = new Map(of.rows.map((row) => [row.entry, row]))
  const byIdentity = new Map<number, PolicyEntry[]>()
  for (const { entry } of of.rows) {
    addToGroup(byIdentity, entry.key.identity, entry)
  }
  return { of, rows, map: { version: settings.policy.version, entries: [...rows.keys()], byIdentity } }
}

/** The `world` identity for the address's IP family. */
export function worldIdentityOf({ maps }: Pick<NodeTables, 'maps'>, { family }: Ip): number {
  return worldIdentity(maps.settings.policy.isDualStack, family)
}

export function isUnspecified(ip: Ip): boolean {
  return ip.words.every((word) => word === 0)
}
