/** A line that handwritten policies admit has no rule that a group could widen. Its group gets rules of its own. */

import { groupBy } from '#base/group-by'
import type { AccessEnd } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import { allowedBy } from '#policies/access/access-line'
import { accessOf } from '#policies/access/access-of'
import { beyond } from '#policies/access/beyond'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { judgeNextMember } from '#policies/assessment/group-rules'
import type { Assessed } from '#policies/assessment/namespace-view'
import { hasDefaultDeny, heldNamespacesOf, viewOf } from '#policies/assessment/namespace-view'
import { idsOfAccess } from '#policies/decisions/ids'
import { allNeedsOfGroup } from '#policies/items/group-access'
import { statedGroupsOf } from '#policies/needs/group-calls'
import type { Need } from '#policies/needs/need'
import type { Permit } from '#policies/store/permits'
import { linesOfPermits, namespaceOfPermit, permitsOfLine } from '#policies/store/permits'
import { policiesInFiles } from '#policies/store/workspace'
import { asOnlyForGroup, staysWithMember, withGroupsOfEnds } from './line-groups'
import { storedLinesOf } from './stored-lines'

/** Returns what the groups of these lines lack. `isWanted` chooses among the lines without a rule. */
export function permitsForGroupsOfNotes(
  assessment: ClusterAssessment,
  isWanted: (note: AccessLine) => boolean,
): readonly Permit[] {
  const { groups } = assessment.decisions
  if (groups.length === 0) return []
  const recorded = groups.flatMap((group) => allNeedsOfGroup(assessment, group))
  const needsById = groupBy(
    recorded.flatMap((need) => idsOfAccess(need).map((id) => ({ id, need }))),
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
    const notes = storedLinesOf(view).notes.filter(
      (note) => note.verb !== 'deny' && isWanted(note) && needsWidening(note),
    )
    return notes.length === 0 ? [] : lackingPermitsOf(view, notes)
  })
}

function lackingPermitsOf(view: Assessed, notes: readonly AccessLine[]): readonly Permit[] {
  const { assessment, workspace, namespace } = view
  const ruled = new Set(storedLinesOf(view).permits.map(({ facts }) => facts.id))
  const handwritten = accessOf(policiesInFiles(workspace, namespace))
    .filter(({ isHandwritten }) => isHandwritten)
    .map((rule) => ({ ...rule, client: withoutExclusions(rule.client), server: withoutExclusions(rule.server) }))
  return notes
    .filter(({ id }) => !ruled.has(id))
    .flatMap((note) => permitsOfLine(withRules(note)))
    .filter((permit) => namespaceOfPermit(permit) === namespace && hasDefaultDeny(view, permit.direction))
    .flatMap((permit) => asOnlyForGroup(withGroupsOfEnds(assessment, permit)) ?? [])
    .filter((permit) => beyond(allowedBy(linesOfPermits([permit])), handwritten).length > 0)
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
