/** The workloads that regularly call one outside server, and would each get the same range for it, are one judgment. */

import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import type { Assessed } from '#policies/assessment/namespace-view'
import { itemId } from '#policies/decisions/ids'
import { portTitle } from '#policies/needs/need'
import { type Item, verbsOf } from './item'
import { minSharing } from './listing'
import { describeUse, describeVolume, whyUnusual } from './usual'

export function joinSharedServers(assessed: Assessed, items: readonly Item[]): readonly Item[] {
  const keyOf = (item: Item): string | Item => {
    const server = serverOf(assessed, item)
    return server === undefined ? item : `${server} ${item.widening?.text}`
  }
  return [...groupBy(items, keyOf).values()].flatMap((members): readonly Item[] => {
    if (members.length < minSharing) return members
    const connections = members.flatMap((member) => member.connections)
    const clients = joinWithLimit([...new Set(connections.map(({ source }) => source.title))], Number.POSITIVE_INFINITY)
    const counts = new Set(
      members.flatMap((member) => [...describeUse(member.connections), ...describeVolume(member.connections)]),
    )
    return [
      {
        id: itemId('denied', assessed.namespace, members.map(({ id }) => id).join()),
        kind: 'denied',
        title: `${clients} → ${serverOf(assessed, members[0])}`,
        evidence: [
          ...describeUse(connections),
          ...new Set(members.flatMap(({ evidence }) => evidence.filter((text) => !counts.has(text)))),
        ],
        connections,
        parts: [],
        isDecidedByNeed: true,
        isUsual: false,
        members,
      },
    ]
  })
}

/** Undefined if the item needs a closer look than its range. */
function serverOf(assessed: Assessed, item: Item): string | undefined {
  if (item.widening === undefined || item.isBlocked || item.isUsual || !verbsOf(item).includes('allow'))
    return undefined
  const servers = new Set(
    item.connections.map((need) =>
      need.target.kind === 'name' && whyUnusual(assessed, need) === undefined
        ? need.target.title + portTitle(need)
        : undefined,
    ),
  )
  return servers.size === 1 ? [...servers][0] : undefined
}
