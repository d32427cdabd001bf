/** Lists the items of the stored patterns, each once for the whole review. */

import { matchesGlob } from '#base/glob'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import type { GuaranteeVerdict } from '#policies/assessment/judge-guarantees'
import { judgeGuarantee, namespacesOfPattern, type PolicyStates } from '#policies/assessment/judge-guarantees'
import { cutsOfPattern } from '#policies/assessment/stated-cuts'
import { podEndsOf } from '#policies/patterns/pattern'
import { isBlockedByOwnLine } from '#policies/reconcile/inherit-rows'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import { type GuaranteeUnknown, unknownGuaranteeItem } from './codes/guarantee-unknown'
import { type GuaranteeViolated, violatedItem } from './codes/guarantee-violated'
import { deniedPatternItem, type PatternDenied } from './codes/pattern-denied'
import { type PatternUnmatched, unmatchedItems } from './codes/pattern-unmatched'
import type { Item, ListedItem } from './item'

export type PatternSituation = GuaranteeUnknown | GuaranteeViolated | PatternDenied | PatternUnmatched

/** Returns the allowed patterns and the guarantees. With `namespace`, it returns only those that can have its pods. */
export function patternsInScope(
  { decisions }: Pick<ClusterAssessment, 'decisions'>,
  namespace: string | undefined,
): readonly StatedPattern[] {
  return decisions.patterns
    .filter(({ verb }) => verb !== 'except')
    .filter(
      ({ pattern }) =>
        namespace === undefined || podEndsOf(pattern).some((end) => matchesGlob(end.namespace, namespace)),
    )
}

export function patternItems(
  assessment: ClusterAssessment,
  stated: StatedPattern,
  states: PolicyStates,
): readonly ListedItem<PatternSituation>[] {
  if (stated.verb === 'deny') return guaranteeItems(assessment, stated, judgeGuarantee(assessment, stated, states))
  return listed(assessment, stated, itemsOfAllowed(assessment, stated))
}

export function guaranteeItems(
  assessment: ClusterAssessment,
  guarantee: StatedPattern,
  verdict: GuaranteeVerdict,
): readonly ListedItem<PatternSituation>[] {
  return listed(assessment, guarantee, itemsOfGuarantee(assessment, guarantee, verdict))
}

function listed(
  assessment: ClusterAssessment,
  stated: StatedPattern,
  items: readonly Item<PatternSituation>[],
): readonly ListedItem<PatternSituation>[] {
  const ofPattern = [...namespacesOfPattern(assessment, stated.pattern), ...assessment.workspace.keys()]
  // A wide guarantee has every namespace, and its violation only those of the example.
  return items.flatMap((item) => {
    const namespace =
      [...(item.namespaces ?? []), ...ofPattern].find((name) => assessment.judged.has(name)) ?? ofPattern[0]
    return namespace === undefined ? [] : { ...item, namespace }
  })
}

function itemsOfGuarantee(
  assessment: ClusterAssessment,
  guarantee: StatedPattern,
  verdict: GuaranteeVerdict,
): readonly Item<PatternSituation>[] {
  if (verdict.kind === 'violated') return [violatedItem(guarantee, verdict, assessment)]
  return verdict.kind === 'unknown' ? [unknownGuaranteeItem(guarantee, verdict)] : unmatchedItems(assessment, guarantee)
}

function itemsOfAllowed(assessment: ClusterAssessment, stated: StatedPattern): readonly Item<PatternSituation>[] {
  const unmatched = unmatchedItems(assessment, stated)
  const [cut] = unmatched.some(({ situation }) => situation.isMissing || situation.problem !== undefined)
    ? []
    : cutsOfPattern(assessment, stated.pattern)
  return cut === undefined || isBlockedByOwnLine(assessment.workspace, stated)
    ? unmatched
    : [deniedPatternItem(assessment, stated, cut)]
}
