/** In the formats 1 and 2, a wait or a denial counts only while the decisions file has it too. */

import { badRequest } from '#diagnosis/context/query-error'
import type { AccessLine } from '#policies/access/access-line'
import { namespacesOfLine } from '#policies/access/access-line'
import type { StoredFile } from './decision-store'
import { parseAccessOf } from './decision-store'
import type { Decisions } from './decisions'
import { accessPathOf } from './decisions'

/**
 * Throws if the stored access has a wait or a denial whose decisions file is missing, as when a commit has left that out.
 * The running command has replaced the lines of the `staged` namespaces.
 */
export function rejectLostDecisions(file: StoredFile, { waits, byId }: Decisions, staged: readonly string[]): void {
  if (file.text !== undefined) return
  const { namespaces: stored, lines, context } = parseAccessOf(file)
  const namespaces = stored.filter((namespace) => !staged.includes(namespace) && !context.namespaces.has(namespace))
  // The decisions of the client's namespace have the line.
  const isLost = (line: AccessLine): boolean =>
    line.verb !== 'allow' &&
    namespaces.includes(namespacesOfLine(line)[0] ?? '') &&
    !byId.has(line.id) &&
    !waits.some(({ id }) => id === (line.waitId ?? line.id))
  const lost = lines.find(isLost)
  if (lost !== undefined)
    throw badRequest(
      `${file.path} is missing, although ${accessPathOf(file.path)} has "${lost.verb} ${lost.id}"; restore or commit it, or create it empty to drop those decisions`,
    )
}
