/** Finds policies that select on labels which flows do not store. Their effect on deleted pods is unknown. */

import { printRef } from '#base/finding'
import { isRecord } from '#base/json'
import { memoize } from '#base/memoize'
import { stableLabels } from '#flows/stable-labels'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import type { CompiledPolicy, PeerMatch } from '#network/policy/rules/policy-rule'
import { calicoLabels } from '#objects/model/calico'
import type { AuditEndpoint } from './flow-endpoints'

/** `namespace` is empty for a cluster-wide policy. */
type PoliciesNeedingLabels = { readonly namespace: string; readonly sentence: string }

const policiesNeedingLabels = memoize(({ cluster, semantics }: PolicyIndex): readonly PoliciesNeedingLabels[] =>
  [...cluster.networkPolicies.values(), ...semantics.ownPolicies(cluster).values()].flatMap((policy) => {
    const key = unkeptKeysOf(policy)[0]
    if (key === undefined) return []
    const { kind, namespace, name } = policy.meta
    const sentence = `${kind} ${namespace === '' ? '' : `${namespace}/`}${name} selects by ${key}, which flows do not keep`
    return [{ namespace, sentence }]
  }),
)

const unkeptKeysOf = memoize((policy: object): readonly string[] => [...selectorKeysIn(policy)].filter(isNotKept))

const accountKeys = ['io.cilium.k8s.policy.serviceaccount', calicoLabels.account]

/** Strips the source prefix of Cilium selector keys before checking. */
function isNotKept(key: string): boolean {
  const plain = key.replace(/^(?:k8s|any)[:.]/, '')
  return Object.keys(stableLabels({ [plain]: '' })).length === 0 || accountKeys.includes(plain)
}

function selectorKeysIn(value: unknown, keys = new Set<string>()): ReadonlySet<string> {
  if (Array.isArray(value)) for (const item of value) selectorKeysIn(item, keys)
  else if (isRecord(value)) for (const field in value) addKeysOfField(keys, field, value[field])
  return keys
}

function addKeysOfField(keys: Set<string>, field: string, value: unknown): void {
  if (field === 'meta' || field === 'namespaceSelector') return
  if (field === 'labelKeys' && Array.isArray(value)) for (const key of value) keys.add(key)
  else if (field === 'matchLabels' && isRecord(value)) for (const key in value) keys.add(key)
  else if (field === 'matchExpressions' && Array.isArray(value)) for (const { key } of value) keys.add(String(key))
  else selectorKeysIn(value, keys)
}

/** Explains why the verdict is unknown if a policy selects on labels that flows do not store. */
export function missingLabelReason(
  policyIndex: PolicyIndex,
  source: AuditEndpoint,
  target: AuditEndpoint,
): string | undefined {
  const isPartial = (endpoint: AuditEndpoint): boolean => endpoint.endpoint.kind === 'pod' && !endpoint.hasAllLabels
  if (!isPartial(source) && !isPartial(target)) return undefined
  const concerns = ({ namespace }: PoliciesNeedingLabels): boolean =>
    namespace === '' || namespace === source.namespace || namespace === target.namespace
  return policiesNeedingLabels(policyIndex).find(concerns)?.sentence
}

/** A namespace that is missing from the input could have any labels besides its name. */
export function missingNamespaceReason(
  policyIndex: PolicyIndex,
  policies: readonly CompiledPolicy[],
  peer: AuditEndpoint,
): string | undefined {
  if (peer.endpoint.kind !== 'pod' || peer.isOnHost || policyIndex.cluster.namespaces.has(peer.namespace))
    return undefined
  if (peer.endpoint.namespaceLabels !== undefined) return undefined
  const asks = ({ rules }: CompiledPolicy): boolean =>
    rules.some(({ peers }) => peers !== 'any' && peers.some(usesNamespaceLabels))
  const found = policies.find(asks)
  if (found === undefined) return undefined
  return `${printRef(found.source.object)} selects namespaces by label, and the labels of ${peer.namespace} are not known`
}

function usesNamespaceLabels(peer: PeerMatch): boolean {
  if (peer.kind !== 'pods' || !('selector' in peer.namespaces)) return false
  const { matchLabels, matchExpressions } = peer.namespaces.selector
  const keys = [...Object.keys(matchLabels), ...matchExpressions.map(({ key }) => key)]
  return keys.some((key) => key !== 'kubernetes.io/metadata.name')
}
