/** The further id of an item with a range, which allows only the addresses or ports that were recorded. */

import { distinctValues } from '#base/distinct-values'
import { idOfDeclinedRange } from '#policies/decisions/decided-needs'
import { idOfNeed } from '#policies/decisions/ids'
import { theInternet } from '#policies/needs/address-ranges'
import { countUse, isRegular } from '#policies/needs/count-use'
import { homeOf, isGuessed, isPrediction, knownAddressesOf, type Need, needTitle } from '#policies/needs/need'
import { itemId } from '#policies/store/item-id'
import { type Choice, choice, type Risk } from './choices'
import { type Item, type ListedItem, withOnlyId } from './item'
import { idOfAllOffers } from './join-items'
import { idOfOffer, type Offering } from './offer'

/** A longer list is no rule that anyone can review. */
const maxListed = 64

/** Returns the offer, or nothing if no list can replace the range. `risks` are those of every rule for the item. */
export function recordedOffers(offering: Offering, item: Item, risks: readonly Risk[]): readonly Item[] {
  const connections = item.connections.filter((need) => !isPrediction(need))
  const [first] = item.connections
  const allowing = first && choiceOfRecorded(item, connections, risks)
  if (first === undefined || allowing === undefined) return []
  const namespace = homeOf(first)
  const moving = item.widening?.ports === undefined ? connections : []
  return [
    {
      ...item,
      ...withOnlyId(idOfOffer(offering, `recorded ${item.id}`, { connections })),
      connections,
      widening: undefined,
      choices: [allowing],
      accepts: [
        { namespace, id: idOfDeclinedRange(first), subject: `only what was recorded of ${item.title}` },
        ...moving.map((need) => ({ namespace, id: idOfNeed(need, 'fragile'), subject: needTitle(need) })),
      ],
    },
  ]
}

/** Returns the offer of every address, for a declared name without a known one whose item offers only the internet. */
export function everyAddressOffers(item: Item, risks: readonly Risk[]): readonly Item[] {
  const { id, connections, widening } = item
  if (widening !== theInternet || !connections.every(isGuessed)) return []
  const effect = { kind: 'allow-connections', count: connections.length, isBlocked: false } as const
  const ofRule = connections.map(
    ({ target, port }): Risk => ({ kind: 'admits-every-address', server: `${target.title}:${port}` }),
  )
  const choices = [choice('allow', effect, [...risks, ...distinctValues(ofRule)])]
  return [{ ...item, ...withOnlyId(itemId('denied', '', `every address ${id}`)), widening: undefined, choices }]
}

/** Returns the offer of the recorded addresses for an item that joins `members`, if each of them has one. */
export function joinedAddressOffers(joined: Item, members: readonly ListedItem[]): readonly Item[] {
  const offers = members.flatMap(({ furtherOffers = [], widening, namespace }) =>
    widening?.ports === undefined ? furtherOffers.map((offer) => ({ ...offer, namespace })) : [],
  )
  if (offers.length < members.length) return []
  const needs = offers.flatMap(({ connections }) => connections)
  const risks = offers.flatMap(({ choices }) => choices.flatMap((own) => own.risks))
  const choices = [{ ...allowingAddresses(needs, []), risks: distinctValues(risks) }]
  return [{ ...joined, ...withOnlyId(idOfAllOffers(offers)), members: offers, choices }]
}

function choiceOfRecorded(
  { widening, connections, section }: Item,
  needs: readonly Need[],
  risks: readonly Risk[],
): Choice | undefined {
  if (needs.length === 0 || needs.some((need) => need.source.owner === undefined || isGuessed(need))) return undefined
  if (widening?.ports !== undefined) {
    const ports = [...new Set(needs.map(({ port }) => port))].sort((a, b) => a - b)
    if (ports.length > maxListed) return undefined
    const use = countUse(needs)
    const hasStayed = widening.portSource === 'kernel' && ports.length === 1 && use !== undefined && isRegular(use)
    const allowing = choice('allow', { kind: 'allow-ports', ports }, [...risks, { kind: 'port-can-change' }])
    return { ...allowing, isSuggested: hasStayed && section === 'question' }
  }
  const { length } = addressesOfAll(needs)
  return widening?.peer?.kind === 'ranges' && length > 0 && length <= maxListed
    ? allowingAddresses(needs, risks, connections.some(predictsAddress))
    : undefined
}

export const predictsAddress = (need: Need): boolean =>
  isPrediction(need) || need.uses.some(({ isPredicted }) => isPredicted)

/** The choice of a rule that lists the addresses of the servers. */
export function allowingAddresses(needs: readonly Need[], risks: readonly Risk[], isChanging = false): Choice {
  const addresses = addressesOfAll(needs)
  const effect = { kind: 'allow-addresses', count: addresses.length, addresses } as const
  const kind = isChanging ? 'address-will-change' : 'address-can-change'
  return choice('allow', effect, [...risks, { kind }])
}

function addressesOfAll(needs: readonly Need[]): readonly string[] {
  return [...new Set(needs.flatMap(knownAddressesOf))]
}
