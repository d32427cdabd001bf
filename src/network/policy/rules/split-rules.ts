/** Splits the compiled rules of any policy kind into their single peers and ports. */

import type { CompiledPolicy, PeerMatch, PolicyRule, PortMatch } from './policy-rule'

/** One peer of a rule on one of its ports. `undefined` is every peer, or every port. */
export type PeerOnPort = {
  readonly policy: CompiledPolicy
  readonly rule: PolicyRule
  readonly peer: PeerMatch | undefined
  readonly port: PortMatch | undefined
}

export function splitRules(policy: CompiledPolicy): readonly PeerOnPort[] {
  return policy.rules.flatMap((rule) => splitRule({ policy, rule }))
}

/** `peers` and `ports` limit the result to some of the rule's own. A peer that matches nobody is left out. */
export function splitRule({
  policy,
  rule,
  peers = rule.peers,
  ports = rule.ports,
}: Pick<PeerOnPort, 'policy' | 'rule'> & Partial<Pick<PolicyRule, 'peers' | 'ports'>>): readonly PeerOnPort[] {
  const somePeers =
    rule.peers === 'any' || peers === 'any' ? [undefined] : peers.filter(({ kind }) => kind !== 'nobody')
  const somePorts = rule.ports === 'any' || ports === 'any' ? [undefined] : ports
  return somePeers.flatMap((peer) => somePorts.map((port) => ({ policy, rule, peer, port })))
}

/** Returns the rule with only this peer and this port. */
export function narrowedRule({ rule, peer, port }: PeerOnPort): PolicyRule {
  return { ...rule, peers: peer ? [peer] : 'any', ports: port ? [port] : 'any' }
}
