/** `denial-untested`: a change may admit a connection that the user has denied, and the input lacks an end to test it with. */

import { type Finding, printRef } from '#base/finding'
import { memoize } from '#base/memoize'
import { joinWithLimit } from '#base/text'
import type { Direction, PolicyRule } from '#network/policy/rules/policy-rule'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { questionOfSet } from '#policies/assessment/judge-denied-sets'
import { unlabeledPodOf, viewOf } from '#policies/assessment/namespace-view'
import { denialsOf } from '#policies/decisions/decided-needs'
import { portRangeOfDenial } from '#policies/decisions/denied-sets'
import { portsOfNeed } from '#policies/decisions/pattern-of-need'
import { namespaceAt } from '#policies/decisions/stored-ends'
import { reviewFinding } from '#policies/findings/review-findings'
import { needsOfDenial } from '#policies/items/codes/connection-admitted'
import { describeExample, type ExampleConnection } from '#policies/items/codes/guarantee-violated'
import type { ListedItem } from '#policies/items/item'
import { type Pattern, type PatternEnd, podEndsOf } from '#policies/patterns/pattern'
import { ownersOfEnd } from '#policies/patterns/pattern-scope'
import { type Example, findPossible, judgePair } from '#policies/reach/find-possible'
import { type Member, memberOf, populationOf } from '#policies/reach/population'
import type { ReachQuestion } from '#policies/reach/question'
import type { PodInventory } from '#policies/record/select-pods'
import { resultOfDecision } from '#policies/review/checked-denials'
import type { Denial } from '#policies/store/decisions'
import { shownTitleOf, shownTitlesOf } from '#policies/store/shown-title'
import { isSet, parseTitledEnd } from '#policies/store/titled-ends'
import type { Change } from '../assess-change'
import { riskItem } from '../risk-item'
import { effectOf } from '../side'

/** `example` is a connection that the change opens, and that can be the denied one. */
export type DenialUntested = { readonly kind: 'denial-untested'; readonly example: ExampleConnection }

export function untestedDenialItems(change: Change): readonly ListedItem<DenialUntested>[] {
  return denialsAtRisk(change).flatMap(({ denial, namespace, example }) => {
    return riskItem<DenialUntested>(viewOf(change.after.lasting, namespace), {
      kind: 'unseen',
      meaning: `untested denial ${denial.id}`,
      isCommon: true,
      extent: [example.client, example.server, ...[...change.policies.values()].map(effectOf)],
      title: `the input cannot show whether ${shownTitleOf(denial)} stays blocked`,
      situation: { kind: 'denial-untested', example },
    })
  })
}

/**
 * Returns a warning that names the other denials which the input cannot test: those that it could test before the change,
 * and those whose port a changed policy may open for their ends.
 */
export function untestedDenialNotes(change: Change): readonly Finding[] {
  const { lasting } = change.lingering ?? change.after
  const listed = new Set(
    [...denialsAtRisk(change).map(({ denial }) => denial), ...change.addedDecisions].map(({ id }) => id),
  )
  const untested = lasting.decisions.denials.filter((denial) => {
    const decision = lasting.decisions.byId.get(denial.id)
    if (decision === undefined || decision.isDecline || listed.has(denial.id)) return false
    if (!['unknown', 'untested'].includes(resultOfDecision(lasting, decision))) return false
    if (resultOfDecision(change.before.lasting, decision) === 'fails') return true
    return mayOpenPort(change, denial) && !isRuledOut(change, denial)
  })
  if (untested.length === 0) return []

  const message = `these denials were not checked, because the input does not show whether a rule admits them: ${joinWithLimit(shownTitlesOf(untested), 5)}`
  return [reviewFinding('review.weak-evidence', { message })]
}

/** True if a changed policy at one end of a denial has an allow rule that can include its port. */
function mayOpenPort({ after, policies }: Change, denial: Denial): boolean {
  const namespaceOf = (direction: Direction): string | undefined =>
    namespaceAt(after.lasting.decisions, denial, direction === 'egress' ? 'source' : 'target')
  const { from, to } = portRangeOfDenial(denial)
  const mayHavePort = ({ ports }: PolicyRule): boolean =>
    ports === 'any' || ports.some((one) => one.kind !== 'range' || (one.range.from <= to && from <= one.range.to))
  return after.lasting.policyIndex.policies.some(
    ({ source: { object }, direction, rules }) =>
      policies.has(printRef(object)) &&
      (!object.namespace || namespaceOf(direction) === object.namespace) &&
      rules.some((rule) => rule.action === 'allow' && mayHavePort(rule)),
  )
}

