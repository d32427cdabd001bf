/** `default-deny-bypassed`: a stranger gets through without an allow rule, as with Calico's `Pass`. */

import { parseIp } from '#base/ip'
import { evaluateDirection } from '#network/policy/evaluate/evaluate-direction'
import { partitionPorts } from '#network/policy/evaluate/port-match'
import { classOf } from '#network/policy/evaluate/prepare-policies'
import { selectRules } from '#network/policy/evaluate/select-rules'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { NamespacePolicies } from '#policies/assessment/namespace-view'
import { type Assessed, isEditable } from '#policies/assessment/namespace-view'
import { anyAddress } from '#policies/needs/need'
import { itemId } from '#policies/store/item-id'
import { removal } from '../choices'
import type { Item } from '../item'
import { partsOf, strangerOf } from '../rule-parts'

/** `reason` comes from the policy engine's model. */
export type DefaultDenyBypassed = { readonly kind: 'default-deny-bypassed'; readonly reason: string }

export function bypassItems(
  assessed: NamespacePolicies & Pick<Assessed, 'parsed'>,
  closed: readonly Direction[],
): readonly Item<DefaultDenyBypassed>[] {
  const { policyIndex, unlabeledPod, inventory, namespace, endpointOf } = assessed
  const hasPass = assessed.policies.some(({ rules }) => rules.some(({ action }) => action === 'pass'))
  const subjects = [unlabeledPod, ...(hasPass ? (inventory.byLabel.get(namespace) ?? []).map(endpointOf) : [])]
  const outsiders = [parseIp(anyAddress) ?? []].flat().map((ip) => classOf(policyIndex, { kind: 'address', ip }))
  const pairs = subjects.flatMap(({ of }) =>
    [strangerOf(assessed), ...outsiders].map((peer) => ({ subject: of, peer, locality: 'apart' as const })),
  )
  return closed.flatMap((direction): readonly Item<DefaultDenyBypassed>[] => {
    const bypassed = pairs.flatMap((ends) =>
      (['TCP', 'UDP'] as const)
        .flatMap((protocol) =>
          partitionPorts(selectRules(policyIndex, direction, ends), protocol).map((port) => ({
            protocol,
            port: Math.max(1, port),
          })),
        )
        .map((at) => evaluateDirection(policyIndex, direction, { ends, at }))
        .filter(
          ({ explained }) =>
            explained.decision === 'allowed' && ![...explained.deciding].some(({ action }) => action === 'allow'),
        ),
    )
    const [first] = bypassed
    if (first === undefined) return []
    const matched = bypassed.flatMap(({ rules }) => rules.filter(({ rule }) => rule.action === 'pass'))
    const parts = partsOf([{ direction, matched }])
    const canRemove = parts.length > 0 && parts.every(({ policy }) => isEditable(assessed, policy))
    return [
      {
        id: itemId('open', namespace, `bypass ${direction}`),
        kind: 'open',
        section: 'open',
        title: `${direction} of ${namespace} bypasses its default deny`,
        situation: { kind: 'default-deny-bypassed', reason: first.explained.because[0].sentence },
        facts: [],
        choices: canRemove ? [removal(parts.length, true)] : [],
        connections: [],
        parts,
      },
    ]
  })
}
