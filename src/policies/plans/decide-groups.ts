/** States and withdraws groups: stores their lines, and writes the allowed connections of the members again with the new ends. */

import { groupBy } from '#base/group-by'
import { badRequest } from '#diagnosis/context/query-error'
import type { RuleAtPort } from '#network/policy/evaluate/semantics'
import type { AccessEnd } from '#policies/access/access'
import { allowedBy } from '#policies/access/access-line'
import { accessOf } from '#policies/access/access-of'
import { containsEnd } from '#policies/access/beyond'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { idOfMemberRule, judgeNextMember } from '#policies/assessment/group-rules'
import { namespacesOfPattern } from '#policies/assessment/judge-guarantees'
import { hasDefaultDeny, isHeld, viewOf } from '#policies/assessment/namespace-view'
import { cutsOfPattern } from '#policies/assessment/stated-cuts'
import { policiesInFiles } from '#policies/assessment/workspace'
import { beyondStored, rulesWrittenFor } from '#policies/assessment/written-rules'
import { printDecision, printGroupLine, printQuestion, removeQuestionLines } from '#policies/decisions/decisions-text'
import { idOfGroup } from '#policies/decisions/ids'
import { endOfLabeledPods } from '#policies/decisions/owner-ends'
import { exceptionsTo, patternsWith, type StatedPattern } from '#policies/decisions/stated-patterns'
import { rulesOfAllowed } from '#policies/items/allowed-parts'
import { allNeedsOfGroup, chosenWidening, needsOfGroup, viewOfNeed } from '#policies/items/group-access'
import type { ListedItem, RulePart } from '#policies/items/item'
import { partsOfAccess } from '#policies/items/part-access'
import { beyondFiles } from '#policies/items/rule-ends'
import { narrowestOf } from '#policies/items/rule-parts'
import { isWantedForGroup, wasAllowed } from '#policies/items/was-allowed'
import { isClusterDns } from '#policies/needs/dns-needs'
import { statedGroupsOf } from '#policies/needs/group-calls'
import { isPrediction, type Need, namespacesOf, needTitle, type Widening } from '#policies/needs/need'
import { type PodsEnd, podEndsOf } from '#policies/patterns/pattern'
import { includesPods, isStated, type LabeledPods } from '#policies/record/pod-groups'
import { anyNamespace } from '#policies/record/required-labels'
import { directions } from '#policies/standing/judge-need'
import { itemToAllowAgain } from './allow-again'
import { allowItems } from './apply-decisions'
import type { ChosenGroups } from './choose-groups'
import type { Choices } from './choose-items'
import { decidePatterns, writeStoredPatterns } from './decide-patterns'
import { deleteReplacedPolicies } from './delete-empty-policies'
import {
  type Edited,
  editDecisionFiles,
  editDecisions,
  editPolicies,
  joinPaths,
  removeDecisions,
} from './edit-workspace'
import type { Listing } from './find-item'
import { withdrawnAcceptances } from './follow-acceptances'
import { rejectBrokenGuarantees } from './keep-guarantees'
import { keepWaits } from './keep-waits'
import { partsOfPattern } from './pattern-parts'
import { removeParts } from './remove-parts'
import { withdrawPattern } from './withdraw-pattern'
import { isWrittenByPortolan } from './write-rules'

export function decideGroups(given: ClusterAssessment, chosen: ChosenGroups, assess: Assessor): Edited {
  const { stated, removed } = chosen
  const lines = editGroupLines(given, chosen)
  const grouped = assess(lines.workspace, given.judged)
  const left = grouped.decisions.groups.find(({ id }) => removed.some((one) => one.id === id))
  if (left !== undefined)
    throw badRequest(`no file was changed, because this review does not edit ${left.place}; review with -A`)
  // A later denial or guarantee takes a rule from the group, and leaves it to the members that need it.
  const forbidden = stated
    .flatMap((set) => allNeedsOfGroup(grouped, set))
    .filter(
      (need) =>
        grouped.whyMemberOnly(need) === 'forbidden' &&
        judgeNextMember(grouped, need, statedGroupsOf(need)).kind === 'allowed',
    )
  const ofRemoved = removed.flatMap((set) => allNeedsOfGroup(given, set))
  const ofStated = stated.flatMap((set) => needsOfGroup(grouped, set))
  const passing = new Map([
    ...wideningsOfPassing(given, ofRemoved),
    ...wideningsOfPassing(grouped, [...ofStated, ...forbidden]),
  ])
  // The offer of a group has listed what its rules admit. Any other call that only passes today becomes a question.
  const wanted = new Set(
    [
      ...ofRemoved.filter((need) => wasAllowed(given, need)),
      ...forbidden.filter((need) => wasAllowed(grouped, need)),
      ...ofStated.filter((need) => isWantedForGroup(grouped, need)),
    ].map(({ key }) => key),
  )
  const widenings = new Map([...passing].filter(([key]) => wanted.has(key)))
  const replacing = replaceRules(
    grouped,
    { passing, allowed: widenings, removed },
    coveredPatterns(grouped, stated),
    assess,
  )
  // A rule that also serves something else stays beside that of the group.
  const isSafe =
    removed.length + forbidden.length > 0 ||
    !closesAccess(grouped, assess(replacing.workspace, given.judged), replacing)
  const written = isSafe ? replacing : allowAgain(grouped, widenings, assess)
  const after = assess(written.workspace, given.judged)
  rejectBrokenGuarantees(grouped, after)
  return {
    workspace: keepWaits(given, after, needsWithKeys(after, widenings)),
    paths: joinPaths(lines.paths, written.paths),
  }
}

