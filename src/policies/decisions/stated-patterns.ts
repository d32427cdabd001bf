/** Relates the stated patterns and the guarantees to the pods and the needs of a cluster. */

import { parseIp } from '#base/ip'
import { addressBitsOf } from '#base/prefix'
import type { PortRanges } from '#network/policy/evaluate/connection-set'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { carriedPortsOf } from '#policies/needs/carried-ports'
import type { Need, Use } from '#policies/needs/need'
import { outerSideOf } from '#policies/needs/need'
import type { Pattern } from '#policies/patterns/pattern'
import { includesEndpoint, includesUnderAnyName, isWithinPattern, ownersOfEnd } from '#policies/patterns/pattern-scope'
import { intersectPorts, portsOfPattern, singlePort, tcpPorts, unitePorts } from '#policies/patterns/port-sets'
import { portsAtServer } from '#policies/patterns/server-ports'
import type { PodInventory } from '#policies/record/select-pods'
import type { PatternTest } from '#policies/store/exceptions'
import { asAllowedPattern, exceptionsAmong } from '#policies/store/exceptions'
import type { PatternDecision, StatedPattern } from '#policies/store/pattern-decisions'

export type Stating = {
  readonly inventory: PodInventory
  readonly policyIndex: PolicyIndex
  readonly decisions: { readonly patterns: readonly StatedPattern[] }
}

export function patternsWith(
  { decisions }: Pick<Stating, 'decisions'>,
  verb: PatternDecision['verb'],
): readonly StatedPattern[] {
  return decisions.patterns.filter((one) => one.verb === verb)
}

/** Returns the exceptions of a guarantee. An `except` line for a narrower allowed pattern is returned as that pattern. */
export function exceptionsTo(
  { inventory, decisions: { patterns } }: Omit<Stating, 'policyIndex'>,
  guarantee: StatedPattern,
): readonly StatedPattern[] {
  const isWithin: PatternTest = (inner, outer) => isWithinPattern(inventory, inner, outer)
  return [
    ...new Set(exceptionsAmong(patterns, guarantee, isWithin).map((one) => asAllowedPattern(patterns, one, isWithin))),
  ]
}

/** True if an `allow` line for addresses says that the name of the need has one of them. */
export function isStatedName(stating: Omit<Stating, 'policyIndex'>, need: Need): boolean {
  const { target, protocol, port, uses } = need
  return patternsWith(stating, 'allow').some(
    ({ names, pattern }) =>
      names?.includes(target.title) &&
      intersectPorts(portsOfPattern(pattern), singlePort(protocol, port)).size > 0 &&
      uses.every(({ pair }) => includesEndpoint(stating.inventory, pattern.client, pair.source.endpoint)),
  )
}

/** Whether a pattern has any connection of a need. */
export function overlapsNeed(stating: Omit<Stating, 'decisions'>, pattern: Pattern, need: Need): boolean {
  return need.uses.some((use) => includesUse(stating, pattern, need, use, includesEndpoint))
}

/**
 * True if the rule of an allowed pattern leaves out a need that the user denies. It can do so for one of its addresses,
 * unless it has further workloads or ports, for which the exception would hold too.
 */
export function canLoseAddress(inventory: PodInventory, pattern: Pattern, need: Need): boolean {
  const [near, far] =
    need.source.owner === undefined ? [pattern.server, pattern.client] : [pattern.client, pattern.server]
  const hasBlock =
    far.kind === 'internet' || (far.kind === 'range' && far.prefix.length < addressBitsOf(far.prefix.ip.family))
  const ranges = pattern.ports?.ranges ?? 'any'
  return (
    hasBlock &&
    parseIp(need[outerSideOf(need)].key) !== undefined &&
    near.kind === 'workload' &&
    ownersOfEnd(inventory, near).length === 1 &&
    ranges !== 'any' &&
    ranges.some(({ from, to }) => from === need.port && to === need.port)
  )
}

function includesUse(
  stating: Omit<Stating, 'decisions'>,
  pattern: Pattern,
  need: Need,
  use: Use,
  includes = includesUnderAnyName,
): boolean {
  const { source, target, protocol, port } = use.pair
  if (use.isProbe || !includes(stating.inventory, pattern.server, target.endpoint)) return false
  if (!includes(stating.inventory, pattern.client, source.endpoint)) return false
  if (need.protocol !== protocol) return pattern.ports?.protocol === undefined
  const ports: PortRanges = use.ports ? new Map([[protocol, [use.ports]]]) : singlePort(protocol, port)
  const carried = tcpPorts(carriedPortsOf(stating.inventory, use, 'certain'))
  return intersectPorts(unitePorts(ports, carried), portsAtServer(stating, pattern, target.endpoint)).size > 0
}

/** The first guarantee that a rule for this need would break. */
export function guaranteeAgainst(stating: Stating, need: Need): StatedPattern | undefined {
  return patternsWith(stating, 'deny').find((guarantee) => forbidsNeed(stating, guarantee, need))
}

/** Whether the guarantee has a connection of the need that none of its exceptions has. */
function forbidsNeed(stating: Stating, guarantee: StatedPattern, need: Need): boolean {
  return need.uses.some(
    (use) =>
      includesUse(stating, guarantee.pattern, need, use) &&
      !exceptionsTo(stating, guarantee).some(({ pattern }) => includesUse(stating, pattern, need, use)),
  )
}
