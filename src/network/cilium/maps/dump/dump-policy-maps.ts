/** Policy maps as bytes and text, as each version lays them out. Mirrors pkg/maps/policymap and bpf/lib/policy.h, Cilium 1.16 to 1.19. */

import { reservedIdentities } from '#network/cilium/identities/identities'
import { type Label, labelSet, printLabel, reservedLabel } from '#network/cilium/identities/label'
import { aggregateIdentities } from '#network/cilium/identities/numbers'
import {
  type PolicyEntry,
  type PolicyKey,
  policyKeyBytes,
  policyKeyPrefixLength,
  precedenceOf,
  proxyPortPriority,
} from '#network/cilium/policy/map/policy-entry'
import { portRangeOfPrefix } from '#network/cilium/policy/map/port-prefix'
import { type CiliumVersion, ciliumSupports } from '#objects/model/cilium-version'
import { policyLayout } from '../map-layouts'
import { type EntrySource, entrySourceOf } from '../map-source'
import type { NodeContext } from '../node-context'
import { type NodeMaps, protocolName } from '../node-maps'
import type { EndpointPolicy, PolicyMapRow } from '../render-policy-maps'
import { putBe16, putU32 } from '../struct-bytes'
import type { DumpedMap, DumpedRow } from './dumped-map'

export function dumpPolicyMaps(maps: NodeMaps): readonly DumpedMap[] {
  const labels = labelsByIdentity(maps.context)
  return maps.policies.map((policy) => dumpPolicyMap(maps, policy, labels))
}

function dumpPolicyMap(
  { settings }: NodeMaps,
  { endpoint, rows }: EndpointPolicy,
  labels: ReadonlyMap<number, readonly Label[]>,
): DumpedMap {
  const { version } = settings.policy
  const dumped = rows.map(
    (row): DumpedRow => ({
      key: policyKeyText(row.entry.key, version),
      value: policyValueText(row, version),
      keyBytes: policyKeyBytes(row.entry.key),
      valueBytes: policyValueBytes(row, version),
      source: policySource(row.entry),
    }),
  )
  const hasCookie = ciliumSupports(version, 'policyCookie')
  const header = [
    'POLICY',
    'DIRECTION',
    'LABELS (source:key[=value])',
    'PORT/PROTO',
    'PROXY PORT',
    'AUTH TYPE',
    'BYTES',
    'PACKETS',
    'PREFIX',
  ]
  return {
    layout: {
      ...policyLayout(version, endpoint.id, settings.policyMapMax),
      holds: `ingress and egress policy of ${endpoint.title}`,
    },
    rows: dumped,
    table: {
      kind: 'columns',
      header: hasCookie ? [...header, 'COOKIE'] : header,
      lines: rows.map((row) => linesOf(row, version, labels.get(row.entry.key.identity))),
      empty: 'Policy stats empty. Perhaps the policy enforcement is disabled?',
    },
    json: () => rows.map((row) => jsonOf(row, version)),
  }
}

export function labelsByIdentity({ identities }: NodeContext): ReadonlyMap<number, readonly Label[]> {
  const known = [
    ...reservedIdentities(),
    ...Object.entries(aggregateIdentities).map(([name, number]) => ({
      number,
      labels: labelSet([reservedLabel(name)]),
    })),
    ...identities.table.values(),
    ...identities.prefixes.identities,
  ]
  return new Map(known.map(({ number, labels }) => [number, labels.labels]))
}

/** Encodes an entry's value in the release's layout. */
export function policyValueBytes({ entry, proxyPort, cookie }: PolicyMapRow, version: CiliumVersion): Uint8Array {
  const { key, isDeny, auth } = entry
  if (!ciliumSupports(version, 'policyMapV2')) {
    const bytes = new Uint8Array(24)
    putBe16(bytes, 0, proxyPort)
    bytes[2] = (isDeny ? 1 : 0) | (key.length === 0 ? 2 : 0) | (key.length <= 8 ? 4 : 0)
    bytes[3] = auth.type
    return bytes
  }
  const bytes = new Uint8Array(ciliumSupports(version, 'policyCookie') ? 12 : 8)
  putBe16(bytes, 0, proxyPort)
  bytes[2] = (isDeny ? 1 : 0) | (key.length << 3)
  bytes[3] = auth.type | (auth.isExplicit ? 0x80 : 0)
  if (ciliumSupports(version, 'policyPrecedence')) putU32(bytes, 4, precedenceOf(entry))
  else bytes[4] = proxyPortPriority(entry)
  if (ciliumSupports(version, 'policyCookie')) putU32(bytes, 8, cookie)
  return bytes
}

