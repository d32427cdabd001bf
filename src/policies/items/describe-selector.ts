/** Describes a selector as its author wrote it, and not as an engine has compiled it. No id depends on this text. */

import { ciliumPeerOf } from '#network/cilium/policy/compile/rule'
import { describePeer, describePods } from '#network/policy/evaluate/describe-policy'
import type { PeerMatch } from '#network/policy/rules/policy-rule'
import type { LabelSelector, SelectorExpression } from '#objects/model/selector'
import { namespaceOfEnd, type SelectedPods } from '#policies/access/access'
import { requirementsOf } from '#policies/access/subtract-pods'
import { accountTrait, demandOf, namespaceTrait, nameTrait, type Requirements } from '#policies/reach/pod-requirements'

export function describeSelected(match: PeerMatch): string {
  const end = selectedPodsOf(match)
  if (end === undefined) return describePeer(match)
  const name = requirementsOf(end.namespaces).length === 1 ? namespaceOfEnd(end) : undefined
  const namespaces = name === undefined ? { selector: end.namespaces } : { name }
  return describePods({ kind: 'pods', path: match.path, namespaces, pods: end.pods })
}

/** It is only for words, because it has a service account as the label `serviceAccount`. */
export function selectedPodsOf(match: PeerMatch): SelectedPods | undefined {
  const demand = selectsPods(match) ? demandOf(match) : 'none'
  if (typeof demand === 'string') return undefined
  const ofNamespace = demand.filter(({ key }) => key.startsWith(namespaceTrait))
  const ofPods = demand.filter(({ key }) => !key.startsWith(namespaceTrait))
  // Cilium gives every selector of pods a namespace, and "any" is one that merely exists.
  const limiting = ofNamespace.filter(({ key, operator }) => key !== nameTrait || operator !== 'Exists')
  return {
    kind: 'pods',
    namespaces: selectorOf(limiting.map((one) => ({ ...one, key: one.key.slice(namespaceTrait.length) }))),
    pods: selectorOf(ofPods.map((one) => (one.key === accountTrait ? { ...one, key: 'serviceAccount' } : one))),
  }
}

/** An entity has a title, and a selector of addresses has no namespace. */
function selectsPods(match: PeerMatch): boolean {
  if (match.kind !== 'own') return match.kind === 'pods'
  return match.title === undefined && match.detail !== undefined && ciliumPeerOf(match).kind === 'endpoints'
}

function selectorOf(requirements: Requirements): LabelSelector {
  const isLabel = (one: SelectorExpression): boolean =>
    soleValueOf(one) !== undefined && requirements.every((other) => other === one || other.key !== one.key)
  return {
    matchLabels: Object.fromEntries(requirements.filter(isLabel).map((one) => [one.key, soleValueOf(one) ?? ''])),
    matchExpressions: requirements.filter((one) => !isLabel(one)),
  }
}

function soleValueOf({ operator, values }: SelectorExpression): string | undefined {
  return operator === 'In' && values.length === 1 ? values[0] : undefined
}
