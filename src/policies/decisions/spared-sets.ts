/** What the denial of a set spares: the access strictly inside it that a person has allowed by its id, or as a pattern. */

import { getOrAdd } from '#base/get-or-add'
import { memoize } from '#base/memoize'
import { hasPort } from '#base/port-range'
import { printPrefix } from '#base/prefix'
import type { Access } from '#policies/access/access'
import { accessIn } from '#policies/access/access'
import type { Side } from '#policies/needs/need'
import { sides } from '#policies/needs/need'
import type { PatternEnd } from '#policies/patterns/pattern'
import { isNarrower } from '#policies/patterns/pattern-scope'
import { portsOfPattern } from '#policies/patterns/port-sets'
import type { DecidedConnection, Decisions, Denial, StoredConnection } from '#policies/store/decisions'
import { titleOfDecision } from '#policies/store/decisions'
import { parseConnection } from '#policies/store/parse-subject'
import { acceptanceOfSpared, sparedLinesOf, withPorts } from '#policies/store/spared-lines'
import { isSetOfPeers, isSetOfPods, titleOfPatternEnd } from '#policies/store/titled-ends'
import { accessOfSet, patternOfSet, portRangeOfDenial } from './denied-sets'
import { patternsWith } from './stated-patterns'
import type { Deciding } from './stored-ends'

export function sparedBy(deciding: Deciding, denial: Denial): readonly StoredConnection[] {
  return getOrAdd(known(deciding.decisions)(deciding.inventory), denial, () => [
    ...sparedLinesOf(deciding.decisions, denial, (one) => accessOfSet(deciding, one)),
    ...sparedPatternsOf(deciding, denial),
    ...copiedSetsOf(deciding.decisions).flatMap((set) =>
      hasSameWorkloads(denial, set) ? { ...set, id: denial.id } : [],
    ),
  ])
}

const known = memoize((_decisions: Decisions) =>
  memoize((_inventory: Deciding['inventory']) => new Map<Denial, readonly StoredConnection[]>()),
)

export function sparedAccessOf(deciding: Deciding, denial: Denial): readonly Access[] {
  return sparedBy(deciding, denial)
    .flatMap((set) => accessOfSet(deciding, set) ?? [])
    .flatMap(accessIn)
}

function sparedPatternsOf(deciding: Deciding, denial: Denial): readonly StoredConnection[] {
  const allowed = patternsWith(deciding, 'allow')
  const denied = allowed.length === 0 ? undefined : patternOfSet(deciding, denial)
  if (denied === undefined) return []
  const titleOf = (end: PatternEnd, side: Side): string => {
    if (end.kind === 'range') return printPrefix(end.prefix)
    if (isSetOfPods(denial[side])) return titleOfPatternEnd(end, 'server')
    return end.kind === 'name' ? end.name : denial[side]
  }
  return allowed
    .filter(({ pattern }) => isNarrower(deciding.inventory, pattern, denied))
    .flatMap(({ pattern }) => {
      const set = { ...denial, source: titleOf(pattern.client, 'source'), target: titleOf(pattern.server, 'target') }
      return [...portsOfPattern(pattern).values()].flat().map((range) => withPorts(set, range))
    })
}

const copiedSetsOf = memoize(({ all }: Decisions): readonly DecidedConnection[] =>
  all.flatMap((decision) => {
    const set = decision.verb === 'accept' ? parseConnection(titleOfDecision(decision)) : undefined
    return set !== undefined && acceptanceOfSpared(set).id === decision.id ? set : []
  }),
)

function hasSameWorkloads(denial: Denial, set: DecidedConnection): boolean {
  const ports = portRangeOfDenial(set)
  return (
    denial.protocol === set.protocol &&
    [ports.from, ports.to].every((port) => hasPort(portRangeOfDenial(denial), port)) &&
    sides.every((side) => denial[side] === set[side] || isSetOfPeers(denial[side]) || isSetOfPods(denial[side]))
  )
}
