/** Tells a connection that the user has allowed from one that merely passes. */

import { accessIn } from '#policies/access/access'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { allowedLinesOfNeed, rulesWrittenFor } from '#policies/assessment/written-rules'
import { idOfNeed } from '#policies/decisions/ids'
import { guaranteeAgainst } from '#policies/decisions/stated-patterns'
import { waitOf } from '#policies/decisions/waits'
import { idOfWideAcceptance } from '#policies/items/codes/connection-undecided'
import { type Need, namespacesOf } from '#policies/needs/need'
import { accessOfNeed } from './chosen-access'
import { viewOfNeed } from './group-access'

/** True if the user has decided that a need should work, and no guarantee forbids it now. */
export function wasAllowed(assessment: ClusterAssessment, need: Need): boolean {
  if (guaranteeAgainst(assessment, need) !== undefined) return false
  if (need.group?.isStandard || waitOf(assessment, need) !== undefined) return true
  if (assessment.decisions.acceptances.has(idOfWideAcceptance(need))) return true
  const related = [need, need.follows, need.inheritedFrom].filter((one) => one !== undefined)
  return related.some((one) => allowedLinesOfNeed(assessment, one).length > 0) || hasRuleOfItsOwn(assessment, need)
}

/** True if a rule names exactly the need's ends and port, as one does that a person has written for it. */
function hasRuleOfItsOwn(assessment: ClusterAssessment, need: Need): boolean {
  const view = viewOfNeed(assessment, need)
  if (view === undefined) return false
  const access = accessOfNeed(view, need, { groups: {} }).flatMap(accessIn)
  return namespacesOf(need).some((namespace) => rulesWrittenFor(view.workspace, namespace, access).length > 0)
}

/** True if a need that passes today gets a rule when its group is taken. An undecided call behind a wider rule gets none. */
export function isWantedForGroup(assessment: ClusterAssessment, need: Need): boolean {
  return !assessment.decisions.asked.has(idOfNeed(need)) || wasAllowed(assessment, need)
}
