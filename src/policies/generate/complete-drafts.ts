/** Adds the rules for the parts of a recorded connection that its flows lack: other backends, nodes and addresses. */

import { directions } from '#policies/access/access'
import { type Need, subjectOf, type Use } from '#policies/needs/need'
import { rulesOfUses } from '#policies/plans/rules-of-uses'
import type { PodInventory } from '#policies/record/select-pods'
import { rulePeerOfOwner } from '#policies/rules/peer-rules'
import { addRule } from '#policies/rules/rule-draft'
import type { WorkloadRuleDrafts } from '#policies/rules/workload-drafts'

/** `needs` have worked, and have not ended. Their owners can be those of another inventory of the same flows. */
export function completeDrafts(
  inventory: PodInventory,
  all: readonly WorkloadRuleDrafts[],
  { needs, usesFqdns }: { readonly needs: readonly Need[]; readonly usesFqdns: boolean },
): void {
  const byWorkload = new Map(all.map((one) => [`${one.target.namespace}/${one.target.kind}/${one.target.name}`, one]))
  for (const need of needs) {
    const uses = unrecordedUsesOf(need)
    for (const direction of uses.length === 0 ? [] : directions) {
      const drafts = byWorkload.get(subjectOf(need, direction).key)?.[direction]
      const other = direction === 'ingress' ? need.source : need.target
      const owner = other.owner && inventory.byKey.get(other.key)
      const named = owner && rulePeerOfOwner(inventory, owner)
      if (drafts === undefined || (other.owner !== undefined && named === undefined)) continue
      const wanted = { need, direction, uses, named: named?.peer, hasNameRules: usesFqdns }
      for (const rule of rulesOfUses(inventory, wanted, inventory.kind))
        addRule(drafts, { ...named, ...rule, comments: commentsOf(need), time: need.lastSeen, isOwn: false })
    }
  }
}

/** A range admits more than the cluster has today, so only the user can choose one, in the review. */
function unrecordedUsesOf({ uses, standIn, follows, bundle }: Need): readonly Use[] {
  if (follows !== undefined) return []
  const isOfKnownNode = ({ peer }: Use): boolean =>
    peer?.kind === 'recorded' && peer.identity.kind === 'host' && peer.identity.node !== null
  if (bundle?.widening !== undefined) return uses.filter((use) => use.fact === undefined && isOfKnownNode(use))
  return uses.filter(({ fact, peer, isProbe, isGuess, addresses }) => {
    if (isProbe || isGuess || addresses !== undefined) return false
    return fact === undefined ? peer?.kind === 'recorded' : standIn !== undefined && fact.isAllowed
  })
}

function commentsOf({ inheritedFrom, standIn, target }: Need): readonly string[] {
  if (inheritedFrom !== undefined) return ['recorded for a workload that has been replaced']
  if (standIn !== undefined) return [`${target.title} is another backend of the recorded Service`]
  return target.kind === 'name' ? [`an address of ${target.title}`] : []
}
