/** Reads the selectors of a Calico policy as label selectors, where those can express them. */

import { calicoLabels } from '#objects/model/calico'
import type { CalicoSelector } from '#objects/model/calico-selector'
import type { SelectorExpression } from '#objects/model/selector'
import { namespaceNameLabel, type SelectedPods, selectAll } from './access'

type CalicoScope = Readonly<Record<'selector' | 'namespaceSelector' | 'accountSelector', CalicoSelector | undefined>>

/**
 * Returns undefined unless the selectors match only pods, and only by Kubernetes' labels.
 * Without a test that a namespace must pass, they can also match a host endpoint or a network set.
 */
export function podsOfCalicoSelectors({
  selector,
  namespaceSelector,
  accountSelector,
}: CalicoScope): SelectedPods | undefined {
  const [ofPods, ofNamespaces] = [selector, namespaceSelector].map((one) => expressionsOf(one ?? { kind: 'all' }))
  if (ofPods === undefined || ofNamespaces === undefined || accountSelector !== undefined) return undefined
  const namespaces = ofNamespaces.map((one) =>
    one.key === calicoLabels.name ? { ...one, key: namespaceNameLabel } : one,
  )
  const hasOnlyPods = namespaces.some(({ operator }) => operator === 'Exists' || operator === 'In')
  if (!hasOnlyPods || [...ofPods, ...namespaces].some(({ key }) => isCalicoLabel(key))) return undefined
  // Every namespace has its name as a label.
  const tests = namespaces.filter(({ key, operator }) => key !== namespaceNameLabel || operator !== 'Exists')
  return {
    kind: 'pods',
    namespaces: { ...selectAll, matchExpressions: tests },
    pods: { ...selectAll, matchExpressions: ofPods },
  }
}

function isCalicoLabel(key: string): boolean {
  return ['projectcalico.org/', calicoLabels.namespacePrefix, calicoLabels.accountPrefix].some((prefix) =>
    key.startsWith(prefix),
  )
}

const operators: Readonly<Record<string, SelectorExpression['operator']>> = {
  has: 'Exists',
  '==': 'In',
  in: 'In',
  '!=': 'NotIn',
  'not in': 'NotIn',
}

function expressionsOf(selector: CalicoSelector): readonly SelectorExpression[] | undefined {
  if (selector.kind === 'all') return []
  if (selector.kind === 'and') {
    const parts = selector.operands.map(expressionsOf)
    return parts.every((part) => part !== undefined) ? parts.flat() : undefined
  }
  if (selector.kind === 'not' && selector.operand.kind === 'label' && selector.operand.operator === 'has')
    return [{ key: selector.operand.key, operator: 'DoesNotExist', values: [] }]
  if (selector.kind !== 'label') return undefined
  const operator = operators[selector.operator]
  return operator && [{ key: selector.key, operator, values: selector.values }]
}
