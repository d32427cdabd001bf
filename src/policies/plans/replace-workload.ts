/** Gives a renamed or moved workload the access, the denials, the waits and the patterns of the one that it replaces. */

import { badRequest } from '#diagnosis/context/query-error'
import { accessSides } from '#policies/access/access-line'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { hasDefaultDeny, heldNamespacesOf, isHeld, viewOf } from '#policies/assessment/namespace-view'
import { idOfNeed } from '#policies/decisions/ids'
import { endOfOwner } from '#policies/decisions/pattern-of-need'
import { inheritedItems } from '#policies/items/codes/workload-replaced'
import { inheritedLinesOf, isOnlyOf } from '#policies/items/inherited-lines'
import { unseenIdOf, unseenOf } from '#policies/items/listing'
import {
  counterpartOf,
  decisionsNaming,
  idOfReplacement,
  isNameOf,
  needsOfOwner,
  possibleReplacements,
  type Replacement,
} from '#policies/items/replacements'
import { namespacesOf, workloadEnd } from '#policies/needs/need'
import type { Pattern, PatternEnd } from '#policies/patterns/pattern'
import { editDecisions, removeDecisions } from '#policies/reconcile/edit-workspace'
import { printOwner } from '#policies/record/pod-owners'
import type { DecidedConnection } from '#policies/store/decisions'
import { titleOfDecision } from '#policies/store/decisions'
import { printDecision } from '#policies/store/decisions-text'
import { itemId } from '#policies/store/item-id'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import { statePattern } from '#policies/store/pattern-decisions'
import type { Permit } from '#policies/store/permits'
import { namespaceOfPermit } from '#policies/store/permits'
import { namespacesInSubject } from '#policies/store/titled-ends'
import { allowEdits } from '#policies/write/line-edit'
import { allowItems } from './apply-decisions'
import type { ChoiceSetting, TakenChoices } from './choice-step'
import { statementsOfPattern, writeStoredPatterns } from './decide-patterns'
import type { Listing } from './find-item'
import { followAcceptances } from './follow-acceptances'
import { rejectBrokenGuarantees } from './keep-guarantees'
import { withGroupsOfEnds } from './line-groups'
import { storedLinesOf } from './stored-lines'
import { nameOfWorkload, selectorEndOf } from './workload-ends'
import { type PlacedDecision, type PlacedWait, writeDenials, writeStatements, writeWaits } from './write-decisions'
import { writeEdits } from './write-edits'

/** Applies the answer about one replacement, if the choices have any. It returns the choices that remain. */
export function decideReplacement(
  given: ClusterAssessment,
  { assessment }: Listing,
  setting: ChoiceSetting,
): TakenChoices | undefined {
  const { allow = [], deny = [], assess } = setting
  const replacement = possibleReplacements(assessment).find(
    (one) => [...allow, ...deny].includes(idOfReplacement(one)) && !given.decisions.byId.has(idOfReplacement(one)),
  )
  if (replacement === undefined) return undefined
  const { former, successor } = replacement
  const { namespace } = successor
  const id = idOfReplacement(replacement)
  if (allow.includes(id) && deny.includes(id))
    throw badRequest(`--allow ${id} conflicts with --deny ${id}; remove one of them`)
  const rest = { allow: allow.filter((one) => one !== id), deny: deny.filter((one) => one !== id) }
  const answer = {
    id,
    subject: `${printOwner(successor)} replaces ${printOwner(former)}`,
    reason: setting.reasons?.get(id),
  }
  if (deny.includes(id)) {
    const line = printDecision({ ...answer, verb: 'deny', isDecline: true })
    return { workspace: editDecisions(given.workspace, [{ namespace, line }]), rest }
  }
  const { judged } = assessment
  const before = assess(given.workspace, judged)
  const { patterns } = decisionsNaming(before.decisions, former)
  // A guarantee about a workload that is gone could not be tested any more, so it moves.
  const moved = patterns.filter(({ verb }) => verb !== 'allow')
  const removed = removeDecisions(
    given.workspace,
    [...given.workspace.keys()].flatMap((name) => moved.map((one) => ({ namespace: name, id: one.id }))),
  )
  const isUnseen = unseenOf(viewOf(before, namespace)).has(successor)
  const acceptances = [answer, ...(isUnseen ? [{ id: unseenIdOf(successor), subject: printOwner(successor) }] : [])]
  const accepted = editDecisions(
    removed,
    acceptances.map((one) => ({ namespace, line: printDecision({ ...one, verb: 'accept' }) })),
  )
  const statements = patterns.flatMap((one) => statementsOfPattern(before, renamePattern(before, replacement, one)))
  const stored = assess(writeStatements(before, accepted, statements), judged)
  const { denials, waits } = renamedConnections(before, replacement)
  const renamed = assess(writeDenials(stored, denials, []), judged)
  const stated = writeStoredPatterns(renamed, [...judged], assess)
  const between = assess(stated, judged)
  const inherited = writeEdits(between, allowEdits(inheritedPermits(between, replacement)))
  const taken = followAcceptances(between, inherited, assess)
  const ends = waits.flatMap((wait) => [wait.namespace, ...namespacesInSubject(wait.subject)])
  const waiting = writeWaits(assess(taken, judged), waits, ends)
  // The record also has the calls that only other rules have admitted.
  const last = assess(waiting, judged)
  const written = allowItems(
    last,
    inheritedItems(last, replacement).map((item) => ({ ...item, reason: answer.reason })),
    assess,
  )
  rejectBrokenGuarantees(renamed, assess(written, judged))
  return { workspace: written, rest }
}

