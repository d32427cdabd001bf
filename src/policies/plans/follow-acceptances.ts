/** Keeps the acceptances of wide rules in step with Portolan's own edits of those rules. */

import { directions } from '#policies/access/access'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { viewOf } from '#policies/assessment/namespace-view'
import { openItems } from '#policies/items/codes/rule-open'
import type { DecisionId, Edited } from '#policies/reconcile/edit-workspace'
import { editDecisions, removeDecisions } from '#policies/reconcile/edit-workspace'
import { editedSince } from '#policies/reconcile/edited-since'
import { printDecision } from '#policies/store/decisions-text'

/** An accepted rule stays accepted. The edit from `before` to `after` must add only rules that the user has chosen. */
export function renewAcceptances(
  before: ClusterAssessment,
  after: ClusterAssessment,
  namespaces: Iterable<string>,
): Edited {
  const renewed = [...namespaces].flatMap((namespace) => {
    const accepted = openItems(viewOf(before, namespace), directions).flatMap(({ id, isAccepted }) =>
      isAccepted ? id : [],
    )
    const known = new Set(openItems(viewOf(before, namespace), directions).map(({ id }) => id))
    // A rule that a withdrawn one has covered returns, and the user has chosen it before.
    return openItems(viewOf(after, namespace), directions).flatMap(({ id, isAcceptedAsWritten, accepts = [] }) =>
      (accepted.includes(id) || !known.has(id)) && !isAcceptedAsWritten ? accepts : [],
    )
  })
  const removed = removeDecisions(after.workspace, renewed)
  const stored = editDecisions(
    removed.workspace,
    renewed.map(({ namespace, ...accepted }) => ({
      namespace,
      line: printDecision({ ...accepted, verb: 'accept', reason: before.decisions.byId.get(accepted.id)?.reason }),
    })),
  )
  return editedSince(after.workspace, stored.workspace)
}

/** An acceptance ends with its rule, even if it was for other peers, so that nobody can add the rule again unasked. */
export function withdrawnAcceptances(
  before: ClusterAssessment,
  after: ClusterAssessment,
  namespaces: Iterable<string>,
): readonly DecisionId[] {
  if (before.decisions.acceptances.size === 0) return []
  return [...namespaces].flatMap((namespace) => {
    const remaining = new Set(openItems(viewOf(after, namespace), directions).map(({ id }) => id))
    return openItems(viewOf(before, namespace), directions).flatMap(({ id }) =>
      before.decisions.acceptances.has(id) && !remaining.has(id) ? { namespace, id } : [],
    )
  })
}

/** Accepts the open rules that an edit has compiled, and ends the acceptances of those that it has removed. */
export function followAcceptances(before: ClusterAssessment, edited: Edited, assess: Assessor): Edited {
  if (edited.paths.size === 0) return edited
  const after = assess(edited.workspace, before.judged)
  const renewed = renewAcceptances(before, after, edited.paths.keys())
  const ended = removeDecisions(renewed.workspace, withdrawnAcceptances(before, after, edited.paths.keys()))
  return editedSince(before.workspace, ended.workspace)
}
