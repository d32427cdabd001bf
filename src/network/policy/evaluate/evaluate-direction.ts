/** Evaluates one direction of a connection, without explaining the policies that do not match. */

import { printRef } from '#base/finding'
import type { Direction } from '#network/policy/rules/policy-rule'
import { describeClosedByDefault, isOnlyClusterDefault, printClosingCommand } from '#objects/model/cluster-default'
import { purposesOf } from '#objects/model/deny-marks'
import type { Hop } from './hops'
import type { PolicyIndex } from './policy-index'
import { rulesAtPort } from './port-match'
import { decisionAt } from './port-segments'
import { portTableOf } from './port-table'
import type { Decision } from './result'
import { selectRules } from './select-rules'
import type { DirectionRules, ExplainedDecision, RuleAtPort } from './semantics'

export type EvaluatedDirection = {
  readonly directionRules: DirectionRules
  readonly rules: readonly RuleAtPort[]
  readonly explained: ExplainedDecision
}

/** The decision alone. It comes from the cached table, unless the port depends on the rule's peer. */
export function decideHop(policyIndex: PolicyIndex, direction: Direction, hop: Hop): Decision {
  const { ends, at } = hop
  return at.selectorPort === undefined
    ? decisionAt(portTableOf(policyIndex, direction, ends).protocols[at.protocol], at.port)
    : evaluateDirection(policyIndex, direction, hop).explained.decision
}

export function evaluateDirection(
  policyIndex: PolicyIndex,
  direction: Direction,
  { ends, at }: Hop,
): EvaluatedDirection {
  const directionRules = selectRules(policyIndex, direction, ends)
  const rules = rulesAtPort(directionRules, at)
  const explained = policyIndex.semantics.evaluator(directionRules, rules, at)
  const advised = withIntendedDenial(policyIndex, rules, withClusterDefault(policyIndex, directionRules, explained))
  return { directionRules, rules, explained: advised }
}

/** Replaces the advice to add a rule to the policy of `namespace *`, which would open every namespace. */
function withClusterDefault(
  { cluster }: PolicyIndex,
  { subject: { namespace }, policies }: DirectionRules,
  explained: ExplainedDecision,
): ExplainedDecision {
  if (explained.decision !== 'denied' || namespace === undefined) return explained
  const selecting = policies.map(({ source }) => source.object)
  if (!isOnlyClusterDefault(cluster, selecting)) return explained
  const advice = `${describeClosedByDefault(namespace)}; to give it lines, run: ${printClosingCommand(namespace)}`
  return { ...explained, changes: [advice] }
}

/** Replaces the advice to override a deny policy that Portolan wrote, which would defeat a guarantee or an isolation. */
function withIntendedDenial(
  { cluster }: PolicyIndex,
  rules: readonly RuleAtPort[],
  explained: ExplainedDecision,
): ExplainedDecision {
  const purposes = purposesOf(cluster)
  if (purposes.size === 0 || explained.decision !== 'denied') return explained
  const [purpose] = rules
    .filter(({ rule }) => rule.action === 'deny' && explained.deciding.has(rule))
    .flatMap(({ policy }) => purposes.get(printRef(policy.source.object)) ?? [])
  if (purpose === undefined) return explained
  const advice =
    purpose.kind === 'guarantee'
      ? `nothing, if the guarantee never ${purpose.subject} is meant to block this; otherwise add an exception with portolan policy review`
      : `nothing, while ${purpose.subject} must stay isolated; portolan policy review prints the command that ends the isolation`
  return { ...explained, changes: [advice] }
}
