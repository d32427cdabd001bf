/** Keeps the blocked and the unexplained connections out of a draft, and reports what the draft does to them. */

import type { Finding } from '#base/finding'
import type { Context } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import type { DeclaredConnection } from '#diagnosis/dependencies/declared-connections'
import type { EndpointPair } from '#network/policy/audit/denials'
import {
  createFlowEvaluator,
  endpointPairsOfConnection,
  evaluateEndpointPair,
} from '#network/policy/audit/evaluate-flow'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { Evidence } from '#policies/assessment/collect-evidence'
import type { BlockFinder, IntendedBlock } from '#policies/assessment/find-block'
import { needOfPair } from '#policies/assessment/find-block'
import { generateFinding } from '#policies/findings/generate-findings'
import type { GenerationResult } from '#policies/generate/generate-policies'
import { needSourcesOf } from '#policies/needs/build-needs'
import { trafficOfDeclared } from '#policies/needs/declared-traffic'
import type { Need } from '#policies/needs/need'
import { withoutPolicies } from '#policies/record/flow-engine'
import { collectedConnections, type FlowCollector, type ObservedConnection } from '#policies/record/gather-flows'
import { wordBlock } from './intended-block'

type BlockedFacts = ReadonlyMap<ObservedConnection, IntendedBlock>

/** Marks the forbidden connections of the collector as denied, so that they get no rule, and returns them. */
export function withholdBlocked(
  context: Context,
  collector: FlowCollector,
  finder: BlockFinder | undefined,
): BlockedFacts {
  const blocked = new Map<ObservedConnection, IntendedBlock>()
  if (finder === undefined) return blocked
  for (const [fact, pairs] of allowedPairsOf(context, collector)) {
    const block = pairs.map(finder.ofPair).find(Boolean)
    if (block === undefined) continue
    blocked.set(fact, block)
    withhold(fact)
  }
  return blocked
}

/** Marks the connections of these needs as denied, so that they get no rule. */
export function withholdNeeds(
  context: Context,
  collector: FlowCollector,
  evidence: Evidence,
  needs: ReadonlySet<Need>,
): void {
  if (needs.size === 0) return
  const keys = new Set([...needs].map(({ key }) => key))
  const sources = needSourcesOf(context, evidence)
  for (const [fact, pairs] of allowedPairsOf(context, collector)) {
    // A call to a Service stays if it is usual for one of the backends.
    if (pairs.length > 0 && pairs.every((pair) => keys.has(needOfPair(sources, pair).key))) withhold(fact)
  }
}

/** Returns the ends of each connection that has worked. */
export function allowedPairsOf(
  context: Context,
  collector: FlowCollector,
): ReadonlyMap<ObservedConnection, readonly EndpointPair[]> {
  const { ends } = collector
  const evaluator = createFlowEvaluator(preparedPoliciesOf(withoutPolicies(context)).base, ends.index, ends)
  const allowed = [...collectedConnections(collector)].filter(({ isAllowed }) => isAllowed)
  return new Map(allowed.map((fact) => [fact, endpointPairsOfConnection(evaluator, fact)]))
}

function withhold(fact: ObservedConnection): void {
  fact.isAllowed = false
  fact.mayBeDenied = true
  fact.isBlockedOnPurpose = true
}

/** The findings about the withheld connections whose client or server has a draft. */
export function reportWithheld(
  blocked: BlockedFacts,
  { ends }: FlowCollector,
  { policyIndex, inventory }: GenerationResult,
): readonly Finding[] {
  if (blocked.size === 0) return []
  const evaluator = createFlowEvaluator(policyIndex, inventory.index, ends)
  return [...blocked].flatMap(([fact, block]) => {
    const pairs = endpointPairsOfConnection(evaluator, fact).filter((pair) => isSelected(policyIndex, pair))
    const isAllowed = pairs.some((pair) => evaluateEndpointPair(evaluator, pair) === undefined)
    return pairs.length === 0 ? [] : blockFinding(block, isAllowed)
  })
}

export function blockFinding(block: IntendedBlock, isAllowed: boolean): Finding {
  if (!isAllowed)
    return generateFinding('generate.blocked-on-purpose', { message: `${wordBlock(block)}, so it gets no rule` })
  return generateFinding('generate.allows-blocked', {
    message: `${wordBlock(block, false)}, but a rule of the draft allows it`,
    hint: 'narrow that rule before you apply the draft',
  })
}

export const unmergedFinding: Finding = generateFinding('generate.blocked-on-purpose', {
  message: 'the rules are not merged, because a merged rule can allow what the decisions forbid',
  hint: 'state the wider rule with portolan policy review --allow PATTERN',
})

/** Returns a filter for the declared connections that a draft must allow. */
export function unlessBlocked(
  context: Context,
  finder: BlockFinder | undefined,
): (connection: DeclaredConnection) => boolean {
  return (connection) =>
    finder === undefined || !trafficOfDeclared(withoutPolicies(context), connection, true).some(finder.ofDeclared)
}

export function isSelected(policyIndex: PolicyIndex, { source, target }: EndpointPair): boolean {
  return (
    policiesSelecting(policyIndex, 'ingress', target.of).policies.length > 0 ||
    policiesSelecting(policyIndex, 'egress', source.of).policies.length > 0
  )
}