/**
 * Stores the stated groups in the decisions, and deletes the removed ones.
 * A new group replaces the narrower ones, and an earlier answer to its offer.
 */
function editGroupLines(given: ClusterAssessment, { stated, removed }: ChosenGroups): Edited {
  const { decisions, workspace, judged } = given
  const added = stated.filter((set) => !decisions.groups.some(({ id }) => id === idOfGroup(set)))
  const narrower = (given.inventory.groups ?? []).filter((group) => added.some((set) => includesPods(set, group)))
  const ids = [...added, ...narrower, ...removed].map(idOfGroup)
  const cleared = removeDecisions(
    workspace,
    [...workspace.keys()].flatMap((namespace) => ids.map((id) => ({ namespace, id }))),
  )
  const stored = editDecisions(
    cleared.workspace,
    added.map((set) => ({
      namespace: workspace.has(set.namespace) ? set.namespace : ([...judged, ...workspace.keys()][0] ?? ''),
      isAtRoot: set.namespace === anyNamespace,
      line: printGroupLine(set, set.reason),
    })),
  )
  return { workspace: stored.workspace, paths: joinPaths(cleared.paths, stored.paths) }
}

/** Returns the allowed patterns for the labels of some members, unless a guarantee needs one as its exception. */
function coveredPatterns(assessment: ClusterAssessment, sets: readonly LabeledPods[]): readonly StatedPattern[] {
  const exceptions = patternsWith(assessment, 'deny').flatMap((guarantee) => exceptionsTo(assessment, guarantee))
  const isOfMembers = (end: PodsEnd): boolean => end.kind === 'labels' && sets.some((set) => includesPods(set, end))
  // Only a default deny shows whether a pattern allows more than the rules of the group.
  const isClosed = (namespace: string): boolean =>
    !isHeld(assessment, namespace) ||
    directions.every((direction) => hasDefaultDeny(viewOf(assessment, namespace), direction))
  return patternsWith(assessment, 'allow').filter(
    (stated) =>
      !exceptions.includes(stated) &&
      stated.pattern.ports?.ranges !== 'any' &&
      podEndsOf(stated.pattern).some(isOfMembers) &&
      podEndsOf(stated.pattern).every((end) => end.kind === 'workload' || isOfMembers(end)) &&
      namespacesOfPattern(assessment, stated.pattern).every(isClosed),
  )
}

/** The wider rule that each of some needs has, if any, by the key of the need. */
type Allowed = ReadonlyMap<string, Widening | undefined>

function wideningsOfPassing(assessment: ClusterAssessment, needs: readonly Need[]): Allowed {
  return new Map(
    needs.flatMap((need) => {
      const view = viewOfNeed(assessment, need)
      return view && view.verdictOf(need).kind === 'allowed' ? [[need.key, chosenWidening(view, need)] as const] : []
    }),
  )
}

