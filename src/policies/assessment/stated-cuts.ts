/** Compares the policies with the connections that the user has stated with `--allow PATTERN`. */

import { isGlob } from '#base/glob'
import type { PortRanges } from '#network/policy/evaluate/connection-set'
import type { RuleAtPort } from '#network/policy/evaluate/semantics'
import type { AccessEnd } from '#policies/access/access'
import { publicClientEnds, rangeEnds } from '#policies/access/access'
import { containsEnd } from '#policies/access/beyond'
import { sharesAddresses } from '#policies/access/overlap'
import { portRangeOfDenial } from '#policies/decisions/denied-sets'
import { portsOfNeed } from '#policies/decisions/pattern-of-need'
import { patternsWith } from '#policies/decisions/stated-patterns'
import { type Deciding, hasEndAt } from '#policies/decisions/stored-ends'
import { workloadEnd } from '#policies/needs/need'
import { isPods, type Pattern, podEndsOf } from '#policies/patterns/pattern'
import { ownersOfEnd } from '#policies/patterns/pattern-scope'
import { portsOfPattern, subtractPorts } from '#policies/patterns/port-sets'
import { findCuts, type PolicyCheck, rulesServing } from '#policies/reach/find-cuts'
import { legsOfPattern } from '#policies/reach/pattern-legs'
import { populationOf } from '#policies/reach/population'
import type { Judging } from '#policies/standing/judging'
import type { Denial } from '#policies/store/decisions'
import { parseTitledEnd } from '#policies/store/titled-ends'
import type { ClusterAssessment } from './assess-cluster'
import { internetScopeOf } from './internet-scope'
import { isMissing, namespacesOfPattern } from './judge-guarantees'
import type { NamespacePolicies } from './namespace-view'
import { type Assessed, isHeld } from './namespace-view'

/**
 * Returns where the policies may not allow a pattern, without the ports that the user has denied.
 * `*` stands for the pods of the namespaces that the files have. A named namespace counts wherever its policies are.
 */
export function cutsOfPattern(
  assessment: Judging &
    Pick<ClusterAssessment, 'context' | 'decisions' | 'judged' | 'later' | 'unlisted' | 'workspace'>,
  pattern: Pattern,
): readonly PolicyCheck[] {
  const named = legsOfPattern(populationOf(assessment), pattern)
    .flatMap(podEndsOf)
    .flatMap(({ namespace }) => (isGlob(namespace) ? [] : namespace))
  const held = namespacesOfPattern(assessment, pattern).filter((name) => isHeld(assessment, name))
  const internet = internetScopeOf(assessment, pattern)
  return findCuts(populationOf(assessment), pattern, new Set([...named, ...held]), internet)
    .map((cut) => ({ ...cut, ports: deniedPorts(assessment, pattern, cut).reduce(subtractPorts, cut.ports) }))
    .filter(({ ports }) => ports.size > 0)
}

/** The namespaces whose files can have a rule of an allowed pattern: those of its ends, and of the waypoints between them. */
export function namespacesWithRulesOf(assessment: ClusterAssessment, pattern: Pattern): readonly string[] {
  const names = legsOfPattern(populationOf(assessment), pattern).flatMap((leg) => namespacesOfPattern(assessment, leg))
  return [...new Set(names)].filter((name) => isHeld(assessment, name))
}

/** The ports on which the user has denied the peer of a check, if that is an address or a block inside the pattern's range. */
function deniedPorts(
  deciding: Deciding,
  pattern: Pattern,
  { direction, owner, peer: { range } }: PolicyCheck,
): readonly PortRanges[] {
  const [own, other] = direction === 'egress' ? [pattern.client, pattern.server] : [pattern.server, pattern.client]
  if (range === undefined || other.kind !== 'range' || !isPods(own)) return []
  const [near, far] = direction === 'egress' ? (['source', 'target'] as const) : (['target', 'source'] as const)
  // A future pod shares its rule with the present pods of the pattern.
  const owners = owner === undefined ? ownersOfEnd(deciding.inventory, own) : [owner]
  const peer: AccessEnd = { kind: 'range', cidr: range, except: [] }
  const whole: AccessEnd = { kind: 'range', cidr: other.prefix, except: [] }
  const isLeftOut = (denial: Denial): boolean => {
    const isPublic = parseTitledEnd(denial[far])?.kind === 'internet'
    const ends = isPublic ? publicClientEnds : rangeEnds([denial[far], ...(far === 'target' ? denial.addresses : [])])
    // A pattern for no more than the denied addresses contradicts the denial, or is spared by it.
    return ends.some(
      (end) => !containsEnd(end, whole) && (isPublic ? sharesAddresses(end, peer) : containsEnd(end, peer)),
    )
  }
  return deciding.decisions.denials
    .filter((denial) => isLeftOut(denial) && owners.some((one) => hasEndAt(deciding, denial, near, workloadEnd(one))))
    .map((denial) => portsOfNeed(denial, { ports: portRangeOfDenial(denial) }))
    .flatMap((ports) => (ports === undefined ? [] : portsOfPattern({ ports })))
}

/** The rules of the namespace that an allowed pattern uses, whatever the record shows. */
export function servingRulesOf(
  view: NamespacePolicies & Pick<Assessed, 'context' | 'decisions' | 'later' | 'unlisted'>,
): readonly RuleAtPort[] {
  return patternsWith(view, 'allow')
    .filter(({ pattern }) => !podEndsOf(pattern).some((end) => isMissing(view, end)))
    .flatMap(({ pattern }) => rulesServing(populationOf(view), pattern, view.namespace))
}
