/**
 * Finds the calls whose rule must not name a group, because a guarantee forbids them to some of its pods.
 * This chooses the ends of a rule, for an offer and for its write alike. Only the check judges the written rules.
 */

import { matchesGlob } from '#base/glob'
import { printIp } from '#base/ip'
import { prefixesOverlap } from '#base/prefix'
import { classifyAddress } from '#flows/address'
import { endsOfGroups, outsideClients, patternOfNeed } from '#policies/decisions/pattern-of-need'
import { exceptionsTo, patternsWith, type Stating } from '#policies/decisions/stated-patterns'
import { carriedPortsOf } from '#policies/needs/carried-ports'
import type { GroupCall, Need } from '#policies/needs/need'
import { parsePattern } from '#policies/patterns/parse-pattern'
import { isPods, type Pattern, type PatternEnd } from '#policies/patterns/pattern'
import { isWithinPattern, ownersOfEnd } from '#policies/patterns/pattern-scope'
import { intersectPorts, portsOfPattern } from '#policies/patterns/port-sets'

/** With `alone`, the rule is for that one connection, and not for the range of the call. */
export function isForbiddenToGroup(stating: Stating, call: GroupCall, alone?: Need): boolean {
  return patternsWith(stating, 'deny').some((guarantee) =>
    patternsOfCall(stating, call, alone).some(
      (pattern) =>
        overlaps(stating, pattern, guarantee.pattern) &&
        !exceptionsTo(stating, guarantee).some((one) => isWithinPattern(stating.inventory, pattern, one.pattern)),
    ),
  )
}

function patternsOfCall({ inventory }: Stating, { needs, groups }: GroupCall, alone?: Need): readonly Pattern[] {
  const need = alone ?? needs[0]
  if (need === undefined) return []
  const widening = alone === undefined ? need.bundle?.widening : undefined
  const ends = endsOfGroups(groups)
  const clients = need.source.role === 'any-client' ? outsideClients : [ends.source]
  // The rule for a mesh's tunnel opens every port of each member.
  const isTunnel = need.uses.some((use) => carriedPortsOf(inventory, use, 'possible').length > 0)
  return clients
    .flatMap((source) => patternOfNeed(inventory, need, widening, { ...ends, source }) ?? [])
    .map((text) => parsePattern(text, 'a group'))
    .map((pattern): Pattern => (isTunnel ? { ...pattern, ports: { ranges: 'any', protocol: 'TCP' } } : pattern))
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
