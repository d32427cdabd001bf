/** Selects the pods of a namespace that none of some selectors has. */

import { groupBy } from '#base/group-by'
import { sortedJson } from '#base/json'
import { compareText } from '#base/text'
import type { Labels } from '#objects/model/meta'
import {
  type LabelSelector,
  matchesAllExpressions,
  matchesSelector,
  type SelectorExpression,
} from '#objects/model/selector'
import { podsIn, selectAll } from '#policies/access/access'
import { intersectPods, negate, requirementsOf } from '#policies/access/subtract-pods'

/** No selector has a protected pod. Unless `isExact`, they can miss a free pod that does not exist yet. */
export type FreePods = { readonly selectors: readonly LabelSelector[]; readonly isExact: boolean }

type RequirementList = readonly SelectorExpression[]

const maxExactSelectors = 20

/** `knownPods` returns the labels of the namespace's pods. They matter only if the exact result is too long. */
export function selectFreePods(isolating: readonly LabelSelector[], knownPods: () => readonly Labels[]): FreePods {
  const exact: RequirementList[] = []
  for (const requirements of splitByKey(isolating.map(requirementsOf))) {
    if (exact.push(requirements) > maxExactSelectors)
      return { selectors: selectKnownPods(isolating, knownPods()), isExact: false }
  }
  return { selectors: exact.flatMap((requirements) => selectorOf(requirements) ?? []), isExact: true }
}

export function canOverlap(first: LabelSelector, second: LabelSelector): boolean {
  return intersectPods(podsIn('*', first), podsIn('*', second)) !== undefined
}

/** No label can have this value, so it stands for each value that no selector names. */
const otherValue = ' '

/** Sorts the pods by their value of one key, and continues with what the selectors still require of each sort. */
function* splitByKey(selectors: readonly RequirementList[]): Generator<RequirementList> {
  if (selectors.some((requirements) => requirements.length === 0)) return
  const [commonest] = [...groupBy(selectors.flat(), ({ key }) => key)].sort(
    ([firstKey, first], [secondKey, second]) => second.length - first.length || compareText(firstKey, secondKey),
  )
  if (commonest === undefined) return yield []
  const [key, uses] = commonest
  const named = [...new Set(uses.flatMap(({ values }) => values))].sort()
  const parts = selectors.map((requirements) => {
    const rest = requirements.filter((one) => one.key !== key)
    return { ofKey: requirements.filter((one) => one.key === key), rest, text: sortedJson(rest) }
  })
  const cases = [undefined, otherValue, ...named].map((value) => {
    const labels = value === undefined ? {} : { [key]: value }
    return { value, left: parts.filter(({ ofKey }) => matchesAllExpressions(ofKey, labels)) }
  })
  for (const same of groupBy(cases, ({ left }) => [...new Set(left.map(({ text }) => text))].sort().join()).values()) {
    const values = new Set(same.map(({ value }) => value))
    for (const rest of splitByKey(same[0].left.map((part) => part.rest)))
      for (const ofKey of requireValues(key, named, values)) yield [...ofKey, ...rest]
  }
}

/** Returns alternatives, because no selector has both the pods without a key and those with certain values. */
function requireValues(
  key: string,
  named: readonly string[],
  values: ReadonlySet<string | undefined>,
): readonly RequirementList[] {
  const listed = (operator: 'In' | 'NotIn'): RequirementList => {
    const list = named.filter((value) => values.has(value) === (operator === 'In'))
    return list.length === 0 ? [] : [{ key, operator, values: list }]
  }
  if (values.has(otherValue))
    return [values.has(undefined) ? listed('NotIn') : [{ key, operator: 'Exists', values: [] }, ...listed('NotIn')]]
  const withoutKey: RequirementList = values.has(undefined) ? [{ key, operator: 'DoesNotExist', values: [] }] : []
  return [listed('In'), withoutKey].filter((requirements) => requirements.length > 0)
}

/** A workload's own selector can match protected pods. So each selector negates a requirement of every isolating one. */
function selectKnownPods(isolating: readonly LabelSelector[], pods: readonly Labels[]): readonly LabelSelector[] {
  const selectors: LabelSelector[] = []
  for (const labels of pods) {
    if ([...isolating, ...selectors].some((selector) => matchesSelector(selector, labels))) continue
    const failed = isolating.flatMap(
      (selector) => requirementsOf(selector).find((one) => !matchesAllExpressions([one], labels)) ?? [],
    )
    const selector = selectorOf(failed.map(negate))
    if (selector !== undefined) selectors.push(selector)
  }
  return selectors
}

function selectorOf(matchExpressions: RequirementList): LabelSelector | undefined {
  return intersectPods(podsIn('*'), podsIn('*', { ...selectAll, matchExpressions }))?.pods
}
