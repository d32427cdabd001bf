/**
 * Compiles a NetworkPolicy as Cilium does: an ipBlock matches only addresses outside the cluster, and rules apply even if
 * policyTypes omits their direction. Mirrors pkg/k8s/network_policy.go, Cilium 1.16 to 1.19.
 */

import {
  type CompiledPolicy,
  type Direction,
  fullPortRange,
  type PeerMatch,
  type PolicyRule,
  type PortMatch,
} from '#network/policy/rules/policy-rule'
import { locationOf } from '#objects/model/meta'
import type {
  NetworkPolicy,
  NetworkPolicyPeer,
  NetworkPolicyPort,
  NetworkPolicyRule,
} from '#objects/model/network-policy'
import type { CiliumSettings } from '../options'
import { cidrSetPeers } from './peers'
import { ciliumPeerMatch, ciliumSubjectMatch } from './rule'
import { networkPolicyPeer, networkPolicyPods, restrictToLocalCluster } from './selectors'

export function compileCiliumNetworkPolicy(policy: NetworkPolicy, settings: CiliumSettings): readonly CompiledPolicy[] {
  return (['ingress', 'egress'] as const).flatMap((direction) => {
    const rules = policy[direction]
    const isListed = policy.policyTypes.includes(direction === 'ingress' ? 'Ingress' : 'Egress')
    const isClosed = isListed || (direction === 'ingress' && !policy.policyTypes.includes('Egress'))
    if (rules.length === 0 && !isClosed) return []
    return [compileDirection(policy, direction, settings)]
  })
}

function compileDirection(policy: NetworkPolicy, direction: Direction, settings: CiliumSettings): CompiledPolicy {
  const { meta, podSelector } = policy
  const selector = networkPolicyPods(podSelector, meta.namespace)
  const subject = { kind: 'endpoints' as const, selector, requires: [], requiresDeny: [] }
  return {
    source: { ...locationOf(meta), path: 'spec' },
    tier: 'normal',
    priority: 0,
    direction,
    subject: ciliumSubjectMatch('spec.podSelector', subject),
    isolates: true,
    rules: policy[direction].map((rule) => compileRule(rule, meta.namespace, settings)),
  }
}

function compileRule(rule: NetworkPolicyRule, namespace: string, settings: CiliumSettings): PolicyRule {
  const { path, peers, ports } = rule
  return {
    path,
    action: 'allow',
    peers: peers.length === 0 ? 'any' : peers.flatMap((peer) => compilePeer(peer, namespace, settings)),
    ports: ports.length === 0 ? 'any' : ports.map(compilePort),
    detail: {},
  }
}

function compilePeer(peer: NetworkPolicyPeer, namespace: string, settings: CiliumSettings): readonly PeerMatch[] {
  const { path } = peer
  if (peer.kind === 'selectors') {
    const selector = networkPolicyPeer(peer.podSelector, peer.namespaceSelector, namespace)
    return [ciliumPeerMatch(path, { kind: 'endpoints', selector: restrictToLocalCluster(selector, settings) })]
  }
  return cidrSetPeers(path, peer.cidr, peer.except, settings)
}

function compilePort({ path, protocol, port, endPort }: NetworkPolicyPort): PortMatch {
  if (port === undefined) return { kind: 'range', path, protocol, range: fullPortRange }
  if (typeof port === 'string') return { kind: 'named', path, protocol, name: port.toLowerCase() }
  return { kind: 'range', path, protocol, range: { from: port, to: endPort ?? port } }
}
