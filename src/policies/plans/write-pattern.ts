/** Stores the lines of one allowed pattern at each end that denies it, and proves that their rules change nothing else. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { badRequest } from '#diagnosis/context/query-error'
import { overridesNamespaces } from '#network/policy/rules/deny-precedence'
import { directions, subjectSideOf } from '#policies/access/access'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import type { NamespacePolicies } from '#policies/assessment/namespace-view'
import { type Assessed, isHeld, viewOf } from '#policies/assessment/namespace-view'
import { cutsOfPattern, namespacesWithRulesOf } from '#policies/assessment/stated-cuts'
import { denialsAround } from '#policies/decisions/decided-needs'
import { overlapsNeed, patternsWith } from '#policies/decisions/stated-patterns'
import { describeCut } from '#policies/items/codes/pattern-denied'
import { openItems } from '#policies/items/codes/rule-open'
import { wideItems } from '#policies/items/codes/rule-wide'
import type { Acceptance } from '#policies/items/item'
import { wideRulesOf } from '#policies/items/wide-rules'
import { needTitle } from '#policies/needs/need'
import type { PolicyCheck } from '#policies/reach/find-cuts'
import { policiesDenying } from '#policies/reach/find-cuts'
import type { DecisionId } from '#policies/reconcile/edit-workspace'
import { editDecisions, removeDecisions } from '#policies/reconcile/edit-workspace'
import { namespacesEditedSince } from '#policies/reconcile/edited-since'
import { noDecisions } from '#policies/store/decisions'
import { printDecision } from '#policies/store/decisions-text'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import type { Permit } from '#policies/store/permits'
import { namespaceOfPermit } from '#policies/store/permits'
import type { Workspace } from '#policies/store/workspace'
import type { LineEdit } from '#policies/write/line-edit'
import { allowEdits } from '#policies/write/line-edit'
import { findIndirectChange } from './access-difference'
import { deleteEdits } from './closing-edits'
import { followAcceptances, withdrawnAcceptances } from './follow-acceptances'
import { inEveryFile } from './in-every-file'
import { losesRuleOfGroup } from './line-groups'
import { endedWideAcceptances } from './open-questions'
import { permitsOfPattern } from './permits-of-pattern'
import { currentLinesOf } from './stored-lines'
import { writeEdits } from './write-edits'

/** `problem` completes "the rules would". */
export type WrittenPattern = { readonly workspace: Workspace; readonly problem?: string | undefined }

export function writePattern(before: ClusterAssessment, stated: StatedPattern, assess: Assessor): WrittenPattern {
  const { pattern } = stated
  const problem = describeOverridingDenial(before, cutsOfPattern(before, pattern))
  if (problem !== undefined) return { workspace: before.workspace, problem }
  const written = writeEdits(
    before,
    allowEdits(permitsOfPattern(before, stated, namespacesWithRulesOf(before, pattern))),
  )
  const after = assess(written, before.judged)
  const edited = namespacesEditedSince(before.workspace, written)
  const [cut] = cutsOfPattern(after, pattern)
  return {
    workspace: withAcceptances(before, after, edited, stated),
    problem: findUnchosen(before, after, edited) ?? (cut && describeRemainingCut(after, cut)),
  }
}

/** Gives a pattern its lines anew in these namespaces, as when their default deny is written. What it cannot write stays an item. */
export function writePatternWhileClosing(
  before: ClusterAssessment,
  stated: StatedPattern,
  namespaces: readonly string[],
  assess: Assessor,
): Workspace | undefined {
  const writable = namespaces.filter((name) => viewOf(before, name).parsed.templated.length === 0)
  const byNamespace = groupBy(permitsOfPattern(before, stated, writable), (permit) => namespaceOfPermit(permit) ?? '')
  if (byNamespace.size === 0) return undefined
  const edits = [...byNamespace].flatMap(([namespace, allowed]): readonly LineEdit[] => {
    const { permits } = currentLinesOf(viewOf(before, namespace))
    // Before its default deny, a namespace has had the rules for each workload with the pattern's labels.
    const isReplaced = (permit: Permit): boolean =>
      permit.facts.id === stated.id &&
      allowed.some(
        (one) => one.direction === permit.direction && one.facts.workloads?.[subjectSideOf(one)] === undefined,
      )
    const replaced = permits
      .filter(isReplaced)
      .map((permit): LineEdit => ({ kind: 'replace', namespace, permit, by: [] }))
    return [...replaced, ...allowEdits(allowed)]
  })
  const written = writeEdits(before, edits)
  const after = assess(written, before.judged)
  const edited = namespacesEditedSince(before.workspace, written)
  if (findUnchosen(before, after, edited) !== undefined) return undefined
  const accepted = withAcceptances(before, after, edited, stated)
  const replaced = edited.flatMap((namespace) => endedAcceptances(before, after, namespace))
  return removeDecisions(accepted, replaced)
}

