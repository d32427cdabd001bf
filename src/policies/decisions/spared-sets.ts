/** What the denial of a set spares: the access strictly inside it that a person has allowed by its id, or as a pattern. */

import { getOrAdd } from '#base/get-or-add'
import { printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import type { PortRange } from '#base/port-range'
import { hasPort } from '#base/port-range'
import { printPrefix } from '#base/prefix'
import type { Access, AccessEnd, AccessPort } from '#policies/access/access'
import { accessIn, accessPort, blocksOf } from '#policies/access/access'
import type { AccessLine, LineFacts } from '#policies/access/access-line'
import { isNamedByPerson, namespacesOfLine } from '#policies/access/access-line'
import { containsEnd, containsPorts, isStrictlyWithin } from '#policies/access/beyond'
import { isOneAddress } from '#policies/access/index-access'
import type { Side } from '#policies/needs/need'
import { sides } from '#policies/needs/need'
import type { PatternEnd } from '#policies/patterns/pattern'
import { isNarrower } from '#policies/patterns/pattern-scope'
import { portsOfPattern } from '#policies/patterns/port-sets'
import type { DecidedConnection, Decision, Decisions, Denial } from '#policies/store/decisions'
import { titleOfDecision } from '#policies/store/decisions'
import { itemId } from '#policies/store/item-id'
import { parseConnection } from '#policies/store/parse-subject'
import { linesWithEndIn } from '#policies/store/permits'
import { isSetOfPeers, isSetOfPods, titleOfPatternEnd, titleOfSide } from '#policies/store/titled-ends'
import { accessOfSet, patternOfSet, portRangeOfDenial, storedSetOf } from './denied-sets'
import { patternsWith } from './stated-patterns'
import type { Deciding, StoredConnection } from './stored-ends'

export function sparedBy(deciding: Deciding, denial: Denial): readonly StoredConnection[] {
  return getOrAdd(known(deciding.decisions)(deciding.inventory), denial, () => [
    ...sparedLinesOf(deciding.decisions, denial, deciding),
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

/** Returns the spared access that the lines have. The patterns are left out, because the copy of the decisions has them too. */
export function sparedLinesOf(
  decisions: Decisions,
  denial: Denial,
  deciding: Deciding | undefined,
): readonly StoredConnection[] {
  const stored = storedSetOf(decisions, denial)
  const set = stored ?? (deciding && accessOfSet(deciding, denial))
  if (set === undefined) return []
  const holes = accessIn(set)
  // Until its set is stored, a denial has taken nothing from the lines inside it.
  const isSpared = (line: AccessLine): boolean =>
    line.verb !== 'deny' && line.by !== 'pattern' && (stored === undefined || isNamedByPerson(line) || hasName(line))
  const [namespace] = namespacesOfLine(set)
  return (namespace === undefined ? decisions.access.lines : linesWithEndIn(decisions.access.lines, namespace))
    .filter(isSpared)
    .flatMap((line) => {
      const ports = line.ports.map((port) => withNumber(port, line)).filter((port) => containsPorts(set.ports, [port]))
      return ports
        .flatMap((port) => accessIn({ ...line, ports: [port], direction: undefined }))
        .filter((access) => isInside(access, holes))
        .flatMap((access) => setOfAccess(denial, access, line) ?? [])
    })
}

/** A rule for a name has no address that a denial could take from it. */
function hasName({ servers }: AccessLine): boolean {
  return servers.some(({ kind }) => kind === 'name')
}

/** A rule can have the name of a Service's target port. The title of its line has the number that was called. */
function withNumber(port: AccessPort, { title = '' }: AccessLine): AccessPort {
  const called = port.kind === 'named' ? parseConnection(title) : undefined
  return called === undefined ? port : accessPort(called.protocol, called.port)
}

function isInside(access: Access, holes: readonly Access[]): boolean {
  if (access.server.kind !== 'name') return isStrictlyWithin(access, holes)
  return (
    holes.some(({ client, server }) => containsEnd(client, access.client) && blocksOf(server).length > 0) ||
    isStrictlyWithin(access, holes)
  )
}

/** Returns the part of a denial that has the ports and the outside peer of some access. */
function setOfAccess(
  denial: Denial,
  { client, server, ports: [port] }: Access,
  line: LineFacts,
): StoredConnection | undefined {
  if (port?.kind !== 'numbers') return undefined
  const titleOf = (end: AccessEnd, side: Side): string => {
    if (isSetOfPods(denial[side])) return titleOfSide(line, side === 'source' ? 'client' : 'server')
    if (!isSetOfPeers(denial[side])) return denial[side]
    if (end.kind === 'range') return isOneAddress(end) ? printIp(end.cidr.ip) : printPrefix(end.cidr)
    return end.kind === 'name' ? end.name : denial[side]
  }
  return withPorts({ ...denial, source: titleOf(client, 'source'), target: titleOf(server, 'target') }, port)
}

function withPorts(set: StoredConnection, { from, to }: PortRange): StoredConnection {
  return { ...set, port: from, endPort: to > from ? to : undefined }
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

/**
 * Returns the line by which the copy of the decisions tells the cluster that a denial spares a set.
 * It is an acceptance, so that the broker of an earlier release can still read the copy.
 */
export function acceptanceOfSpared(set: DecidedConnection): Decision {
  const subject = titleOfDecision({ subject: set })
  return { verb: 'accept', id: itemId('open', '', `spared ${subject}`), subject }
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
