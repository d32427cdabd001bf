/** Takes the choices that name only stored lines, and no item, before the other decisions of the command. */

import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { uncopiedId } from '#policies/items/codes/decisions-uncopied'
import { type Choices, reasonsOf } from '#policies/plans/choose-items'
import { finishWrite } from '#policies/plans/finish-write'
import { idsOfLinesIn, withdrawByLine } from '#policies/plans/withdraw-by-line'
import { editedSince } from '#policies/reconcile/edited-since'
import type { Outcome } from './close-namespaces'

/** `review` takes the files after the withdrawals by the id of a line, and the choices that remain. */
export function withLineChoices(
  given: ClusterAssessment,
  choices: Choices & { readonly assess: Assessor },
  review: (assessment: ClusterAssessment, choices: Choices) => Outcome,
): Outcome {
  const { allow = [], deny, remove, assess } = choices
  const ids = idsOfLinesIn(given, choices)
  if (ids.length === 0) return review(given, {})
  const edited = withdrawByLine(given, ids, choices)
  const written = finishWrite(given, assess(edited.workspace, given.judged), edited.workspace)
  const outcome = review(assess(written.workspace, given.judged), {
    // A denial changes the copy of the decisions.
    allow: [...allow, uncopiedId],
    deny: deny?.filter((id) => !ids.includes(id)),
    remove: remove?.filter((id) => !ids.includes(id)),
    reasons: reasonsOf(choices),
    reason: undefined,
  })
  return { ...outcome, edited: editedSince(given.workspace, outcome.edited.workspace) }
}
