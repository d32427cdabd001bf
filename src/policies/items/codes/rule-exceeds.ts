/** `rule-exceeds`: a rule in one of Portolan's policies admits more than the stored access. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { accessIn } from '#policies/access/access'
import { printAccess, printAccessSet } from '#policies/access/access-text'
import { beyond } from '#policies/access/beyond'
import { joinAccess } from '#policies/access/join-access'
import { dnsAccessOf } from '#policies/assessment/assessed-access'
import type { Assessed } from '#policies/assessment/namespace-view'
import { accessOfOwnPolicies, beyondStored } from '#policies/assessment/written-rules'
import { acceptance, removal } from '#policies/items/choices'
import type { Item } from '#policies/items/item'
import { accessOfParts, partsOfAccess } from '#policies/items/part-access'
import { itemId } from '#policies/store/item-id'

/** `access` is what the rule admits and no decision has. */
export type RuleExceeds = { readonly kind: 'rule-exceeds'; readonly access: readonly string[] }

/** The check of the files decides the status, and these items have the choices. A namespace has none before its first write has stored its access. */
export function exceedingItems(view: Assessed): readonly Item<RuleExceeds>[] {
  const { namespace, workspace, decisions } = view
  if (!decisions.access.namespaces.includes(namespace)) return []
  const unlisted = beyondStored(decisions)(accessOfOwnPolicies(workspace, namespace))
  if (unlisted.length === 0) return []
  const exceeding = beyond(unlisted, dnsAccessOf(view, namespace).flatMap(accessIn))
  // The rules at the two ends of a connection are one item.
  const byEnds = groupBy(exceeding, (access) => printAccess({ ...access, ports: [] }))
  return [...byEnds.values()].map((same) => {
    const access = joinAccess(same).map(printAccessSet)
    const removable = partsOfAccess(view, same)
    const isLocked = same.some(({ policy }) => view.parsed.locks.has(printRef(policy)))
    const canRemove = !isLocked && accessOfParts(workspace, removable).length === same.length
    const peers = new Set(same.map(({ policy, peerPath }) => `${printRef(policy)} ${peerPath}`))
    const ofPeers = accessOfOwnPolicies(workspace, namespace).filter(({ policy, peerPath }) =>
      peers.has(`${printRef(policy)} ${peerPath}`),
    )
    return {
      id: itemId('fragile', namespace, `exceeds ${access.toSorted()}`),
      kind: 'fragile',
      section: 'wide',
      title: joinWithLimit(access, 2),
      situation: { kind: 'rule-exceeds', access },
      facts: [],
      choices: canRemove ? [acceptance, removal(removable.length, true)] : [acceptance],
      connections: [],
      parts: canRemove ? removable : partsOfAccess(view, ofPeers),
      accepts: [],
    }
  })
}
