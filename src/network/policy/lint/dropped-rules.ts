/** Finds the access that a policy loses when another version replaces it. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { describePeer, describePorts } from '#network/policy/evaluate/describe-policy'
import type { CompiledPolicy, PolicyRule } from '#network/policy/rules/policy-rule'
import { narrowedRule, splitRule } from '#network/policy/rules/split-rules'
import { coversRule } from './covers'

/** `rule` has one peer of the old rule, and only the ports that this peer loses. */
export type DroppedRule = { readonly policy: CompiledPolicy; readonly rule: PolicyRule }

/** Compares the policies that have the same kind, namespace and name in both lists. */
export function droppedRules(old: readonly CompiledPolicy[], next: readonly CompiledPolicy[]): readonly DroppedRule[] {
  const byName = groupBy(next, ({ source }) => printRef(source.object))
  return old.flatMap((policy) => {
    const versions = byName.get(printRef(policy.source.object))
    if (versions === undefined) return []
    const kept = versions.flatMap(({ direction, rules }) => (direction === policy.direction ? rules : []))
    const isLost = (part: PolicyRule): boolean =>
      !kept.some((one) => one.action === part.action && coversRule(one, part))
    return policy.rules.flatMap((rule) => {
      const lost = splitRule({ policy, rule }).filter((part) => isLost(narrowedRule(part)))
      return [...groupBy(lost, ({ peer }) => peer).values()].map((same) => {
        const ports = rule.ports === 'any' ? rule.ports : same.flatMap(({ port }) => port ?? [])
        return { policy, rule: { ...narrowedRule(same[0]), ports } }
      })
    })
  })
}

export function printDroppedRule({ policy: { direction }, rule: { action, peers, ports } }: DroppedRule): string {
  const peer = peers === 'any' ? 'any peer' : peers.map(describePeer).join(', ')
  return `${action === 'allow' ? '' : 'denied '}${direction === 'ingress' ? 'ingress from' : 'egress to'} ${peer} on ${describePorts(ports)}`
}
