/** Compiles all policies of the Kubernetes engine in evaluation order. */

import { getOrAdd } from '#base/get-or-add'
import { memoize } from '#base/memoize'
import { compareText } from '#base/text'
import type { Cluster } from '#objects/model/cluster'
import { locationOf, type Meta } from '#objects/model/meta'
import { type NamePolicy, nodesWithoutNames } from '#objects/model/name-policy'
import type {
  NetworkPolicy,
  NetworkPolicyPeer,
  NetworkPolicyPort,
  NetworkPolicyRule,
} from '#objects/model/network-policy'
import type { LabelSelector } from '#objects/model/selector'
import { addNamePeers } from './add-name-peers'
import { compileTierPolicy } from './compile-tier-policy'
import {
  type CompiledPolicy,
  fullPortRange,
  type PeerMatch,
  type PolicyRule,
  type PortMatch,
  type RuleTier,
} from './policy-rule'

const tierOrder: Readonly<Record<RuleTier, number>> = { admin: 0, normal: 1, baseline: 2 }

/** Sorts by tier, priority and name, so that results do not depend on the input order. */
export function compileKubernetesPolicies(cluster: Cluster): readonly CompiledPolicy[] {
  const tiers = [...cluster.tierPolicies.values()].flatMap(compileTierPolicy)
  const normal = [...cluster.networkPolicies.values()].flatMap(compileNetworkPolicy)
  const ofNames = [...cluster.namePolicies.values()].flatMap((policy) => compileNamePolicy(policy, cluster))
  return sortPolicies([...tiers, ...normal, ...ofNames])
}

/** On a node that ignores names, the rule admits nothing, and the next pod can run there. */
function compileNamePolicy(policy: NamePolicy, { nodes }: Cluster): readonly CompiledPolicy[] {
  const { wildcard } = policy.type
  const isCertain = nodesWithoutNames(policy.type, nodes.values()).length === 0
  return addNamePeers(policy, compileNetworkPolicy(policy), ({ path, name }) => ({
    kind: 'names',
    path,
    names: [name],
    ...(isCertain && { wildcard }),
  }))
}

export function sortPolicies(policies: readonly CompiledPolicy[]): readonly CompiledPolicy[] {
  const nameOf = ({ source: { object, path } }: CompiledPolicy): string =>
    `${object.namespace ?? ''}/${object.name} ${object.kind} ${path}`
  return policies.toSorted(
    (a, b) => tierOrder[a.tier] - tierOrder[b.tier] || a.priority - b.priority || compareText(nameOf(a), nameOf(b)),
  )
}

const everyPod: LabelSelector = { matchLabels: {}, matchExpressions: [] }

/** Compiles a NetworkPolicy. Rules for a direction that `policyTypes` does not list have no effect. */
export function compileNetworkPolicy(policy: NetworkPolicy): readonly CompiledPolicy[] {
  const { meta, podSelector, policyTypes } = policy
  return (['ingress', 'egress'] as const).flatMap((direction): CompiledPolicy[] => {
    if (!policyTypes.includes(direction === 'ingress' ? 'Ingress' : 'Egress')) return []
    return [
      {
        source: { ...locationOf(meta), path: 'spec' },
        tier: 'normal',
        priority: 0,
        direction,
        subject: { kind: 'pods', path: 'spec.podSelector', namespaces: { name: meta.namespace }, pods: podSelector },
        isolates: true,
        rules: compileRules(policy[direction], meta),
      },
    ]
  })
}

const compiledRules = memoize((_rules: readonly NetworkPolicyRule[]) => new Map<string, readonly PolicyRule[]>())

/**
 * Returns the same objects for each version of a policy whose rules are unchanged.
 * Two policies never share them, even through a YAML alias, because the evaluator tells rules apart by identity.
 */
function compileRules(rules: readonly NetworkPolicyRule[], meta: Meta): readonly PolicyRule[] {
  if (rules.length === 0) return []
  return getOrAdd(compiledRules(rules), `${meta.kind} ${meta.namespace}/${meta.name}`, () =>
    rules.map((rule) => compileRule(rule, meta)),
  )
}

function compileRule({ path, peers, ports }: NetworkPolicyRule, meta: Meta): PolicyRule {
  return {
    path,
    action: 'allow',
    peers: peers.length === 0 ? 'any' : peers.map((peer) => compilePeer(peer, meta)),
    ports: ports.length === 0 ? 'any' : ports.map(compilePort),
  }
}

function compilePeer(peer: NetworkPolicyPeer, { namespace }: Meta): PeerMatch {
  if (peer.kind === 'ipBlock') return { kind: 'addresses', path: peer.path, cidr: peer.cidr, except: peer.except }
  const { path, namespaceSelector, podSelector = everyPod } = peer
  const namespaces = namespaceSelector === undefined ? { name: namespace } : { selector: namespaceSelector }
  return { kind: 'pods', path, namespaces, pods: podSelector }
}

function compilePort({ path, protocol, port, endPort }: NetworkPolicyPort): PortMatch {
  if (typeof port === 'string') return { kind: 'named', path, protocol, name: port }
  const range = port === undefined ? fullPortRange : { from: port, to: endPort ?? port }
  return { kind: 'range', path, protocol, range }
}
