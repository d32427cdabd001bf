/** Nothing compiles the deletion of a line that a handwritten policy admits, or of one in an earlier format. It must not look like a withdrawn rule. */

import { namespacesOfLine } from '#policies/access/access-line'
import { hasServingRule } from '#policies/assessment/written-rules'
import { hasStoredLines } from '#policies/store/workspace'
import type { ChangeSide } from './side'

/** Returns the titles of the connections that lose their lines, and that a rule still admits. */
export function linesWithKeptRules(base: ChangeSide, head: ChangeSide): readonly string[] {
  const kept = new Set(head.decisions.access.lines.map(({ id }) => id))
  return base.decisions.access.lines
    .filter(
      (line) =>
        !kept.has(line.id) &&
        line.verb !== 'deny' &&
        (line.hasNoRule || !namespacesOfLine(line).some((name) => hasStoredLines(head.workspace, name))) &&
        hasServingRule(head.workspace, [line]),
    )
    .map(({ id, title = id }) => title)
}
