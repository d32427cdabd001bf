/** The `open` items of a default deny that is missing, or that traffic gets around. */
import { parseIp } from '#base/ip'
import { evaluateDirection } from '#network/policy/evaluate/evaluate-direction'
import { partitionPorts } from '#network/policy/evaluate/port-match'
import { classOf } from '#network/policy/evaluate/prepare-policies'
import { selectRules } from '#network/policy/evaluate/select-rules'
import type { Direction } from '#network/policy/rules/policy-rule'
import { type Assessed, isEditable } from '#policies/assessment/namespace-view'
import { itemId } from '#policies/decisions/ids'
import { anyAddress } from '#policies/needs/need'
import type { Item } from './item'
import { partsOf, strangerOf } from './rule-parts'

/** Every decision but a repair writes the default deny. Unless it `isAssumed`, no item shows what it would cut off. */
export function missingDefaultDeny(namespace: string, missing: readonly Direction[], isAssumed = true): Item {
  const item: Item = {
    id: itemId('open', namespace, 'default deny'),
    kind: 'open',
    title: `${namespace} has no default deny for ${missing.join(' and ')}`,
    evidence: ['any decision writes it, and the other items show what it would cut off'],
    connections: [],
    parts: [],
    adds: 'current',
    verbs: ['allow'],
    isRoutine: true,
    isUsual: true,
  }
  const evidence = ['a review of its directory without a decision shows what that would cut off']
  return isAssumed ? item : { ...item, evidence, verbs: [], isRoutine: false, isUsual: false }
}

/** A stranger that gets through without an allow rule has bypassed the default deny, as with Calico's `Pass`. */
export function bypassItems(assessed: Assessed, closed: readonly Direction[]): readonly Item[] {
  const { policyIndex, newcomer, inventory, namespace, endpointOf } = assessed
  const hasPass = assessed.policies.some(({ rules }) => rules.some(({ action }) => action === 'pass'))
  const subjects = [newcomer, ...(hasPass ? (inventory.byLabel.get(namespace) ?? []).map(endpointOf) : [])]
  const outsiders = [parseIp(anyAddress) ?? []].flat().map((ip) => classOf(policyIndex, { kind: 'address', ip }))
  const pairs = subjects.flatMap(({ of }) =>
    [strangerOf(assessed), ...outsiders].map((peer) => ({ subject: of, peer, locality: 'apart' as const })),
  )
  return closed.flatMap((direction): readonly Item[] => {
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
    return [
      {
        id: itemId('open', namespace, `bypass ${direction}`),
        kind: 'open',
        title: `${direction} of ${namespace} bypasses its default deny`,
        evidence: [first.explained.because[0].sentence, 'change that, because the namespace stays open until then'],
        connections: [],
        parts,
        verbs: parts.length > 0 && parts.every(({ policy }) => isEditable(assessed, policy)) ? ['remove'] : [],
      },
    ]
  })
}
