/** Evaluates one direction of a pod for all ports at once. */

import type { ConnectionSet, PortRanges } from '#network/policy/evaluate/connection-set'
import type { EndpointClass } from '#network/policy/evaluate/endpoint'
import { portTableOf } from '#network/policy/evaluate/port-table'
import type { Direction } from '#network/policy/rules/policy-rule'
import { portProtocols } from '#policies/patterns/port-sets'
import type { Population } from './population'

/** The ports that one direction of a pod allows to a peer, and those that it may allow. */
export function evaluateDirectionPorts(
  { policyIndex }: Population,
  direction: Direction,
  subject: EndpointClass,
  peer: EndpointClass,
): ConnectionSet {
  const { protocols } = portTableOf(policyIndex, direction, { subject, peer, locality: 'apart' })
  const portsWith = (wanted: string): PortRanges =>
    new Map(
      portProtocols.flatMap((protocol) => {
        const { ends, decisions } = protocols[protocol]
        const ranges = [...ends].flatMap((to, at) =>
          decisions[at] === wanted && to > 0 ? { from: (ends[at - 1] ?? 0) + 1, to } : [],
        )
        return ranges.length === 0 ? [] : [[protocol, ranges]]
      }),
    )
  return { allowed: portsWith('allowed'), unknown: portsWith('unknown') }
}
