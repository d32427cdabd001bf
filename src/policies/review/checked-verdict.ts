/** The verdict that a list of connections prints: that of the ledger, unless the final check contradicts it. */

import { memoize } from '#base/memoize'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import type { Need } from '#policies/needs/need'
import { allowed, type NeedVerdict } from '#policies/standing/judge-need'
import { disagreementsOf } from './final-items'
import { claimsOf } from './state-claims'

const denied: NeedVerdict = { kind: 'denied', obstacles: [], isPartlyAllowed: false }

export function checkedVerdictOf(assessment: ClusterAssessment, need: Need): NeedVerdict {
  return corrections(assessment).get(need) ?? assessment.verdictOf(need)
}

const corrections = memoize((assessment: ClusterAssessment): ReadonlyMap<Need | undefined, NeedVerdict> => {
  const { needOf } = claimsOf(assessment)
  return new Map(
    disagreementsOf(assessment).map(({ kind, connection }) => [needOf(connection), kind === 'cut' ? denied : allowed]),
  )
})