function renamePattern(
  { inventory }: ClusterAssessment,
  { former, successor }: Replacement,
  { verb, pattern, guarantee, reason }: StatedPattern,
): StatedPattern {
  const renameEnd = (end: PatternEnd): PatternEnd => (isNameOf(end, former) ? endOfOwner(inventory, successor) : end)
  const rename = (one: Pattern): Pattern => ({ ...one, client: renameEnd(one.client), server: renameEnd(one.server) })
  return statePattern({ verb, pattern: rename(pattern), reason, ...(guarantee && { guarantee: rename(guarantee) }) })
}

/** Returns the denials and the waits under the new name. A wait keeps its id and its date, so that one answer ends both. */
function renamedConnections(
  assessment: ClusterAssessment,
  replacement: Replacement,
): {
  readonly denials: readonly PlacedDecision[]
  readonly waits: readonly (PlacedWait & { readonly subject: DecidedConnection })[]
} {
  const { former, successor } = replacement
  const { decisions } = assessment
  const { denials, waits } = decisionsNaming(decisions, former)
  const renameEnd = (title: string): string =>
    title === workloadEnd(former).title ? workloadEnd(successor).title : title
  const rename = (one: DecidedConnection): DecidedConnection => ({
    ...one,
    source: renameEnd(one.source),
    target: renameEnd(one.target),
  })
  const ofDenials = denials.flatMap((denial) => {
    const subject = rename(denial)
    const recorded = needsOfOwner(assessment, former).find((one) => idOfNeed(one) === denial.id)
    const need = recorded && counterpartOf(assessment, replacement, recorded)
    const id = need ? idOfNeed(need) : itemId('denied', successor.namespace, titleOfDecision({ subject }))
    const { reason } = decisions.byId.get(denial.id) ?? {}
    const namespaces = need ? namespacesOf(need).filter((name) => isHeld(assessment, name)) : [successor.namespace]
    return namespaces.map((namespace): PlacedDecision => ({ verb: 'deny', id, subject, reason, namespace }))
  })
  const ofWaits = waits.flatMap(({ subject, ...wait }) =>
    typeof subject === 'string' ? [] : { ...wait, subject: rename(subject), namespace: successor.namespace },
  )
  return { denials: ofDenials, waits: ofWaits }
}

/** Returns the stored lines of the former workload for its successor, at each end that the files close. */
function inheritedPermits(assessment: ClusterAssessment, replacement: Replacement): readonly Permit[] {
  const { former, successor } = replacement
  const inherited = new Map(
    inheritedLinesOf(assessment, replacement).map(({ former: line, line: next }) => [line.id, next]),
  )
  const own = selectorEndOf(assessment, successor)
  if (own === undefined) return []
  const isFormer = isOnlyOf(assessment, former)
  const permits = heldNamespacesOf(assessment).flatMap((name) => storedLinesOf(viewOf(assessment, name)).permits)
  return permits.flatMap((permit) => {
    const line = inherited.get(permit.facts.id)
    const sides = accessSides.filter((side) => isFormer(permit[side]))
    if (line === undefined || sides.length === 0 || permit.facts.host !== undefined) return []
    const { id, title, verb, waitId } = line
    const workloads = {
      ...permit.facts.workloads,
      ...Object.fromEntries(sides.map((side) => [side, nameOfWorkload(assessment, successor)])),
    }
    const facts = { ...permit.facts, id, title, verb, waitId, workloads, seen: 'taken over from a replaced workload' }
    const renamed: Permit = { ...permit, ...Object.fromEntries(sides.map((side) => [side, own])), facts }
    const namespace = namespaceOfPermit(renamed) ?? ''
    const isClosed = isHeld(assessment, namespace) && hasDefaultDeny(viewOf(assessment, namespace), permit.direction)
    return isClosed ? withGroupsOfEnds(assessment, renamed) : []
  })
}
