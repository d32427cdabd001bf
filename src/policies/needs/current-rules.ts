/** Finds the rules of the current NetworkPolicies that a draft must not widen. */

import type { Cluster } from '#objects/model/cluster'
import type { Meta } from '#objects/model/meta'
import type { NetworkPolicyPeer, NetworkPolicyPort } from '#objects/model/network-policy'
import { type Pod, resolvePort } from '#objects/model/pod'
import { matchesSelector } from '#objects/model/selector'
import { directionsOfPolicy } from '#policies/access/access-of'

export type CurrentRules = { readonly policies: readonly string[]; readonly peers: readonly NetworkPolicyPeer[] }

type SubjectMeta = Pick<Meta, 'namespace' | 'labels'>
/** `server` gives the numbers of named ports. */
type CalledPort = { readonly protocol: string; readonly port: number | string; readonly server?: Pod | undefined }

/** The peers that current policies allow on a port. Undefined if no rule has the port, or if one allows every peer. */
export function currentRules(
  { networkPolicies }: Cluster,
  { namespace, labels }: SubjectMeta,
  direction: 'ingress' | 'egress',
  port: CalledPort,
  isWanted: (peer: NetworkPolicyPeer) => boolean = () => true,
): CurrentRules | undefined {
  const rules = [...networkPolicies.values()]
    .filter(({ meta, podSelector }) => meta.namespace === namespace && matchesSelector(podSelector, labels))
    .filter((policy) => directionsOfPolicy(policy).includes(direction))
    .flatMap((policy) => policy[direction].map((rule) => ({ ...rule, policy: policy.meta.name })))
    .filter(({ ports }) => ports.length === 0 || ports.some((one) => hasPort(one, port)))
  const wanted = rules.filter(({ peers }) => peers.some(isWanted))
  if (wanted.length === 0 || rules.some(({ peers }) => peers.length === 0)) return undefined
  return {
    policies: [...new Set(wanted.map(({ policy }) => policy))].sort(),
    peers: wanted.flatMap(({ peers }) => peers.filter(isWanted)),
  }
}

function hasPort(rule: NetworkPolicyPort, { protocol, port, server }: CalledPort): boolean {
  if (rule.protocol !== protocol) return false
  if (rule.port === undefined || rule.port === port) return true
  const [first, number] = [rule.port, port].map((one) =>
    typeof one === 'number' ? one : server && resolvePort(server, one),
  )
  return first !== undefined && number !== undefined && first <= number && number <= (rule.endPort ?? first)
}
