/** The sets that the denial of a wide item stores, one for each of its clients and servers. */

import { groupBy } from '#base/group-by'
import { isWholeNamespace, namespaceOfEnd } from '#policies/access/access'
import type { Assessed } from '#policies/assessment/namespace-view'
import { isInSet, setOfLine, setOfNeed } from '#policies/decisions/denied-sets'
import { idOfSetOfLine, idOfSetOfNeed } from '#policies/decisions/range-lines'
import type { Deciding } from '#policies/decisions/stored-ends'
import { linesOfWait } from '#policies/decisions/stored-ends'
import type { Need } from '#policies/needs/need'
import type { Denial } from '#policies/store/decisions'
import { titleOfDecision } from '#policies/store/decisions'
import { accessOfNeed } from './chosen-access'
import type { Item } from './item'

/** `need` is one of the item's connections inside the set. */
export type SetOfItem = { readonly denial: Denial; readonly need: Need | undefined }

/** It is empty for an item about single connections. */
export function setsOfItem(deciding: Deciding, item: Item): readonly SetOfItem[] {
  const { connections, widening, situation, deniedSet } = item
  if (deniedSet !== undefined) return [{ denial: deniedSet, need: connections[0] }]
  if (situation.kind === 'connection-waiting') return setsOfWait(deciding, item)
  if (situation.kind === 'connection-undecided' || situation.kind === 'connection-admitted') return []
  const sets = connections.flatMap((need) => {
    const set = setOfNeed(need, widening)
    return set === undefined ? [] : { set, need }
  })
  return [...groupBy(sets, ({ set }) => titleOfDecision({ subject: set })).values()].map(([{ set, need }]) => ({
    denial: { ...set, id: idOfSetOfNeed(set, need) },
    need,
  }))
}

/** The owner was asked about the stored lines, whatever the record suggests today. */
function setsOfWait(deciding: Deciding, { id, connections }: Item): readonly SetOfItem[] {
  const lines = linesOfWait(deciding.decisions, id)
  return [...groupBy(lines, (line) => line.id).values()].flatMap(([line]) => {
    const set = setOfLine(line)
    if (set === undefined) return []
    const need = connections.find((one) => isInSet(deciding, set, one))
    return { denial: { ...set, id: idOfSetOfLine(set, line) }, need }
  })
}

/** Returns the namespace whose every pod stands for the server of a need, as for a Service that the input lacks. */
export function deniedNamespaceOf(view: Assessed, need: Need): string | undefined {
  if (need.target.kind !== 'guess' || need.bundle?.widening !== undefined) return undefined
  const servers = accessOfNeed(view, need, { groups: {} }).flatMap((set) => set.servers)
  return servers.filter(isWholeNamespace).map(namespaceOfEnd)[0]
}

/** Returns the connections of an item that none of its sets has. */
export function connectionsOutside(
  deciding: Deciding,
  { connections }: Item,
  sets: readonly SetOfItem[],
): readonly Need[] {
  return connections.filter((need) => !sets.some(({ denial }) => isInSet(deciding, denial, need)))
}
