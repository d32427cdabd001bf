/** Refuses a command that names one workload while its `workload` line also selects another, as an imported label can come to do. */

import { joinWithLimit } from '#base/text'
import { badRequest } from '#diagnosis/context/query-error'
import { printAccessEnd } from '#policies/access/access-text'
import type { Pattern } from '#policies/patterns/pattern'
import { podEndsOf, printEnd } from '#policies/patterns/pattern'
import type { WorkloadLine } from '#policies/store/lines/workload-line'
import { keyOfWorkload, printLabelsOf, printWorkloadLines, workloadsAt } from '#policies/store/lines/workload-line'
import { workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { storeOf } from '#policies/store/workspace'
import type { KnownCluster, LinesSetting } from './lines-setting'

/** A new line for such a name would open or close the other workload too. */
export function rejectSharedEnds(workspace: Workspace, patterns: readonly Pattern[], { objects }: LinesSetting): void {
  if (objects === undefined) return
  const table = workloadsOfStore(storeOf(workspace))
  const lines = patterns.flatMap(podEndsOf).flatMap((end) => (end.kind === 'workload' ? workloadsAt(table, end) : []))
  for (const line of new Set(lines)) {
    const cluster = objects(workspace)
    const own = cluster.findWorkloads(line.namespace, line.name).find(({ kind }) => kind === line.kind)
    const others = own === undefined ? [] : othersOf(cluster, workspace, line)
    if (own === undefined || others.length === 0) continue
    throw badRequest(
      [
        wordSharing(line, others),
        `To mean all of them, write ${line.selectors.map((end) => printAccessEnd(end)).join(' or ')} in place of ${nameOf(line)}.`,
        `To separate them, put this line in its place in each access file, and run portolan policy compile. That ends the connections which ${joinWithLimit(others, 3)} had by those labels:`,
        ...printWorkloadLines({ ...line, selectors: own.selectors }).map((text) => `  ${text}`),
      ].join('\n'),
    )
  }
}

/** A workload that no line names has its connections only from the lines that are to go. */
export function rejectSharedRemoval(
  workspace: Workspace,
  lines: readonly WorkloadLine[],
  { objects }: LinesSetting,
): void {
  if (objects === undefined) return
  const table = workloadsOfStore(storeOf(workspace))
  const stored = new Set([...table.values()].flat().map(keyOfWorkload))
  for (const line of lines.filter((one) => stored.has(keyOfWorkload(one)))) {
    const others = othersOf(objects(workspace), workspace, line).filter((name) => !table.has(name))
    if (others.length === 0) continue
    throw badRequest(
      [
        wordSharing(line, others),
        `First give ${joinWithLimit(others, 3)} lines of its own with portolan policy allow. Or give it all lines of ${nameOf(line)}:`,
        ...others.map((other) => `  portolan policy compile --rename ${nameOf(line)}=${other}`),
      ].join('\n'),
    )
  }
}

/** The old and the new pods of a renamed workload are one application. */
function othersOf(cluster: KnownCluster, workspace: Workspace, line: WorkloadLine): readonly string[] {
  const table = workloadsOfStore(storeOf(workspace))
  const isRenamedTo = ({ renamed }: WorkloadLine, name: string): boolean =>
    renamed !== undefined && printEnd(renamed) === name
  return cluster
    .findUnrelated(line)
    .filter((name) => !isRenamedTo(line, name) && !table.get(name)?.some((other) => isRenamedTo(other, nameOf(line))))
}

function wordSharing(line: WorkloadLine, others: readonly string[]): string {
  const labels = line.selectors.map(printLabelsOf).join(' or ')
  return `no file was changed, because the workload line of ${nameOf(line)} has the labels ${labels}, which also select ${joinWithLimit(others, 3)}`
}

function nameOf({ namespace, name }: WorkloadLine): string {
  return `${namespace}/${name}`
}
