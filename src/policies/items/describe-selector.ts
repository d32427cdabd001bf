/** Describes a selector as its author wrote it, and not as an engine has compiled it. No id depends on this text. */

import { ciliumPeerOf } from '#network/cilium/policy/compile/rule'
import { describePeer, describePods } from '#network/policy/evaluate/describe-policy'
import type { NamespaceMatch, PeerMatch } from '#network/policy/rules/policy-rule'
import type { LabelSelector, SelectorExpression } from '#objects/model/selector'
import { accountTrait, demandOf, namespaceTrait, nameTrait, type Requirements } from '#policies/reach/pod-requirements'

export function describeSelected(match: PeerMatch): string {
  const demand = selectsPods(match) ? demandOf(match) : 'none'
  if (typeof demand === 'string') return describePeer(match)
  const ofNamespace = demand.filter(({ key }) => key.startsWith(namespaceTrait))
  const ofPods = demand.filter(({ key }) => !key.startsWith(namespaceTrait))
  // Cilium gives every selector of pods a namespace, and "any" is one that merely exists.
  const limiting = ofNamespace.filter(({ key, operator }) => key !== nameTrait || operator !== 'Exists')
  const pods = selectorOf(ofPods.map((one) => (one.key === accountTrait ? { ...one, key: 'serviceAccount' } : one)))
  return describePods({ kind: 'pods', path: match.path, namespaces: namespacesOf(limiting), pods })
}

/** An entity has a title, and a selector of addresses has no namespace. */
function selectsPods(match: PeerMatch): boolean {
  if (match.kind !== 'own') return match.kind === 'pods'
  return match.title === undefined && match.detail !== undefined && ciliumPeerOf(match).kind === 'endpoints'
}

function namespacesOf(requirements: Requirements): NamespaceMatch {
  const [only, second] = requirements
  const name = only?.key === nameTrait && second === undefined ? soleValueOf(only) : undefined
  if (name !== undefined) return { name }
  return { selector: selectorOf(requirements.map((one) => ({ ...one, key: one.key.slice(namespaceTrait.length) }))) }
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
