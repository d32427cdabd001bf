/** The last step of every command that decides something: all of its edits pass the gate together. */

import { badRequest } from '#diagnosis/context/query-error'
import { accessIn } from '#policies/access/access'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { viewOf } from '#policies/assessment/namespace-view'
import type { Workspace } from '#policies/assessment/workspace'
import { checkRules } from './check-edit'
import type { Edited } from './edit-workspace'

/** Returns the files to write. It throws if their rules admit more than `given` did, and than the user chose. */
export function finishWrite(given: Workspace, after: ClusterAssessment, edited: Edited): Edited {
  if (edited.paths.size === 0) return edited
  for (const namespace of edited.paths.keys()) {
    const allowed = (edited.workspace.get(namespace)?.chosen ?? []).flatMap(accessIn)
    const view = { ...viewOf(after, namespace), workspace: edited.workspace }
    const [unchosen] = checkRules(given, view, { allowed, withdrawn: 'anything' })
    if (unchosen !== undefined) throw badRequest(`no file was changed, because the edit would ${unchosen.effect}`)
  }
  const inputs = [...edited.workspace].map(([name, input]) => [name, { ...input, chosen: undefined }] as const)
  return { ...edited, workspace: new Map(inputs) }
}