/** Removes these patterns and Portolan's rules for the `passing` needs, and writes the `allowed` ones again. A pattern that says more returns. */
function replaceRules(
  before: ClusterAssessment,
  { passing, allowed, removed }: Readonly<Record<'passing' | 'allowed', Allowed>> & Pick<ChosenGroups, 'removed'>,
  patterns: readonly StatedPattern[],
  assess: Assessor,
): Edited {
  const { judged } = before
  let edited: Edited = { workspace: before.workspace, paths: new Map() }
  const current = (): ClusterAssessment => assess(edited.workspace, judged)
  const take = (step: Edited | undefined): void => {
    if (step !== undefined) edited = { workspace: step.workspace, paths: joinPaths(edited.paths, step.paths) }
  }
  for (const stated of patterns) take(withdrawPattern(current(), stated, assess))
  const parts = groupBy(
    [...writtenParts(current(), passing), ...partsOfFormerGroups(current(), removed)],
    ({ policy }) => policy.source.object.namespace ?? '',
  )
  take(
    editPolicies(current(), parts.keys(), (view, edits) => removeParts(view, parts.get(view.namespace) ?? [], edits)),
  )
  take(removeDecisions(edited.workspace, withdrawnAcceptances(before, current(), parts.keys())))
  take(allowAgain(current(), allowed, assess))
  const wider = patterns.filter(({ pattern }) => cutsOfPattern(current(), pattern).length > 0)
  const reasons = new Map(wider.flatMap(({ text, reason }) => (reason === undefined ? [] : [[text, reason] as const])))
  take(decidePatterns(current(), judged, { assess, allow: wider.map(({ text }) => text), reasons }))
  take(writeStoredPatterns(current(), [...parts.keys()], assess))
  take(
    editPolicies(current(), edited.paths.keys(), (view, edits) => {
      const ofPatterns = patterns.flatMap((stated) => partsOfPattern(viewOf(before, view.namespace), stated))
      deleteReplacedPolicies(view, [...ofPatterns, ...(parts.get(view.namespace) ?? [])], edits)
    }),
  )
  return edited
}

/** Returns the parts of Portolan's rules that allow these needs, and no other. Those for DNS stay. */
function writtenParts(assessment: ClusterAssessment, allowed: Allowed): readonly RulePart[] {
  const namespaces = new Set(needsWithKeys(assessment, allowed).flatMap(namespacesOf))
  return [...namespaces]
    .filter((name) => isHeld(assessment, name))
    .flatMap((namespace) => {
      const view = viewOf(assessment, namespace)
      const isWritten = ({ policy }: RuleAtPort): boolean => isWrittenByPortolan(view, policy)
      const matchedBy = (need: Need): readonly RuleAtPort[] =>
        rulesOfAllowed(view, { connections: [need], widening: allowed.get(need.key) }, { isReplaced: true }).filter(
          isWritten,
        )
      const others = view.needs.filter(
        (need) => !allowed.has(need.key) && !need.obsolete && view.verdictOf(need).kind === 'allowed',
      )
      const isOfPart =
        (path: string): ((one: RuleAtPort) => boolean) =>
        ({ rule, peers, ports }) =>
          [rule, ...peers, ...ports].some((one) => one.path === path)
      const kept = groupBy(others.flatMap(matchedBy), ({ policy }) => policy)
      return narrowestOf(
        view.needs.filter((need) => allowed.has(need.key) && !isClusterDns(need)).flatMap(matchedBy),
      ).filter(
        ({ policy, path, bystanders = [] }) => bystanders.length === 0 && !kept.get(policy)?.some(isOfPart(path)),
      )
    })
}

/** Returns the rules that only the stored access of these groups has, whatever passes through them today. */
function partsOfFormerGroups(assessment: ClusterAssessment, removed: readonly LabeledPods[]): readonly RulePart[] {
  const { decisions, workspace } = assessment
  const isRemoved = (pods: AccessEnd): boolean => removed.some((group) => containsEnd(endOfLabeledPods(group), pods))
  const access = allowedBy(decisions.access.lines.filter(({ groups = [] }) => groups.some(isRemoved)))
  if (access.length === 0) return []
  return [...workspace.keys()]
    .filter((name) => isHeld(assessment, name))
    .flatMap((name) => {
      const view = viewOf(assessment, name)
      const unneeded = beyondStored(decisions)(rulesWrittenFor(workspace, name, access))
      return partsOfAccess(view, unneeded).filter(({ policy }) => isWrittenByPortolan(view, policy))
    })
}

function needsWithKeys({ clusterNeeds }: ClusterAssessment, allowed: Allowed): readonly Need[] {
  return [...allowed.keys()].flatMap((key) => clusterNeeds.all.get(key) ?? [])
}

/** Writes the rules that these needs lack, for their present ends and for the next members of their groups. */
function allowAgain(assessment: ClusterAssessment, allowed: Allowed, assess: Assessor): Edited {
  const allow = needsWithKeys(assessment, allowed).flatMap(
    (need) => itemToAllowAgain(assessment, need, allowed.get(need.key)) ?? [],
  )
  return allowItems(assessment, allow, assess)
}

function closesAccess(before: ClusterAssessment, after: ClusterAssessment, { paths }: Edited): boolean {
  return [...paths.keys()].some(
    (name) => beyondFiles(viewOf(after, name), accessOf(policiesInFiles(before.workspace, name))).length > 0,
  )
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
        subject: `only this member: ${needTitle(need)}`,
      }),
    }))
  const added = editDecisions(answered.workspace, [...questions, ...ofMembers])
  return { workspace: added.workspace, paths: joinPaths(answered.paths, added.paths) }
}
