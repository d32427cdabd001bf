/** A headless Service declares each of its ports between replicas, also one that only serves metrics. */

import { groupBy } from '#base/group-by'
import { ownerOfPod, type PodOwners } from '#policies/record/pod-owners'
import type { DeclaredEnd, DeclaredTraffic } from '#policies/rules/declared-rules'
import { hasWorked, keyOfServerPort, type Need } from './need'

/** Leaves out such a port if the record has only its scrapers as clients, and the replicas have another port. */
export function withoutScrapedPorts(
  owners: PodOwners,
  recorded: Iterable<Need>,
  declared: readonly DeclaredTraffic[],
): readonly DeclaredTraffic[] {
  const ownerKeyOf = (end: DeclaredEnd): string => (end.kind === 'pod' ? ownerOfPod(owners, end.pod).key : '')
  const serverPortOf = ({ target, port }: DeclaredTraffic): string =>
    `${ownerKeyOf(target)} ${port?.port}/${port?.protocol}`
  const scrapes = groupBy(
    declared.filter(({ purpose }) => purpose === 'scrape'),
    serverPortOf,
  )
  if (scrapes.size === 0) return declared
  const calls = groupBy([...recorded].filter(isCall), keyOfServerPort)
  const isOnlyScraped = (traffic: DeclaredTraffic): boolean => {
    const scrapers = (scrapes.get(serverPortOf(traffic)) ?? []).map(({ source }) => ownerKeyOf(source))
    return calls.get(serverPortOf(traffic))?.every(({ source }) => scrapers.includes(source.key)) === true
  }
  const betweenReplicas = declared.filter(({ purpose }) => purpose === 'discovery')
  const unneeded = [...groupBy(betweenReplicas, ({ target }) => ownerKeyOf(target)).values()].flatMap((ports) =>
    ports.every(isOnlyScraped) ? [] : ports.filter(isOnlyScraped),
  )
  const leftOut = new Set(unneeded)
  return declared.filter((traffic) => !leftOut.has(traffic))
}

function isCall(need: Need): boolean {
  return hasWorked(need) && need.uses.some(({ isProbe }) => !isProbe)
}
