/** States and withdraws groups: stores their lines, and notes them in the lines of their members. */

import { badRequest, refuseWithAdvice } from '#diagnosis/context/query-error'
import type { AccessEnd } from '#policies/access/access'
import type { LineFacts } from '#policies/access/access-line'
import { accessSides, groupsOfLine } from '#policies/access/access-line'
import { containsEnd } from '#policies/access/beyond'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { idOfMemberRule, judgeNextMember } from '#policies/assessment/group-rules'
import { viewOf } from '#policies/assessment/namespace-view'
import { isStatedEnd } from '#policies/assessment/written-rules'
import { wasRemoved } from '#policies/decisions/decided-needs'
import {
  allNeedsOfGroup,
  chosenWidening,
  cutsNextMember,
  isWantedForGroup,
  needsOfGroup,
  viewOfNeed,
} from '#policies/items/group-access'
import type { ListedItem } from '#policies/items/item'
import { statedGroupsOf } from '#policies/needs/group-calls'
import { isPrediction, type Need, needTitle } from '#policies/needs/need'
import type { DecisionId, Edited } from '#policies/reconcile/edit-workspace'
import { editDecisionFiles, editDecisions, removeDecisions } from '#policies/reconcile/edit-workspace'
import { editedSince } from '#policies/reconcile/edited-since'
import { includesPods, isStated, type LabeledPods } from '#policies/record/pod-groups'
import { anyNamespace } from '#policies/record/required-labels'
import type { Decision } from '#policies/store/decisions'
import { titleOfDecision } from '#policies/store/decisions'
import { printDecision, printGroupLine, printQuestion, removeQuestionLines } from '#policies/store/decisions-text'
import { idOfGroup } from '#policies/store/item-id'
import { endOfLabeledPods } from '#policies/store/labeled-ends'
import type { Permit } from '#policies/store/permits'
import { keyOfPermit, namespaceOfPermit } from '#policies/store/permits'
import type { Workspace } from '#policies/store/workspace'
import { allowPermits, changeLines, heldNamespacesOf } from './change-lines'
import type { ChosenGroups } from './choose-groups'
import type { Choices } from './choose-items'
import { chooseRules } from './choose-rules'
import type { Listing } from './find-item'
import { followAcceptances } from './follow-acceptances'
import { inEveryFile } from './in-every-file'
import { rejectBrokenGuarantees } from './keep-guarantees'
import { asOnlyForGroup, withGroupsOfDenial, withGroupsOfEnds, withScopesOf } from './line-groups'
import { endedWideAcceptances } from './open-questions'
import { itemOfNeed } from './redraft-lines'
import { storedLinesOf } from './stored-lines'
import { permitsForGroupsOfNotes } from './widen-unruled'

export function decideGroups(given: ClusterAssessment, chosen: ChosenGroups, assess: Assessor): Edited {
  const { stated, removed } = chosen
  const lines = editGroupLines({ ...given, workspace: withAdoptedMembers(given, removed) }, chosen)
  const grouped = assess(lines.workspace, given.judged)
  const left = grouped.decisions.groups.find(({ id }) => removed.some((one) => one.id === id))
  if (left !== undefined)
    throw badRequest(
      `no file was changed, because this review does not edit ${left.place}; review with -A, or delete that line`,
    )
  rejectUnknownMembers(given, removed)
  const ofStated = stated.flatMap((set) => allNeedsOfGroup(grouped, set))
  const noted = noteGroups(grouped, chosen, ofStated)
  const between = assess(noted.workspace, given.judged)
  const ofRecord = permitsForNextMembers(between, stated)
  const ofNotes = permitsForGroupsOfNotes(between, ({ id }) => !ofRecord.some(({ facts }) => facts.id === id))
  const completed = allowPermits(between, [...ofRecord, ...ofNotes.filter(({ facts }) => namesGroupOf(stated)(facts))])
  const written = followAcceptances(grouped, editedSince(grouped.workspace, completed.workspace), assess)
  const after = assess(written.workspace, given.judged)
  rejectBrokenGuarantees(grouped, after)
  const ofRemoved = new Set(removed.flatMap((set) => allNeedsOfGroup(given, set)).map(({ key }) => key))
  const cleared = removeDecisions(
    written.workspace,
    endedWideAcceptances(after, ({ key }) => ofRemoved.has(key)),
  )
  return editedSince(given.workspace, cleared.workspace)
}

/** Only the line of a group tells its rules in the files of an earlier release apart, so they are adopted before it goes. */
function withAdoptedMembers(assessment: ClusterAssessment, removed: readonly LabeledPods[]): Workspace {
  const namespaces = removed.length === 0 ? [] : heldNamespacesOf(assessment)
  const isOfRemoved = namesGroupOf(removed)
  return changeLines(assessment, namespaces, (view) => {
    const lines = storedLinesOf(view)
    return lines.permits.some(({ facts }) => isOfRemoved(facts)) ? { lines } : undefined
  }).workspace
}

