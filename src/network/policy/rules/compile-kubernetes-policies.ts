/** Compiles all policies of the Kubernetes engine in evaluation order. */
import { compareText } from '#base/text'
import type { Cluster } from '#objects/model/cluster'
import { locationOf, type Meta } from '#objects/model/meta'
import type {
  NetworkPolicy,
  NetworkPolicyPeer,
  NetworkPolicyPort,
  NetworkPolicyRule,
} from '#objects/model/network-policy'
import type { LabelSelector } from '#objects/model/selector'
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
  return sortPolicies([...tiers, ...normal])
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
        rules: policy[direction].map((rule) => compileRule(rule, meta)),
      },
    ]
  })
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
