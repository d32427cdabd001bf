/** States and withdraws groups: stores their lines, and notes them in the lines of their members. */

import { badRequest, refuseWithAdvice } from '#diagnosis/context/query-error'
import type { AccessEnd } from '#policies/access/access'
import { groupsOfLine, isNote, type LineFacts } from '#policies/access/access-line'
import { beyond, containsEnd } from '#policies/access/beyond'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { groupOfEnd } from '#policies/assessment/groups-of-ends'
import { accessAtEndsIn } from '#policies/assessment/lines-of-view'
import { heldNamespacesOf } from '#policies/assessment/namespace-view'
import { isStatedEnd } from '#policies/assessment/written-rules'
import { isDeniedByUser, wasRemoved } from '#policies/decisions/decided-needs'
import { idsOfAccess } from '#policies/decisions/range-lines'
import { linesWithId } from '#policies/decisions/stored-ends'
import { deniedItem } from '#policies/items/codes/connection-denied'
import {
  allNeedsOfGroup,
  chosenWidening,
  cutsNextMember,
  isWantedForGroup,
  needsOfGroup,
  viewOfNeed,
} from '#policies/items/group-access'
import { alone } from '#policies/items/group-needs'
import { hasId, type Item, type ListedItem, offersOf } from '#policies/items/item'
import { allowedEndsOf } from '#policies/items/rows/allow-rows'
import { rowsForGroupsOfNotes } from '#policies/items/rows/group-rows'
import { rescopedRows, staysWithMember } from '#policies/items/rows/member-scope'
import { accessOfRows, type OpeningRow } from '#policies/items/rows/opening-rows'
import type { Need, Widening } from '#policies/needs/need'
import { removeDecisions } from '#policies/reconcile/edit-workspace'
import type { GroupOfEnds } from '#policies/reconcile/regroup-rows'
import type { LabeledPods } from '#policies/record/pod-groups'
import { type AddedRow, redeciding } from '#policies/source/choice-text'
import { endOfLabeledPods } from '#policies/store/labeled-ends'
import type { Workspace } from '#policies/store/workspace'
import { type ChosenGroups, chooseGroups } from './choose-groups'
import type { Choices, TakenChoices } from './choose-items'
import type { Listing, Shown } from './find-item'
import { followAcceptances } from './follow-acceptances'
import { editGroupLines, updateGroupLines } from './group-lines'
import { endedWideAcceptances } from './open-questions'
import { writeChoice } from './write-choice'

/** States and withdraws the groups of a command. The needs are then built anew. `given` lacks the default deny that `listing` may assume. */
export function takeGroups(
  given: ClusterAssessment,
  listing: Listing,
  setting: Choices & { readonly assess: Assessor; readonly shown: Shown },
): TakenChoices | undefined {
  const groups = chooseGroups(listing, setting)
  if (groups.stated.length + groups.removed.length === 0) return undefined
  const { assess, shown } = setting
  const { judged } = listing.assessment
  const written = decideGroups(assess(given.workspace, judged), groups, assess)
  const lines = updateGroupLines({ ...listing, items: [] }, assess(written, judged), {}, [])
  const after = assess(lines, judged)
  // The needs are built anew for other groups, and the remaining ids are those of the items that the user saw.
  const items = shown.listing.items.map((item) => withNeedsOf(after, item))
  const listed = items.flatMap(offersOf)
  const repaired = groups.repaired
    .map((item) => withNeedsOf(after, item))
    .filter(({ connections }) => connections.some((need) => after.standingOf(need) === 'denied'))
    .map(({ id }) => id)
  const ids = new Set([...shown.ids, ...repaired].filter((id) => listed.some((item) => hasId(item, id))))
  const allow = [...(groups.others.allow ?? []), ...repaired]
  return { workspace: lines, rest: { ...groups.others, allow, shown: { ids, listing: { ...shown.listing, items } } } }
}

