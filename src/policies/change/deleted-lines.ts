/** An approver can read the stored access in place of the policies, so a deleted line must not look like a withdrawn rule. */

import { hasServingRule } from '#policies/assessment/written-rules'
import type { ChangeSide } from './side'

/** Returns the titles of the connections that lose their lines, and that a rule still admits. */
export function linesWithKeptRules(base: ChangeSide, head: ChangeSide): readonly string[] {
  const kept = new Set(head.decisions.access.lines.map(({ id }) => id))
  return base.decisions.access.lines
    .filter((line) => !kept.has(line.id) && line.verb !== 'deny' && hasServingRule(head.workspace, [line]))
    .map(({ id, title = id }) => title)
}
