/** The items that the final check adds to a review: refuted claims, and guarantees with a recorded counterexample. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { badRequest } from '#diagnosis/context/query-error'
import { evaluateEndpointPair } from '#network/policy/audit/evaluate-flow'
import type { AuditEndpoint } from '#network/policy/audit/flow-endpoints'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { exceptionsTo, patternsWith } from '#policies/decisions/stated-patterns'
import { type Disagreement, findCounterexamples, findDisagreements } from '#policies/final/check-claims'
import { nameOfEnd } from '#policies/final/match-denial'
import type { Replayed } from '#policies/final/replay-record'
import { type ClaimRefuted, refutedItem } from '#policies/items/codes/claim-refuted'
import { type GuaranteeViolated, isViolatedBesideFiles, violatedItem } from '#policies/items/codes/guarantee-violated'
import { evidenceFacts } from '#policies/items/facts'
import type { AnySituation, ListedItem } from '#policies/items/item'
import { patternsInScope } from '#policies/items/pattern-items'
import { needTitle, portTitle } from '#policies/needs/need'
import { singlePort } from '#policies/patterns/port-sets'
import { isClusterDns } from '#policies/patterns/server-ports'
import { labelsText } from '#policies/record/required-labels'
import { patternWithId } from '#policies/store/decisions'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import { claimsOf } from './state-claims'

export const disagreementsOf = memoize((assessment: ClusterAssessment) =>
  findDisagreements(claimsOf(assessment), assessment.decisions.denials),
)

/** One item for each pair of workloads and port with an end in a reviewed namespace, unless the user has accepted it. */
export function refutedItems(
  assessment: ClusterAssessment,
  disagreements: readonly Disagreement[] = disagreementsOf(assessment),
): readonly ListedItem<ClaimRefuted>[] {
  const { needOf } = claimsOf(assessment)
  const groups = groupBy(disagreements, ({ kind, connection }) => `${kind} ${keyOfConnection(assessment, connection)}`)
  return [...groups].flatMap(([key, same]) => {
    const [{ kind, connection }] = same
    const [home, ...others] = namespacesOf(connection).filter((name) => assessment.judged.has(name))
    if (home === undefined) return []
    const verdict = evaluateEndpointPair(assessment.evaluator, connection.pair)
    const denying = verdict?.kind === 'denied' ? verdict.denials.flatMap(({ policies }) => policies) : []
    const item = refutedItem({
      key,
      title: titleOfConnection(assessment, connection),
      result: kind === 'cut' ? 'fails' : 'passes',
      client: describeEnd(connection.pair.source),
      server: describeEnd(connection.pair.target),
      policies: [...new Set(denying.map(printRef))],
      needs: [...new Set(same.flatMap((one) => needOf(one.connection) ?? []))],
      namespaces: [home, ...others],
    })
    return assessment.decisions.acceptances.has(item.id) ? [] : item
  })
}

/**
 * Returns the items with a violation for each guarantee that has a recorded counterexample. It replaces a milder item of that guarantee.
 * With `base`, only the counterexamples that it lacks count.
 */
export function withCounterexamples<Situation extends AnySituation>(
  assessment: ClusterAssessment,
  items: readonly ListedItem<Situation>[],
  { namespace, base }: { readonly namespace?: string | undefined; readonly base?: ClusterAssessment },
): readonly ListedItem<Situation | GuaranteeViolated>[] {
  const isReported = ({ id }: StatedPattern): boolean =>
    items.some((item) => item.id === id && item.kind === 'open' && !isViolatedBesideFiles(item))
  const violations = patternsInScope(assessment, namespace)
    .filter((stated) => stated.verb === 'deny' && !isReported(stated))
    .flatMap((guarantee) => {
      const isOld = base?.decisions.patterns.some(({ id }) => id === guarantee.id)
      const [first] = counterexamplesOf(assessment, guarantee, isOld ? base : undefined)
      return first === undefined ? [] : violationOf(assessment, guarantee, first)
    })
  return [...items.filter(({ id }) => !violations.some((one) => one.id === id)), ...violations]
}

