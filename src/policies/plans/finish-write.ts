/** The last step of every command that decides something: the lines take the answers of other files, and each must have its rules. */

import { badRequest } from '#diagnosis/context/query-error'
import { printAccess } from '#policies/access/access-text'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { viewOf } from '#policies/assessment/namespace-view'
import { rejectedPoliciesOf } from '#policies/assessment/rejected-policies'
import type { Edited } from '#policies/reconcile/edit-workspace'
import { editedSince } from '#policies/reconcile/edited-since'
import { compiledNamespaceOf } from '#policies/reconcile/target-of-files'
import { keyOfPermit } from '#policies/store/permits'
import type { Workspace } from '#policies/store/workspace'
import { accessFileOf } from '#policies/store/workspace'
import { lackingIn } from './lacking-rules'
import { isStoredAlready, storeAccess } from './store-access'
import { storedLinesOf } from './stored-lines'

/** Returns the files to write. It throws unless their rules have the access of the lines. */
export function finishWrite(given: ClusterAssessment, after: ClusterAssessment, workspace: Workspace): Edited {
  const edited = editedSince(given.workspace, workspace)
  const decided = [...edited.paths.keys()]
  if (decided.length === 0) return edited
  const rejected = rejectedPoliciesOf(given.context)
  for (const [name, { message }] of rejectedPoliciesOf(after.context))
    if (!rejected.has(name)) throw badRequest(`no file was changed, because the edit would break ${name}: ${message}`)
  // `after` can have a default deny that is only assumed.
  const written = { ...after, workspace }
  const isPrinted = (namespace: string): boolean =>
    accessFileOf(workspace, namespace)?.access !== accessFileOf(given.workspace, namespace)?.access
  const views = decided
    .map((namespace) => viewOf(written, namespace))
    .filter((view) => !(isPrinted(view.namespace) && isStoredAlready(view)))
  const stored = storeAccess(written, views, workspace)
  for (const namespace of decided) rejectLackingRules(given, stored, namespace)
  return editedSince(given.workspace, stored)
}

/** Throws if the files lack what a line allows, unless they did so before. That is a fault of Portolan. */
function rejectLackingRules(given: ClusterAssessment, workspace: Workspace, namespace: string): void {
  const lines = compiledNamespaceOf(workspace, namespace)?.lines
  const lacking = lines === undefined ? [] : lackingIn(workspace, namespace, lines)
  if (lacking.length === 0) return
  const before = lackingIn(given.workspace, namespace, storedLinesOf(viewOf(given, namespace)))
  const known = new Set(before.map((permit) => keyOfPermit(permit)))
  const lost = lacking.find((permit) => !known.has(keyOfPermit(permit)))
  if (lost !== undefined)
    throw badRequest(
      `no file was changed, because the ${lost.direction} rules of ${namespace} would lack ${printAccess(lost)}, which ${lost.facts.id} allows`,
    )
}
