/** Joins what all files of a workspace decide. */

import { once } from '#base/memoize'
import type { AccessLine } from '#policies/access/access-line'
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

/** `decisiveLines` are the lines of `access` without those of plain rows. */
export type WorkspaceDecisions = Decisions & { readonly decisiveLines: readonly AccessLine[] }

export function decisionsOfWorkspace(workspace: Workspace): WorkspaceDecisions {
  const [own, inherited] = [ownFilesOf(storeOf(workspace)), inheritedFilesOf(storeOf(workspace))]
  const decisions = joinDecisions([
    ...inherited.map((file) => forEveryCluster(parseDecisionsOf(file))),
    ...own.flatMap((file) => [parseTextOf(file), statementsOf(parseAccessOf(file))]),
    decisionsOfLines(own.flatMap((file) => parseAccessOf(file).decisiveLines)),
  ])
  const decisive = linesOfFiles([...inherited, ...own], 'decisiveLines')
  for (const file of own) rejectLostDecisions(file, decisions)
  const namespaces = [...new Set(own.flatMap((file) => parseAccessOf(file).namespaces))]
  const converted = new Set(own.flatMap((file) => [...parseAccessOf(file).context.namespaces.keys()]))
  const waits = unansweredWaits([...decisions.waits, ...orphanedWaits(decisions, decisive, converted)], decisive)
  const ofOlderWaits = linesOfOlderWaits(workspace, waits, decisive)
  const settle = (lines: readonly AccessLine[]): readonly AccessLine[] => [
    ...lines.map(answering(decisive, waits)),
    ...ofOlderWaits,
  ]
  const allLines = once(() => settle(linesOfFiles([...inherited, ...own], 'lines')))
  return {
    ...decisions,
    waits,
    decisiveLines: settle(decisive),
    access: {
      namespaces,
      olderNamespaces: own.flatMap((file) => parseAccessOf(file).olderNamespaces ?? []),
      get lines() {
        return allLines()
      },
    },
  }
}

function linesOfFiles(files: readonly StoredFile[], which: 'lines' | 'decisiveLines'): readonly AccessLine[] {
  // The queries that the DNS proxy passes are part of another line's connection.
  return files.flatMap((file) => parseAccessOf(file)[which]).filter(({ lookups }) => lookups === undefined)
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
  return {
    ...joinDecisions(files.map(parseDecisionsOf)),
    access: { namespaces: [], lines: linesOfFiles(files, 'lines') },
  }
}

function joinDecisions(files: readonly DecisionsFile[]): Decisions {
  const { decisions, asked, removals, patterns, waits, groups } = joinDecisionsFiles(files)
  const removed = new Set(removals.flatMap(({ id, title }) => [id, title]))
  return { ...indexDecisions(decisions, asked, patterns, waits, groups), removed }
}
