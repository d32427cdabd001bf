/** In the formats 1 and 2, a wait or a denial counts only while the decisions file has it too. */

import { badRequest } from '#diagnosis/context/query-error'
import type { AccessLine, LineFacts } from '#policies/access/access-line'
import { namespacesOfLine } from '#policies/access/access-line'
import type { StoredFile } from '#policies/store/decision-store'
import { parseAccessOf } from '#policies/store/decision-store'
import type { Decisions } from '#policies/store/decisions'
import { accessPathOf } from '#policies/store/decisions'
import { linesWithEndIn } from '#policies/store/permits'
import type { Workspace } from '#policies/store/workspace'
import { isConverted } from '#policies/store/workspace'

/** Throws if the stored access has a wait or a denial whose decisions file is missing, as when a commit has left that out. */
export function rejectLostDecisions(file: StoredFile, { waits, byId }: Decisions): void {
  if (file.text !== undefined) return
  const { namespaces: stored, decisiveLines, context } = parseAccessOf(file)
  const namespaces = stored.filter((namespace) => !context.namespaces.has(namespace))
  // The decisions of the client's namespace have the line.
  const isLost = (line: AccessLine): boolean =>
    line.verb !== 'allow' &&
    namespaces.includes(namespacesOfLine(line)[0] ?? '') &&
    !byId.has(line.id) &&
    !waits.some(({ id }) => id === (line.waitId ?? line.id))
  const lost = decisiveLines.find(isLost)
  if (lost !== undefined)
    throw badRequest(
      `${file.path} is missing, although ${accessPathOf(file.path)} has "${lost.verb} ${lost.id}"; restore or commit it, or create it empty to drop those decisions`,
    )
}

/** Returns the `wait` lines of a namespace's clients that the decisions file has lost. Their connections stay allowed for good. */
export function waitsWithoutCopy(workspace: Workspace, decisions: Decisions, namespace: string): readonly AccessLine[] {
  if (isConverted(workspace, namespace)) return []
  const isLost = (line: AccessLine): boolean => {
    const { verb, id, waitId = id } = line
    if (verb !== 'wait' || namespacesOfLine(line)[0] !== namespace) return false
    return !decisions.waits.some((wait) => wait.id === waitId) && !decisions.byId.has(id)
  }
  return linesWithEndIn(decisions.access.lines, namespace).filter(isLost)
}

/** True for a `deny` line whose copy a person has deleted from the decisions file. It only keeps its set out of a wider rule. */
export function isUndoneDenial({ byId }: Decisions, { verb, id }: LineFacts): boolean {
  return verb === 'deny' && byId.get(id)?.verb !== 'deny'
}
