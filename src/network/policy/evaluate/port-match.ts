/** Matches rules against a port, and finds the ports at which the set of matching rules changes. */
import { hasPort } from '#base/port-range'
import type { PolicyProtocol, PortMatch } from '#network/policy/rules/policy-rule'
import type { NamedPort } from '#objects/model/pod'
import type { DirectionRules, MatchedRule, ProtocolAndPort, RuleAtPort } from './semantics'

export function rulesAtPort(directionRules: DirectionRules, at: ProtocolAndPort): readonly RuleAtPort[] {
  return directionRules.matched.flatMap((matched) => ruleAt(directionRules, matched, at) ?? [])
}

function ruleAt(directionRules: DirectionRules, matched: MatchedRule, at: ProtocolAndPort): RuleAtPort | undefined {
  const { portNames } = directionRules
  if (at.selectorPort === undefined) return withPorts(matched, at, (port) => matchesPort(port, at, portNames))
  const selectors = matched.peers.filter(({ kind }) => kind === 'pods')
  const others = matched.peers.filter(({ kind }) => kind !== 'pods')
  const bySelector =
    selectors.length === 0
      ? undefined
      : withPorts({ ...matched, peers: selectors }, at, (port) => reachesClusterIp(port, at, portNames))
  if (bySelector !== undefined || (others.length === 0 && selectors.length > 0)) return bySelector
  return withPorts({ ...matched, peers: others }, at, (port) => matchesPort(port, at, []))
}

function withPorts(
  matched: MatchedRule,
  at: ProtocolAndPort,
  matches: (port: PortMatch) => boolean,
): RuleAtPort | undefined {
  const { ports, notPorts } = matched.rule
  if (notPorts?.some(matches)) return undefined
  if (ports === 'any') return { ...matched, ports: [] }
  const held = ports.filter(matches)
  if (held.length === 0) return undefined
  const isCertain = matched.isCertain && held.some((port) => matchesCode(port, at) === true)
  return { ...matched, ports: held, isCertain }
}

/**
 * True if the port of a rule with a pod selector admits the call to a ClusterIP.
 * AWS looks up the rule's `port` among the target ports of the Service, and copies `endPort` as it is
 * (getMatchingServiceClusterIPs in amazon-network-policy-controller-k8s). A range that begins elsewhere admits nothing.
 */
function reachesClusterIp(match: PortMatch, at: ProtocolAndPort, named: readonly NamedPort[]): boolean {
  const { protocol, port, selectorPort = port, servicePorts = [] } = at
  const isRange = match.kind === 'range' && match.range.from > 0 && match.range.from < match.range.to
  if (!isRange || match.range.from === selectorPort) return matchesPort(match, { protocol, port: selectorPort }, named)
  const { from, to } = match.range
  const isBehind = (targetPort: number | string): boolean =>
    targetPort === from || named.some((one) => one.name === targetPort && one.port === from)
  const first = servicePorts.find((one) => one.protocol === protocol && isBehind(one.targetPort))
  return first !== undefined && (match.protocol ?? protocol) === protocol && first.port <= port && port <= to
}

/** Undefined if the ICMP code matters and is not known. An echo request always has code 0. */
function matchesCode(match: PortMatch, { protocol, port, icmpCode }: ProtocolAndPort): boolean | undefined {
  if (match.kind !== 'range' || match.icmpCode === undefined) return true
  const code = icmpCode ?? (port === (protocol === 'ICMP' ? 8 : 128) ? 0 : undefined)
  return code === undefined ? undefined : (code === match.icmpCode.value) !== match.icmpCode.isNegated
}

/** A match without a protocol applies to every protocol that has ports. */
export function matchesPort(match: PortMatch, at: ProtocolAndPort, named: readonly NamedPort[]): boolean {
  const { protocol, port } = at
  if (match.protocol === undefined ? !hasPorts(protocol) : match.protocol !== protocol) return false
  if (match.kind === 'range') return hasPort(match.range, port) && matchesCode(match, at) !== false
  return named.some(
    (one) =>
      one.name === match.name &&
      one.protocol === protocol &&
      port >= one.port &&
      port <= Math.max(one.port, match.endPort ?? 0),
  )
}

export function hasPorts(protocol: PolicyProtocol): boolean {
  return protocol === 'TCP' || protocol === 'UDP' || protocol === 'SCTP'
}

/**
 * Splits the ports into ranges in which the same rules match, and returns the first port of each range. `own` lists ports
 * that the engine treats specially.
 */
export function partitionPorts(
  directionRules: DirectionRules,
  protocol: PolicyProtocol,
  own: readonly number[] = [],
): readonly number[] {
  const starts = new Set([0, ...own.flatMap((port) => [port, port + 1])])
  for (const { rule } of directionRules.matched) {
    for (const match of rule.notPorts ?? []) addCuts(starts, match, { directionRules, protocol })
    if (rule.ports === 'any') continue
    for (const match of rule.ports) addCuts(starts, match, { directionRules, protocol })
  }
  return [...starts].filter((start) => start <= 65535).sort((a, b) => a - b)
}

type CutContext = { readonly directionRules: DirectionRules; readonly protocol: PolicyProtocol }

function addCuts(starts: Set<number>, match: PortMatch, { directionRules, protocol }: CutContext): void {
  if (match.protocol !== undefined && match.protocol !== protocol) return
  if (match.kind === 'range') {
    starts.add(match.range.from).add(match.range.to + 1)
    return
  }
  for (const { name, port } of directionRules.portNames)
    if (name === match.name) starts.add(port).add(Math.max(port, match.endPort ?? 0) + 1)
}