/** Throws if an edit lets a recorded connection through that a guarantee forbids. */
export function rejectNewCounterexamples(before: ClusterAssessment, after: ClusterAssessment): void {
  for (const guarantee of patternsWith(after, 'deny')) {
    const [first] = counterexamplesOf(after, guarantee, { ...before, decisions: after.decisions })
    if (first === undefined) continue
    // The command can have moved the line.
    const { places = [] } = patternWithId(before.decisions, guarantee.id) ?? {}
    const remedy = isClusterDns(after, first.pair.target.endpoint)
      ? `A default deny lets every pod reach cluster DNS. Delete the guarantee in ${places.join(' and ') || 'this command'}, or close only ingress with --direction ingress.`
      : 'Leave that connection out, or make it an exception.'
    throw badRequest(
      `no file was changed, because the edit would allow the recorded connection ${titleOfConnection(after, first)}, against the guarantee '${guarantee.text}'\n${remedy}`,
    )
  }
}

function counterexamplesOf(
  assessment: ClusterAssessment,
  guarantee: StatedPattern,
  base?: ClusterAssessment,
): readonly Replayed[] {
  const stated = assessment.decisions.patterns.find(({ id }) => id === guarantee.id) ?? guarantee
  const exceptions = exceptionsTo(assessment, stated).map(({ pattern }) => pattern)
  const found = findCounterexamples(claimsOf(assessment), guarantee.pattern, exceptions)
  if (base === undefined || found.length === 0) return found
  const known = new Set(counterexamplesOf(base, guarantee).map((one) => keyOfConnection(base, one)))
  return found.filter((one) => !known.has(keyOfConnection(assessment, one)))
}

function violationOf(
  assessment: ClusterAssessment,
  guarantee: StatedPattern,
  connection: Replayed,
): ListedItem<GuaranteeViolated> {
  const { policyIndex, judged, workspace } = assessment
  const { source, target, protocol, port } = connection.pair
  const memberOf = (end: AuditEndpoint) => {
    const owner = assessment.revisions.ownerOf(end)
    return { title: nameOfEnd(end), of: end.of, endpoint: end.endpoint, ...(owner && { owner }) }
  }
  const example = {
    client: memberOf(source),
    server: memberOf(target),
    ports: singlePort(protocol, port),
  }
  const need = claimsOf(assessment).needOf(connection)
  const homes = [...namespacesOf(connection).filter((name) => judged.has(name)), ...judged, ...workspace.keys()]
  return {
    ...violatedItem(guarantee, { kind: 'violated', state: 'files', policyIndex, example }, assessment),
    namespace: homes[0] ?? '',
    facts: need ? evidenceFacts([need]) : [],
  }
}

function namespacesOf({ pair: { source, target } }: Replayed): readonly string[] {
  return [...new Set([source, target].flatMap(({ namespace, isOnHost }) => (isOnHost ? [] : namespace)))]
}

export function keyOfConnection(assessment: ClusterAssessment, connection: Replayed): string {
  const { source, target, port, protocol } = connection.pair
  return claimsOf(assessment).needOf(connection)?.key ?? `${source.name} ${target.name} ${port}/${protocol}`
}

function titleOfConnection(assessment: ClusterAssessment, connection: Replayed): string {
  const { pair } = connection
  const need = claimsOf(assessment).needOf(connection)
  return need ? needTitle(need) : `${nameOfEnd(pair.source)} → ${nameOfEnd(pair.target)}${portTitle(pair)}`
}

function describeEnd({ endpoint, name }: AuditEndpoint): string {
  if (endpoint.kind === 'address') return printIp(endpoint.ip) + (endpoint.dnsName ? ` (${endpoint.dnsName})` : '')
  if (endpoint.kind !== 'pod') return name
  const { meta } = endpoint.pod
  return `${meta.namespace}/${meta.name} (${labelsText(meta.labels) || 'no labels'})`
}
