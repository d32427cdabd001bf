/** Runs `policy allow`, `block` and `remove` on the files of a review, before its other decisions. The browser decides in this way. */

import { shellCommand } from '#base/shell-command'
import { printDay } from '#flows/instant'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { presentTimeOf } from '#policies/decisions/waits'
import type { Choices } from '#policies/plans/choose-items'
import { editedSince } from '#policies/reconcile/edited-since'
import type { LinesSetting } from '#policies/source/lines-setting'
import { removeConnection } from '#policies/source/remove-lines'
import { setLines } from '#policies/source/set-lines'
import type { Outcome } from './close-namespaces'
import { knownObjectsOf } from './known-objects'

/** `review` takes the files with these lines. */
export function withSetLines(
  given: ClusterAssessment,
  { lines = [], assess }: Pick<Choices, 'lines'> & { readonly assess: Assessor },
  review: (assessment: ClusterAssessment) => Outcome,
): Outcome {
  if (lines.length === 0) return review(given)
  const setting = linesSettingOf(given, assess)
  const workspace = lines.reduce((files, { verb, pattern, reason }) => {
    const { edited } =
      verb === 'remove'
        ? removeConnection(files, pattern, setting)
        : setLines(files, { verb, pattern, reason }, setting)
    return edited.workspace
  }, given.workspace)
  const outcome = review(assess(workspace, given.judged))
  return { ...outcome, edited: editedSince(given.workspace, outcome.edited.workspace) }
}

/** A review has read the objects already. */
function linesSettingOf(assessment: ClusterAssessment, assess: Assessor): LinesSetting {
  return {
    today: printDay(presentTimeOf(assessment)),
    objects: knownObjectsOf(assess),
    commandOf: (verb, [client, server]) => shellCommand`portolan policy ${verb} ${client} ${server}`,
  }
}
