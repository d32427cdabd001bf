/** A `workload` line goes with the last line that names it. A removal still needs it, to find what else has those pods. */

import { ownFilesOf, parseAccessOf, withAddedLines } from '#policies/store/decision-store'
import { printWorkloadLines } from '#policies/store/lines/workload-line'
import { workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { storeOf, withStoredFiles } from '#policies/store/workspace'

/** Returns the files with the `workload` lines that only `former` has. */
export function withDroppedWorkloads(workspace: Workspace, former: Workspace): Workspace {
  const kept = workloadsOfStore(storeOf(workspace))
  const files = ownFilesOf(storeOf(workspace)).flatMap((file) => {
    const old = storeOf(former).get(file.path)?.file
    if (old === undefined || old.access === file.access) return []
    const dropped = [...parseAccessOf(old).context.workloads].flatMap(([name, lines]) => (kept.has(name) ? [] : lines))
    return dropped.length === 0 ? [] : withAddedLines(file, dropped.flatMap(printWorkloadLines))
  })
  return files.length === 0 ? workspace : withStoredFiles(workspace, files)
}
