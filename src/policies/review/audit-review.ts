/** What the report for an auditor adds to a review. It evaluates every pair of workloads, so only that report computes it. */

import { printDay } from '#flows/instant'
import { idOfBreach, isConfirmed, isOfApply, passagesOf } from '#policies/assessment/find-breaches'
import { patternsWith } from '#policies/decisions/stated-patterns'
import type { DescribedBreach } from '#policies/items/codes/record-contradicts'
import { describeBreach } from '#policies/items/codes/record-contradicts'
import { countSuccesses } from '#policies/needs/count-use'
import { needTitle } from '#policies/needs/need'
import { homeFileOf, parseDecisionsOf } from '#policies/store/decision-store'
import type { Decision } from '#policies/store/decisions'
import { decisionsOfWorkspace } from '#policies/store/join-decisions'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import { type AcceptedRisk, describeAcceptances, listAcceptedRules } from './accepted-risks'
import type { AuditedAccess } from './audit-access'
import { auditAccess } from './audit-access'
import type { BlockedAttempts } from './blocked-attempts'
import { listBlockedAttempts } from './blocked-attempts'
import { breachesOfGuarantee, isForbiddenBy } from './claim-state'
import type { ClusterReview } from './review-cluster'

export type Audit = {
  /** By the pattern of the guarantee. */
  readonly evidence: ReadonlyMap<string, GuaranteeEvidence>
  readonly attempts: readonly BlockedAttempts[]
  readonly access: readonly AuditedAccess[]
  readonly risks: readonly AcceptedRisk[]
  /** The wide rules that a person has accepted. */
  readonly acceptedRules: readonly Decision[]
}

export type GuaranteeEvidence = {
  readonly attempts: readonly BlockedAttempts[]
  readonly breaches: readonly DescribedBreach[]
  /** The forbidden connections that have worked in the recorded period, also before the policies were applied. */
  readonly successes?: { readonly count: number; readonly lastDay: string } | undefined
  /** The days of the successes after the apply that a deleted trial or rule can explain. */
  readonly unexplainedDays: readonly string[]
  /** The last day of each breach that a person has accepted. */
  readonly acceptedBreaches: readonly string[]
}

export function auditReview({ outcome: { assessment }, reports, isCluster, workspace }: ClusterReview): Audit {
  const namespaces = new Set(reports.map(({ namespace }) => namespace))
  const closing = reports.filter(({ isStarted }) => isStarted || !isCluster)
  // The decisions of this command get their date when they are written.
  const decisions = decisionsOfWorkspace(workspace)
  const files = closing.flatMap(({ namespace }) => workspace.get(namespace) ?? []).map(homeFileOf)
  const stored = [...new Map(files.map((file) => [file.path, file])).values()].flatMap(
    (file) => parseDecisionsOf(file).decisions,
  )
  const attempts = listBlockedAttempts(assessment, namespaces)
  const evidenceOf = (guarantee: StatedPattern): GuaranteeEvidence => {
    const forbidden = [...assessment.clusterNeeds.all.values()].filter((need) =>
      isForbiddenBy(assessment, guarantee, need),
    )
    const titles = new Set(forbidden.map(needTitle))
    const worked = countSuccesses(forbidden)
    return {
      successes: worked && { count: worked.count, lastDay: printDay(worked.lastSeen) },
      attempts: attempts.filter(({ title }) => titles.has(title)),
      breaches: breachesOfGuarantee(assessment, guarantee).map(describeBreach),
      unexplainedDays: [
        ...new Set(
          passagesOf(assessment)
            .flatMap(({ need, passages }) => (titles.has(needTitle(need)) ? passages : []))
            .filter((passage) => !isConfirmed(passage) && !isOfApply(passage))
            .map(({ lastSeen }) => printDay(lastSeen)),
        ),
      ].sort(),
      acceptedBreaches: [
        ...new Set(
          forbidden
            .flatMap((need) => assessment.decisions.acceptances.get(idOfBreach(need)) ?? [])
            .flatMap(({ period }) => (period ? printDay(period.until) : [])),
        ),
      ],
    }
  }
  return {
    evidence: new Map(patternsWith(assessment, 'deny').map((guarantee) => [guarantee.text, evidenceOf(guarantee)])),
    attempts,
    risks: describeAcceptances(assessment, stored),
    acceptedRules: listAcceptedRules(assessment, stored),
    access: auditAccess(
      { ...assessment, decisions },
      new Map(closing.map(({ namespace, directions }) => [namespace, directions])),
    ),
  }
}