function withNeedsOf<Given extends Item>(assessment: ClusterAssessment, item: Given): Given {
  const { connections, members, alternative, furtherOffers } = item
  return {
    ...item,
    connections: connections.flatMap(({ key }) => assessment.clusterNeeds.all.get(key) ?? []),
    ...(members && { members: members.map((member) => withNeedsOf(assessment, member)) }),
    ...(alternative && { alternative: withNeedsOf(assessment, alternative) }),
    ...(furtherOffers && { furtherOffers: furtherOffers.map((offer) => withNeedsOf(assessment, offer)) }),
  }
}

function decideGroups(given: ClusterAssessment, chosen: ChosenGroups, assess: Assessor): Workspace {
  const { stated, removed } = chosen
  const lines = editGroupLines(given, chosen)
  const grouped = assess(lines, given.judged)
  const left = grouped.decisions.groups.find(({ id }) => removed.some((one) => one.id === id))
  if (left !== undefined)
    throw badRequest(
      `no file was changed, because this review does not edit ${left.place}; review with -A, or delete that line`,
    )
  rejectUnknownMembers(given, removed)
  const ofStated = stated.flatMap((set) => allNeedsOfGroup(grouped, set))
  const ofRemoved = removed.flatMap((set) => allNeedsOfGroup(given, set))
  const noted = noteGroups(grouped, chosen, ofStated, idsForbiddenToGroup(given, ofRemoved), assess)
  const between = assess(noted, given.judged)
  const ofRecord = rowsForNextMembers(between, stated)
  const ofNotes = rowsForGroupsOfNotes(between, ({ id }) => !ofRecord.some(({ line }) => line.id === id))
  const added = [...ofRecord, ...ofNotes.filter(({ line }) => namesGroupOf(stated)(line))]
  const completed = writeChoice(between, { added }, assess)
  const written = followAcceptances(grouped, completed, assess)
  const after = assess(written, given.judged)
  const removedKeys = new Set(ofRemoved.map(({ key }) => key))
  return removeDecisions(
    written,
    endedWideAcceptances(after, ({ key }) => removedKeys.has(key)),
  )
}

function namesGroupOf(sets: readonly LabeledPods[]): (facts: LineFacts) => boolean {
  const groups = sets.map(endOfLabeledPods)
  return (facts) => groupsOfLine(facts).some((pods) => groups.some((group) => containsEnd(group, pods)))
}

/**
 * Returns the files in which each `workload` line has its group, whether or not its flows are in the record.
 * `narrowed` has the ids of the rows that a denial has kept from a removed group.
 */
function noteGroups(
  assessment: ClusterAssessment,
  { stated, removed }: ChosenGroups,
  needs: readonly Need[],
  narrowed: ReadonlySet<string>,
  assess: Assessor,
): Workspace {
  const [added, ended] = [stated.map(endOfLabeledPods), removed.map(endOfLabeledPods)]
  const isAmong = (groups: readonly AccessEnd[], pods: AccessEnd | undefined): boolean =>
    pods !== undefined && groups.some((group) => containsEnd(group, pods))
  const isReplaced = (pods: AccessEnd): boolean =>
    added.some((group) => containsEnd(group, pods) && !containsEnd(pods, group))
  const isOfOtherGroup = (line: LineFacts): boolean =>
    line.scope === undefined &&
    groupsOfLine(line).length > 0 &&
    !groupsOfLine(line).some((pods) => isAmong([...added, ...ended], pods))
  const forbidden = idsForbiddenToGroup(assessment, needs)
  const ofMembers = new Set(
    needs.flatMap((need) =>
      idsOfAccess(assessment.decisions, need).filter((id) => staysWithMember(assessment, id, [need])),
    ),
  )
  // A call that the new group does not get stays that of the group which it replaces, or of the one at its other end.
  const staysAsItIs = (line: LineFacts): boolean =>
    groupsOfLine(line).some(isReplaced)
      ? forbidden.has(line.id) || ofMembers.has(line.id)
      : ofMembers.has(line.id) && isOfOtherGroup(line)
  const groupOf: GroupOfEnds = (ends, stored, line) => {
    if (line?.scope === 'group')
      return isAmong(ended, stored) && !(stored && isStatedEnd(assessment.decisions, stored)) ? undefined : stored
    if (line !== undefined && line.verb !== 'deny' && staysAsItIs(line)) return stored
    const group = ends.map((end) => groupOfEnd(assessment, end, stored)).find((one) => one !== undefined)
    // A group that was only typed into the decisions, or deleted there, has an item of its own.
    return isAmong(added, group) || isAmong(ended, stored) ? group : stored
  }
  const rescoped = rescopedRows(assessment, needs).filter(
    ({ id }) => !linesWithId(assessment.decisions, id).some(staysAsItIs),
  )
  const namespaces = heldNamespacesOf(assessment)
  // Without the removed group, that denial no longer keeps the row from the group at its other end.
  const hasOtherGroup = (line: LineFacts): boolean =>
    line.scope === undefined && !isNote(line) && groupsOfLine(line).some((pods) => !isAmong(ended, pods))
  const kept = [...narrowed]
    .filter((id) => linesWithId(assessment.decisions, id).some(hasOtherGroup))
    .flatMap((id) =>
      namespaces.map((name) => redeciding(name, id, (line) => (hasOtherGroup(line) ? { scope: 'member' } : undefined))),
    )
  const regrouped = namespaces.map((namespace) => ({ namespace, groupOf }))
  return writeChoice(assessment, { changed: [...rescoped, ...kept], regrouped }, assess)
}

