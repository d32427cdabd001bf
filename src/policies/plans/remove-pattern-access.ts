/** Takes away the access that `--remove PATTERN` names, if no stored pattern has that text. */

import { didYouMean } from '#base/closest-name'
import { parsePrefixOrIp } from '#base/prefix'
import { badRequest } from '#diagnosis/context/query-error'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { namespacesOfPattern } from '#policies/assessment/judge-guarantees'
import { isEditable, isHeld, viewOf } from '#policies/assessment/namespace-view'
import { cutsOfPattern } from '#policies/assessment/stated-cuts'
import { overlapsNeed, patternsWith, type StatedPattern } from '#policies/decisions/stated-patterns'
import { describeExample } from '#policies/items/codes/guarantee-violated'
import { narrowestOf } from '#policies/items/rule-parts'
import { needTitle } from '#policies/needs/need'
import { isPods, type Pattern, type PatternEnd } from '#policies/patterns/pattern'
import { rulesServing } from '#policies/reach/find-cuts'
import { findExample } from '#policies/reach/find-example'
import type { Example } from '#policies/reach/find-possible'
import { membersUnderAnyName } from '#policies/reach/other-names'
import { populationOf } from '#policies/reach/population'
import { directions } from '#policies/standing/judge-need'
import { accessChanges } from './access-difference'
import { rejectTemplates } from './apply-decisions'
import { type Edited, editPolicies } from './edit-workspace'
import { removeParts } from './remove-parts'
import { describeExcess, isWithin } from './write-pattern'

/**
 * Returns the files without the rules that allow the pattern. If the rule at one end also serves other connections, it
 * stays, and the other end denies the pattern. It throws unless exactly the pattern loses its access.
 */
export function removePatternAccess(
  before: ClusterAssessment,
  { pattern, text }: StatedPattern,
  assess: Assessor,
): Edited {
  const flag = `--remove '${text}'`
  if (findExample(populationOf(before), { pattern, exceptions: [] }).kind === 'none') {
    const hint = didYouMean(
      text,
      patternsWith(before, 'allow').map((one) => one.text),
    )
    throw badRequest(
      `${flag}: the decisions have no such pattern, and the files allow none of its connections${hint ?? ''}`,
    )
  }
  const problems: string[] = []
  for (const ends of [directions, ['ingress'], ['egress']] as const) {
    const edited = withoutRules(before, pattern, ends)
    const problem = problemOfRemoval(before, assess(edited.workspace, before.judged), pattern)
    if (problem === undefined) return edited
    problems.push(problem)
  }
  throw badRequest(`${flag}: no file was changed, because ${problems[0]}`)
}

function withoutRules(assessment: ClusterAssessment, pattern: Pattern, ends: readonly Direction[]): Edited {
  const held = namespacesOfPattern(assessment, pattern).filter((name) => isHeld(assessment, name))
  return editPolicies(assessment, held, (view, edits) => {
    const rules = rulesServing(populationOf(assessment), pattern, view.namespace, membersUnderAnyName)
    removeParts(
      view,
      narrowestOf(rules.filter(({ policy }) => ends.includes(policy.direction) && isEditable(view, policy))),
      edits,
    )
    rejectTemplates(view, edits)
  })
}

function problemOfRemoval(before: ClusterAssessment, after: ClusterAssessment, pattern: Pattern): string | undefined {
  const stated = patternsWith(before, 'allow').find(
    (one) => cutsOfPattern(after, one.pattern).length > cutsOfPattern(before, one.pattern).length,
  )
  if (stated !== undefined) return `the pattern '${stated.text}' needs the same rules; remove that pattern instead`
  const left = findExample(populationOf(after), { pattern, exceptions: [] })
  if (left.kind === 'allowed') {
    const { client, server } = describeExample(left.example)
    return `${client} would still reach ${server}, which portolan policy eval explains; close its namespace, or edit the policy by hand`
  }
  for (const namespace of namespacesOfPattern(before, pattern))
    for (const change of accessChanges(viewOf(before, namespace), viewOf(after, namespace)))
      if (change.isOpened || !isWithin(before, pattern, change))
        return `deleting its rules would ${describeExcess(change)}`
  const outside = lostOutside(before, after, pattern)
  if (outside !== undefined)
    return `deleting its rules would also close ${outside.client.title} → ${outside.server.title}; pass that as the pattern, or edit the policy by hand`
  const lost = [...before.clusterNeeds.all.values()].find(
    (need) =>
      before.verdictOf(need).kind === 'allowed' &&
      after.verdictOf(need).kind !== 'allowed' &&
      !overlapsNeed(before, pattern, need),
  )
  return lost && `deleting its rules would also deny ${needTitle(lost)}; edit the policy by hand`
}

const everyAddress = ['0.0.0.0/0', '::/0'].flatMap((text) => parsePrefixOrIp(text) ?? [])

const everythingOutside: readonly PatternEnd[] = [
  { kind: 'internet' },
  ...everyAddress.map((prefix) => ({ kind: 'range', prefix }) as const),
]
const everyPod: PatternEnd = { kind: 'labels', namespace: '*', labels: {} }

/** Returns a connection beside the pattern that was lost, because a deleted rule had more addresses, names or future pods. */
function lostOutside(before: ClusterAssessment, after: ClusterAssessment, pattern: Pattern): Example | undefined {
  const wider = (['client', 'server'] as const).flatMap((side) =>
    (isPods(pattern[side]) ? [everyPod] : everythingOutside).map((end) => ({ ...pattern, [side]: end })),
  )
  // What the removal loses is what its undoing would add.
  const undoing = { exceptions: [pattern], earlier: { population: populationOf(after), exceptions: [] } }
  return wider
    .map((one) => findExample(populationOf(before), { ...undoing, pattern: one }))
    .find((found) => found.kind === 'allowed')?.example
}
