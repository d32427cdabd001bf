/** The second id of an item about single addresses, which writes a rule that holds when those addresses change. */

import type { Prefix } from '#base/prefix'
import { printPrefix } from '#base/prefix'
import { subtractPrefixes } from '#base/subtract-prefixes'
import { canAllowName, policySupportOf } from '#diagnosis/context/platform/plugin-view'
import type { PeerMatch } from '#network/policy/rules/policy-rule'
import type { AddressBlock } from '#policies/access/access'
import { lastingRangeOf } from '#policies/needs/lasting-range'
import { type Need, portTitle } from '#policies/needs/need'
import type { ItemKind } from '#policies/store/item-id'
import { itemId } from '#policies/store/item-id'
import { choice } from './choices'
import { type ListedItem, withOnlyId } from './item'
import type { JoinedItems } from './join-items'
import { type Network, risksOfNetwork, withoutOtherServers } from './network-offer'
import type { Offering } from './offer'
import { prefixOf } from './rule-parts'

/** Without `widening`, the rule has the name of the server. Needs with the same `key` share the offer. */
export type LastingRule = { readonly key: string } & Partial<Network>

export function lastingRuleOf(offering: Offering, need: Need): LastingRule | undefined {
  const { context, inventory } = offering
  const key = keyOfOutsideEnd(need)
  if (need.target.kind === 'name' && canAllowName(context, need.target.title)) return { key }
  // Under Cilium, no range matches a node, and an entity names the API server.
  if (need.target.kind !== 'name' && policySupportOf(context).hasCiliumPolicies) return undefined
  const widening = lastingRangeOf(inventory, need)
  return (
    widening && { key: `${key} ${JSON.stringify(widening.peer)}`, ...withoutOtherServers(offering, need, widening) }
  )
}

/** Returns a key for the need's end outside the pods, with its direction and its port. */
export function keyOfOutsideEnd(need: Need): string {
  return `${need.source.owner === undefined ? `from ${need.source.key}` : `to ${need.target.key}`}${portTitle(need)}`
}

export function idOfLastingRule(kind: ItemKind, { key }: LastingRule): string {
  return itemId(kind, '', `lasting ${key}`)
}

/** Returns the offer of one lasting rule for all `members`. `joined` is the item that lists `members`. */
export function lastingOffer(joined: ListedItem, members: JoinedItems, rule: LastingRule): ListedItem {
  const { widening, others = [] } = rule
  const id = idOfLastingRule(joined.kind, rule)
  const effect = widening
    ? ({ kind: 'allow-range', admits: widening.text } as const)
    : ({ kind: 'allow-name' } as const)
  const choices = [choice('allow', effect, risksOfNetwork({ others }))]
  const offerOf = ({ alternative: _, ...member }: ListedItem): ListedItem => ({
    ...member,
    ...withOnlyId(id),
    widening,
    choices,
    adds: member.kind === 'fragile' ? 'lasting' : 'current',
  })
  return { ...offerOf(joined), members: members.map(offerOf) }
}

export function isOfLastingRule({ widening }: LastingRule, peer: PeerMatch): boolean {
  const prefix = prefixOf(peer)
  if (widening?.peer?.kind !== 'ranges') return prefix === undefined
  return prefix !== undefined && widening.peer.blocks.some((block) => isWrittenFor(block, prefix))
}

/** True if a rule for the block has this range. Where a plugin shares an `except` between rules, it has the ranges around that. */
function isWrittenFor({ cidr, except }: AddressBlock, prefix: Prefix): boolean {
  return [cidr, ...subtractPrefixes(cidr, except)].some((one) => printPrefix(one) === printPrefix(prefix))
}
