/** Stores an `ask` line for each connection that `--remove` has taken away, so that no choice in bulk restores it. */

import { printDay } from '#flows/instant'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { isHeld } from '#policies/assessment/namespace-view'
import { allowedLinesOfNeed } from '#policies/assessment/written-rules'
import { idOfNeed } from '#policies/decisions/ids'
import { idsOfAccess } from '#policies/decisions/range-lines'
import { presentTimeOf } from '#policies/decisions/waits'
import { isPrediction, namespacesOf, needTitle } from '#policies/needs/need'
import type { DecisionLine } from '#policies/reconcile/edit-workspace'
import { editDecisions } from '#policies/reconcile/edit-workspace'
import { printRemoval } from '#policies/store/decisions-text'
import type { Workspace } from '#policies/store/workspace'
import type { Choices } from './choose-items'
import { reasonsOf } from './choose-items'

/** `given` has the files before the command, and `after` those with its decisions. */
export function rememberRemovals(
  given: ClusterAssessment,
  after: ClusterAssessment,
  workspace: Workspace,
  choices: Choices,
): Workspace {
  const { remove = [] } = choices
  const reasons = reasonsOf(choices)
  const today = printDay(presentTimeOf(after))
  const needs = remove.length === 0 ? [] : [...after.clusterNeeds.all.values()]
  const lines = needs.flatMap((need): readonly DecisionLine[] => {
    const old = given.clusterNeeds.all.get(need.key)
    if (
      old === undefined ||
      isPrediction(need) ||
      after.standingOf(need) !== 'denied' ||
      given.verdictOf(old).kind !== 'allowed'
    )
      return []
    const ids = [
      ...idsOfAccess(given.decisions, old),
      ...allowedLinesOfNeed(given, old).flatMap(({ id, waitId }) => [id, waitId]),
    ]
    const cause = remove.find((word) => ids.includes(word))
    if (cause === undefined) return []
    const line = printRemoval({ id: idOfNeed(need), title: needTitle(need) }, today, reasons.get(cause))
    return namespacesOf(need).flatMap((namespace) => (isHeld(after, namespace) ? { namespace, line } : []))
  })
  return editDecisions(workspace, lines)
}
