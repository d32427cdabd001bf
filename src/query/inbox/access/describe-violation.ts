/** What a person can do in the browser about a guarantee that the files violate, or that forbids a connection. */

import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { judgeGuarantee, statesOfReview } from '#policies/assessment/judge-guarantees'
import { idOfNeed } from '#policies/decisions/ids'
import { isDeclared, isRecorded } from '#policies/needs/need'
import { parsePattern } from '#policies/patterns/parse-pattern'
import { isWithinPattern } from '#policies/patterns/pattern-scope'
import { needsOfStep, patternEndOf, patternPortsOf } from '#policies/review/allowed-steps'
import type { QuestionItem } from '#policies/review/questions/question'
import type { Connection } from './access-change'
import { connectionOf } from './list-rows'

export type Violation = {
  /** The pattern of the guarantee. */
  readonly guarantee: string
  /** A forbidden connection that the files allow. */
  readonly connection: Connection
  /** The ids of the recorded or declared connections between its two workloads. */
  readonly ids: readonly string[]
  /** Unset if an exception for that connection would leave nothing of the guarantee. */
  readonly canExcept: boolean
  /** Unset if no rule admits the connection, because both ends are open. */
  readonly hasRules: boolean
  /** The namespaces of its ends that have no default deny, and that the review can close. */
  readonly openNamespaces: readonly string[]
  /** The lines that state the guarantee. */
  readonly places: readonly string[]
}

/** A connection of a question that can be allowed only once it is an exception to `guarantee`. */
export type OfferedException = { readonly guarantee: string; readonly connection: Connection }

export function offerExceptions(items: readonly QuestionItem[]): readonly OfferedException[] {
  const offers = items
    .flatMap(({ facts }) => facts)
    .flatMap((fact) => {
      if (fact.kind !== 'against-guarantee' || fact.exception === null) return []
      return { guarantee: fact.guarantee, connection: connectionOf(parsePattern(fact.exception, 'an exception')) }
    })
  return [...new Map(offers.map((offer) => [JSON.stringify(offer), offer])).values()]
}

export function describeViolation(assessment: ClusterAssessment, item: QuestionItem | undefined): Violation | null {
  const situation = item?.facts[0]
  if (item === undefined || situation?.kind !== 'guarantee-violated' || situation.state !== 'files') return null
  const stated = assessment.decisions.patterns.find(({ id }) => id === item.id)
  const verdict = stated && judgeGuarantee(assessment, stated, statesOfReview(assessment))
  if (stated === undefined || verdict?.kind !== 'violated') return null
  const { inventory } = assessment
  const { client, server, ports } = verdict.example
  const pattern = {
    client: patternEndOf(inventory, client) ?? stated.pattern.client,
    server: patternEndOf(inventory, server) ?? stated.pattern.server,
    ports: patternPortsOf(ports) ?? stated.pattern.ports,
  }
  const ends = { source: { member: client, owner: client.owner }, target: { member: server, owner: server.owner } }
  const needs = (client.owner && server.owner && needsOfStep(assessment.clusterNeeds, { ends }, ports)) ?? []
  return {
    guarantee: stated.text,
    connection: connectionOf(pattern),
    ids: needs.filter((need) => isRecorded(need) || isDeclared(need)).map((need) => idOfNeed(need)),
    canExcept: !isWithinPattern(inventory, stated.pattern, pattern),
    hasRules: item.rules.length > 0,
    openNamespaces: situation.openNamespaces,
    places: situation.places,
  }
}
