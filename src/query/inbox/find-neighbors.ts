/** What else the workload of an item calls, and what calls it, so that a reader sees whether the connection fits. */

import { groupBy } from '#base/group-by'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { idOfNeed } from '#policies/decisions/ids'
import { type End, hasWorked, type Need, type Side } from '#policies/needs/need'
import type { ReviewConnection } from '#policies/review/describe-item'

export type Neighbors = {
  readonly title: string
  /** `NAMESPACE/KIND/NAME` */
  readonly workload: string
  readonly callers: NeighborList
  readonly servers: NeighborList
}

/** The peers of the item come first. `more` counts those that are left out. */
type NeighborList = {
  readonly peers: readonly { readonly title: string; readonly isOfItem: boolean }[]
  readonly more: number
}

const maxOfItem = 3
const maxPeers = 5

/**
 * Returns a function that lists the callers and servers of an item's workload.
 * The workload is the item's only client, or else its only server.
 * An item that has neither gets null.
 * Another connection that is among the `suspicious` ids, or that the user has blocked, is left out, because it
 * would make the item look usual.
 */
export function createNeighborFinder(
  { clusterNeeds, standingOf }: Pick<ClusterAssessment, 'clusterNeeds' | 'standingOf'>,
  suspicious: ReadonlySet<string>,
): (connections: readonly ReviewConnection[]) => Neighbors | null {
  const needs = [...clusterNeeds.all.values()].filter(({ bundle }) => !bundle?.isStandard)
  const isOrdinary = (need: Need): boolean =>
    hasWorked(need) && standingOf(need) !== 'decided' && !suspicious.has(idOfNeed(need))
  const byEnd = {
    source: groupBy(needs, ({ source }) => nameOf(source)),
    target: groupBy(needs, ({ target }) => nameOf(target)),
  }
  return (connections) => {
    const clients = new Set(connections.map(({ source }) => source))
    const servers = new Set(connections.map(({ destination }) => destination))
    const endsOf = (names: ReadonlySet<string>, side: Side): readonly End[] =>
      names.size === 1 ? [...names].flatMap((name) => byEnd[side].get(name)?.[0][side] ?? []) : []
    const center = [...endsOf(clients, 'source'), ...endsOf(servers, 'target')].find(({ owner }) => owner)
    if (center === undefined) return null
    const name = nameOf(center)
    const none = new Set<string>()
    return {
      title: center.title,
      workload: name,
      callers: listPeers(byEnd.target.get(name) ?? [], 'source', servers.has(name) ? clients : none, isOrdinary),
      servers: listPeers(byEnd.source.get(name) ?? [], 'target', clients.has(name) ? servers : none, isOrdinary),
    }
  }
}

/** Returns the name that an end has in a `ReviewConnection`. */
function nameOf({ owner, title }: End): string {
  return owner?.key ?? title
}

function listPeers(
  needs: readonly Need[],
  side: Side,
  ofItem: ReadonlySet<string>,
  isOrdinary: (need: Need) => boolean,
): NeighborList {
  const peers = [...groupBy(needs, (need) => nameOf(need[side]))].flatMap(([name, same]) =>
    ofItem.has(name) || same.some(isOrdinary) ? { title: same[0][side].title, isOfItem: ofItem.has(name) } : [],
  )
  const shown = [
    ...peers.filter(({ isOfItem }) => isOfItem).slice(0, maxOfItem),
    ...peers.filter(({ isOfItem }) => !isOfItem),
  ].slice(0, maxPeers)
  return { peers: shown, more: peers.length - shown.length }
}
