/** The sets that the denial of a wide item stores, one for each of its clients and servers. */

import { groupBy } from '#base/group-by'
import { isWholeNamespace, namespaceOfEnd } from '#policies/access/access'
import type { Assessed } from '#policies/assessment/namespace-view'
import { isInSet, setOfLine, setOfNeed } from '#policies/decisions/denied-sets'
import type { Deciding } from '#policies/decisions/stored-ends'
import { linesOfWait } from '#policies/decisions/stored-ends'
import type { Need } from '#policies/needs/need'
import { homeOf } from '#policies/needs/need'
import type { Denial } from '#policies/store/decisions'
import { titleOfDecision } from '#policies/store/decisions'
import { itemId } from '#policies/store/item-id'
import { accessOfNeed } from './chosen-access'
import type { Item } from './item'
import type { Offering } from './offer'
import { idOfOffer } from './offer'

/** `need` is one of the item's connections inside the set. */
export type SetOfItem = { readonly denial: Denial; readonly need: Need | undefined }

/** It is empty for an item about single connections. */
export function setsOfItem(offering: Offering & Deciding, item: Item): readonly SetOfItem[] {
  const { connections, widening, situation, deniedSet } = item
  if (deniedSet !== undefined) return [{ denial: deniedSet, need: connections[0] }]
  if (situation.kind === 'connection-waiting') return setsOfWait(offering, item)
  if (situation.kind === 'connection-undecided' || situation.kind === 'connection-admitted') return []
  const sets = connections.flatMap((need) => {
    const set = setOfNeed(need, widening)
    return set === undefined ? [] : { set, need }
  })
  return [...groupBy(sets, ({ set }) => titleOfDecision({ subject: set })).values()].map(([{ set, need }]) => ({
    denial: { ...set, id: idOfDeniedSet(offering, need) },
    need,
  }))
}

/** The owner was asked about the stored lines, whatever the record suggests today. */
function setsOfWait(deciding: Offering & Deciding, { id, connections }: Item): readonly SetOfItem[] {
  const lines = linesOfWait(deciding.decisions, id)
  return [...groupBy(lines, (line) => line.id).values()].flatMap(([line]) => {
    const set = setOfLine(line)
    if (set === undefined) return []
    const need = connections.find((one) => isInSet(deciding, set, one))
    const present = need && setOfNeed(need, need.bundle?.widening)
    const isPresent =
      need !== undefined && present !== undefined && titleOfDecision({ subject: present }) === line.title
    return { denial: { ...set, id: isPresent ? idOfDeniedSet(deciding, need) : line.id }, need }
  })
}

/** Returns the id that the choice has for this client and this server alone, so that it depends on no group and no other client. */
function idOfDeniedSet(offering: Offering, need: Need): string {
  const { source, target, protocol, bundle } = need
  const { ports, peer, portSource } = bundle?.widening ?? {}
  const isOfPair = ports !== undefined && peer === undefined && portSource !== undefined
  const ofPair = `${source.key} ${target.key} ${protocol}${portSource === 'kernel' ? '' : ` ${ports?.from}`}`
  const id = itemId('denied', homeOf(need), isOfPair ? ofPair : (bundle?.key ?? need.key))
  if (peer?.kind === 'world' || portSource === 'kernel') return id
  return idOfOffer({ ...offering, namedGroupsOf: () => ({}) }, id, { connections: [need], widening: bundle?.widening })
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
