/** Replaces the address blocks whose `except` would also close other rules, by ranges that admit the same addresses. */

import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { viewOf } from '#policies/assessment/namespace-view'
import { sharedExceptItems } from '#policies/items/codes/rule-except'
import { pathOfPart } from '#policies/items/part-access'
import type { Workspace } from '#policies/store/workspace'
import { followAcceptances } from './follow-acceptances'
import { writeChoice } from './write-choice'

export function isRewrite(assessment: ClusterAssessment, id: string): boolean {
  return [...assessment.judged].some((name) => sharedExceptItems(viewOf(assessment, name)).some((one) => one.id === id))
}

/** An accepted rule stays accepted, because it admits the same peers. */
export function rewriteExcepts(before: ClusterAssessment, ids: readonly string[], assess: Assessor): Workspace {
  const parts = [...before.judged].flatMap((namespace) =>
    sharedExceptItems(viewOf(before, namespace))
      .flatMap((item) => (ids.includes(item.id) ? item.parts : []))
      .map((part) => ({ namespace, path: pathOfPart({ ...part, except: [] }) })),
  )
  return followAcceptances(before, writeChoice(before, { parts }, assess), assess)
}
