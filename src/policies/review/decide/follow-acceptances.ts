/** Keeps the acceptances of wide rules in step with Portolan's own edits of those rules. */

import { directions } from '#policies/access/access'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { viewOf } from '#policies/assessment/namespace-view'
import { openItems } from '#policies/items/codes/rule-open'
import type { DecisionId } from '#policies/reconcile/edit-workspace'
import { editDecisions, removeDecisions } from '#policies/reconcile/edit-workspace'
import { namespacesEditedSince } from '#policies/reconcile/edited-since'
import { printDecision } from '#policies/store/decisions-text'
import type { Workspace } from '#policies/store/workspace'

/**
 * An accepted rule stays accepted. The edit from `before` to `after` must add only rules that the user has chosen.
 * `reasonIn` has the reason for a new rule of a namespace.
 */
export function renewAcceptances(
  before: ClusterAssessment,
  after: ClusterAssessment,
  namespaces: readonly string[],
  reasonIn: (namespace: string) => string | undefined = () => undefined,
): Workspace {
  const renewed = namespaces.flatMap((namespace) => {
    const former = openItems(viewOf(before, namespace), directions)
    const accepted = former.flatMap(({ id, isAccepted }) => (isAccepted ? id : []))
    const known = new Set(former.map(({ id }) => id))
    // A rule that a withdrawn one has covered returns, and the user has chosen it before.
    return openItems(viewOf(after, namespace), directions).flatMap(({ id, isAcceptedAsWritten, accepts = [] }) =>
      (accepted.includes(id) || !known.has(id)) && !isAcceptedAsWritten ? accepts : [],
    )
  })
  return editDecisions(
    removeDecisions(after.workspace, renewed),
    renewed.map(({ namespace, ...accepted }) => ({
      namespace,
      line: printDecision({
        ...accepted,
        verb: 'accept',
        reason: before.decisions.byId.get(accepted.id)?.reason ?? reasonIn(namespace),
      }),
    })),
  )
}

/** An acceptance ends with its rule, even if it was for other peers, so that nobody can add the rule again unasked. */
export function withdrawnAcceptances(
  before: ClusterAssessment,
  after: ClusterAssessment,
  namespaces: readonly string[],
): readonly DecisionId[] {
  if (before.decisions.acceptances.size === 0) return []
  return namespaces.flatMap((namespace) => {
    const remaining = new Set(openItems(viewOf(after, namespace), directions).map(({ id }) => id))
    return openItems(viewOf(before, namespace), directions).flatMap(({ id }) =>
      before.decisions.acceptances.has(id) && !remaining.has(id) ? { namespace, id } : [],
    )
  })
}

/** Accepts the open rules that an edit has compiled, and ends the acceptances of those that it has removed. */
export function followAcceptances(before: ClusterAssessment, workspace: Workspace, assess: Assessor): Workspace {
  const edited = namespacesEditedSince(before.workspace, workspace)
  if (edited.length === 0) return workspace
  const after = assess(workspace, before.judged)
  return removeDecisions(renewAcceptances(before, after, edited), withdrawnAcceptances(before, after, edited))
}