/** Undoes an allowed pattern: removes its lines, and the acceptances of its rules. */
export function withdrawPattern(before: ClusterAssessment, stated: StatedPattern, assess: Assessor): Workspace {
  const narrowed = followAcceptances(before, writeEdits(before, deleteEdits(before, [stated.id])), assess)
  const between = assess(narrowed, before.judged)
  const ended = namespacesEditedSince(before.workspace, narrowed).flatMap((namespace) =>
    endedAcceptances(before, between, namespace),
  )
  // Its exceptions end with it, so that a typed line cannot use them later.
  const exceptions =
    stated.verb === 'allow' ? patternsWith(before, 'except').filter(({ text }) => text === stated.text) : []
  const lines = [stated, ...exceptions].flatMap(({ id }) => inEveryFile(before, id))
  const workspace = removeDecisions(narrowed, [
    ...lines,
    ...ended,
    ...endedWideAcceptances(between, (need) => overlapsNeed(between, stated.pattern, need)),
  ])
  const left = assess(workspace, before.judged).decisions.patterns.find(({ id }) => id === stated.id)
  if (left !== undefined)
    throw badRequest(
      `no file was changed, because this review does not edit ${left.places.join(' and ')}; review with -A, or delete that line first`,
    )
  return workspace
}

/** Returns the acceptances of the wide rules that an edit has removed from a namespace. */
function endedAcceptances(
  before: ClusterAssessment,
  after: ClusterAssessment,
  namespace: string,
): readonly DecisionId[] {
  const idsIn = (assessment: ClusterAssessment): readonly string[] =>
    pendingAcceptances({ ...viewOf(assessment, namespace), decisions: noDecisions }).map(({ id }) => id)
  const remaining = new Set(idsIn(after))
  return idsIn(before).flatMap((id) => (remaining.has(id) ? [] : { namespace, id }))
}

/** Names a cluster-wide policy that denies one of the cuts, whatever a namespace allows. */
function describeOverridingDenial(
  { policyIndex }: ClusterAssessment,
  cuts: readonly PolicyCheck[],
): string | undefined {
  if (!policyIndex.policies.some(overridesNamespaces)) return undefined
  for (const cut of cuts) {
    const denying = policiesDenying(policyIndex, cut).find(overridesNamespaces)
    if (denying === undefined) continue
    const { client, server } = describeCut(cut)
    return `leave ${client} → ${server} denied by ${printRef(denying.source.object)}, which no namespace can override`
  }
  return undefined
}

function describeRemainingCut(after: Pick<ClusterAssessment, 'judged' | 'workspace'>, cut: PolicyCheck): string {
  const { client, server } = describeCut(cut)
  const advice = isHeld(after, cut.namespace)
    ? 'no allow rule of that namespace can admit it, which portolan policy eval explains'
    : 'these files lack its policies, so review them together with -A'
  return `leave ${client} → ${server} denied at the ${cut.direction} of ${cut.namespace}; ${advice}`
}

/** Returns the first thing that the edit would change besides allowing the pattern. */
function findUnchosen(
  before: ClusterAssessment,
  after: ClusterAssessment,
  edited: readonly string[],
): string | undefined {
  const indirect = findIndirectChange(before, after, edited)
  if (indirect !== undefined) return indirect
  const lost = edited
    .flatMap((namespace) => before.clusterNeeds.byNamespace.get(namespace) ?? [])
    .filter((need) => before.verdictOf(need).kind === 'allowed' && after.verdictOf(need).kind !== 'allowed')
    .find((need) => denialsAround(after, need).length === 0 && !losesRuleOfGroup(before, need))
  return lost && `also deny ${needTitle(lost)}; edit the policy by hand`
}

/** What accepts each wide rule of a namespace that the user has not accepted yet. */
function pendingAcceptances(
  view: NamespacePolicies & Pick<Assessed, 'context' | 'decisions' | 'input' | 'parsed'>,
): readonly Acceptance[] {
  const open = openItems(view, directions).filter(({ isAccepted }) => !isAccepted)
  return [...open, ...wideItems(view, wideRulesOf(view))].flatMap(({ accepts = [] }) => accepts)
}

/** Stores an acceptance for each new wide rule. The line of a wide pattern accepts its rules too, but does not reach the cluster. */
function withAcceptances(
  before: ClusterAssessment,
  after: ClusterAssessment,
  edited: readonly string[],
  stated: StatedPattern,
): Workspace {
  const pendingIn = (assessment: ClusterAssessment, name: string): readonly Acceptance[] => {
    const { decisions } = assessment
    const patterns = decisions.patterns.filter(({ id }) => id !== stated.id)
    return pendingAcceptances({ ...viewOf(assessment, name), decisions: { ...decisions, patterns } })
  }
  const lines = edited.flatMap((name) => {
    const known = new Set(pendingIn(before, name).map(({ id }) => id))
    return pendingIn(after, name)
      .filter(({ id }) => !known.has(id))
      .map(({ namespace, ...accepted }) => ({
        namespace,
        line: printDecision({ ...accepted, verb: 'accept', reason: stated.reason }),
      }))
  })
  const covered = removeDecisions(after.workspace, withdrawnAcceptances(before, after, edited))
  return editDecisions(covered, lines)
}
