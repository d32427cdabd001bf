/**
 * The choice that a declared name without flows is an address that its client calls on the same port. A program that looks
 * its server up once, at its start, leaves no DNS name in a later record. That is a guess, so only a person can take it.
 */

import { groupBy } from '#base/group-by'
import type { Assessed } from '#policies/assessment/namespace-view'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import { idOfUnrecordedName } from '#policies/decisions/ids'
import { hasWorked, isDeclared, isGuessed, isRecorded, type Need, needTitle } from '#policies/needs/need'
import { itemId } from '#policies/store/item-id'
import { choice } from './choices'
import { type Item, verbsOf, withOnlyId } from './item'
import { callsMetadataServer } from './special-peers'

/** With more addresses on the port, a list of guesses helps nobody. */
const maxOffers = 5

/** Returns an offer for each address that every client of the item calls. `itemOf` gives the item of a call without a rule. */
export function sameServerOffers(assessed: Assessed, item: Item, itemOf: (need: Need) => Item): readonly Item[] {
  const names = item.connections
  if (!names.every((need) => need.target.kind === 'name' && isGuessed(need) && !isRecorded(need))) return []
  const byAddress = groupBy(
    names.flatMap((name) => unnamedCallsOf(assessed, name)),
    ({ target }) => target.title,
  )
  const offers = [...byAddress].flatMap(([address, calls]): readonly Item[] => {
    const unruled = calls.filter((call) => assessed.standingOf(call) === 'denied').map(itemOf)
    if (calls.length !== names.length || !unruled.every((one) => verbsOf(one).includes('allow'))) return []
    const risks = unruled.flatMap(({ choices }) => choices.find(({ verb }) => verb === 'allow')?.risks ?? [])
    const allowing = choice('allow', { kind: 'same-server', address }, [
      ...risks.filter(({ kind }) => kind !== 'address-can-change').slice(0, maxOffers),
      { kind: 'address-can-change' },
    ])
    return [
      {
        ...item,
        ...withOnlyId(itemId('denied', '', `same server ${item.id} ${address}`)),
        widening: undefined,
        connections: calls,
        members: [...unruled, acceptanceOfNames(item, ` was not recorded, and is the server at ${address}`)],
        choices: [{ ...allowing, isSuggested: byAddress.size === 1 }],
      },
    ]
  })
  return offers.length > maxOffers ? [] : offers
}

export function isSameServerOffer({ choices }: Item): boolean {
  return choices.some(({ effect }) => effect.kind === 'same-server')
}

/** Returns the item as one that writes no rule, and only stores that its names need none. */
export function acceptanceOfNames(item: Item, suffix = ' was not recorded'): Item {
  const accepts = item.connections.map((need) => ({
    namespace: need.source.owner?.namespace ?? '',
    id: idOfUnrecordedName(need),
    subject: needTitle(need) + suffix,
  }))
  const { adds: _, ...rest } = item
  return { ...rest, kind: 'unseen', connections: [], widening: undefined, accepts }
}

function unnamedCallsOf(assessed: Assessed, { source, port, protocol }: Need): readonly Need[] {
  return assessed.needs.filter(
    (call) =>
      call.source.key === source.key &&
      call.port === port &&
      call.protocol === protocol &&
      (call.target.kind === 'public' || call.target.kind === 'fixed') &&
      call.bundle?.widening === undefined &&
      call.obsolete === undefined &&
      hasWorked(call) &&
      !isDeclared(call) &&
      !callsMetadataServer(call) &&
      !isDeniedByUser(assessed, call),
  )
}
