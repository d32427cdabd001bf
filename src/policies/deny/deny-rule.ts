/**
 * A deny rule as a value, and the subtraction of exceptions from it.
 * Policies with only such rules work in any order. A `Pass` rule for an exception would also skip every other denial of its tier.
 */

import { containsPrefix, type Prefix } from '#base/prefix'
import { subtractPrefixes } from '#base/subtract-prefixes'
import type { PortRanges } from '#network/policy/evaluate/connection-set'
import type { Direction } from '#network/policy/rules/policy-rule'
import { type Access, type AccessEnd, type AccessPort, allPorts, type SelectedPods } from '#policies/access/access'
import { intersectPods, subtractPods } from '#policies/access/subtract-pods'
import { everyPort, intersectPorts, subtractPorts } from '#policies/patterns/port-sets'

/** It leaves room for earlier policies, and is below the limit of OVN-Kubernetes, which is 99. */
export const guaranteePriority = 10

export type DenyPeer = SelectedPods | { readonly kind: 'addresses'; readonly prefixes: readonly Prefix[] }

/** The subject is the end whose policy has the rule. */
export type DenyRule = {
  readonly direction: Direction
  readonly subject: SelectedPods
  readonly peer: DenyPeer
  readonly ports: PortRanges
}

/** Returns rules that deny the connections of `rule` without those of `exception`. No two of them share a connection. */
export function subtractException(rule: DenyRule, exception: DenyRule): readonly DenyRule[] {
  const subject = intersectPods(rule.subject, exception.subject)
  const { shared, others } = splitPeer(rule.peer, exception.peer)
  if (subject === undefined || shared === undefined || intersectPorts(rule.ports, exception.ports).size === 0)
    return [rule]
  const ports = subtractPorts(rule.ports, exception.ports)
  return [
    ...subtractPods(rule.subject, exception.subject).map((other) => ({ ...rule, subject: other })),
    ...others.map((peer) => ({ ...rule, subject, peer })),
    ...(ports.size === 0 ? [] : [{ ...rule, subject, peer: shared, ports }]),
  ]
}

type SplitPeer = { readonly shared: DenyPeer | undefined; readonly others: readonly DenyPeer[] }

function splitPeer(peer: DenyPeer, hole: DenyPeer): SplitPeer {
  if (peer.kind === 'pods' && hole.kind === 'pods')
    return { shared: intersectPods(peer, hole), others: subtractPods(peer, hole) }
  if (peer.kind === 'pods' || hole.kind === 'pods') return { shared: undefined, others: [peer] }
  const shared = peer.prefixes.flatMap((own) =>
    hole.prefixes.some((one) => containsPrefix(one, own))
      ? [own]
      : hole.prefixes.filter((one) => containsPrefix(own, one)),
  )
  const rest = peer.prefixes.flatMap((own) => subtractPrefixes(own, hole.prefixes))
  return {
    shared: shared.length === 0 ? undefined : { kind: 'addresses', prefixes: shared },
    others: rest.length === 0 ? [] : [{ kind: 'addresses', prefixes: rest }],
  }
}

/** Such a rule is written without ports, so it also denies ICMP. */
export function hasEveryPort(ports: PortRanges): boolean {
  return subtractPorts(everyPort, ports).size === 0
}

export function accessOfDenyRule({ direction, subject, peer, ports }: DenyRule): readonly Access[] {
  const peers: readonly AccessEnd[] =
    peer.kind === 'pods' ? [peer] : peer.prefixes.map((cidr) => ({ kind: 'range', cidr, except: [] }))
  const numbers = [...ports].flatMap(([protocol, ranges]) =>
    ranges.map((range): AccessPort => ({ kind: 'numbers', protocol, ...range })),
  )
  return peers.map((end) => ({
    client: direction === 'egress' ? subject : end,
    server: direction === 'egress' ? end : subject,
    ports: hasEveryPort(ports) ? [allPorts] : numbers,
    direction,
  }))
}
