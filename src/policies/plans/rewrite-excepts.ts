/** Replaces the address blocks whose `except` would also close other rules, by ranges that admit the same addresses. */

import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { viewOf } from '#policies/assessment/namespace-view'
import { sharedExceptItems } from '#policies/items/codes/rule-except'
import { pathOfPart } from '#policies/items/part-access'
import { namespacesEditedSince } from '#policies/reconcile/edited-since'
import type { Workspace } from '#policies/store/workspace'
import type { LineEdit } from '#policies/write/line-edit'
import { renewAcceptances } from './follow-acceptances'
import { writeEdits } from './write-edits'

export function isRewrite(assessment: ClusterAssessment, id: string): boolean {
  return [...assessment.judged].some((name) => sharedExceptItems(viewOf(assessment, name)).some((one) => one.id === id))
}

/** An accepted rule stays accepted, because it admits the same peers. */
export function rewriteExcepts(before: ClusterAssessment, ids: readonly string[], assess: Assessor): Workspace {
  const edits = [...before.judged].flatMap((namespace) =>
    sharedExceptItems(viewOf(before, namespace))
      .flatMap(({ id, parts }) => (ids.includes(id) ? parts : []))
      .map((part): LineEdit => ({ kind: 'remove-rule', namespace, path: pathOfPart({ ...part, except: [] }) })),
  )
  const edited = writeEdits(before, edits)
  return renewAcceptances(before, assess(edited, before.judged), namespacesEditedSince(before.workspace, edited))
}
