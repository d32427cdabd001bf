/** Each access file has its own `workload` lines, so a changed label must reach all of them. */

import { distinctValues } from '#base/distinct-values'
import { endsMayOverlap } from '#policies/access/overlap'
import { workloadFinderOf } from '#policies/plans/describe-cluster'
import { ownFilesOf, parseAccessOf } from '#policies/store/decision-store'
import { accessPathOf } from '#policies/store/decisions'
import { workloadEndsOf } from '#policies/store/lines/row'
import type { WorkloadLine } from '#policies/store/lines/workload-line'
import { printWorkloadLines, workloadsAt } from '#policies/store/lines/workload-line'
import { workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { accessFileOf, storeOf } from '#policies/store/workspace'
import type { LabelsDiffer, LineConflict, LineWarning } from './lines-report'
import type { LinesSetting } from './lines-setting'
import { assessmentOf } from './lines-setting'

/** Returns the lines that lack a selector which the workload's own directory has. Their rules then miss its pods. */
export function conflictsOfWorkloads(workspace: Workspace): readonly LineConflict[] {
  const table = workloadsOfStore(storeOf(workspace))
  return ownFilesOf(storeOf(workspace)).flatMap((file) => {
    const { context, rows } = parseAccessOf(file)
    const allowed = rows.filter(({ row }) => row.verb !== 'deny').flatMap(({ row }) => workloadEndsOf(row))
    return distinctValues(allowed.flatMap((end) => workloadsAt(context.workloads, end))).flatMap((line) => {
      const home = table.get(`${line.namespace}/${line.name}`)?.find(({ kind }) => kind === line.kind)
      return home === undefined ? [] : differenceOf(line, home, accessPathOf(file.path))
    })
  })
}

/** Returns the workloads whose own directory has other labels than the objects. */
export function warningsOfWorkloads(workspace: Workspace, setting: LinesSetting): readonly LineWarning[] {
  if (setting.objects === undefined) return []
  const findWorkloads = workloadFinderOf(assessmentOf(setting, workspace))
  return [...workloadsOfStore(storeOf(workspace)).values()].flat().flatMap((line) => {
    const present = findWorkloads(line.namespace, line.name).find(({ kind }) => kind === line.kind)
    const file = accessFileOf(workspace, line.namespace)
    return present === undefined || file === undefined ? [] : differenceOf(line, present, accessPathOf(file.path))
  })
}

function differenceOf(line: WorkloadLine, wanted: WorkloadLine, path: string): readonly LabelsDiffer[] {
  const selectors = wanted.selectors.filter((selector) => !line.selectors.some((own) => endsMayOverlap(own, selector)))
  if (selectors.length === 0) return []
  const lines = printWorkloadLines({ ...wanted, selectors, group: undefined })
  return [{ kind: 'labels-differ', workload: `${line.namespace}/${line.name}`, path, lines }]
}
