/** Combines label selectors, for every pod that can exist. */
import { coversSelector } from '#network/policy/lint/covers'
import type { LabelSelector } from '#objects/model/selector'

/** Some pod must match both selectors. */
export function intersect(first: LabelSelector, second: LabelSelector): LabelSelector {
  if (coversSelector(second, first)) return first
  return {
    matchLabels: { ...first.matchLabels, ...second.matchLabels },
    matchExpressions: [...first.matchExpressions, ...second.matchExpressions],
  }
}

/** Leaves out each selector that another one covers. */
export function widestSelectors(selectors: readonly LabelSelector[]): readonly LabelSelector[] {
  let kept: LabelSelector[] = []
  for (const selector of selectors) {
    if (kept.some((one) => coversSelector(one, selector))) continue
    kept = kept.filter((one) => !coversSelector(selector, one))
    kept.push(selector)
  }
  return kept
}
