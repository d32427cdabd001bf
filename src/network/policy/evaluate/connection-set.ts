/** Combines the ingress and egress decisions into allowed and unknown port ranges per protocol. */
import type { PortRange } from '#base/port-range'
import type { PolicyProtocol } from '#network/policy/rules/policy-rule'
import type { PortSegments, PortTable } from './port-segments'
import type { Decision } from './result'

/** Sorted ranges that neither overlap nor touch, by protocol; protocols without any are left out. */
export type PortRanges = ReadonlyMap<PolicyProtocol, readonly PortRange[]>

/** Covers ports 1 to 65535 of TCP, UDP and SCTP. */
export type ConnectionSet = { readonly allowed: PortRanges; readonly unknown: PortRanges }

const matrixProtocols = ['TCP', 'UDP', 'SCTP'] as const

/** A port is allowed if both directions allow it, and denied if either denies it. */
export function intersectPortTables(ingress: PortTable, egress: PortTable): ConnectionSet {
  const allowed = new Map<PolicyProtocol, PortRange[]>()
  const unknown = new Map<PolicyProtocol, PortRange[]>()
  for (const protocol of matrixProtocols) {
    for (const { decision, range } of joinPieces(ingress.protocols[protocol], egress.protocols[protocol])) {
      if (decision === 'allowed') addRange(allowed, protocol, range)
      if (decision === 'unknown') addRange(unknown, protocol, range)
    }
  }
  return { allowed, unknown }
}

export function combineDirectionDecisions(a: Decision, b: Decision): Decision {
  if (a === 'denied' || b === 'denied') return 'denied'
  return a === 'unknown' || b === 'unknown' ? 'unknown' : 'allowed'
}

function* joinPieces(
  a: PortSegments,
  b: PortSegments,
): Generator<{ readonly decision: Decision; readonly range: PortRange }> {
  let from = 1
  for (let [i, j] = [0, 0]; from <= 65535;) {
    const to = Math.min(a.ends[i] ?? 65535, b.ends[j] ?? 65535)
    if (to >= from) {
      yield {
        decision: combineDirectionDecisions(a.decisions[i] ?? 'unknown', b.decisions[j] ?? 'unknown'),
        range: { from, to },
      }
    }
    from = Math.max(from, to + 1)
    if (a.ends[i] === to) i++
    if (b.ends[j] === to) j++
  }
}

function addRange(ranges: Map<PolicyProtocol, PortRange[]>, protocol: PolicyProtocol, range: PortRange): void {
  const list = ranges.get(protocol) ?? []
  const last = list.at(-1)
  if (last !== undefined && last.to + 1 === range.from) list[list.length - 1] = { from: last.from, to: range.to }
  else list.push(range)
  ranges.set(protocol, list)
}
