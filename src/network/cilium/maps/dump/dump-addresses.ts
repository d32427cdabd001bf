/**
 * Serializes the maps keyed by address: cilium_lxc, cilium_ipcache, cilium_tunnel_map and cilium_node_map_v2. Mirrors
 * pkg/maps, Cilium 1.16 to 1.19.
 */
import { type Ip, printIp } from '#base/ip'
import { printPrefix } from '#base/prefix'
import { type CiliumVersion, ciliumSupports } from '#objects/model/cilium-version'
import { ipcacheLayout, lxcLayout, nodeMapLayout, tunnelLayout } from '../map-layouts'
import type { NodeMaps } from '../node-maps'
import { type IpcacheRow, ipcacheFlags } from '../render-ipcache'
import { hostEndpointFlag, type LxcRow } from '../render-lxc'
import type { NodeIdRow, TunnelRow } from '../render-nodes'
import { putIp, putU16, putU32 } from '../struct-bytes'
import { type DumpedMap, keyValueDumpFormat } from './dumped-map'

export function familyByte({ family }: Ip): number {
  return family === 'ipv4' ? 1 : 2
}

export function dumpLxc({ lxc, settings }: NodeMaps): DumpedMap {
  const { version } = settings.policy
  const rows = lxc.map((row) => ({
    key: `${printIp(row.ip)}:0`,
    value: lxcText(row, version),
    keyBytes: addressKey(row.ip),
    valueBytes: lxcValue(row),
    source: row.source,
  }))
  return {
    layout: lxcLayout(),
    rows,
    table: keyValueDumpFormat('IP ADDRESS', 'LOCAL ENDPOINT INFO'),
  }
}

/** Encodes a map key as sixteen address bytes followed by the IP family. */
function addressKey(ip: Ip): Uint8Array {
  const bytes = new Uint8Array(20)
  putIp(bytes, 0, ip)
  bytes[16] = familyByte(ip)
  return bytes
}

function lxcValue({ endpointId, identity, flags }: LxcRow): Uint8Array {
  const bytes = new Uint8Array(48)
  putU16(bytes, 6, endpointId)
  putU32(bytes, 8, flags)
  putU32(bytes, 32, identity)
  return bytes
}

export function lxcText({ endpointId, identity, flags }: LxcRow, version: CiliumVersion): string {
  if ((flags & hostEndpointFlag) !== 0) return '(localhost)'
  const noMac = '00:00:00:00:00:00'
  const parts = [
    `id=${String(endpointId).padEnd(5)}`,
    `sec_id=${String(identity).padEnd(5)}`,
    `flags=0x${flags.toString(16).toUpperCase().padStart(4, '0')}`,
    `ifindex=${'0'.padEnd(3)}`,
    `mac=${noMac}`,
    `nodemac=${noMac}`,
    ...(ciliumSupports(version, 'parentIfindex') ? [`parent_ifindex=${'0'.padEnd(3)}`] : []),
  ]
  return parts.join(' ').trimEnd()
}

export function dumpIpcache({ ipcache, settings }: NodeMaps): DumpedMap {
  const { version } = settings.policy
  const rows = ipcache.map((row) => ({
    key: printPrefix(row.prefix),
    value: ipcacheText(row, version),
    keyBytes: ipcacheKey(row),
    valueBytes: ipcacheValue(row, version),
    source: row.source,
  }))
  return {
    layout: ipcacheLayout(version),
    rows,
    table: keyValueDumpFormat('IP PREFIX/ADDRESS', 'IDENTITY'),
  }
}

/** The prefix length includes the cluster ID, padding and family fields. */
function ipcacheKey({ prefix }: IpcacheRow): Uint8Array {
  const bytes = new Uint8Array(24)
  putU32(bytes, 0, 32 + prefix.length)
  bytes[7] = familyByte(prefix.ip)
  putIp(bytes, 8, prefix.ip)
  return bytes
}

function ipcacheValue({ identity, tunnel, key, flags }: IpcacheRow, version: CiliumVersion): Uint8Array {
  const isWide = ciliumSupports(version, 'ipcacheV2')
  const bytes = new Uint8Array(isWide ? 24 : 12)
  putU32(bytes, 0, identity)
  if (tunnel !== undefined) putIp(bytes, 4, tunnel)
  bytes[isWide ? 22 : 10] = key
  bytes[isWide ? 23 : 11] = flags
  return bytes
}

export function ipcacheText({ identity, tunnel, key, flags }: IpcacheRow, version: CiliumVersion): string {
  const end = ciliumSupports(version, 'ipcacheFlags') ? `flags=${ipcacheFlagText(flags)}` : 'nodeid=0'
  return `identity=${identity} encryptkey=${key} tunnelendpoint=${tunnel === undefined ? '0.0.0.0' : printIp(tunnel)} ${end}`
}

export function ipcacheFlagText(flags: number): string {
  const names = {
    skiptunnel: ipcacheFlags.skipTunnel,
    hastunnel: ipcacheFlags.hasTunnel,
    ipv6tunnel: ipcacheFlags.ipv6Tunnel,
    remotecluster: ipcacheFlags.remoteCluster,
  }
  const set = Object.entries(names).filter(([, flag]) => (flags & flag) !== 0)
  return set.length === 0 ? '<none>' : set.map(([name]) => name).join(',')
}

export function dumpTunnels({ tunnels }: NodeMaps): DumpedMap {
  const rows = tunnels.map((row: TunnelRow) => ({
    key: `${printIp(row.range.ip)}:0`,
    value: `${printIp(row.nodeIp)}:0`,
    keyBytes: addressKey(row.range.ip),
    valueBytes: addressKey(row.nodeIp),
    source: row.source,
  }))
  return { layout: tunnelLayout(), rows, table: keyValueDumpFormat('TUNNEL', 'VALUE') }
}

export function dumpNodeIds({ nodeIds }: NodeMaps): DumpedMap {
  const rows = nodeIds.map((row) => ({
    key: printIp(row.ip),
    value: nodeIdText(row),
    keyBytes: nodeKey(row.ip),
    valueBytes: nodeValue(row),
    source: row.source,
  }))
  const lines = nodeIds.map(({ ip, nodeId, spi }) => [[`0x${nodeId.toString(16)}`, printIp(ip), String(spi)]])
  return {
    layout: nodeMapLayout(),
    rows,
    table: { kind: 'columns', header: ['NODE ID', 'IP ADDRESSES', 'SPI'], lines, empty: 'No entries found.' },
    json: () => nodeIds.map(({ ip, nodeId, spi }) => ({ ID: nodeId, Address: printIp(ip), SPI: spi })),
  }
}

export function nodeIdText({ nodeId, spi }: NodeIdRow): string {
  return `nodeid=0x${nodeId.toString(16)} spi=${spi}`
}

function nodeKey(ip: Ip): Uint8Array {
  const bytes = new Uint8Array(20)
  bytes[3] = familyByte(ip)
  putIp(bytes, 4, ip)
  return bytes
}

function nodeValue({ nodeId, spi }: NodeIdRow): Uint8Array {
  const bytes = new Uint8Array(4)
  putU16(bytes, 0, nodeId)
  bytes[2] = spi
  return bytes
}
