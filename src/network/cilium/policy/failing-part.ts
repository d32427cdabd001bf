/** The one part of a Cilium peer that keeps it from matching a pod or a DNS name. */

import { type Ip, parseIp } from '#base/ip'
import { containsIp, printPrefix } from '#base/prefix'
import { printSelector, type SelectorRequirement, selectsLabels } from '#network/cilium/identities/endpoint-selector'
import { type LabelSet, labelSet, namespaceLabelKey, namespaceLabelPrefix } from '#network/cilium/identities/label'
import { failingPartOfName } from '#network/policy/evaluate/closest-name-rule'
import type { EndpointClass } from '#network/policy/evaluate/endpoint'
import type { FailingPart } from '#network/policy/evaluate/semantics'
import type { EngineMatch } from '#network/policy/rules/policy-rule'
import { ciliumPeerOf, excludedCidrsOf } from './compile/rule'
import { type IdentityContext, identitiesOfEndpoint } from './connection-identities'
import { matchesFqdnSelector, printFqdn } from './dns-cache'

export function failingPartOf(
  match: EngineMatch,
  of: EndpointClass,
  context: IdentityContext,
): FailingPart | undefined {
  const peer = ciliumPeerOf(match)
  if (of.endpoint.kind === 'address') {
    const { dnsName } = of.endpoint
    const isOtherName =
      dnsName && peer.kind === 'name' && !matchesFqdnSelector(peer.fqdn, dnsName, context.settings.version)
    return isOtherName ? failingPartOfName([printFqdn(peer.fqdn)], dnsName) : undefined
  }
  const range = peer.kind === 'prefix' ? peer.prefix : peer.kind === 'labels' ? peer.cidr : undefined
  if (range !== undefined) {
    const ip = of.ip ?? addressOfPod(of)
    const hasPod = ip && containsIp(range, ip) && !excludedCidrsOf(peer).some((one) => containsIp(one, ip))
    if (!hasPod) return undefined
    const why = `${printPrefix(range)} has the pod’s address, but under Cilium an address range matches no pod`
    return { part: 'address-range', why, fix: 'add a peer that selects the pod by its namespace and labels' }
  }
  const [identity] = identitiesOfEndpoint(context, of, 'apart')
  if (peer.kind !== 'endpoints' || identity === undefined) return undefined
  const { requirements } = peer.selector
  const failing = requirements.filter((one) => !holds(one, identity.labels))
  const [first] = failing
  if (first === undefined) return undefined
  if (failing.every((one) => holds(one, writtenLabelsOf(of)) && one.key !== namespaceLabelKey)) {
    const keys = failing.map(({ key }) => key).join(' and ')
    const why = `the pod has ${printRequirements(failing)}, but Cilium leaves ${keys} out of identities (see the setting labels in cilium-config)`
    return { part: 'ignored-label', why, fix: `select the pod by another label, or add ${keys} to the setting labels` }
  }
  if (failing.length > 1) return undefined
  if (!isOfNamespace(first)) {
    const has = identity.labels.byKey.get(first.key)?.[0]
    const why = `it requires ${printRequirements(failing)}, but the pod has ${has ? `${has.key}=${has.value}` : `no label ${first.key}`}`
    return { part: 'label', why, fix: 'correct that label if the rule is meant for this pod' }
  }
  // A peer for a whole other namespace is not meant for this pod.
  if (requirements.every((one) => isOfNamespace(one) || one.key.startsWith('io.cilium.'))) return undefined
  const why =
    first.key === namespaceLabelKey && first.operator === 'In'
      ? `it matches only pods of namespace ${first.values.join(' or ')}, and the pod is in ${of.namespace}. A selector without a namespace means that of its policy`
      : `it requires ${printRequirements(failing)}, which namespace ${of.namespace} does not have`
  return { part: 'namespace', why, fix: `select namespace ${of.namespace} in that peer, or add a peer for it` }
}

function addressOfPod({ endpoint }: EndpointClass): Ip | undefined {
  return endpoint.kind === 'pod' ? parseIp(endpoint.pod.podIPs[0] ?? '') : undefined
}

function holds(requirement: SelectorRequirement, labels: LabelSet): boolean {
  return selectsLabels({ requirements: [requirement] }, labels)
}

/** The labels of the pod and its namespace, before Cilium filters them. */
function writtenLabelsOf({ labels, namespaceLabels }: EndpointClass): LabelSet {
  const ofNamespace = Object.entries(namespaceLabels).map(
    ([key, value]) => [namespaceLabelPrefix + key, value] as const,
  )
  return labelSet([...Object.entries(labels), ...ofNamespace].map(([key, value]) => ({ source: 'k8s', key, value })))
}

function isOfNamespace({ key }: SelectorRequirement): boolean {
  return key === namespaceLabelKey || key.startsWith(namespaceLabelPrefix)
}

function printRequirements(requirements: readonly SelectorRequirement[]): string {
  return printSelector({ requirements: requirements.map((one) => ({ ...one, source: 'any' })) })
}
