/** Looks up stored lines. Those of a review show what recorded traffic has proved, which a typed line does not. */

import { getOrAdd } from '#base/get-or-add'
import { isGlob, matchesGlob } from '#base/glob'
import { addToGroup, groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { AccessLine } from '#policies/access/access-line'
import { printAccessEnd } from '#policies/access/access-text'
import type { PatternEnd, PodsEnd } from '#policies/patterns/pattern'
import { knownDecisions } from '#policies/reconcile/settle-lines'
import type { StoredRow } from '#policies/store/access-file'
import { inheritedFilesOf, ownFilesOf, parseAccessOf } from '#policies/store/decision-store'
import { isPlainRow } from '#policies/store/lines/row'
import { workloadsAt } from '#policies/store/lines/workload-line'
import { workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { storeOf } from '#policies/store/workspace'
import { namespacesOfRow } from './reject-broken-files'

/** Returns those that allow a call to a workload. */
export function reviewedLinesTo(workspace: Workspace, server: PatternEnd): readonly AccessLine[] {
  if (server.kind !== 'workload') return []
  const { byServer } = indexFor(workspace, server)
  return workloadsAt(workloadsOfStore(storeOf(workspace)), server).flatMap(({ selectors }) =>
    selectors.flatMap((end) => byServer.get(printAccessEnd(end)) ?? []),
  )
}

/** `server` is that of the connection with this title. */
export function hasReviewedLine(workspace: Workspace, server: PodsEnd, title: string): boolean {
  return indexFor(workspace, server).titles.has(title)
}

/** Returns the lines that a stated pattern stands for, with those that the objects have added to it. */
export function statedLinesOf(workspace: Workspace, id: string): readonly AccessLine[] {
  return decisiveLinesById(workspace).get(id) ?? []
}

const decisiveLinesById = memoize((workspace: Workspace) =>
  groupBy(knownDecisions(workspace).decisiveLines, ({ id }) => id),
)

type ReviewedIndex = {
  readonly byServer: ReadonlyMap<string, readonly AccessLine[]>
  readonly titles: ReadonlySet<string | undefined>
}

const indexes = memoize((_workspace: Workspace) => new Map<string, ReviewedIndex>())

/** The index lacks the plain rows that have no end in the server's namespace. */
function indexFor(workspace: Workspace, { namespace }: PodsEnd): ReviewedIndex {
  return getOrAdd(indexes(workspace), namespace, () => {
    const plain = [...plainRowsByNamespace(workspace)]
      .flatMap(([glob, rows]) => (isGlob(namespace) || matchesGlob(glob, namespace) ? rows : []))
      .flatMap(({ lines }) => lines.filter(({ lookups }) => lookups === undefined))
    const reviewed = [...knownDecisions(workspace).decisiveLines.filter(({ by }) => by !== 'pattern'), ...plain]
    const byServer = new Map<string, AccessLine[]>()
    for (const line of reviewed)
      for (const end of line.verb === 'deny' ? [] : line.servers) addToGroup(byServer, printAccessEnd(end), line)
    return { byServer, titles: new Set(reviewed.map(({ title }) => title)) }
  })
}

const plainRowsByNamespace = memoize((workspace: Workspace): ReadonlyMap<string, readonly StoredRow[]> => {
  const store = storeOf(workspace)
  const rows = [...inheritedFilesOf(store), ...ownFilesOf(store)].flatMap((file) => parseAccessOf(file).rows)
  const byGlob = new Map<string, StoredRow[]>()
  for (const stored of rows.filter(({ row }) => isPlainRow(row)))
    for (const glob of new Set(namespacesOfRow(stored))) addToGroup(byGlob, glob, stored)
  return byGlob
})