/** Returns the ids of the lines of those needs that a denial or a guarantee forbids to their group. */
function idsForbiddenToGroup(
  { decisions, whyMemberOnly }: ClusterAssessment,
  needs: readonly Need[],
): ReadonlySet<string> {
  return new Set(
    needs.filter((need) => whyMemberOnly(need) === 'forbidden').flatMap((need) => idsOfAccess(decisions, need)),
  )
}

/**
 * Returns what the next member lacks although the present ones work, as where a handwritten policy names only those.
 * The offer of the group has listed these calls.
 */
function rowsForNextMembers(assessment: ClusterAssessment, stated: readonly LabeledPods[]): readonly AddedRow[] {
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
    return allowedEndsOf(view, item, allowed, { by: 'bulk' })
      .flatMap(({ rows }) => rows)
      .filter((row) => groupsOfLine(row.line).length > 0 && !isWidened(assessment, row))
      .map((row) => ({ ...row, line: { ...row.line, scope: 'group' as const } }))
  })
}

/** True if a stored row has this access, and the group widens it. A second row would outlast the deletion of the first. */
function isWidened({ decisions }: ClusterAssessment, row: OpeningRow): boolean {
  const stored = linesWithId(decisions, row.line.id).filter(
    (line) => line.scope === undefined && groupsOfLine(line).length > 0,
  )
  return (
    beyond(
      accessOfRows([row]),
      stored.flatMap((line) => accessAtEndsIn(row, line)),
    ).length === 0
  )
}

/** Throws if a line of an earlier release has only the selector of a removed group, and the input lacks its member. */
function rejectUnknownMembers(assessment: ClusterAssessment, removed: readonly LabeledPods[]): void {
  const isOfRemoved = namesGroupOf(removed)
  const lost = assessment.decisions.access.lines.find((line) => line.lacksMember && isOfRemoved(line))
  if (lost === undefined) return
  throw refuseWithAdvice(
    `no file was changed, because the input lacks a workload of ${lost.title}, which an earlier release has stored only for its group`,
    {
      withFlags: "add its objects or flows, or remove the group's rule first with --remove and its pattern",
      withoutFlags: "add its objects or flows, or remove the group's rule first",
    },
  )
}

/** Returns the item that allows one need, unless it has ended, is denied by the user, or has no reviewed end. */
function itemOfNeed(assessment: ClusterAssessment, need: Need, widening: Widening | undefined): ListedItem | undefined {
  const view = viewOfNeed(assessment, need)
  if (view === undefined || need.obsolete !== undefined || isDeniedByUser(assessment, need)) return undefined
  const { alternative: _, ...item } = deniedItem(view, alone(need))
  return { ...item, namespace: view.namespace, widening }
}
