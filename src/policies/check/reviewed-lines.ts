/** Looks up stored lines. Those of a review show what recorded traffic has proved, which a typed line does not. */

import { addToGroup, groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { AccessLine } from '#policies/access/access-line'
import { printAccessEnd } from '#policies/access/access-text'
import type { PatternEnd } from '#policies/patterns/pattern'
import { knownDecisions } from '#policies/reconcile/settle-lines'
import type { Decisions } from '#policies/store/decisions'
import { workloadsAt } from '#policies/store/lines/workload-line'
import { workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { storeOf } from '#policies/store/workspace'

/** Returns those that allow a call to a workload. */
export function reviewedLinesTo(workspace: Workspace, server: PatternEnd): readonly AccessLine[] {
  const workloads = server.kind === 'workload' ? workloadsAt(workloadsOfStore(storeOf(workspace)), server) : []
  const { byServer } = indexLines(knownDecisions(workspace))
  return workloads.flatMap(({ selectors }) => selectors.flatMap((end) => byServer.get(printAccessEnd(end)) ?? []))
}

export function hasReviewedLine(workspace: Workspace, title: string): boolean {
  return indexLines(knownDecisions(workspace)).titles.has(title)
}

/** Returns the lines that a stated pattern stands for, with those that the objects have added to it. */
export function statedLinesOf(workspace: Workspace, id: string): readonly AccessLine[] {
  return indexLines(knownDecisions(workspace)).byId.get(id) ?? []
}

const indexLines = memoize(({ access }: Decisions) => {
  const reviewed = access.lines.filter(({ by }) => by !== 'pattern')
  const byServer = new Map<string, AccessLine[]>()
  for (const line of reviewed)
    for (const end of line.verb === 'deny' ? [] : line.servers) addToGroup(byServer, printAccessEnd(end), line)
  return { byServer, byId: groupBy(access.lines, ({ id }) => id), titles: new Set(reviewed.map(({ title }) => title)) }
})
