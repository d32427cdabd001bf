/** Describes a matching rule with all its ports and peers, including those that the connection does not use. */
import type { Direction } from '#policy/rules/policy-rule'
import { describePeer, describePolicy, describePorts, describeRule } from './describe-policy'
import type { RuleReport } from './result'
import type { RuleAtPort } from './semantics'

const verbs = { allow: 'allows', deny: 'denies', pass: 'passes on' } as const

export function reportRule(
  { policy, rule, isCertain }: RuleAtPort,
  decides: boolean,
  direction: Direction,
): RuleReport {
  const { object, origin } = policy.source
  const side = direction === 'ingress' ? 'from' : 'to'
  const whom = rule.peers === 'any' ? 'anybody' : [...new Set(rule.peers.map(describePeer))].join(' or ') || 'nobody'
  const then = (rule.consequences ?? []).map(({ sentence }) => `; ${sentence}`).join('')
  return {
    object,
    origin,
    path: rule.path,
    ...(rule.name !== undefined && { name: rule.name }),
    action: rule.action,
    decides,
    isCertain,
    sentence: `${describePolicy(policy)} ${describeRule(rule)} ${verbs[rule.action]} ${describePorts(rule.ports)} ${side} ${whom}${then}`,
  }
}
