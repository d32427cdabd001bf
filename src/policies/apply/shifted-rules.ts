/** Finds the applied policies in which an apply moves a rule, for a plugin that refuses calls meanwhile. */

import { printRef } from '#base/finding'
import { sortedJson } from '#base/json'
import { policyAgentOf } from '#diagnosis/context/platform/deviations'
import type { Cluster } from '#objects/model/cluster'
import { refOf } from '#objects/model/meta'
import type { NetworkPolicy, NetworkPolicyRule } from '#objects/model/network-policy'

/** The applied policies in which a rule changes its position, under a plugin that refuses calls meanwhile. */
export type ShiftedRules = {
  readonly plugin: string
  readonly policies: readonly string[]
  /** Set if the input has no applied policy, and the earlier files stand for them. */
  readonly isAssumed: boolean
}

/** The policies of the files, before and after the review's edits. */
type Files = Readonly<Record<'before' | 'after', Cluster>>

/** Objects without any NetworkPolicy can be an export that lacks the kind, so the earlier files then stand for the cluster. */
export function findShiftedRules(cluster: Cluster, files: Files, namespace: string): ShiftedRules | undefined {
  const agent = policyAgentOf(cluster)
  if (agent?.namesSetsByPosition === undefined) return undefined
  const isAssumed = cluster.networkPolicies.size === 0
  const policies = [...files.after.networkPolicies].flatMap(([key, written]) => {
    const applied = (isAssumed ? files.before : cluster).networkPolicies.get(key)
    if (applied === undefined || written.meta.namespace !== namespace) return []
    return shiftsRules(cluster, applied, written) ? printRef(refOf(written.meta)) : []
  })
  return policies.length === 0 ? undefined : { plugin: agent.title, policies, isAssumed }
}

export function shiftsRules(cluster: Cluster, applied: NetworkPolicy, written: NetworkPolicy): boolean {
  return (
    policyAgentOf(cluster)?.namesSetsByPosition !== undefined &&
    (movesRule(applied.ingress, written.ingress) || movesRule(applied.egress, written.egress))
  )
}

/** Whether a peer that stays allowed leaves the set at its rule's position. A rule without peers has no set. */
function movesRule(applied: readonly NetworkPolicyRule[], written: readonly NetworkPolicyRule[]): boolean {
  const peersOf = (rule: NetworkPolicyRule | undefined): readonly string[] =>
    (rule?.peers ?? []).map((peer) => sortedJson(peer, ['path']))
  const kept = new Set(written.flatMap(peersOf))
  return applied.some(
    (rule, at) =>
      written[at] !== undefined && peersOf(rule).some((peer) => kept.has(peer) && !peersOf(written[at]).includes(peer)),
  )
}
