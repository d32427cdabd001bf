/** Serializes all maps of a node, in the order that a packet uses them. Maps that traffic fills come last and are empty. */
import { ciliumSupports } from '#objects/model/cilium-version'
import { stateMapLayouts, tailCallMapLayout } from '../map-layouts'
import { entrySourceOf } from '../map-source'
import type { NodeMaps } from '../node-maps'
import { putU32 } from '../struct-bytes'
import { dumpIpcache, dumpLxc, dumpNodeIds, dumpTunnels } from './dump-addresses'
import { dumpEgress, dumpIpMasq } from './dump-egress'
import { dumpPolicyMaps } from './dump-policy-maps'
import { dumpServices } from './dump-services'
import { type DumpedMap, type DumpedRow, keyValueDumpFormat } from './dumped-map'

export function dumpMaps(maps: NodeMaps): readonly DumpedMap[] {
  const { settings } = maps
  const hasTunnelMap = settings.isTunnel && !ciliumSupports(settings.policy.version, 'podCidrsInIpcache')
  return [
    dumpLxc(maps),
    dumpIpcache(maps),
    ...dumpPolicyMaps(maps),
    dumpCalls(maps, 'ingress'),
    ...(settings.replacesKubeProxy ? [dumpCalls(maps, 'egress')] : []),
    ...dumpServices(maps),
    ...dumpEgress(maps),
    ...dumpIpMasq(maps),
    ...(hasTunnelMap ? [dumpTunnels(maps)] : []),
    dumpNodeIds(maps),
    ...stateMapLayouts(settings).map((layout) => ({
      layout,
      rows: [],
      table: keyValueDumpFormat('KEY', 'VALUE'),
    })),
  ]
}

/** The tail call map of one direction. Its values are program IDs, which only the kernel knows. */
function dumpCalls({ context }: NodeMaps, direction: 'ingress' | 'egress'): DumpedMap {
  const rows = context.endpoints
    .filter(({ kind }) => kind !== 'host')
    .map(({ id, meta, title }): DumpedRow => {
      const keyBytes = new Uint8Array(4)
      putU32(keyBytes, 0, id)
      const value = `policy program of ${title}`
      return {
        key: String(id),
        value,
        keyBytes,
        valueBytes: new Uint8Array(4),
        source: entrySourceOf('endpoints', meta),
      }
    })
  return {
    layout: tailCallMapLayout(direction),
    rows,
    table: keyValueDumpFormat('ENDPOINT', 'PROGRAM'),
  }
}