function namesGroupOf(sets: readonly LabeledPods[]): (facts: LineFacts) => boolean {
  const groups = sets.map(endOfLabeledPods)
  return (facts) => groupsOfLine(facts).some((pods) => groups.some((group) => containsEnd(group, pods)))
}

/** Returns the files in which each line has the groups of its ends, whether or not its flows are in the record. */
function noteGroups(assessment: ClusterAssessment, { stated, removed }: ChosenGroups, needs: readonly Need[]): Edited {
  const rescope = withScopesOf(assessment, needs)
  const chosen = [...stated, ...removed].map(endOfLabeledPods)
  // A group that was only typed into the decisions, or deleted there, has an item of its own.
  const namesChosen = ({ memberOf = {} }: LineFacts): boolean =>
    Object.values(memberOf).some((pods) => pods !== undefined && chosen.some((group) => containsEnd(group, pods)))
  const namesRemoved = (facts: LineFacts): boolean =>
    groupsOfLine(facts).some((pods) => !isStatedEnd(assessment.decisions, pods))
  const isOfReplacedGroup = (facts: LineFacts): boolean =>
    groupsOfLine(facts).some((pods) =>
      stated.map(endOfLabeledPods).some((group) => containsEnd(group, pods) && !containsEnd(pods, group)),
    )
  const isOfOtherGroup = (facts: LineFacts): boolean =>
    facts.scope === undefined && groupsOfLine(facts).length > 0 && !namesChosen(facts)
  return changeLines(assessment, heldNamespacesOf(assessment), (_, lines) => {
    const permits = rescope(lines.permits).flatMap((permit, at) => {
      // A call that the new group does not get stays that of the group which it replaces, or of the one at its other end.
      const stored = lines.permits[at] ?? permit
      if (permit.facts.scope === 'member' && (isOfReplacedGroup(stored.facts) || isOfOtherGroup(stored.facts)))
        return stored
      if (permit.facts.scope === 'group') return namesChosen(permit.facts) && namesRemoved(permit.facts) ? [] : permit
      const noted = withGroupsOfEnds(assessment, permit)
      if (namesChosen(noted.facts)) return noted
      return namesChosen(permit.facts) ? withoutNewGroups(noted, permit.facts) : permit
    })
    const notes = lines.notes.map((line) => (line.verb === 'deny' ? withGroupsOfDenial(assessment, line) : line))
    const isSame = <Value>(next: readonly Value[], old: readonly Value[]): boolean =>
      next.length === old.length && next.every((value, at) => value === old[at])
    if (isSame(permits, lines.permits) && isSame(notes, lines.notes)) return undefined
    return { lines: { permits, notes } }
  })
}

/** The removal of the group at one end must not widen a line to the group at its other end. */
function withoutNewGroups(permit: Permit, stored: LineFacts): Permit {
  const { memberOf = {}, scope } = permit.facts
  const isWidened = accessSides.some((side) => memberOf[side] !== undefined && stored.memberOf?.[side] === undefined)
  return isWidened && scope === undefined ? { ...permit, facts: { ...permit.facts, scope: 'member' } } : permit
}

/**
 * Returns what the next member lacks although the present ones work, as where a handwritten policy names only those.
 * The offer of the group has listed these calls.
 */
function permitsForNextMembers(assessment: ClusterAssessment, stated: readonly LabeledPods[]): readonly Permit[] {
  const needs = stated.flatMap((set) =>
    needsOfGroup(assessment, set).filter(
      (need) =>
        assessment.verdictOf(need).kind === 'allowed' &&
        isWantedForGroup(assessment, need) &&
        !wasRemoved(assessment, need) &&
        cutsNextMember(assessment, need, set),
    ),
  )
  const allowed = new Set(needs)
  return needs.flatMap((need) => {
    const view = viewOfNeed(assessment, need)
    const item = view && itemOfNeed(assessment, need, chosenWidening(view, need))
    if (view === undefined || item === undefined) return []
    const permits = chooseRules(view, item, allowed, { by: 'bulk' }).flatMap((rules) => rules.permits)
    return permits.flatMap((permit) => (isWidened(assessment, permit) ? [] : (asOnlyForGroup(permit) ?? [])))
  })
}

/** True if the stored line has this permit, and the group widens it. A second line would outlast the deletion of the first. */
function isWidened(assessment: ClusterAssessment, permit: Permit): boolean {
  const { permits } = storedLinesOf(viewOf(assessment, namespaceOfPermit(permit) ?? ''))
  return permits.some(
    (stored) =>
      stored.facts.scope === undefined &&
      groupsOfLine(stored.facts).length > 0 &&
      keyOfPermit(stored) === keyOfPermit(permit),
  )
}

