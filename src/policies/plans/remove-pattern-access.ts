/** Takes away the access that `--remove PATTERN` names, if no stored pattern has that text. */

import { didYouMean } from '#base/closest-name'
import { printRef } from '#base/finding'
import { FlagError, refuseFlag } from '#diagnosis/context/query-error'
import { type Access, type AccessEnd, accessIn } from '#policies/access/access'
import { accessOf, type RuleAccess } from '#policies/access/access-of'
import { printAccess } from '#policies/access/access-text'
import { within } from '#policies/access/beyond'
import { isOneAddress } from '#policies/access/index-access'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { namespacesOfPattern } from '#policies/assessment/judge-guarantees'
import { type Assessed, isEditable, isHeld, viewOf } from '#policies/assessment/namespace-view'
import { cutsOfPattern } from '#policies/assessment/stated-cuts'
import { overlapsNeed, patternsWith } from '#policies/decisions/stated-patterns'
import { accessOfNeed } from '#policies/items/chosen-access'
import { describeExample } from '#policies/items/codes/guarantee-violated'
import { viewOfNeed } from '#policies/items/group-access'
import type { RulePart } from '#policies/items/item'
import { accessOfParts, partsOfAccess } from '#policies/items/part-access'
import { accessOfPattern } from '#policies/items/pattern-access'
import { selectsOnly } from '#policies/items/rule-ends'
import { narrowestOf } from '#policies/items/rule-parts'
import { isGuessed, isPrediction, needTitle } from '#policies/needs/need'
import { isPods, type Pattern, type PatternEnd } from '#policies/patterns/pattern'
import { isWithinPattern, ownersOfEnd } from '#policies/patterns/pattern-scope'
import { rulesServing } from '#policies/reach/find-cuts'
import { findExample } from '#policies/reach/find-example'
import { membersUnderAnyName } from '#policies/reach/other-names'
import { populationOf } from '#policies/reach/population'
import { namespacesEditedSince } from '#policies/reconcile/edited-since'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import type { Workspace } from '#policies/store/workspace'
import { policiesInFiles } from '#policies/store/workspace'
import { findIndirectChange } from './access-difference'
import { followAcceptances } from './follow-acceptances'
import { editsOfLinesInside, editsOfRules } from './rule-edits'
import { rulesWithoutLine } from './stored-lines'
import { writeEdits } from './write-edits'

/** The refusal of a removal that only the removal of a wider stated pattern can make. */
export class WiderPatternError extends FlagError {
  readonly wider: Pattern

  constructor(flag: string, { text, pattern }: StatedPattern, relation: string) {
    const problem = `no file was changed, because the pattern '${text}' ${relation}; remove that pattern instead`
    super(`${flag}: ${problem}`, problem)
    this.wider = pattern
  }
}

/**
 * Returns the files without the rules that allow the pattern. If the rule at one end also serves other connections, it
 * stays, and the other end denies the pattern. It throws unless exactly the pattern loses its access.
 */
export function removePatternAccess(
  before: ClusterAssessment,
  { pattern, text }: StatedPattern,
  assess: Assessor,
): Workspace {
  const flag = `--remove '${text}'`
  if (findExample(populationOf(before), { pattern, exceptions: [] }).kind === 'none') {
    const hint = didYouMean(
      text,
      patternsWith(before, 'allow').map((one) => one.text),
    )
    throw refuseFlag(
      flag,
      `the decisions have no such pattern, and the files allow none of its connections${hint ?? ''}`,
    )
  }
  const withdrawn = accessToWithdraw(before, pattern)
  const namespaces = namespacesOfPattern(before, pattern).filter((name) => isHeld(before, name))
  const edits = namespaces.flatMap((namespace) => {
    const view = viewOf(before, namespace)
    // Cluster DNS is part of a pattern only if the pattern names it.
    const serving = new Set(accessOfParts(before.workspace, servingParts(view, pattern)).map(keyOfRule))
    const written = accessOf(policiesInFiles(before.workspace, namespace))
    const inside = within(written, withdrawn).filter((access) => serving.has(keyOfRule(access)))
    return [
      ...editsOfRules(view, partsOfAccess(view, rulesWithoutLine(view, inside)), inside),
      ...editsOfLinesInside(view, inside),
    ]
  })
  const narrowed = writeEdits(before, edits)
  const edited = followAcceptances(before, narrowed, assess)
  const after = assess(edited, before.judged)
  const indirect = findIndirectChange(before, after, namespacesEditedSince(before.workspace, edited))
  if (!indirect) rejectWiderPattern(flag, before, after, pattern)
  const problem = indirect ? `deleting its rules would ${indirect}` : problemOfRemoval(before, after, pattern)
  if (problem !== undefined) throw refuseFlag(flag, `no file was changed, because ${problem}`)
  return edited
}

