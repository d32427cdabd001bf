/** Warns that a newly allowed pattern limits nothing, because a rule for everyone stays beside it. */

import { type Finding, printRef } from '#base/finding'
import type { Assessed } from '#policies/assessment/namespace-view'
import type { StatedPattern } from '#policies/decisions/stated-patterns'
import { reviewFinding } from '#policies/findings/review-findings'
import { wideRulesOf } from '#policies/items/wide-rules'
import { printEnd } from '#policies/patterns/pattern'
import { rulesServing } from '#policies/reach/find-cuts'
import { populationOf } from '#policies/reach/population'

export function widerRuleNotes(assessed: Assessed, allowed: readonly StatedPattern[]): readonly Finding[] {
  return allowed.flatMap(({ pattern, text }) => {
    const { client } = pattern
    if (
      client.kind === 'internet' ||
      printEnd(client) === '*' ||
      (client.kind === 'range' && client.prefix.length === 0)
    )
      return []
    const forCrowds = wideRulesOf(assessed).filter(
      ({ breadth, policy }) => breadth === 'crowd' && policy.direction === 'ingress',
    )
    if (forCrowds.length === 0) return []
    const serving = new Set(rulesServing(populationOf(assessed), pattern, assessed.namespace).map(({ rule }) => rule))
    return forCrowds
      .filter(({ rule }) => serving.has(rule))
      .slice(0, 1)
      .map(({ policy, rule, peerTitle }) =>
        reviewFinding('review.wider-rule', {
          message: `${text} limits nothing, because ${rule.path} of ${printRef(policy.source.object)} still admits ${peerTitle}`,
          hint: 'to admit only this client, delete that rule, and allow the pattern again',
        }),
      )
  })
}