/** Throws if a line of an earlier release has only the selector of a removed group, and the input lacks its member. */
function rejectUnknownMembers(assessment: ClusterAssessment, removed: readonly LabeledPods[]): void {
  const isOfRemoved = namesGroupOf(removed)
  const permits = (removed.length === 0 ? [] : heldNamespacesOf(assessment)).flatMap(
    (namespace) => storedLinesOf(viewOf(assessment, namespace)).permits,
  )
  const lost = permits.find(({ facts }) => facts.lacksMember && isOfRemoved(facts))
  if (lost === undefined) return
  throw refuseWithAdvice(
    `no file was changed, because the input lacks a workload of ${lost.facts.title}, which an earlier release has stored only for its group`,
    {
      withFlags: "add its objects or flows, or remove the group's rule first with --remove and its pattern",
      withoutFlags: "add its objects or flows, or remove the group's rule first",
    },
  )
}

/**
 * Stores the stated groups in the decisions, and deletes the removed ones.
 * A new group replaces the narrower ones, and an earlier answer to its offer.
 */
function editGroupLines(given: ClusterAssessment, { stated, removed }: ChosenGroups): Edited {
  const { decisions, workspace, judged } = given
  const added = stated.filter((set) => !decisions.groups.some(({ id }) => id === idOfGroup(set)))
  const narrower = (given.inventory.groups ?? []).filter((group) => added.some((set) => includesPods(set, group)))
  const ids = [...added, ...narrower].map(idOfGroup)
  const cleared = removeDecisions(workspace, [
    ...[...workspace.keys()].flatMap((namespace) => ids.map((id) => ({ namespace, id }))),
    ...removed.flatMap((set) => inEveryFile(given, idOfGroup(set))),
    ...memberRulesOf(given, removed),
  ])
  const stored = editDecisions(
    cleared.workspace,
    added.map((set) => ({
      namespace: workspace.has(set.namespace) ? set.namespace : ([...judged, ...workspace.keys()][0] ?? ''),
      isAtRoot: set.namespace === anyNamespace,
      line: printGroupLine(set, set.reason),
    })),
  )
  return editedSince(workspace, stored.workspace)
}

/** Returns the lines that keep a rule with one member of these groups. They end with the group, also without the call's flows. */
function memberRulesOf(assessment: ClusterAssessment, removed: readonly LabeledPods[]): readonly DecisionId[] {
  const groups = removed.map(endOfLabeledPods)
  const isOfRemoved = (pods: AccessEnd | undefined): boolean =>
    pods === undefined || groups.some((group) => containsEnd(group, pods))
  const subjects = new Set(
    assessment.decisions.access.lines
      .filter(({ scope, memberOf = {} }) => scope === 'member' && Object.values(memberOf).every(isOfRemoved))
      .map(({ title = '' }) => subjectOfMemberRule(title)),
  )
  // A call that only a handwritten rule admits has no line.
  const recorded = new Set(removed.flatMap((set) => allNeedsOfGroup(assessment, set)).map(idOfMemberRule))
  const isEnded = (one: Decision): boolean => recorded.has(one.id) || subjects.has(titleOfDecision(one))
  const ended = removed.length === 0 ? [] : assessment.decisions.all.filter(isEnded)
  return [...assessment.workspace.keys()].flatMap((namespace) => ended.map(({ id }) => ({ namespace, id })))
}

function subjectOfMemberRule(title: string): string {
  return `only this member: ${title}`
}

/**
 * Returns the files with the lines that a decision leaves for groups. An offer stays open if `usual` has written the rules of its
 * members unasked, and a rule for the unexplained call of one member stays that member's.
 */
export function updateGroupLines(
  shown: Listing,
  after: ClusterAssessment,
  { allow = [] }: Choices,
  taken: readonly ListedItem[],
): Edited {
  const offers = shown.items.filter(({ situation, kind }) => situation.kind === 'group-offered' && kind === 'denied')
  const usual = allow.includes('all') ? [] : taken.flatMap(({ connections }) => connections)
  const unasked = new Set(usual.flatMap(({ groupCall }) => Object.values(groupCall?.groups ?? {})).map(idOfGroup))
  const declined = offers.filter(({ id }) => after.decisions.byId.has(id))
  const answered = editDecisionFiles(
    after.workspace,
    declined,
    (text, own) =>
      text &&
      removeQuestionLines(
        text,
        own.map(({ id }) => id),
      ),
  )
  const questions = offers
    .filter((item) => unasked.has(item.id) && !declined.includes(item) && !item.groups?.some(isStated))
    .map(({ namespace, id, title }) => ({ namespace, line: printQuestion(id, title) }))
  const ofMembers = after.decisions.groups
    .flatMap((group) => allNeedsOfGroup(after, group))
    .filter(
      (need) => after.whyMemberOnly(need) === 'own' && after.verdictOf(need).kind === 'allowed' && !isPrediction(need),
    )
    .filter((need) => judgeNextMember(after, need, statedGroupsOf(need)).kind === 'denied')
    .map((need) => ({
      namespace: viewOfNeed(after, need)?.namespace ?? '',
      line: printDecision({
        verb: 'accept',
        id: idOfMemberRule(need),
        subject: subjectOfMemberRule(needTitle(need)),
      }),
    }))
  const added = editDecisions(answered.workspace, [...questions, ...ofMembers])
  return editedSince(after.workspace, added.workspace)
}
