/** Dates the risks that a command has accepted, for the auditor's report. */

import { printDay } from '#flows/instant'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { presentTimeOf } from '#policies/decisions/waits'
import type { Edited } from '#policies/reconcile/edit-workspace'
import { editDecisionFiles } from '#policies/reconcile/edit-workspace'
import { dateNewAcceptances } from '#policies/store/date-acceptances'

/** `given` is the review before the command. Only files that the command has edited can change. */
export function withDatedAcceptances(given: ClusterAssessment, { workspace, paths }: Edited): Edited {
  const homes = [...paths.keys()].flatMap((namespace) => [{ namespace }, { namespace, isAtRoot: true }])
  const day = printDay(presentTimeOf(given))
  const dated = editDecisionFiles(workspace, homes, (text) => text && dateNewAcceptances(text, given.decisions, day))
  return { workspace: dated, paths }
}
