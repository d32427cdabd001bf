/** Finds the parts of the rules that were written for an item, so that a decision can take them away again. */

import { addressBitsOf, containsPrefix, type Prefix, printPrefix } from '#base/prefix'
import { subtractPrefixes } from '#base/subtract-prefixes'
import type { RuleAtPort } from '#network/policy/evaluate/semantics'
import type { PeerMatch } from '#network/policy/rules/policy-rule'
import type { AddressBlock } from '#policies/access/access'
import { type EditScope, editableDirections } from '#policies/assessment/namespace-view'
import { theInternet } from '#policies/needs/address-ranges'
import { isGuessed } from '#policies/needs/need'
import type { Judging } from '#policies/standing/judging'
import type { Item, RulePart } from './item'
import { isNodeEntity, narrowestOf, prefixOf, rulesToClose } from './rule-parts'

export function partsOfAllowed(
  view: Judging & EditScope,
  item: Pick<Item, 'connections' | 'widening'>,
): readonly RulePart[] {
  return narrowestOf(rulesOfAllowed(view, item, { isReplaced: false }))
}

/**
 * Returns the rules that allow an item. A wide rule has a range for each IP family, or several, of which the recorded
 * connections match only some. If the rule `isReplaced`, both families go, even for an item about one address.
 */
export function rulesOfAllowed(
  view: Judging & EditScope,
  { connections, widening }: Pick<Item, 'connections' | 'widening'>,
  { isReplaced }: { readonly isReplaced: boolean },
): readonly RuleAtPort[] {
  const wide = widening?.peer?.kind === 'world' ? theInternet.peer : widening?.peer
  const blocks = wide?.kind === 'ranges' ? wide.blocks : []
  const matched = connections
    .flatMap((need) => rulesToClose(view, need, editableDirections(view, need)))
    .flatMap((one) => one.matched)
  const matchesWholeFamily = matched.some(({ peers }) => peers.some((peer) => prefixOf(peer)?.length === 0))
  const takesBothFamilies = connections.some(isGuessed) || (isReplaced && matchesWholeFamily)
  const isOfItem = (peer: PeerMatch): boolean => {
    const prefix = prefixOf(peer)
    if (prefix === undefined) return false
    if (prefix.length === addressBitsOf(prefix.ip.family)) return blocks.some((block) => isWrittenFor(block, prefix))
    if (prefix.length === 0 && takesBothFamilies) return true
    return blocks.some(
      ({ cidr, except }) => containsPrefix(cidr, prefix) && !except.some((one) => containsPrefix(one, prefix)),
    )
  }
  const isForAnyClient = connections.some(({ source }) => source.role === 'any-client')
  return matched.map((one) => {
    const { rule, peers } = one
    if (rule.peers === 'any') return one
    // A node that forwards an outside client's connection gives it its own address.
    const takesNodes = isForAnyClient && peers.some((peer) => peer.kind === 'own' && peer.entity === 'world')
    const further = rule.peers.filter((peer) => isOfItem(peer) || (takesNodes && isNodeEntity(peer)))
    return { ...one, peers: [...peers, ...further] }
  })
}

/** True if a rule for the block has this range. Where a plugin shares an `except` between rules, it has the ranges around that. */
export function isWrittenFor({ cidr, except }: AddressBlock, prefix: Prefix): boolean {
  return [cidr, ...subtractPrefixes(cidr, except)].some((one) => printPrefix(one) === printPrefix(prefix))
}
