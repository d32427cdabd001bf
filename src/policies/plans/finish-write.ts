/** The last step of every command that decides something: all of its edits pass the gate together, and its access is stored. */

import { badRequest } from '#diagnosis/context/query-error'
import { allowedBy } from '#policies/access/access-line'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { viewOf } from '#policies/assessment/namespace-view'
import { rejectedPoliciesOf } from '#policies/assessment/rejected-policies'
import { checkRules } from './check-edit'
import type { Edited } from './edit-workspace'
import { storeAccess } from './store-access'

/** Returns the files to write. It throws if their rules admit more than `given` did, and than the user chose. */
export function finishWrite(given: ClusterAssessment, after: ClusterAssessment, edited: Edited): Edited {
  if (edited.paths.size === 0 && [...edited.workspace.values()].every(({ chosen }) => !chosen)) return edited
  const rejected = rejectedPoliciesOf(given.context)
  for (const [name, { message }] of rejectedPoliciesOf(after.context))
    if (!rejected.has(name)) throw badRequest(`no file was changed, because the edit would break ${name}: ${message}`)
  for (const namespace of edited.paths.keys()) {
    const allowed = allowedBy(edited.workspace.get(namespace)?.chosen ?? [])
    const view = { ...viewOf(after, namespace), workspace: edited.workspace }
    const [unchosen] = checkRules(given.workspace, view, { allowed, withdrawn: 'anything' })
    if (unchosen !== undefined) throw badRequest(`no file was changed, because the edit would ${unchosen.effect}`)
  }
  return storeAccess(given, after, edited)
}
