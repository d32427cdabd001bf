/** Each access file has its own `workload` lines, so a changed label must reach all of them. */

import { distinctValues } from '#base/distinct-values'
import { endsMayOverlap } from '#policies/access/overlap'
import { ownFilesOf, parseAccessOf } from '#policies/store/decision-store'
import { accessPathOf } from '#policies/store/decisions'
import { workloadEndsOf } from '#policies/store/lines/row'
import type { WorkloadLine } from '#policies/store/lines/workload-line'
import { printWorkloadLines, workloadsAt } from '#policies/store/lines/workload-line'
import { workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { storeOf } from '#policies/store/workspace'
import type { LabelsDiffer } from './verdict'

/** Returns the lines that lack a selector which the workload's own directory has. Their rules then miss its pods. */
export function conflictsOfWorkloads(workspace: Workspace, namespaces: readonly string[]): readonly LabelsDiffer[] {
  const table = workloadsOfStore(storeOf(workspace))
  return ownFilesOf(storeOf(workspace)).flatMap((file) => {
    const { context, rows } = parseAccessOf(file)
    if (context.namespaces.size > 0 && !namespaces.some((name) => context.namespaces.has(name))) return []
    const allowed = rows.filter(({ row }) => row.verb !== 'deny').flatMap(({ row }) => workloadEndsOf(row))
    return distinctValues(allowed.flatMap((end) => workloadsAt(context.workloads, end))).flatMap((line) => {
      const home = table.get(`${line.namespace}/${line.name}`)?.find(({ kind }) => kind === line.kind)
      return home === undefined ? [] : differenceOf(line, home, accessPathOf(file.path))
    })
  })
}

export function differenceOf(line: WorkloadLine, wanted: WorkloadLine, path: string): readonly LabelsDiffer[] {
  const selectors = wanted.selectors.filter((selector) => !line.selectors.some((own) => endsMayOverlap(own, selector)))
  if (selectors.length === 0) return []
  const lines = printWorkloadLines({ ...wanted, selectors, group: undefined, ports: undefined })
  return [{ kind: 'labels-differ', workload: `${line.namespace}/${line.name}`, path, lines }]
}
