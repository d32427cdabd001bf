/** Reports maps that are nearly full. */
import type { Finding } from '#base/finding'
import { ipcacheLayout, lbLayout, lxcLayout, policyLayout } from '#cilium/maps/map-layouts'
import type { NodeMaps } from '#cilium/maps/node-maps'
import { type ParsedMap, parsedKinds } from '#cilium/maps/parse/parsed-map'
import { diffFinding } from './findings'

const nearlyFull = 0.9

export function reportMapPressure(maps: NodeMaps, map: ParsedMap): readonly Finding[] {
  const most = mostRows(maps, map)
  const count = map.rows.reduce(
    (sum, { frontend }) => sum + 1 + (frontend?.count ?? frontend?.backends?.length ?? 0),
    0,
  )
  if (most === undefined || count < nearlyFull * most) return []
  const message = `${parsedKinds[map.kind]} holds ${count} of at most ${most} entries`
  return [
    diffFinding('maps-diff.map-pressure', { message, origin: map.origin, hint: 'raise its size in cilium-config' }),
  ]
}

function mostRows({ settings }: NodeMaps, { kind }: ParsedMap): number | undefined {
  const { version } = settings.policy
  if (kind === 'lxc') return lxcLayout().maxEntries
  if (kind === 'ipcache') return ipcacheLayout(version).maxEntries
  if (kind === 'policy') return policyLayout(version, 0, settings.policyMapMax).maxEntries
  if (kind === 'services' || kind === 'backends') return lbLayout(kind, 'ipv4', settings).maxEntries
  return undefined
}