const keyOfRule = ({ policy, rulePath }: RuleAccess): string => `${printRef(policy)} ${rulePath}`

function servingParts(view: Assessed, pattern: Pattern): readonly RulePart[] {
  const rules = rulesServing(populationOf(view.assessment), pattern, view.namespace, membersUnderAnyName)
  return narrowestOf(rules.filter(({ policy }) => isEditable(view, policy)))
}

/** Returns the access of the pattern, also under the other names that the rules have for its ends and ports. */
function accessToWithdraw(assessment: ClusterAssessment, pattern: Pattern): readonly Access[] {
  const { inventory, clusterNeeds } = assessment
  const ofConnections = [...clusterNeeds.all.values()]
    .filter((need) => !isPrediction(need) && !isGuessed(need) && overlapsNeed(assessment, pattern, need))
    .flatMap((need) => {
      const view = viewOfNeed(assessment, need)
      return view === undefined ? [] : accessOfNeed(view, need, { groups: {} })
    })
  const namesOnly =
    (stated: PatternEnd) =>
    (end: AccessEnd): boolean =>
      isPods(stated)
        ? selectsOnly(assessment, end, ownersOfEnd(inventory, stated)) || isOneAddress(end)
        : end.kind === 'name' || isOneAddress(end)
  const narrowed = ofConnections.map((set) => ({
    ...set,
    clients: set.clients.filter(namesOnly(pattern.client)),
    servers: set.servers.filter(namesOnly(pattern.server)),
  }))
  return [...accessOfPattern(assessment, pattern), ...narrowed].flatMap(accessIn)
}

function rejectWiderPattern(flag: string, before: ClusterAssessment, after: ClusterAssessment, pattern: Pattern): void {
  const allowed = patternsWith(before, 'allow')
  const cut = allowed.find(
    (one) => cutsOfPattern(after, one.pattern).length > cutsOfPattern(before, one.pattern).length,
  )
  if (cut !== undefined) throw new WiderPatternError(flag, cut, 'needs the same rules')
  const including = allowed.find((one) => isWithinPattern(before.inventory, pattern, one.pattern))
  if (including !== undefined && findExample(populationOf(after), { pattern, exceptions: [] }).kind === 'allowed')
    throw new WiderPatternError(flag, including, 'includes it')
}

function problemOfRemoval(before: ClusterAssessment, after: ClusterAssessment, pattern: Pattern): string | undefined {
  const left = findExample(populationOf(after), { pattern, exceptions: [] })
  if (left.kind === 'allowed') {
    const [wider] = namespacesOfPattern(after, pattern)
      .filter((name) => isHeld(after, name))
      .flatMap((name) => accessOfParts(after.workspace, servingParts(viewOf(after, name), pattern)))
    if (wider !== undefined)
      return `deleting its rules would also close ${printAccess(wider)} in ${printRef(wider.policy)}; remove a pattern that includes this, or edit the policy by hand`
    const { client, server } = describeExample(left.example)
    return `${client} would still reach ${server}, which portolan policy eval explains; close its namespace, or edit the policy by hand`
  }
  const lost = [...before.clusterNeeds.all.values()].find(
    (need) =>
      before.verdictOf(need).kind === 'allowed' &&
      after.verdictOf(need).kind !== 'allowed' &&
      !overlapsNeed(before, pattern, need),
  )
  return lost && `deleting its rules would also deny ${needTitle(lost)}; edit the policy by hand`
}
