/** Replaces the address blocks whose `except` would also close other rules, by ranges that admit the same addresses. */

import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { viewOf } from '#policies/assessment/namespace-view'
import { sharedExceptItems } from '#policies/items/codes/rule-except'
import type { Edited } from '#policies/reconcile/edit-workspace'
import { editedSince } from '#policies/reconcile/edited-since'
import { changeLines } from './change-lines'
import { renewAcceptances } from './follow-acceptances'

export function isRewrite(assessment: ClusterAssessment, id: string): boolean {
  return [...assessment.judged].some((name) => sharedExceptItems(viewOf(assessment, name)).some((one) => one.id === id))
}

/** An accepted rule stays accepted, because it admits the same peers. */
export function rewriteExcepts(before: ClusterAssessment, ids: readonly string[], assess: Assessor): Edited {
  const edited = changeLines(before, before.judged, (view) => {
    const parts = sharedExceptItems(view).flatMap(({ id, parts: own }) => (ids.includes(id) ? own : []))
    return parts.length === 0 ? undefined : { parts: parts.map((part) => ({ ...part, except: [] })) }
  })
  const stored = renewAcceptances(before, assess(edited.workspace, before.judged), edited.paths.keys())
  return editedSince(before.workspace, stored.workspace)
}
