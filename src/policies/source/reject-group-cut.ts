/** A group widens the lines of its members, so the removal of one line can take a connection from the other members. */

import { badRequest } from '#diagnosis/context/query-error'
import type { Access } from '#policies/access/access'
import { accessIn } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import { groupsOfLine, withGroupEnds } from '#policies/access/access-line'
import { beyond } from '#policies/access/beyond'
import { accessOfPattern } from '#policies/check/denials'
import { patternOfConnection } from '#policies/check/known-ends'
import type { Pattern } from '#policies/patterns/pattern'
import { knownDecisions } from '#policies/reconcile/settle-lines'
import { wordsOfAccess, workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { storeOf } from '#policies/store/workspace'
import type { LinesSetting } from './lines-setting'
import { knownClusterOf } from './lines-setting'

/** Throws if a removal ends a connection that its pattern does not have. Without objects, a group can have any further member. */
export function rejectGroupCut(before: Workspace, after: Workspace, removed: Pattern, setting: LinesSetting): void {
  const ofGroups = widenedLinesIn(before)
  if (ofGroups.length === 0) return
  const kept = [...widenedLinesIn(after).flatMap(accessOfGroups), ...accessOfPattern(before, removed)]
  const table = workloadsOfStore(storeOf(before))
  // The groups come after the members, so the widest connection of a line is its last.
  for (const access of beyond(ofGroups.flatMap(accessOfGroups), kept).toReversed()) {
    const connection = wordsOfAccess(table, access)
    const pattern = patternOfConnection(connection)
    if (pattern === undefined) continue
    const cluster = knownClusterOf(setting, before)
    const call = cluster.knowsEnds(pattern)
      ? cluster.findLostCall(after, { pattern, exceptions: [removed] })
      : { example: connection, isPresent: true }
    const lost = call?.isPresent ? call.example : undefined
    if (lost !== undefined)
      throw badRequest(
        [
          `no file was changed, because a group has this connection only from its line, so ${lost[0]} would no longer reach ${lost[1]}`,
          'First give the other members their own lines with portolan policy allow. Or end it for the whole group:',
          `  ${setting.commandOf('remove', connection)}`,
        ].join('\n'),
      )
  }
}

function widenedLinesIn(workspace: Workspace): readonly AccessLine[] {
  const decisions = knownDecisions(workspace)
  // Only a stated group widens a plain row, so most removals parse none of those.
  const lines = decisions.groups.length > 0 ? decisions.access.lines : decisions.decisiveLines
  return lines.filter((line) => line.verb !== 'deny' && groupsOfLine(line).length > 0)
}

function accessOfGroups(line: AccessLine): readonly Access[] {
  return accessIn(withGroupEnds(line))
}
