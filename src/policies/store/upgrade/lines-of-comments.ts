/** Releases up to 0.10.0 stored an allowed connection only in the comment of its rule. This reads those comments as lines. */

import { groupBy } from '#base/group-by'
import type { AccessLine, StoredAccess } from '#policies/access/access-line'
import type { MarkedAccess } from '#policies/files/older-rules'
import { findMarkedAccess, linesOfMarks } from '#policies/files/older-rules'
import type { Wait } from '#policies/store/decisions'
import type { Workspace } from '#policies/store/workspace'
import { parseInput, policiesInFiles } from '#policies/store/workspace'
import { isConverted } from '../workspace'

/** Returns the access that the comments in a namespace's files mark. With `ids`, it reads only the files that have one of them. */
export function markedAccessIn(
  workspace: Workspace,
  namespace: string,
  ids?: readonly string[],
): readonly MarkedAccess[] {
  const input = workspace.get(namespace)
  if (input === undefined || input.isApplied) return []
  const policies = policiesInFiles(workspace, namespace)
  return findMarkedAccess({ files: input.files, parsed: parseInput(namespace, input), policies }, ids)
}

/** Returns the lines of those namespaces that have no access file yet. With `ids`, it reads only the files that have one of them. */
export function linesOfComments(
  workspace: Workspace,
  stored: StoredAccess,
  namespaces: Iterable<string>,
  ids?: readonly string[],
): readonly AccessLine[] {
  const unstored = [...namespaces].filter((namespace) => !stored.namespaces.includes(namespace))
  return linesOfMarks(unstored.flatMap((namespace) => markedAccessIn(workspace, namespace, ids)))
}

/** Returns what the comments of these namespaces mark with one of the ids, whether or not they have an access file. */
export function linesMarkedWith(
  workspace: Workspace,
  namespaces: readonly string[],
  ids: readonly string[],
): readonly AccessLine[] {
  const marked = namespaces.flatMap((namespace) => markedAccessIn(workspace, namespace, ids))
  return linesOfMarks(marked.filter(({ id }) => ids.includes(id)))
}

/** True if each rule of a namespace was compiled from a stored line. A line of format 1 can be wider than its rules. */
export function hasExactLines({ namespaces, olderNamespaces = [] }: StoredAccess, namespace: string): boolean {
  return namespaces.includes(namespace) && !olderNamespaces.includes(namespace)
}

/** Returns the access of the waits that have none stored, from the comments of their rules. */
export function linesOfOlderWaits(
  workspace: Workspace,
  waits: readonly Wait[],
  stored: readonly AccessLine[],
): readonly AccessLine[] {
  if (waits.length === 0) return []
  const known = new Set(stored.flatMap(({ verb, id, waitId = id }) => (verb === 'wait' ? waitId : [])))
  const ids = waits.map(({ id }) => id).filter((id) => !known.has(id))
  if (ids.length === 0) return []
  // A conversion has given the marked rules of its namespace their lines.
  const unchanged = [...workspace.keys()].filter((namespace) => !isConverted(workspace, namespace))
  const marked = unchanged.flatMap((namespace) => markedAccessIn(workspace, namespace, ids))
  const marksByAccess = groupBy(marked, ({ access }) => access)
  const shared = new Set(
    marked.filter(({ id, access }) => marksByAccess.get(access)?.some((other) => other.id !== id)).map(({ id }) => id),
  )
  return linesOfMarks(marked.filter(({ id }) => ids.includes(id))).map((line) => ({
    ...line,
    verb: 'wait',
    hasSharedLabels: shared.has(line.id),
  }))
}
