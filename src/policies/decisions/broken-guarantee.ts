/** Tests a wider rule against the guarantees, before it is offered or written. */

import { matchesGlob } from '#base/glob'
import { printIp } from '#base/ip'
import { prefixesOverlap } from '#base/prefix'
import { classifyAddress } from '#flows/address'
import type { Need } from '#policies/needs/need'
import { parsePattern } from '#policies/patterns/parse-pattern'
import { isPods, type Pattern, type PatternEnd } from '#policies/patterns/pattern'
import { isWithinPattern, ownersOfEnd } from '#policies/patterns/pattern-scope'
import { intersectPorts, portsOfPattern } from '#policies/patterns/port-sets'
import { exceptionsTo, patternsWith, type StatedPattern, type Stating } from './stated-patterns'

/** Returns the first guarantee that rules for these patterns would break. */
export function guaranteeBrokenBy(stating: Stating, patterns: readonly Pattern[]): StatedPattern | undefined {
  const { inventory } = stating
  return patternsWith(stating, 'deny').find((guarantee) =>
    patterns.some(
      (pattern) =>
        overlaps(stating, pattern, guarantee.pattern) &&
        !exceptionsTo(stating, guarantee).some((exception) => isWithinPattern(inventory, pattern, exception.pattern)),
    ),
  )
}

function overlaps(stating: Stating, offered: Pattern, forbidden: Pattern): boolean {
  return (
    intersectPorts(portsOfPattern(offered), portsOfPattern(forbidden)).size > 0 &&
    endsOverlap(stating, offered.client, forbidden.client) &&
    endsOverlap(stating, offered.server, forbidden.server)
  )
}

function endsOverlap({ inventory }: Stating, first: PatternEnd, second: PatternEnd): boolean {
  if (isPods(first) && isPods(second)) {
    const sharesNamespace =
      matchesGlob(first.namespace, second.namespace) || matchesGlob(second.namespace, first.namespace)
    if (first.kind === 'labels' && second.kind === 'labels' && Object.keys(second.labels).length === 0)
      return sharesNamespace
    return ownersOfEnd(inventory, first).some((owner) => ownersOfEnd(inventory, second).includes(owner))
  }
  if (first.kind === 'range' && second.kind === 'range') return prefixesOverlap(first.prefix, second.prefix)
  if (first.kind === 'internet' || second.kind === 'internet') return mayBePublic(first) && mayBePublic(second)
  if (first.kind === 'name' && second.kind === 'name') return matchesGlob(second.name, first.name)
  return first.kind === second.kind
}

function mayBePublic(end: PatternEnd): boolean {
  if (end.kind !== 'range') return end.kind === 'internet' || end.kind === 'name'
  return end.prefix.length === 0 || classifyAddress(printIp(end.prefix.ip)) === 'internet'
}

export const isForAnyClient = ({ source }: Need): boolean => source.role === 'any-client'

/** No pattern names any client, so these stand for it. Whether a pod gets through also depends on its own egress. */
export const outsideClients = ['nodes', 'api-server', '0.0.0.0/0'].map(
  (text) => parsePattern(`${text} -> *`, 'an offer').client,
)
