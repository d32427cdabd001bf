/** Undoes an allowed pattern: removes its lines, its rules, and the acceptances of those rules. */

import { badRequest } from '#diagnosis/context/query-error'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { viewOf } from '#policies/assessment/namespace-view'
import { namespacesWithRulesOf } from '#policies/assessment/stated-cuts'
import { noDecisions } from '#policies/decisions/decisions'
import type { StatedPattern } from '#policies/decisions/stated-patterns'
import { rejectTemplates } from './apply-decisions'
import { deleteEmptyPolicies } from './delete-empty-policies'
import { type Edited, editPolicies, joinPaths, removeDecisions } from './edit-workspace'
import { leaveFirstWave } from './join-first-wave'
import { partsOfPattern } from './pattern-parts'
import { removeParts } from './remove-parts'
import { pendingAcceptances } from './write-pattern'

export function withdrawPattern(before: ClusterAssessment, stated: StatedPattern, assess: Assessor): Edited {
  const held = namespacesWithRulesOf(before, stated.pattern)
  const parts = new Map(held.map((name) => [name, partsOfPattern(viewOf(before, name), stated)]))
  const narrowed = editPolicies(before, held, (view, edits) => {
    removeParts(view, parts.get(view.namespace) ?? [], edits)
    leaveFirstWave(view, { pattern: stated }, edits)
    rejectTemplates(view, edits)
  })
  const between = assess(narrowed.workspace, before.judged)
  const tidied = editPolicies(between, narrowed.paths.keys(), (view, edits) =>
    deleteEmptyPolicies(view, parts.get(view.namespace) ?? [], edits),
  )
  const ended = [...narrowed.paths.keys()].flatMap((namespace) => {
    const idsIn = (assessment: ClusterAssessment): readonly string[] =>
      pendingAcceptances({ ...viewOf(assessment, namespace), decisions: noDecisions }).map(({ id }) => id)
    const remaining = new Set(idsIn(between))
    return idsIn(before).flatMap((id) => (remaining.has(id) ? [] : { namespace, id }))
  })
  const lines = [...before.workspace.keys()].map((namespace) => ({ namespace, id: stated.id }))
  const { workspace, paths } = removeDecisions(tidied.workspace, [...lines, ...ended])
  const left = assess(workspace, before.judged).decisions.patterns.find(({ id }) => id === stated.id)
  if (left !== undefined)
    throw badRequest(
      `no file was changed, because this review does not edit ${left.places.join(' and ')}; review with -A, or delete that line first`,
    )
  return { workspace, paths: joinPaths(narrowed.paths, tidied.paths, paths) }
}
