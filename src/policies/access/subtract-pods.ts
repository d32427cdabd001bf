/** Intersects and subtracts sets of pods by their selectors. The results are exact for every pod that can exist. */

import { groupBy } from '#base/group-by'
import { invariant } from '#base/invariant'
import { compareText } from '#base/text'
import { expressionsOf } from '#network/policy/lint/covers'
import type { LabelSelector, SelectorExpression } from '#objects/model/selector'
import type { AccessEnd } from './access'
import { type SelectedPods, selectAll } from './access'

/** Returns undefined if no pod can be in both sets. */
export function intersectPods(first: SelectedPods, second: SelectedPods): SelectedPods | undefined {
  const namespaces = joinRequirements([first.namespaces, second.namespaces].flatMap(requirementsOf))
  const pods = joinRequirements([first.pods, second.pods].flatMap(requirementsOf))
  return namespaces && pods && { kind: 'pods', namespaces, pods }
}

/**
 * Returns the pods of `whole` that `hole` lacks, as sets that share no pod.
 * Each set meets the first few requirements of the hole, and fails the next one.
 */
export function subtractPods(whole: SelectedPods, hole: SelectedPods): readonly SelectedPods[] {
  const parts: SelectedPods[] = []
  let rest: SelectedPods | undefined = whole
  for (const field of ['namespaces', 'pods'] as const)
    for (const requirement of requirementsOf(hole[field])) {
      const failing = rest && intersectPods(rest, podsWith(field, negate(requirement)))
      if (failing !== undefined) parts.push(failing)
      rest &&= intersectPods(rest, podsWith(field, requirement))
    }
  return parts
}

export function podsWith(field: 'namespaces' | 'pods', requirement: SelectorExpression): SelectedPods {
  const selector = { ...selectAll, matchExpressions: [requirement] }
  return { kind: 'pods', namespaces: selectAll, pods: selectAll, [field]: selector }
}

export function requirementsOf(selector: LabelSelector): readonly SelectorExpression[] {
  return expressionsOf(selector).toSorted((a, b) => compareText(a.key, b.key))
}

const opposites = { In: 'NotIn', NotIn: 'In', Exists: 'DoesNotExist', DoesNotExist: 'Exists' } as const

export function negate(requirement: SelectorExpression): SelectorExpression {
  const { operator } = requirement
  invariant(operator !== 'Gt' && operator !== 'Lt', 'only a selector of nodes compares numbers')
  return { ...requirement, operator: opposites[operator] }
}

/** Returns the shortest selector that has all requirements, or undefined if they conflict. */
function joinRequirements(requirements: readonly SelectorExpression[]): LabelSelector | undefined {
  const joined: SelectorExpression[] = []
  for (const [key, own] of [...groupBy(requirements, ({ key }) => key)].sort(([a], [b]) => compareText(a, b))) {
    const ofKey = joinForKey(key, own)
    if (ofKey === undefined) return undefined
    joined.push(...ofKey)
  }
  const isLabel = ({ operator, values }: SelectorExpression): boolean => operator === 'In' && values.length === 1
  return {
    matchLabels: Object.fromEntries(joined.filter(isLabel).map(({ key, values: [value = ''] }) => [key, value])),
    matchExpressions: joined.filter((requirement) => !isLabel(requirement)),
  }
}

function joinForKey(key: string, own: readonly SelectorExpression[]): readonly SelectorExpression[] | undefined {
  const listsOf = (wanted: SelectorExpression['operator']): readonly (readonly string[])[] =>
    own.filter(({ operator }) => operator === wanted).map(({ values }) => values)
  const lists = listsOf('In')
  const excluded = [...new Set(listsOf('NotIn').flat())].sort()
  const mustExist = listsOf('Exists').length > 0
  if (listsOf('DoesNotExist').length > 0)
    return mustExist || lists.length > 0 ? undefined : [{ key, operator: 'DoesNotExist', values: [] }]
  if (lists.length > 0) {
    const values = [...new Set(lists.flat())]
      .filter((value) => lists.every((list) => list.includes(value)) && !excluded.includes(value))
      .sort()
    return values.length === 0 ? undefined : [{ key, operator: 'In', values }]
  }
  return [
    ...(mustExist ? [{ key, operator: 'Exists', values: [] } as const] : []),
    ...(excluded.length > 0 ? [{ key, operator: 'NotIn', values: excluded } as const] : []),
  ]
}

/** Returns an end with the labels of its group too. The selector of a member need not have those. */
export function asMemberOf(end: AccessEnd, group: AccessEnd | undefined): AccessEnd {
  return (end.kind === 'pods' && group?.kind === 'pods' && intersectPods(end, group)) || end
}
