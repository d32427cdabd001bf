/** Matches rules against a port, and finds the ports at which the set of matching rules changes. */
import { hasPort } from '#base/port-range'
import type { NamedPort } from '#model/pod'
import type { PolicyProtocol, PortMatch } from '#policy/rules/policy-rule'
import type { ConnectionPoint, DirectionRules, MatchedRule, RuleAtPort } from './semantics'

export function rulesAt(directionRules: DirectionRules, at: ConnectionPoint): readonly RuleAtPort[] {
  return directionRules.matched.flatMap((matched) => ruleAt(directionRules, matched, at) ?? [])
}

function ruleAt(directionRules: DirectionRules, matched: MatchedRule, at: ConnectionPoint): RuleAtPort | undefined {
  const { ports } = matched.rule
  if (ports === 'any') return { ...matched, ports: [] }
  const held = ports.filter((port) => matchesPort(port, at, directionRules.portNames))
  return held.length === 0 ? undefined : { ...matched, ports: held }
}

/** A match without a protocol applies to every protocol that has ports. */
export function matchesPort(
  match: PortMatch,
  { protocol, port }: ConnectionPoint,
  named: readonly NamedPort[],
): boolean {
  if (match.protocol === undefined ? !hasPorts(protocol) : match.protocol !== protocol) return false
  if (match.kind === 'range') return hasPort(match.range, port)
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

/** Returns the first port of each segment, in order. The same rules match all ports of a segment. */
/** `own` lists ports that the engine treats specially. */
export function partitionPorts(
  directionRules: DirectionRules,
  protocol: PolicyProtocol,
  own: readonly number[] = [],
): readonly number[] {
  const starts = new Set([0, ...own.flatMap((port) => [port, port + 1])])
  for (const { rule } of directionRules.matched) {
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
