/** Determines whether each policy that selects an end of a recorded flow allows or denies it, by direction. */

import { type ObjectRef, printRef } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import type { ObservedFlow } from '#flows/observed-flow'
import { evaluateDirection } from '#network/policy/evaluate/evaluate-direction'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { AuditDenial, AuditVerdict, EndpointPair } from './denials'
import { endpointPairsOfFlow, type FlowEvaluator } from './evaluate-flow'
import { hopsOfPair, localityBetween } from './explain-pair'

export type PolicyEffect = {
  readonly policy: ObjectRef
  readonly direction: Direction
  /** Null when the policy allows the flow. */
  readonly reason: string | null
  /** The end that the policy does not select. */
  readonly other: string
}

export type FlowPolicyEffects = { readonly verdict: AuditVerdict; readonly effects: readonly PolicyEffect[] }

export type PolicyEffectsEvaluator = {
  readonly evaluator: FlowEvaluator
  /** Caches the allowing policies by class pair and port. */
  readonly allowances: Map<string, readonly Allowance[]>
}

type Allowance = { readonly policy: ObjectRef; readonly direction: Direction }

export function createEffectsEvaluator(evaluator: FlowEvaluator): PolicyEffectsEvaluator {
  return { evaluator, allowances: new Map() }
}

/** A flow with an unknown verdict has no per-policy effects. */
export function policyEffectsOf(
  effectsEvaluator: PolicyEffectsEvaluator,
  flow: ObservedFlow,
  verdict: AuditVerdict,
): FlowPolicyEffects {
  const { evaluator } = effectsEvaluator
  if (verdict.kind === 'unknown') return { verdict, effects: [] }
  const denials = verdict.kind === 'denied' ? verdict.denials : []
  const denying = denials.flatMap((denial) =>
    denial.policies.map((policy) => {
      const { direction, other } = denial
      return { policy, direction, other, reason: reasonOf(denial, flow) }
    }),
  )
  const effects = new Map(denying.map((effect) => [keyOfEffect(effect), effect as PolicyEffect]))
  for (const pair of endpointPairsOfFlow(evaluator, flow)) {
    for (const allowance of allowancesOf(effectsEvaluator, pair)) {
      if (denials.some(({ direction }) => direction === allowance.direction)) continue
      const other = allowance.direction === 'egress' ? pair.target.name : pair.source.name
      const effect = { ...allowance, other, reason: null }
      if (!effects.has(keyOfEffect(effect))) effects.set(keyOfEffect(effect), effect)
    }
  }
  return { verdict, effects: [...effects.values()] }
}

function keyOfEffect({ policy, direction }: Allowance): string {
  return `${direction} ${printRef(policy)}`
}

function reasonOf({ isByRule, other, port, direction }: AuditDenial, { protocol }: ObservedFlow): string {
  const what = `${direction === 'egress' ? 'to' : 'from'} ${other} on ${protocol} ${port}`
  return isByRule ? `a rule denies traffic ${what}` : `no rule allows traffic ${what}`
}

function allowancesOf({ evaluator, allowances }: PolicyEffectsEvaluator, pair: EndpointPair): readonly Allowance[] {
  const { source, target, protocol, port } = pair
  const locality = localityBetween(source, target)
  const key = `${source.of.id} ${target.of.id} ${locality} ${protocol} ${port} ${target.via?.address} ${target.via?.port}`
  return getOrAdd(allowances, key, () => {
    const hops = hopsOfPair(evaluator.policyIndex, pair)
    const created = (['egress', 'ingress'] as const).flatMap((direction): readonly Allowance[] => {
      const { rules, explained } = evaluateDirection(evaluator.policyIndex, direction, hops[direction])
      if (explained.decision !== 'allowed') return []
      return rules
        .filter(({ rule }) => explained.deciding.has(rule) && rule.action === 'allow')
        .map(({ policy }) => ({ policy: policy.source.object, direction }))
    })
    return [...new Map(created.map((one) => [keyOfEffect(one), one])).values()]
  })
}
