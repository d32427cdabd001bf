/** Joins what all files of a workspace decide. */

import { linesOfOlderWaits } from '#policies/store/upgrade/lines-of-comments'
import { rejectLostDecisions } from '#policies/store/upgrade/second-copies'
import { answering, orphanedWaits, unansweredWaits } from './answers'
import { closedCluster } from './closed-cluster'
import type { StoredFile } from './decision-store'
import { inheritedFilesOf, ownFilesOf, parseAccessOf, parseDecisionsOf, parseTextOf } from './decision-store'
import type { Decisions } from './decisions'
import { indexDecisions } from './decisions'
import type { DecisionsFile } from './decisions-text'
import { decisionsOfLines, joinDecisionsFiles, statementsOf } from './line-decisions'
import type { Workspace } from './workspace'
import { storeOf } from './workspace'

export function decisionsOfWorkspace(workspace: Workspace): Decisions {
  const [own, inherited] = [ownFilesOf(storeOf(workspace)), inheritedFilesOf(storeOf(workspace))]
  const ownLines = own.flatMap((file) => parseAccessOf(file).lines)
  const decisions = joinDecisions([
    ...inherited.map((file) => forEveryCluster(parseDecisionsOf(file))),
    ...own.flatMap((file) => [parseTextOf(file), statementsOf(parseAccessOf(file))]),
    decisionsOfLines(ownLines),
  ])
  // The queries that the DNS proxy passes are part of another line's connection.
  const lines = [...inherited.flatMap((file) => parseAccessOf(file).lines), ...ownLines].filter(
    ({ lookups }) => lookups === undefined,
  )
  for (const file of own) rejectLostDecisions(file, decisions)
  const namespaces = [...new Set(own.flatMap((file) => parseAccessOf(file).namespaces))]
  const converted = new Set(own.flatMap((file) => [...parseAccessOf(file).context.namespaces.keys()]))
  const waits = unansweredWaits([...decisions.waits, ...orphanedWaits(decisions, lines, converted)], lines)
  return {
    ...decisions,
    waits,
    access: {
      namespaces,
      olderNamespaces: own.flatMap((file) => parseAccessOf(file).olderNamespaces ?? []),
      lines: [...lines.map(answering(lines, waits)), ...linesOfOlderWaits(workspace, waits, lines)],
    },
  }
}

/**
 * Returns the decisions of a shared file that hold in every cluster.
 * An accepted risk and a retired connection depend on the record of one cluster, so each cluster decides them itself.
 */
function forEveryCluster(file: DecisionsFile): DecisionsFile {
  return { ...file, decisions: file.decisions.filter(({ verb, id }) => verb === 'deny' || id === closedCluster.id) }
}

/** Returns everything that the files decide. */
export function decisionsOfFiles(files: readonly StoredFile[]): Decisions {
  const lines = files.flatMap((file) => parseAccessOf(file).lines).filter(({ lookups }) => lookups === undefined)
  return { ...joinDecisions(files.map(parseDecisionsOf)), access: { namespaces: [], lines } }
}

function joinDecisions(files: readonly DecisionsFile[]): Decisions {
  const { decisions, asked, removals, patterns, waits, groups } = joinDecisionsFiles(files)
  const removed = new Set(removals.flatMap(({ id, title }) => [id, title]))
  return { ...indexDecisions(decisions, asked, patterns, waits, groups), removed }
}
