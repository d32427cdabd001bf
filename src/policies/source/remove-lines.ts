/** `policy remove`: undoes `policy allow` or `policy block`, or deletes every line of a workload. */

import { didYouMean } from '#base/closest-name'
import { badRequest } from '#diagnosis/context/query-error'
import type { Pattern } from '#policies/patterns/pattern'
import { printEnd } from '#policies/patterns/pattern'
import { editedSince } from '#policies/reconcile/edited-since'
import { ownFilesOf } from '#policies/store/decision-store'
import type { WorkloadEnd } from '#policies/store/lines/workload-line'
import { workloadsAt } from '#policies/store/lines/workload-line'
import { workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { storeOf, withStoredFiles } from '#policies/store/workspace'
import { compileSource } from './compile-source'
import { withoutEmptiedPolicies } from './delete-emptied'
import type { LinesOutcome } from './lines-report'
import type { LinesSetting } from './lines-setting'
import { compiledWorkspaceOf } from './reject-uncompiled'
import { resolutionOf, resolveArguments } from './resolve-lines'
import { changedLinesOf, setLines } from './set-lines'
import { withoutWorkload } from './workload-rows'

export function removeConnection(given: Workspace, typed: Pattern, setting: LinesSetting): LinesOutcome {
  const pattern = resolveArguments(given, typed, setting)
  const { report, edited } = setLines(given, { verb: 'none', pattern, isUndo: true }, setting)
  const { workspace, warnings } = withoutEmptiedPolicies(given, edited.workspace)
  return {
    report: { ...report, warnings: [...resolutionOf(typed, pattern), ...report.warnings, ...warnings] },
    edited: editedSince(given, workspace),
  }
}

export function removeWorkload(given: Workspace, workload: WorkloadEnd, setting: LinesSetting): LinesOutcome {
  const compiled = compiledWorkspaceOf(given, setting)
  const lines = requireWorkload(compiled, workload)
  const typed = withStoredFiles(
    compiled,
    ownFilesOf(storeOf(compiled)).map((file) => withoutWorkload(file, workload)),
  )
  // No later choice can restore the calls of a workload that is gone, so they need no `ask` lines.
  const { report, edited } = compileSource(typed, setting, { storesRemovals: false })
  const { workspace, warnings } = withoutEmptiedPolicies(given, edited.workspace, lines)
  return {
    report: {
      ...report,
      ...changedLinesOf(compiled, workspace),
      closed: [],
      warnings: [...report.warnings, ...warnings],
    },
    edited: editedSince(given, workspace),
  }
}

/** Returns the `workload` lines of a name. It throws if no access file has one. */
export function requireWorkload(workspace: Workspace, workload: WorkloadEnd): ReturnType<typeof workloadsAt> {
  const table = workloadsOfStore(storeOf(workspace))
  const lines = workloadsAt(table, workload)
  if (lines.length > 0) return lines
  const name = printEnd(workload)
  throw badRequest(`no access file has the workload ${name}${didYouMean(name, table.keys()) ?? ''}`)
}
