/** Groups the needs that are one decision. Each need keeps its own id. */

import { groupBy } from '#base/group-by'
import { pluralize } from '#base/text'
import type { Assessed } from '#policies/assessment/namespace-view'
import {
  type BundleName,
  failedPublicClients,
  hasOnlyFailed,
  homeOf,
  isGuessed,
  isRecorded,
  type Need,
  type NeedBundle,
  needTitle,
  portTitle,
} from '#policies/needs/need'
import { beganWithScan, findScan } from './find-scan'
import { minSharing } from './listing'

export type Grouped = Omit<NeedBundle, 'name'> & {
  readonly title: string
  readonly needs: readonly [Need, ...Need[]]
  readonly isScan?: boolean
  /** Set if its needs began at the time of a scan by their client, and are not part of that scan. */
  readonly beganWithScan?: boolean
  /** The namespace of its id, if the same needs are a group from every point of view. */
  readonly home?: string
}

/** Groups the needs that are one decision. `isPlain` says whether a need can join others without a closer look. */
export function groupNeeds(
  assessed: Assessed,
  needs: readonly Need[],
  isPlain: (need: Need) => boolean,
): readonly Grouped[] {
  const scans = [...groupBy(needs, ({ source }) => source.key).values()].flatMap((own) => scanOf(assessed, own) ?? [])
  const scanned = new Set(scans.flatMap((scan) => scan.needs))
  const groups: Grouped[] = []
  const rest = needs.filter((need) => !scanned.has(need))
  const bundleOf = (need: Need): NeedBundle | undefined =>
    (homeOf(need) === assessed.namespace ? undefined : need.serverBundle) ?? need.bundle
  const grouped = groupBy(rest, (need) => (bundleOf(need) ?? sharedGroup(assessed, need, isPlain))?.key ?? need.key)
  for (const same of grouped.values()) {
    const [first] = same
    const own = bundleOf(first)
    const home = own && first.serverBundle === undefined && { home: homeOf(first.standIn ?? first) }
    const group = own ?? sharedGroup(assessed, first, isPlain)
    const least = own?.widening ? 1 : own || !isRecorded(first) ? 2 : minSharing
    if (group !== undefined && same.length >= least)
      groups.push({ ...group, ...home, title: titleOfGroup(group.name, same), needs: same })
    else groups.push(...same.map(alone))
  }
  const followsScan = (group: Grouped): boolean => scans.some((scan) => beganWithScan(scan.needs, group.needs))
  return [...scans, ...groups.map((group) => (followsScan(group) ? { ...group, beganWithScan: true } : group))]
}

/** Returns a group with only this need. A name at an assumed address has no narrower rule than its group. */
export function alone(need: Need): Grouped {
  return {
    ...(isGuessed(need) && need.bundle),
    key: need.key,
    title: needTitle(need),
    needs: [need],
    home: homeOf(need),
  }
}

function titleOfGroup({ client, server, ports }: BundleName, needs: readonly [Need, ...Need[]]): string {
  const count = (side: 'source' | 'target'): number => new Set(needs.map((need) => need[side].key)).size
  const clients = client ?? (count('source') === 1 ? needs[0].source.title : `${count('source')} workloads`)
  return `${clients} → ${server ?? `${count('target')} workloads`}${ports}`
}

/**
 * Returns the group that a need can share with those of other workloads.
 * Examples are a peer outside the namespace that many workloads have, and a server that one shared setting names.
 */
function sharedGroup(
  { namespace }: Pick<Assessed, 'namespace'>,
  need: Need,
  isPlain: (need: Need) => boolean,
): NeedBundle | undefined {
  const { source, target, facts } = need
  const [isFromOutside, isToOutside] = [source, target].map(({ owner }) => owner?.namespace !== namespace)
  const port = portTitle(need)
  const toServer = { client: null, server: target.title, ports: port }
  if (facts.length === 0 && source.key === target.key)
    return { key: 'replicas', name: { client: null, server: 'other replicas', ports: '' } }
  if (facts.length === 0 && !isFromOutside) return { key: `declared ${target.key}${port}`, name: toServer }
  if (hasOnlyFailed(need) && source.kind === 'public')
    return {
      key: `public ${target.key} ${need.port}/${need.protocol} failed`,
      name: { ...toServer, client: failedPublicClients },
      crowd: failedPublicClients,
    }
  if (facts.length === 0 || !isPlain(need)) return undefined
  if (isToOutside) return { key: `to ${target.key}${port}`, name: toServer }
  return isFromOutside
    ? { key: `from ${source.key}${port}`, name: { client: source.title, server: null, ports: port } }
    : undefined
}

function scanOf(assessed: Assessed, needs: readonly Need[]): Grouped | undefined {
  const [first, ...others] = findScan(assessed, needs)
  if (first === undefined) return undefined
  const tried = [first, ...others] as const
  const servers = pluralize(new Set(tried.map(({ target }) => target.key)).size, 'server')
  const ports = pluralize(new Set(tried.map(({ port }) => port)).size, 'port')
  return {
    key: `scan ${first.source.key}`,
    title: `${first.source.title} → ${servers}, ${ports}`,
    needs: tried,
    isScan: true,
  }
}
