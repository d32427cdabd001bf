/** Takes the choices that name only stored lines, and no item, before the other decisions of the command. */

import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { uncopiedId } from '#policies/items/codes/decisions-uncopied'
import { type Choices, reasonsOf } from '#policies/plans/choose-items'
import { finishWrite } from '#policies/plans/finish-write'
import { followAcceptances } from '#policies/plans/follow-acceptances'
import { fileOfWord } from '#policies/plans/reprint-word'
import { idsOfLinesIn, withdrawByLine } from '#policies/plans/withdraw-by-line'
import type { Edited } from '#policies/reconcile/edit-workspace'
import { editedSince } from '#policies/reconcile/edited-since'
import { compilePolicies } from '#policies/source/compile-policies'
import type { Outcome } from './close-namespaces'
import { linesSettingOf } from './with-set-lines'

/** `review` takes the files after `--reprint` and the withdrawals by the id of a line, and the choices that remain. */
export function withLineChoices(
  given: ClusterAssessment,
  choices: Choices & { readonly assess: Assessor },
  review: (assessment: ClusterAssessment, choices: Choices) => Outcome,
): Outcome {
  const { allow = [], deny, remove, assess } = choices
  const files = allow.flatMap((word) => fileOfWord(word) ?? [])
  const ids = files.length === 0 ? idsOfLinesIn(given, choices) : []
  if (files.length + ids.length === 0) return review(given, {})
  const edited = files.length > 0 ? reprint(given, files, assess) : withdrawByLine(given, ids, choices)
  const written = finishWrite(given, assess(edited.workspace, given.judged), edited.workspace)
  const outcome = review(assess(written.workspace, given.judged), {
    // A denial changes the copy of the decisions, and a conflict can have been in it.
    allow: [...allow.filter((word) => fileOfWord(word) === undefined), uncopiedId],
    deny: deny?.filter((id) => !ids.includes(id)),
    remove: remove?.filter((id) => !ids.includes(id)),
    reasons: reasonsOf(choices),
    reason: undefined,
  })
  return { ...outcome, edited: editedSince(given.workspace, outcome.edited.workspace) }
}

function reprint(given: ClusterAssessment, files: readonly string[], assess: Assessor): Edited {
  const workspace = compilePolicies(given.workspace, files, linesSettingOf(given, assess))
  return followAcceptances(given, editedSince(given.workspace, workspace), assess)
}
