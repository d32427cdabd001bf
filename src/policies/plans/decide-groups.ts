/** States and withdraws groups: stores their lines, and notes them in the lines of their members. */

import { badRequest, refuseWithAdvice } from '#diagnosis/context/query-error'
import type { LineFacts } from '#policies/access/access-line'
import { accessSides, groupsOfLine } from '#policies/access/access-line'
import { containsEnd } from '#policies/access/beyond'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { heldNamespacesOf, viewOf } from '#policies/assessment/namespace-view'
import { isStatedEnd } from '#policies/assessment/written-rules'
import { isDeniedByUser, wasRemoved } from '#policies/decisions/decided-needs'
import { idsOfAccess } from '#policies/decisions/ids'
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
import type { Item, ListedItem } from '#policies/items/item'
import { hasId, offersOf } from '#policies/items/item'
import type { Need, Widening } from '#policies/needs/need'
import { removeDecisions } from '#policies/reconcile/edit-workspace'
import type { LabeledPods } from '#policies/record/pod-groups'
import { endOfLabeledPods } from '#policies/store/labeled-ends'
import type { Permit } from '#policies/store/permits'
import { keyOfPermit, namespaceOfPermit } from '#policies/store/permits'
import type { Workspace } from '#policies/store/workspace'
import type { LineEdit } from '#policies/write/line-edit'
import { allowEdits } from '#policies/write/line-edit'
import type { ChoiceSetting, TakenChoices } from './choice-step'
import type { ChosenGroups } from './choose-groups'
import { chooseGroups } from './choose-groups'
import { chooseRules } from './choose-rules'
import type { Listing } from './find-item'
import { followAcceptances } from './follow-acceptances'
import { editGroupLines, updateGroupLines } from './group-lines'
import { rejectBrokenGuarantees } from './keep-guarantees'
import { asOnlyForGroup, scopesOf, withGroupsOfDenial, withGroupsOfEnds } from './line-groups'
import { endedWideAcceptances } from './open-questions'
import { currentLinesOf, storedLinesOf } from './stored-lines'
import { permitsForGroupsOfNotes } from './widen-unruled'
import { writeEdits } from './write-edits'

/** States and withdraws the groups of a command. The needs are then built anew. */
export function takeGroups(
  given: ClusterAssessment,
  listing: Listing,
  setting: ChoiceSetting,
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
  const noted = noteGroups(grouped, chosen, ofStated, idsForbiddenToGroup(given, ofRemoved))
  const between = assess(noted, given.judged)
  const ofRecord = permitsForNextMembers(between, stated)
  const ofNotes = permitsForGroupsOfNotes(between, ({ id }) => !ofRecord.some(({ facts }) => facts.id === id))
  const completed = writeEdits(
    between,
    allowEdits([...ofRecord, ...ofNotes.filter(({ facts }) => namesGroupOf(stated)(facts))]),
  )
  const written = followAcceptances(grouped, completed, assess)
  const after = assess(written, given.judged)
  rejectBrokenGuarantees(grouped, after)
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
 * Returns the files in which each line has the groups of its ends, whether or not its flows are in the record.
 * `narrowed` has the ids of the lines that a denial has kept from a removed group.
 */
function noteGroups(
  assessment: ClusterAssessment,
  { stated, removed }: ChosenGroups,
  needs: readonly Need[],
  narrowed: ReadonlySet<string>,
): Workspace {
  const rescope = scopesOf(assessment, needs)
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
  const forbidden = idsForbiddenToGroup(assessment, needs)
  const regroup = (stored: Permit): readonly Permit[] => {
    const fields = rescope(stored.facts)
    const permit = fields === undefined ? stored : { ...stored, facts: { ...stored.facts, ...fields } }
    // A call that the new group does not get stays that of the group which it replaces, or of the one at its other end.
    if (forbidden.has(stored.facts.id) && isOfReplacedGroup(stored.facts)) return [stored]
    if (permit.facts.scope === 'member' && (isOfReplacedGroup(stored.facts) || isOfOtherGroup(stored.facts)))
      return [stored]
    if (permit.facts.scope === 'group') return namesChosen(permit.facts) && namesRemoved(permit.facts) ? [] : [permit]
    const noted = withGroupsOfEnds(assessment, permit)
    if (namesChosen(noted.facts)) return [noted]
    // Without the removed group, that denial no longer keeps the line from the group at its other end.
    if (narrowed.has(noted.facts.id) && groupsOfLine(noted.facts).length > 0)
      return [{ ...noted, facts: { ...noted.facts, scope: 'member' } }]
    return [namesChosen(permit.facts) ? withoutNewGroups(noted, permit.facts) : permit]
  }
  const edits = heldNamespacesOf(assessment).flatMap((namespace): readonly LineEdit[] => {
    const { permits, notes } = currentLinesOf(viewOf(assessment, namespace))
    const ofPermits = permits.flatMap((permit): readonly LineEdit[] => {
      const by = regroup(permit)
      return by[0] === permit ? [] : [{ kind: 'replace', namespace, permit, by }]
    })
    const ofDenials = notes.flatMap((line): readonly LineEdit[] => {
      const grouped = line.verb === 'deny' ? withGroupsOfDenial(assessment, line) : line
      return grouped === line ? [] : [{ kind: 'set-fields', namespace, line, fields: { memberOf: grouped.memberOf } }]
    })
    return [...ofPermits, ...ofDenials]
  })
  return writeEdits(assessment, edits)
}

/** Returns the ids of the lines of those needs that a denial or a guarantee forbids to their group. */
function idsForbiddenToGroup({ whyMemberOnly }: ClusterAssessment, needs: readonly Need[]): ReadonlySet<string> {
  return new Set(needs.filter((need) => whyMemberOnly(need) === 'forbidden').flatMap((need) => idsOfAccess(need)))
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

/** Returns the item that allows one need, unless it has ended, is denied by the user, or has no reviewed end. */
function itemOfNeed(assessment: ClusterAssessment, need: Need, widening: Widening | undefined): ListedItem | undefined {
  const view = viewOfNeed(assessment, need)
  if (view === undefined || need.obsolete !== undefined || isDeniedByUser(assessment, need)) return undefined
  const { alternative: _, ...item } = deniedItem(view, alone(need))
  return { ...item, namespace: view.namespace, widening }
}
