/** Warns where the rules admit more than a newly allowed pattern says. */

import { type Finding, printRef } from '#base/finding'
import type { Assessed } from '#policies/assessment/namespace-view'
import { reviewFinding } from '#policies/findings/review-findings'
import { selectedWith } from '#policies/items/rule-ends'
import { wideRulesOf } from '#policies/items/wide-rules'
import { podEndsOf, printEnd } from '#policies/patterns/pattern'
import { ownersOfEnd } from '#policies/patterns/pattern-scope'
import { rulesServing } from '#policies/reach/find-cuts'
import { populationOf } from '#policies/reach/population'
import { printOwner } from '#policies/record/pod-owners'
import type { StatedPattern } from '#policies/store/pattern-decisions'

export function widerRuleNotes(assessed: Assessed, allowed: readonly StatedPattern[]): readonly Finding[] {
  return [...crowdNotes(assessed, allowed), ...allowed.flatMap((stated) => sameLabelNotes(assessed, stated))]
}

function sameLabelNotes({ inventory, namespace }: Assessed, { pattern, text }: StatedPattern): readonly Finding[] {
  const named = podEndsOf(pattern).flatMap((end) => (end.kind === 'workload' ? ownersOfEnd(inventory, end) : []))
  return [...new Set(named)]
    .filter((owner) => owner.namespace === namespace)
    .flatMap((owner) => {
      const twins = selectedWith(inventory, owner).filter((other) => !named.includes(other) && other.running.size > 0)
      return twins.map((twin) =>
        reviewFinding('review.wider-rule', {
          message: `${printOwner(twin)} has the labels of ${owner.name}, and gets the same access from ${text}`,
          hint: 'to tell them apart, give one of them a label of its own, and then remove the pattern and allow it again',
        }),
      )
    })
}

/** A pattern limits nothing if a rule for everyone stays beside it. */
function crowdNotes(assessed: Assessed, allowed: readonly StatedPattern[]): readonly Finding[] {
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
