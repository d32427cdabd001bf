/** A row that handwritten policies admit has no rule that a group could widen. Its group gets rows of its own. */

import { groupBy } from '#base/group-by'
import type { AccessEnd } from '#policies/access/access'
import { type AccessLine, allowedBy, groupsOfLine, isNote } from '#policies/access/access-line'
import { accessOf } from '#policies/access/access-of'
import { beyond } from '#policies/access/beyond'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { judgeNextMember } from '#policies/assessment/group-rules'
import { groupsOfAccess } from '#policies/assessment/groups-of-ends'
import { accessAtEndsIn, linesOfView } from '#policies/assessment/lines-of-view'
import { type Assessed, hasDefaultDeny, heldNamespacesOf, viewOf } from '#policies/assessment/namespace-view'
import { idsOfAccess } from '#policies/decisions/range-lines'
import { allNeedsOfGroup } from '#policies/items/group-access'
import { statedGroupsOf } from '#policies/needs/group-calls'
import type { Need } from '#policies/needs/need'
import type { AddedRow } from '#policies/source/choice-text'
import { policiesInFiles } from '#policies/store/workspace'
import { staysWithMember } from './member-scope'
import { rowsOfNote } from './row-of-ends'

/** Returns what the groups of these lines lack. `isWanted` chooses among the lines without a rule. */
export function rowsForGroupsOfNotes(
  assessment: ClusterAssessment,
  isWanted: (note: AccessLine) => boolean,
): readonly AddedRow[] {
  const { groups } = assessment.decisions
  if (groups.length === 0) return []
  const recorded = groups.flatMap((group) => allNeedsOfGroup(assessment, group))
  const needsById = groupBy(
    recorded.flatMap((need) => idsOfAccess(assessment.decisions, need).map((id) => ({ id, need }))),
    ({ id }) => id,
  )
  // The record decides while it has the line's connections.
  const needsWidening = ({ id, scope }: AccessLine): boolean => {
    const needs = needsById.get(id)?.map(({ need }) => need)
    if (needs === undefined) return scope !== 'member'
    const isCut = (need: Need): boolean => judgeNextMember(assessment, need, statedGroupsOf(need)).kind === 'denied'
    return !staysWithMember(assessment, id, needs) && needs.some(isCut)
  }
  return heldNamespacesOf(assessment).flatMap((namespace) => {
    const view = viewOf(assessment, namespace)
    const notes = linesOfView(view).filter(
      (note) => isNote(note) && note.verb !== 'deny' && isWanted(note) && needsWidening(note),
    )
    return notes.length === 0 ? [] : lackingRowsOf(view, notes)
  })
}

function lackingRowsOf(view: Assessed, notes: readonly AccessLine[]): readonly AddedRow[] {
  const { assessment, workspace, namespace } = view
  const ruled = new Set(linesOfView(view).flatMap((line) => (isNote(line) ? [] : line.id)))
  const handwritten = accessOf(policiesInFiles(workspace, namespace))
    .filter(({ isHandwritten }) => isHandwritten)
    .map((rule) => ({ ...rule, client: withoutExclusions(rule.client), server: withoutExclusions(rule.server) }))
  return notes
    .filter(({ id }) => !ruled.has(id))
    .map(withRules)
    .flatMap((note) =>
      accessAtEndsIn(view, note).flatMap((access) => {
        const { client, server, ports, direction } = access
        const memberOf = groupsOfAccess(assessment, access, note)
        const line = {
          ...note,
          clients: [client],
          servers: [server],
          ports,
          direction,
          memberOf,
          scope: 'group' as const,
        }
        const isLacking = groupsOfLine(line).length > 0 && beyond(allowedBy([line]), handwritten).length > 0
        return isLacking && hasDefaultDeny(view, direction) ? rowsOfNote(view, line) : []
      }),
    )
}

/** A line without a rule has its ends under every name. Only these kinds are a rule on every platform. */
function withRules(note: AccessLine): AccessLine {
  const isPlain = ({ kind }: AccessEnd): boolean => kind === 'pods' || kind === 'range' || kind === 'internet'
  const [clients, servers] = [note.clients.filter(isPlain), note.servers.filter(isPlain)]
  return { ...note, clients, servers, hasNoRule: false, subjects: undefined, scope: undefined }
}

/** A person who excludes some pods of a group means that, so the group gets no second rule. */
function withoutExclusions(end: AccessEnd): AccessEnd {
  if (end.kind !== 'pods') return end
  const matchExpressions = end.pods.matchExpressions.filter(
    ({ operator }) => operator === 'In' || operator === 'Exists',
  )
  return { ...end, pods: { ...end.pods, matchExpressions } }
}
