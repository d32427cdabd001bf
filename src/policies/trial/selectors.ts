/** Compares and combines label selectors, for every pod that can exist. */
import type { Labels } from '#objects/model/meta'
import { type LabelSelector, matchesAllExpressions, type SelectorExpression } from '#objects/model/selector'

export const namespaceNameLabel = 'kubernetes.io/metadata.name'

export function selectorOfLabels(matchLabels: Labels): LabelSelector {
  return { matchLabels, matchExpressions: [] }
}

/** True only if `outer` selects every pod that `inner` selects. */
export function isWithin(inner: LabelSelector, outer: LabelSelector): boolean {
  const given = requirementsOf(inner)
  return requirementsOf(outer).every((wanted) => given.some((one) => implies(one, wanted)))
}

/** Some pod must match both selectors. */
export function intersect(first: LabelSelector, second: LabelSelector): LabelSelector {
  if (isWithin(first, second)) return first
  return {
    matchLabels: { ...first.matchLabels, ...second.matchLabels },
    matchExpressions: [...first.matchExpressions, ...second.matchExpressions],
  }
}

/** Leaves out each selector that another one covers. */
export function widestSelectors(selectors: readonly LabelSelector[]): readonly LabelSelector[] {
  let kept: LabelSelector[] = []
  for (const selector of selectors) {
    if (kept.some((one) => isWithin(selector, one))) continue
    kept = kept.filter((one) => !isWithin(one, selector))
    kept.push(selector)
  }
  return kept
}

export function sharedLabels([first = {}, ...others]: readonly Labels[]): Labels {
  return Object.fromEntries(Object.entries(first).filter(([key, value]) => others.every((one) => one[key] === value)))
}

function requirementsOf({ matchLabels, matchExpressions }: LabelSelector): readonly SelectorExpression[] {
  const labels = Object.entries(matchLabels).map(([key, value]) => ({ key, operator: 'In' as const, values: [value] }))
  return [...labels, ...matchExpressions]
}

function implies(given: SelectorExpression, wanted: SelectorExpression): boolean {
  if (given.key !== wanted.key) return false
  if (given.operator === 'In') return given.values.every((one) => matchesAllExpressions([wanted], { [given.key]: one }))
  return given.operator === wanted.operator && wanted.values.every((value) => given.values.includes(value))
}
