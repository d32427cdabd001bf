/** Compares the policies with the connections that the user has stated with `--allow PATTERN`. */

import { isGlob } from '#base/glob'
import { addressBitsOf } from '#base/prefix'
import type { PortRanges } from '#network/policy/evaluate/connection-set'
import type { RuleAtPort } from '#network/policy/evaluate/semantics'
import type { Denial } from '#policies/decisions/decisions'
import { patternsWith } from '#policies/decisions/stated-patterns'
import { type Deciding, hasEndAt } from '#policies/decisions/stored-ends'
import { type Side, workloadEnd } from '#policies/needs/need'
import { isPods, type Pattern, podEndsOf } from '#policies/patterns/pattern'
import { ownersOfEnd } from '#policies/patterns/pattern-scope'
import { portProtocols, singlePort, subtractPorts } from '#policies/patterns/port-sets'
import { findCuts, type PolicyCheck, rulesServing } from '#policies/reach/find-cuts'
import { printRange } from '#policies/reach/outside-members'
import { legsOfPattern } from '#policies/reach/pattern-legs'
import { populationOf } from '#policies/reach/population'
import type { Judging } from '#policies/standing/judging'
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

/** The ports on which the user has denied the peer of a check, if that is one address in the pattern's range. */
function deniedPorts(
  deciding: Deciding,
  pattern: Pattern,
  { direction, owner, peer: { range } }: PolicyCheck,
): readonly PortRanges[] {
  const [own, other] = direction === 'egress' ? [pattern.client, pattern.server] : [pattern.server, pattern.client]
  if (range === undefined || range.length < addressBitsOf(range.ip.family) || !isPods(own)) return []
  // A pattern for that address alone contradicts the denial.
  if (other.kind !== 'range' || other.prefix.length === range.length) return []
  const address = printRange(range)
  // A future pod shares its rule with the present pods of the pattern.
  const owners = owner === undefined ? ownersOfEnd(deciding.inventory, own) : [owner]
  const hasOwnerAt = (denial: Denial, side: Side): boolean =>
    owners.some((one) => hasEndAt(deciding, denial, side, workloadEnd(one)))
  return deciding.decisions.denials
    .filter((denial) =>
      direction === 'egress'
        ? [denial.target, ...denial.addresses].includes(address) && hasOwnerAt(denial, 'source')
        : denial.source === address && hasOwnerAt(denial, 'target'),
    )
    .flatMap(({ port, protocol }) =>
      portProtocols.filter((one) => one === protocol).map((one) => singlePort(one, port)),
    )
}

/** The rules of the namespace that an allowed pattern uses, whatever the record shows. */
export function servingRulesOf(
  view: NamespacePolicies & Pick<Assessed, 'decisions' | 'later' | 'unlisted'>,
): readonly RuleAtPort[] {
  return patternsWith(view, 'allow')
    .filter(({ pattern }) => !podEndsOf(pattern).some((end) => isMissing(view, end)))
    .flatMap(({ pattern }) => rulesServing(populationOf(view), pattern, view.namespace))
}