type DenialAtRisk = { readonly denial: Denial; readonly namespace: string; readonly example: ExampleConnection }

/** Returns the denials that no other item tests, and whose port the change opens only for pods that the input lacks. */
const denialsAtRisk = memoize((change: Change): readonly DenialAtRisk[] => {
  const { lasting } = change.lingering ?? change.after
  const { inventory, decisions, clusterNeeds } = lasting
  if (decisions.denials.length === 0) return []
  const known = new Set([...clusterNeeds.all.values()].flatMap((need) => denialsOf(lasting, need)))
  const absent = new Map(decisions.denials.filter((one) => !known.has(one)).map((one) => [one.id, one]))
  return [...absent.values()].flatMap((denial) => {
    const patterns = patternsOfDenial(inventory, denial)
    const namespace = patterns.flatMap(podEndsOf).find((end) => change.touched.includes(end.namespace))?.namespace
    if (namespace === undefined || isTestedByNeeds(lasting, namespace, denial)) return []
    const [example] = patterns.flatMap((pattern) => {
      const found = findPossible(populationOf(lasting), newAccessIn(change, pattern))
      if (found.kind === 'none' || found.example === undefined) return []
      return opensForKnownPod(change, pattern, found.example) ? [] : found.example
    })
    return example === undefined ? [] : { denial, namespace, example: describeExample(example) }
  })
})

/** True if `connection-admitted` has the answer: it knows both ends, or a rule admits every pod of the absent one's namespace. */
function isTestedByNeeds(assessment: ClusterAssessment, namespace: string, denial: Denial): boolean {
  if (isSet(denial)) return questionOfSet(assessment, denial) !== undefined
  return needsOfDenial(viewOf(assessment, namespace), denial).some(
    (need) =>
      (need.source.kind !== 'guess' && need.target.kind !== 'guess') || assessment.verdictOf(need).kind === 'allowed',
  )
}

/** Returns patterns that include the denied connection: one for its server, and one for each address that the server's name had. */
function patternsOfDenial(inventory: PodInventory, denial: Denial): readonly Pattern[] {
  const client = patternEndOf(inventory, denial.source)
  const ports = portsOfNeed(denial, { ports: portRangeOfDenial(denial) })
  if (client === undefined || ports === undefined) return []
  return [denial.target, ...denial.addresses]
    .flatMap((title) => patternEndOf(inventory, title) ?? [])
    .map((server) => ({ client, server, ports }))
}

/** Returns the end that a denial names. An absent workload can return with other labels, so it can be any pod of its namespace. */
function patternEndOf(inventory: PodInventory, title: string): PatternEnd | undefined {
  const end = parseTitledEnd(title)
  if (end?.kind !== 'workload' || ownersOfEnd(inventory, end).length > 0) return end
  return { kind: 'labels', namespace: end.namespace, labels: {} }
}

function newAccessIn({ before }: Change, pattern: Pattern): ReachQuestion {
  return { pattern, exceptions: [], earlier: { population: populationOf(before.lasting), exceptions: [] } }
}

/** True if the new access is for the labels of a pod of the input, in the place of an absent end. That pod explains the rule. */
function opensForKnownPod(change: Change, pattern: Pattern, example: Example): boolean {
  const { lasting } = change.lingering ?? change.after
  const population = populationOf(lasting)
  return (['client', 'server'] as const).some((role) => {
    const end = pattern[role]
    if (end.kind !== 'labels') return false
    const opensFor = (pod: Member): boolean => {
      const pair = { ...example, [role]: pod }
      return judgePair(population, newAccessIn(change, pattern), pair.client, pair.server).kind === 'allowed'
    }
    const unlabeled = memberOf(lasting.policyIndex, 'any pod', unlabeledPodOf(lasting, end.namespace).endpoint)
    return ownersOfEnd(lasting.inventory, end).flatMap(population.podsOf).some(opensFor) && !opensFor(unlabeled)
  })
}

/** True if the input has the namespaces of a denial, and no pod that they can get gains its access. */
function isRuledOut(change: Change, denial: Denial): boolean {
  const population = populationOf((change.lingering ?? change.after).lasting)
  const patterns = patternsOfDenial(population.inventory, denial)
  return (
    patterns.length > 0 &&
    patterns.flatMap(podEndsOf).every(({ namespace }) => population.namespaces.has(namespace)) &&
    patterns.every((pattern) => findPossible(population, newAccessIn(change, pattern)).kind === 'none')
  )
}
