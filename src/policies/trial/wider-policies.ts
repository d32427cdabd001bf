/**
 * Finds the policies of a trial that allow more than `policy trial` would. Each rule is checked against the limits of a
 * trial. A comparison with new output would fail whenever a namespace, a policy or a port has changed.
 */

import { containsPrefix, parsePrefix, prefixesOverlap } from '#base/prefix'
import { coversSelector } from '#network/policy/lint/covers'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { CiliumSpec } from '#objects/model/cilium-policy'
import type { Cluster } from '#objects/model/cluster'
import { keyOf, type Meta } from '#objects/model/meta'
import type { NetworkPolicy, NetworkPolicyPeer, NetworkPolicyRule } from '#objects/model/network-policy'
import type { LabelSelector } from '#objects/model/selector'
import { directions, podsIn } from '#policies/access/access'
import { closedCidrs, nodeEntities } from './render-trial'
import { isOfBridge, portsAnnotation, printSubject, type TrialSubject } from './trial-marks'
import { portsOf, printPort, type TrialWorkload, workloadsIn, workloadsMatching } from './trial-workloads'

/** `other-form` is a kind of policy, or a Cilium rule, that no trial has. */
type TrialExcess = 'no-subject' | 'other-pods' | 'undeclared-ports' | 'link-local' | 'other-form'

export type WiderPolicy = { readonly policy: Meta; readonly excess: TrialExcess }

/** `workload` is undefined before its first deployment, and after its deletion. */
type TrialScope = {
  readonly cluster: Cluster
  readonly namespace: string
  readonly workload: TrialWorkload | undefined
}

const closedPrefixes = Object.values(closedCidrs).flatMap((cidrs) =>
  cidrs.flatMap((cidr) => parsePrefix(cidr)?.prefix ?? []),
)

export function widerPolicies(
  cluster: Cluster,
  subject: TrialSubject | undefined,
  policies: readonly Meta[],
): readonly WiderPolicy[] {
  return policies.flatMap((policy) => {
    // A bridge copies policies of any kind. In its namespace, it can allow no more than the trial of that namespace.
    if (isOfBridge(policy) && subject?.workload === undefined && policy.namespace === (subject?.namespace ?? ''))
      return []
    const excess = subject === undefined ? 'no-subject' : excessOfPolicy(cluster, subject, policy)
    return excess === undefined ? [] : [{ policy, excess }]
  })
}

function excessOfPolicy(cluster: Cluster, subject: TrialSubject, meta: Meta): TrialExcess | undefined {
  const { namespace } = subject
  const policy = meta.kind === 'NetworkPolicy' ? cluster.networkPolicies.get(keyOf(meta)) : undefined
  if (subject.workload === undefined) {
    if (policy === undefined) return 'other-form'
    return meta.namespace === namespace ? undefined : 'other-pods'
  }
  const workload = workloadsIn(cluster, namespace).find((one) => printSubject(one) === printSubject(subject))
  const scope = { cluster, namespace, workload }
  if (policy === undefined) return excessOfCiliumPolicy(scope, meta)
  return directions.flatMap((direction) =>
    policy[direction].flatMap((rule) => excessOfRule(scope, policy, direction, rule) ?? []),
  )[0]
}

function excessOfRule(
  scope: TrialScope,
  { meta, podSelector }: NetworkPolicy,
  direction: Direction,
  rule: NetworkPolicyRule,
): TrialExcess | undefined {
  const isForSubject = meta.namespace === scope.namespace && selectsOnlySubject(scope, podSelector)
  const isPeerSubject = rule.peers.length > 0 && rule.peers.every((peer) => isSubjectPeer(scope, meta, peer))
  const [isClient, isServer] = direction === 'egress' ? [isForSubject, isPeerSubject] : [isPeerSubject, isForSubject]
  if (isClient) return rule.peers.length === 0 || rule.peers.some(hasLinkLocal) ? 'link-local' : undefined
  if (isServer) return hasOnlyDeclaredPorts(scope, meta, rule) ? undefined : 'undeclared-ports'
  return 'other-pods'
}

function selectsOnlySubject({ cluster, namespace, workload }: TrialScope, selector: LabelSelector): boolean {
  if (workload?.selector !== undefined && coversSelector(workload.selector, selector)) return true
  const namesLabel =
    Object.keys(selector.matchLabels).length > 0 || selector.matchExpressions.some(({ operator }) => operator === 'In')
  const selected = workloadsMatching(cluster, namespace, selector)
  return namesLabel && selected.length <= 1 && selected[0] === workload
}

function isSubjectPeer(scope: TrialScope, policy: Meta, peer: NetworkPolicyPeer): boolean {
  if (peer.kind !== 'selectors' || peer.podSelector === undefined) return false
  const isInNamespace =
    peer.namespaceSelector === undefined
      ? policy.namespace === scope.namespace
      : coversSelector(podsIn(scope.namespace).namespaces, peer.namespaceSelector)
  return isInNamespace && selectsOnlySubject(scope, peer.podSelector)
}

function hasLinkLocal(peer: NetworkPolicyPeer): boolean {
  if (peer.kind !== 'ipBlock') return false
  return closedPrefixes.some(
    (closed) => prefixesOverlap(peer.cidr, closed) && !peer.except.some((one) => containsPrefix(one, closed)),
  )
}

/** True if the rule has only ports that the workload declares now, or declared when the trial began. */
function hasOnlyDeclaredPorts({ cluster, workload }: TrialScope, policy: Meta, { ports }: NetworkPolicyRule): boolean {
  const earlier = policy.annotations[portsAnnotation]?.split(',') ?? []
  const current = workload && portsOf(cluster, workload).map(printPort)
  if (earlier.includes('any') || current?.length === 0) return true
  const declared = new Set([...earlier, ...(current ?? [])])
  return (
    ports.length > 0 &&
    ports.every(({ protocol, port, endPort = port }) => {
      // A name matches only a port that the pod declares.
      if (typeof port === 'string') return true
      return port !== undefined && endPort === port && declared.has(printPort({ protocol, port }))
    })
  )
}

function excessOfCiliumPolicy(scope: TrialScope, meta: Meta): TrialExcess | undefined {
  const policy = [...scope.cluster.ciliumPolicies.values()].find((one) => one.meta === meta)
  if (policy === undefined || !policy.specs.every(allowsOnlyNodes)) return 'other-form'
  const isForSubject = policy.specs.every(
    ({ endpointSelector }) => endpointSelector && selectsOnlySubject(scope, endpointSelector.selector),
  )
  return meta.namespace === scope.namespace && isForSubject ? undefined : 'other-pods'
}

function allowsOnlyNodes({ sections: { ingress = [], egress = [] } }: CiliumSpec): boolean {
  return (
    ingress.length === 0 &&
    egress.every(
      ({ path: _path, entities = [], ...others }) =>
        entities.every(({ text }) => nodeEntities.includes(text)) &&
        Object.values(others).every((one) => one === undefined),
    )
  )
}
