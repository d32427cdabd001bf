/** Runs `policy allow`, `block` and `remove` on the files of a review, before its other decisions. The browser decides in this way. */

import { shellCommand } from '#base/shell-command'
import { printDay } from '#flows/instant'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { presentTimeOf } from '#policies/decisions/waits'
import type { Choices } from '#policies/plans/choose-items'
import type { LinesSetting } from '#policies/source/lines-setting'
import { removeConnection } from '#policies/source/remove-lines'
import { setLines } from '#policies/source/set-lines'
import { knownObjectsOf } from './known-objects'

/** Returns `given` itself if there are no such lines. */
export function withSetLines(
  given: ClusterAssessment,
  { lines = [], assess }: Pick<Choices, 'lines'> & { readonly assess: Assessor },
): ClusterAssessment {
  if (lines.length === 0) return given
  const setting = linesSettingOf(given, assess)
  const workspace = lines.reduce((files, { verb, pattern, reason }) => {
    const { edited } =
      verb === 'remove'
        ? removeConnection(files, pattern, setting)
        : setLines(files, { verb, pattern, reason }, setting)
    return edited.workspace
  }, given.workspace)
  return assess(workspace, given.judged)
}

/** A review has read the objects already. */
function linesSettingOf(assessment: ClusterAssessment, assess: Assessor): LinesSetting {
  return {
    today: printDay(presentTimeOf(assessment)),
    objects: knownObjectsOf(assess),
    commandOf: (verb, [client, server]) => shellCommand`portolan policy ${verb} ${client} ${server}`,
  }
}
