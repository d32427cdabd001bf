/** Sorts acceptances by what they accept. A line of the decisions file has only an id, so each possible id is computed. */

import { groupBy } from '#base/group-by'
import { directions } from '#policies/access/access'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { idOfBaseline, takenBaselines } from '#policies/assessment/baselines'
import { viewOf } from '#policies/assessment/namespace-view'
import { idsOfNeed } from '#policies/decisions/ids'
import { idOfWideAcceptance } from '#policies/items/codes/connection-undecided'
import { openItems } from '#policies/items/codes/rule-open'
import { idOfWideRule } from '#policies/items/codes/rule-wide'
import { unseenIdOf } from '#policies/items/listing'
import { idOfLack, type LackKind, lackKinds, lackOf } from '#policies/items/record-lacks'
import { wideRulesOf } from '#policies/items/wide-rules'
import { needTitle, workloadEnd } from '#policies/needs/need'
import { closedCluster } from '#policies/store/closed-cluster'
import type { Decision } from '#policies/store/decisions'
import { titleOfDecision } from '#policies/store/decisions'
import { dnsProxyId } from '#policies/store/item-id'
import { shownTitleOf } from '#policies/store/shown-title'

/**
 * Besides the lacks of the record: a `workload` that was not seen, a `fragile` rule, a connection that stays
 * `admitted` by a wider rule, and any `other`, whose subjects are the descriptions in the decisions file.
 */
export type RiskKind = LackKind | 'workload' | 'fragile' | 'admitted' | 'other'

export type AcceptedRisk = {
  readonly kind: RiskKind
  readonly subjects: readonly string[]
  readonly reason: string | null
  /** The UTC dates on which they were accepted, if those are stored. */
  readonly dates?: readonly string[]
}

/** A summary lists a wide rule or a baseline as such, so its acceptance is left out. */
export function describeAcceptances(
  assessment: ClusterAssessment,
  decisions: readonly Decision[],
): readonly AcceptedRisk[] {
  const accepted = decisions.filter(({ verb, id }) => verb === 'accept' && id !== closedCluster.id)
  if (accepted.length === 0) return []
  const ofRules = idsOfWideRules(assessment)
  const meanings = meaningsOfIds(assessment, accepted)
  const harmless = idsWithoutRisk(assessment, accepted)
  const risks = accepted
    .filter(({ id }) => !ofRules.has(id) && !harmless.has(id))
    .map((decision) => ({
      ...(meanings.get(decision.id) ?? { kind: 'other' as const, subject: shownTitleOf(decision.subject) }),
      reason: decision.reason ?? null,
      date: decision.date,
    }))
  return [...groupBy(risks, ({ kind, reason }) => `${kind} ${reason}`).values()].map((same) => {
    const dates = [...new Set(same.flatMap(({ date }) => date ?? []))].sort()
    return {
      kind: same[0].kind,
      subjects: [...new Set(same.map(({ subject }) => subject))].sort(),
      reason: same[0].reason,
      ...(dates.length > 0 && { dates }),
    }
  })
}

/** The accepted rules and baselines that `describeAcceptances` leaves out. */
export function listAcceptedRules(assessment: ClusterAssessment, decisions: readonly Decision[]): readonly Decision[] {
  const ofRules = idsOfWideRules(assessment)
  return decisions.filter(({ verb, id }) => verb === 'accept' && id !== dnsProxyId && ofRules.has(id))
}

/** A workload that was accepted without a record can have one by now. An answer about new traffic only allows a connection. */
function idsWithoutRisk(
  { lastRecorded, clusterNeeds }: ClusterAssessment,
  accepted: readonly Decision[],
): ReadonlySet<string> {
  const titles = new Set(accepted.map(titleOfDecision))
  const answered = [...clusterNeeds.all.values()].filter((need) => titles.has(needTitle(need)))
  return new Set([...[...lastRecorded.keys()].map(unseenIdOf), ...answered.map(idOfWideAcceptance)])
}

function idsOfWideRules(assessment: ClusterAssessment): ReadonlySet<string> {
  const ofNamespaces = [...assessment.workspace.keys()].flatMap((namespace) => {
    const view = viewOf(assessment, namespace)
    return [
      ...openItems(view, directions).map(({ id }) => id),
      ...wideRulesOf(view).map((wide) => idOfWideRule(view, wide)),
    ]
  })
  return new Set([...ofNamespaces, ...takenBaselines(assessment).map(idOfBaseline), dnsProxyId])
}

type Meaning = { readonly kind: RiskKind; readonly subject: string }

function meaningsOfIds(
  { inventory, workspace, clusterNeeds }: Pick<ClusterAssessment, 'clusterNeeds' | 'inventory' | 'workspace'>,
  accepted: readonly Decision[],
): ReadonlyMap<string, Meaning> {
  const meanings = new Map<string, Meaning>()
  const unexplained = new Set(accepted.map(({ id }) => id))
  const add = (id: string, kind: RiskKind, subject: string): void => {
    if (unexplained.delete(id)) meanings.set(id, { kind, subject })
  }
  const titles = new Set(accepted.map(titleOfDecision))
  for (const need of clusterNeeds.all.values()) {
    if (!titles.has(needTitle(need))) continue
    for (const id of idsOfNeed(need, 'fragile')) add(id, 'fragile', needTitle(need))
    for (const id of idsOfNeed(need, 'open')) add(id, 'admitted', needTitle(need))
  }
  for (const namespace of workspace.keys()) {
    add(idOfLack(namespace, 'length', { subject: namespace }), 'length', namespace)
    for (const owner of inventory.byLabel.get(namespace) ?? []) {
      const { title } = workloadEnd(owner)
      add(unseenIdOf(owner), 'workload', title)
      for (const kind of lackKinds) if (unexplained.size > 0) add(idOfLack(namespace, kind, lackOf(owner)), kind, title)
    }
  }
  return meanings
}
