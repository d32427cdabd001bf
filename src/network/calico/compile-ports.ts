/** Compiles the protocol, ICMP and destination port fields of a Calico rule. */
import { protocolNumbers } from '#base/ip-protocols'
import type { PortRange } from '#base/port-range'
import {
  fullPortRange,
  type PolicyProtocol,
  type PolicyRule,
  type PortMatch,
  policyProtocols,
} from '#network/policy/rules/policy-rule'
import type { CalicoIcmp, CalicoPort, CalicoRule } from '#objects/model/calico'

export function protocolsOfRule({ protocol, notProtocol }: CalicoRule): readonly PolicyProtocol[] {
  return policyProtocols.filter((name) => {
    const number = protocolNumbers[name]
    return number === (protocol ?? number) && number !== notProtocol
  })
}

export function compilePorts(rule: CalicoRule): Pick<PolicyRule, 'ports' | 'notPorts'> {
  const { ports, notPorts } = rule.destination
  const path = ports.length > 0 ? `${rule.destination.path}.ports` : `${rule.path}.protocol`
  const isAnyProtocol = rule.protocol === undefined && rule.notProtocol === undefined
  const protocols = isAnyProtocol ? [undefined] : protocolsOfRule(rule)
  const matchOf = (protocol: PolicyProtocol | undefined, port: CalicoPort): PortMatch => ({
    path,
    ...(protocol !== undefined && { protocol }),
    ...(typeof port === 'string' ? { kind: 'named', name: port } : { kind: 'range', range: port }),
  })
  const hasNames = [...ports, ...notPorts].some((port) => typeof port === 'string')
  const excluded = hasNames && notPorts.length > 0 && { notPorts: notPorts.map((port) => matchOf(undefined, port)) }
  if (isAnyProtocol && ports.length === 0) return { ports: 'any', ...excluded }
  const holes = notPorts.filter((port) => typeof port !== 'string')
  const matches = protocols.flatMap((protocol): readonly PortMatch[] => {
    if (ports.length === 0 && (protocol === 'ICMP' || protocol === 'ICMPv6')) return icmpMatches(rule, protocol, path)
    return (ports.length === 0 ? [fullPortRange] : ports)
      .flatMap((port): readonly CalicoPort[] => (typeof port === 'string' ? [port] : subtract(port, holes)))
      .map((port) => matchOf(protocol, port))
  })
  return { ports: matches, ...excluded }
}

function subtract(range: PortRange, holes: readonly PortRange[]): readonly PortRange[] {
  let parts = [range]
  for (const hole of holes) {
    parts = parts
      .flatMap(({ from, to }) => [
        { from, to: Math.min(to, hole.from - 1) },
        { from: Math.max(from, hole.to + 1), to },
      ])
      .filter(({ from, to }) => from <= to)
  }
  return parts
}

function icmpMatches({ icmp, notIcmp }: CalicoRule, protocol: PolicyProtocol, path: string): readonly PortMatch[] {
  const typeOf = ({ type }: CalicoIcmp): PortRange => ({ from: type, to: type })
  const base = { kind: 'range', path, protocol } as const
  const code = icmp?.code === undefined ? {} : { icmpCode: { value: icmp.code, isNegated: false } }
  const types = subtract(
    icmp === undefined ? fullPortRange : typeOf(icmp),
    notIcmp === undefined ? [] : [typeOf(notIcmp)],
  )
  const matches = types.map((range) => ({ ...base, range, ...code }))
  if (notIcmp?.code === undefined || (icmp?.type ?? notIcmp.type) !== notIcmp.type || icmp?.code === notIcmp.code)
    return matches
  return [...matches, { ...base, range: typeOf(notIcmp), icmpCode: { value: notIcmp.code, isNegated: true }, ...code }]
}
