/** The lines of allowed access from which no rule is compiled, because other policies admit it. */

import type { AccessEnd } from '#policies/access/access'
import { accessIn } from '#policies/access/access'
import type { AccessLine, LineFacts } from '#policies/access/access-line'
import { allowedBy } from '#policies/access/access-line'
import { accessOf } from '#policies/access/access-of'
import { beyond } from '#policies/access/beyond'
import { joinAccess } from '#policies/access/join-access'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import type { Assessed } from '#policies/assessment/namespace-view'
import { hasDefaultDeny, viewOf } from '#policies/assessment/namespace-view'
import { beyondStored } from '#policies/assessment/written-rules'
import { idsOfAccess } from '#policies/decisions/ids'
import { accessOfNeed, nameOfLine } from '#policies/items/chosen-access'
import type { Item } from '#policies/items/item'
import { accessOfParts } from '#policies/items/part-access'
import type { Need, Widening } from '#policies/needs/need'
import type { Permit } from '#policies/store/permits'
import { linesOfPermits, namespaceOfPermit, permitsOfLine } from '#policies/store/permits'
import { policiesInFiles } from '#policies/store/workspace'
import { heldNamespacesOf } from './change-lines'
import { asOnlyForGroup, withGroupsOfEnds } from './line-groups'
import { storedLinesOf } from './stored-lines'

/** Returns a need under every name that a rule can have for its ends. */
export function notesOfNeed(view: Assessed, need: Need, widening?: Widening): readonly AccessLine[] {
  return accessOfNeed(view, need, { widening, groups: {} })
    .filter((access) => accessIn(access).length > 0)
    .map((access) => ({
      ...access,
      ...nameOfLine(view.decisions, need, widening),
      verb: 'allow',
      by: 'id',
      hasNoRule: true,
    }))
}

/** Returns the access of rules that a person has written, and that the user accepts as they are. */
export function notesOfAccepted(
  view: Assessed,
  { id, title, reason, situation, parts }: Item & Pick<LineFacts, 'reason'>,
): readonly AccessLine[] {
  if (situation.kind === 'connection-waiting' || situation.kind === 'connection-undecided') return []
  const unlisted = beyondStored(view.decisions)(accessOfParts(view.workspace, parts))
  return joinAccess(unlisted).map((set) => ({
    ...set,
    verb: 'allow',
    id,
    title,
    by: 'accepted',
    reason,
    hasNoRule: true,
  }))
}

/**
 * Returns the rules that the groups of a line's ends lack, for the lines that handwritten policies admit.
 * It leaves out the lines of `recorded`, whose flows show better what they need.
 */
export function permitsForGroupsOfNotes(assessment: ClusterAssessment, recorded: readonly Need[]): readonly Permit[] {
  const known = new Set(recorded.flatMap((need) => idsOfAccess(need)))
  return heldNamespacesOf(assessment).flatMap((namespace) => {
    const view = viewOf(assessment, namespace)
    const permits = storedLinesOf(view)
      .notes.filter((note) => note.verb !== 'deny' && note.scope !== 'member' && !known.has(note.id))
      .flatMap((note) => permitsOfLine(withRules(note)))
      .filter((permit) => namespaceOfPermit(permit) === namespace && hasDefaultDeny(view, permit.direction))
      .flatMap((permit) => asOnlyForGroup(withGroupsOfEnds(assessment, permit)) ?? [])
    const handwritten = accessOf(policiesInFiles(view.workspace, namespace))
      .filter(({ isHandwritten }) => isHandwritten)
      .map((rule) => ({ ...rule, client: withoutExclusions(rule.client), server: withoutExclusions(rule.server) }))
    return permits.filter((permit) => beyond(allowedBy(linesOfPermits([permit])), handwritten).length > 0)
  })
}

/** A line without a rule has its ends under every name. Only these kinds are a rule on every platform. */
function withRules(note: AccessLine): AccessLine {
  const isPlain = ({ kind }: AccessEnd): boolean => kind === 'pods' || kind === 'range' || kind === 'internet'
  const [clients, servers] = [note.clients.filter(isPlain), note.servers.filter(isPlain)]
  return { ...note, clients, servers, hasNoRule: false, subjects: undefined }
}

/** A person who excludes some pods of a group means that, so the group gets no second rule. */
function withoutExclusions(end: AccessEnd): AccessEnd {
  if (end.kind !== 'pods') return end
  const matchExpressions = end.pods.matchExpressions.filter(
    ({ operator }) => operator === 'In' || operator === 'Exists',
  )
  return { ...end, pods: { ...end.pods, matchExpressions } }
}
