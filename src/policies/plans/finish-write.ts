/** The last step of every command that decides something: all of its edits pass the gate together, and its access is stored. */

import { badRequest } from '#diagnosis/context/query-error'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { viewOf } from '#policies/assessment/namespace-view'
import { rejectedPoliciesOf } from '#policies/assessment/rejected-policies'
import type { Edited } from '#policies/reconcile/edit-workspace'
import { editedSince } from '#policies/reconcile/edited-since'
import type { Workspace } from '#policies/store/workspace'
import { checkRules, rejectAdmittedDenials, rejectLostPermits } from './check-edit'
import { storeAccess } from './store-access'

/** Returns the files to write. It throws unless their rules have the access of the lines. */
export function finishWrite(given: ClusterAssessment, after: ClusterAssessment, workspace: Workspace): Edited {
  const edited = editedSince(given.workspace, workspace)
  const decided = [...workspace].flatMap(([name, { staged }]) => (staged || edited.paths.has(name) ? name : []))
  if (decided.length === 0) return edited
  const rejected = rejectedPoliciesOf(given.context)
  for (const [name, { message }] of rejectedPoliciesOf(after.context))
    if (!rejected.has(name)) throw badRequest(`no file was changed, because the edit would break ${name}: ${message}`)
  // `after` can have a default deny that is only assumed.
  const written = { ...after, workspace }
  const views = decided
    .map((namespace) => viewOf(written, namespace))
    .filter(({ parsed, namespace }) => parsed.templated.length === 0 || edited.paths.has(namespace))
  for (const view of views) {
    const before = viewOf(given, view.namespace)
    if (view.input.staged === undefined) continue
    if (view.input.staged.refusal !== undefined) throw view.input.staged.refusal
    const [unchosen] = checkRules(before, view, view.input.staged.withdrawn)
    if (unchosen !== undefined) throw badRequest(`no file was changed, because the edit would ${unchosen.effect}`)
    rejectLostPermits(before, view)
    rejectAdmittedDenials(before, view)
  }
  return editedSince(given.workspace, storeAccess(given.workspace, written, views, workspace))
}
