/** What the denial of a range of ports or addresses takes away, and what it leaves to earlier decisions. */

import { groupBy } from '#base/group-by'
import { containsPrefix } from '#base/prefix'
import type { AccessEnd } from '#policies/access/access'
import { type AccessLine, type LineFacts, outranksWiderDenial } from '#policies/access/access-line'
import { isOneAddress } from '#policies/access/index-access'
import { idsOfAccess } from '#policies/decisions/ids'
import { containsNeed, type Stored } from '#policies/items/admitting-lines'
import type { Item } from '#policies/items/item'
import { statedCallOf } from '#policies/needs/group-calls'
import { isPrediction, keyOfNeed, type Need } from '#policies/needs/need'

/** Returns the connections that the denial of an item blocks. */
export function connectionsToDeny(stored: Stored, item: Item): readonly Need[] {
  if (item.widening === undefined) return item.connections
  const connections = [...item.connections, ...missingEndsOf(item)]
  const narrower = narrowerLinesOf(stored, item)
  const rest = connections.filter((need) => !narrower.some((line) => containsNeed(stored, line, need)))
  return rest.length > 0 ? rest : connections
}

/**
 * Returns the earlier decisions about a part of a range that has since grown. They outlast its denial.
 * The owner of a wait was asked only about the rest, so its denial also spares what was taken in bulk.
 */
function narrowerLinesOf(stored: Stored, item: Item): readonly AccessLine[] {
  const { connections, situation } = item
  const ownIds = new Set(connections.flatMap(idsOfAccess))
  const isSeparate = (line: AccessLine): boolean =>
    situation.kind === 'connection-waiting' ? line.verb === 'allow' : outranksWiderDenial(line)
  return stored.decisions.access.lines.filter((line) =>
    ownIds.has(line.id)
      ? isEarlierBlock(item, line, [...line.clients, ...line.servers])
      : isSeparate(line) && !connections.every((need) => containsNeed(stored, line, need)),
  )
}

/**
 * True for an allowed block of addresses inside that of an item which is open or waits.
 * A block keeps its id when it grows, so the id cannot tell the earlier decision from the present one.
 */
export function isEarlierBlock(
  { widening, parts, situation }: Item,
  facts: LineFacts,
  ends: readonly AccessEnd[],
): boolean {
  const peer = widening?.peer
  const isUndecided = situation.kind === 'connection-waiting' || parts.length === 0
  if (peer?.kind !== 'ranges' || facts.verb !== 'allow' || !isUndecided) return false
  return ends.some(
    (end) =>
      end.kind === 'range' &&
      !isOneAddress(end) &&
      peer.blocks.some(({ cidr }) => containsPrefix(cidr, end.cidr) && cidr.length < end.cidr.length),
  )
}

/**
 * Returns the two ends of a group's port range for each member that lacks them. Only one member has its next ports as needs,
 * and without its ends, the denial of a range could not be told from that of its recorded ports.
 */
function missingEndsOf({ widening, connections }: Item): readonly Need[] {
  const ports = widening?.peer === undefined ? widening?.ports : undefined
  if (ports === undefined) return []
  const ofGroups = connections.filter((need) => statedCallOf(need) !== undefined)
  return [...groupBy(ofGroups, ({ source, target }) => `${source.key} ${target.key}`).values()].flatMap((ofPair) => {
    if (ofPair.some(isPrediction)) return []
    const missing = [ports.from, ports.to].filter((port) => ofPair.every((need) => need.port !== port))
    return missing.map((port) => needAtPort(ofPair[0], port))
  })
}

function needAtPort(recorded: Need, port: number): Need {
  const uses = recorded.uses.map(({ pair, peer, lastSeen }) => ({ pair: { ...pair, port }, peer, lastSeen }))
  return { ...recorded, key: keyOfNeed({ ...recorded, port }), port, uses, facts: [], follows: recorded }
}