/** Prints `8080/TCP`, `8080-8087/TCP`, `TCP` or `ANY`. The first versions with port ranges printed a base and a prefix length. */
export function portText({ protocol, port, length }: PolicyKey, version: CiliumVersion): string {
  if (length === 0) return 'ANY'
  const name = protocolName(protocol)
  if (length <= 8) return name
  if (length === 24) return `${port}/${name}`
  if (!ciliumSupports(version, 'policyMapV2')) return `0x${port.toString(16)}/${length - 8}/${name}`
  const { from, to } = portRangeOfPrefix({ port, bits: length - 8 })
  return `${from}-${to}/${name}`
}

export const authTypeNames: readonly string[] = ['disabled', 'spire', 'always-fail']

export function policyKeyText(key: PolicyKey, version: CiliumVersion): string {
  return `${key.direction === 'ingress' ? 'Ingress' : 'Egress'}: ${key.identity} ${portText(key, version)}`
}

export function policyValueText({ entry, proxyPort }: PolicyMapRow, version: CiliumVersion): string {
  const parts = [
    entry.isDeny ? 'Deny' : 'Allow',
    proxyPort === 0 ? '' : `proxy port ${proxyPort}`,
    entry.auth.type === 0 ? '' : `auth ${authTypeNames[entry.auth.type] ?? entry.auth.type}`,
    ciliumSupports(version, 'policyPrecedence') ? `precedence 0x${precedenceOf(entry).toString(16)}` : '',
  ]
  return parts.filter((part) => part !== '').join(', ')
}

/** Further labels of an identity go on continuation lines. */
function linesOf(
  { entry, proxyPort, cookie }: PolicyMapRow,
  version: CiliumVersion,
  labels: readonly Label[] | undefined,
): readonly (readonly string[])[] {
  const { key, isDeny, auth } = entry
  const texts = key.identity === 0 ? ['ANY'] : (labels ?? []).map(printLabel).map((text) => text.replace(/:$/, ''))
  const [first = String(key.identity), ...others] = texts
  const counters = ciliumSupports(version, 'policyStatsMap') ? ['-', '-'] : ['0', '0']
  const line = [
    isDeny ? 'Deny' : 'Allow',
    key.direction === 'ingress' ? 'Ingress' : 'Egress',
    first,
    portText(key, version),
    proxyPort === 0 ? 'NONE' : String(proxyPort),
    authTypeNames[auth.type] ?? String(auth.type),
    ...counters,
    String(key.length),
    ...(ciliumSupports(version, 'policyCookie') ? [String(cookie)] : []),
  ]
  return [line, ...others.map((text) => ['', '', text])]
}

function jsonOf({ entry, proxyPort, cookie }: PolicyMapRow, version: CiliumVersion): unknown {
  const { key, isDeny, auth } = entry
  const swap = (port: number): number => ((port & 0xff) << 8) | (port >>> 8)
  return {
    Key: {
      Prefixlen: policyKeyPrefixLength(key),
      Identity: key.identity,
      TrafficDirection: key.direction === 'ingress' ? 0 : 1,
      Nexthdr: key.protocol,
      DestPortNetwork: swap(key.port),
    },
    ProxyPortNetwork: swap(proxyPort),
    Flags: (isDeny ? 1 : 0) | (ciliumSupports(version, 'policyMapV2') ? key.length << 3 : 0),
    AuthRequirement: auth.type | (auth.isExplicit ? 0x80 : 0),
    ...(ciliumSupports(version, 'policyPrecedence')
      ? { Precedence: precedenceOf(entry) }
      : ciliumSupports(version, 'policyMapV2')
        ? { ProxyPortPriority: proxyPortPriority(entry) }
        : { Packets: 0, Bytes: 0 }),
    ...(ciliumSupports(version, 'policyCookie') && { Cookie: cookie }),
  }
}

export function policySource({ origins, note }: PolicyEntry): EntrySource {
  const [first, ...others] = origins
  if (first === undefined) return entrySourceOf('policy', undefined, note === undefined ? {} : { note })
  const { source, rule } = first
  const more =
    others.length === 0
      ? {}
      : { note: `and ${others.length} more, such as ${others[0]?.source.object.name} ${others[0]?.rule.path}` }
  return { by: 'policy', object: source.object, origin: source.origin, path: rule.path, ...more }
}
