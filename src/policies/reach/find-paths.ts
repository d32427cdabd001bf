/** Finds the shortest path from each present client of a pattern to each of its servers, through other workloads. */

import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import type { ConnectionSet } from '#network/policy/evaluate/connection-set'
import type { Direction } from '#network/policy/rules/policy-rule'
import { isPods, type OutsideEnd, type Pattern, type PatternEnd, printEnd } from '#policies/patterns/pattern'
import { includesEndpoint, ownersOfEnd } from '#policies/patterns/pattern-scope'
import { everyPort, subtractPorts, unitePorts } from '#policies/patterns/port-sets'
import { isClusterDns, portsAtServer } from '#policies/patterns/server-ports'
import type { PodOwner } from '#policies/record/pod-owners'
import { evaluatePair } from './evaluate-pair'
import type { Example } from './find-possible'
import { addsPorts, nameRanges } from './name-ranges'
import { possiblePeersOf } from './neighbors'
import { membersUnderAnyName, podsWithAddresses } from './other-names'
import type { PrivateEnd } from './outside-members'
import { type Member, type Population, presentOwnersOf } from './population'
import type { ForwardedPorts, Way } from './ways'

/** `ports` has something allowed or unknown. */
export type PathStep = {
  readonly from: string
  readonly to: string
  readonly ports: ConnectionSet
  /** A pair of its endpoints that has unknown ports, with those ports. */
  readonly undecided?: Example | undefined
  /** Set if only this way leads to the server. */
  readonly way?: Way | undefined
  /** The first pair of its endpoints. */
  readonly ends: Readonly<Record<'source' | 'target', StepEnd>>
}

type StepEnd = { readonly member: Member; readonly owner: PodOwner | undefined }

export type Path = readonly PathStep[]

/** A workload, or an end that is not pods. */
type Stop = PodOwner | OutsideEnd | PrivateEnd

const isWorkload = (stop: Stop): stop is PodOwner => 'key' in stop

/**
 * Yields the paths from the pattern's clients to its servers, with at most `maxHops` steps.
 * The ports of the pattern apply to the last step. A path with an unknown step is listed only if no certain one exists.
 */
export function findPaths(population: Population, pattern: Pattern, maxHops: number): Generator<Path> {
  const [clients, servers] = [stopsOf(population, pattern.client), stopsOf(population, pattern.server)]
  return pathsBetween({ population, pattern, maxHops }, clients, servers)
}

/** The paths that have anything but a pod in place of an end `*`. */
export function* findPathsBesidePods(population: Population, pattern: Pattern, maxHops: number): Generator<Path> {
  const { client, server } = pattern
  if (!isPods(client) || !isPods(server)) return
  const { nodes, apiServers } = population.inventory.index
  const outside: readonly Stop[] = [
    { kind: 'internet' },
    { kind: 'private' },
    // Manifests without a cluster have only placeholders for these.
    ...(nodes.some(({ addresses }) => addresses.length > 0) ? [{ kind: 'nodes' } as const] : []),
    ...(apiServers.size > 0 || population.policyIndex.semantics.hasEntities ? [{ kind: 'api-server' } as const] : []),
  ]
  const question = { population, pattern, maxHops }
  if (printEnd(client) === '*') yield* pathsBetween(question, outside, stopsOf(population, server))
  if (printEnd(server) === '*') yield* pathsBetween(question, stopsOf(population, client), outside)
}

function* pathsBetween(
  question: Pick<Walk, 'population' | 'pattern' | 'maxHops'>,
  clients: readonly Stop[],
  servers: readonly Stop[],
): Generator<Path> {
  const isForward = clients.length <= servers.length
  const walk = { ...question, isForward, goals: new Set(isForward ? servers : clients) }
  for (const start of isForward ? clients : servers) {
    const certain = search(walk, start, false)
    yield* certain.paths.values()
    if (!certain.hasUnknown) continue
    for (const [goal, path] of search(walk, start, true).paths) if (!certain.paths.has(goal)) yield path
  }
}

export function isCertain(path: Path): boolean {
  return path.every(({ ports }) => ports.allowed.size > 0)
}

function stopsOf(population: Population, end: PatternEnd): readonly Stop[] {
  if (!isPods(end)) return [end, ...new Set(podsWithAddresses(population, end).flatMap(({ owner }) => owner ?? []))]
  return ownersOfEnd(population.inventory, end).filter(({ running }) => end.kind === 'workload' || running.size > 0)
}

type Walk = {
  readonly population: Population
  readonly pattern: Pattern
  readonly maxHops: number
  /** The walk starts at a client. Otherwise it starts at a server, and goes against the connections. */
  readonly isForward: boolean
  readonly goals: ReadonlySet<Stop>
}

type FoundPaths = { readonly paths: ReadonlyMap<string, Path>; readonly hasUnknown: boolean }

function search(walk: Walk, start: Stop, takesUnknown: boolean): FoundPaths {
  const { population, maxHops, isForward, goals } = walk
  const paths = new Map<string, Path>()
  const reached = new Set<Stop>()
  const visited = new Set<Stop>([start])
  const outsideGoals = [...goals].filter((goal) => !isWorkload(goal))
  let hasUnknown = false
  let frontier: readonly (readonly [Stop, Path])[] = [[start, []]]
  for (let hop = 1; hop <= maxHops && frontier.length > 0; hop++) {
    const next: (readonly [Stop, Path])[] = []
    for (const [stop, path] of frontier) {
      const peers = isWorkload(stop)
        ? [...possiblePeersOf(population, isForward ? 'egress' : 'ingress', stop), ...outsideGoals]
        : presentOwnersOf(population.inventory)
      for (const peer of peers) {
        const extend = (role: Role): readonly Path[] => {
          const steps = isForward ? stepsOf(walk, stop, peer, role) : stepsOf(walk, peer, stop, role)
          hasUnknown ||= steps.some(({ ports }) => ports.allowed.size === 0)
          return steps
            .filter(({ ports }) => takesUnknown || ports.allowed.size > 0)
            .map((step) => (isForward ? [...path, step] : [step, ...path]))
        }
        const roleOf = (isGoal: boolean): Role =>
          isForward ? { isFirst: hop === 1, isLast: isGoal } : { isFirst: isGoal, isLast: hop === 1 }
        // Only the pods of one workload can be both ends, and then they need no other workload between them.
        if (goals.has(peer) && !reached.has(peer) && (peer !== start || (hop === 1 && goals.size === 1)))
          for (const found of extend(roleOf(true))) {
            if (isWorkload(peer)) reached.add(peer)
            const key = isForward ? keyOfPath(start, peer, found) : keyOfPath(peer, start, found)
            getOrAdd(paths, key, () => found)
          }
        if (hop === maxHops || visited.has(peer) || !isWorkload(peer) || isDnsServer(population, peer)) continue
        const [onward] = extend(roleOf(false))
        if (onward === undefined) continue
        visited.add(peer)
        next.push([peer, onward])
      }
    }
    frontier = next
  }
  return { paths, hasUnknown }
}

/** An outside end has a path for each of its ranges and names, at whichever end the search starts. */
function keyOfPath(client: Stop, server: Stop, path: Path): string {
  const from = isWorkload(client) ? client.key : path[0]?.from
  const to = isWorkload(server) ? server.key : path.at(-1)?.to
  return `${from} ${to}`
}

function isDnsServer(population: Population, owner: PodOwner): boolean {
  return population.podsOf(owner).some(({ endpoint }) => isClusterDns(population, endpoint))
}

/** Whether a step starts at the client of the pattern, and whether it ends at its server. */
type Role = { readonly isFirst: boolean; readonly isLast: boolean }

/**
 * Returns the steps between two stops.
 * Two workloads have at most one. An outside end has one for each part that has further ports.
 */
function stepsOf({ population, pattern }: Walk, from: Stop, to: Stop, { isFirst, isLast }: Role): readonly PathStep[] {
  const podsOf = (stop: Stop, end: PatternEnd | undefined): readonly Member[] =>
    end?.kind === 'range'
      ? podsWithAddresses(population, end).filter(({ owner }) => owner === stop)
      : (isWorkload(stop) ? population.podsOf(stop) : []).filter(
          ({ endpoint }) => end?.kind !== 'labels' || includesEndpoint(population.inventory, end, endpoint),
        )
  const clients = podsOf(from, isFirst ? pattern.client : undefined)
  const servers = podsOf(to, isLast ? pattern.server : undefined)
  const beside = (stop: Stop, direction: Direction, pod: Member, pods: readonly Member[]): readonly Member[] =>
    isWorkload(stop) ? pods : membersUnderAnyName(population, stop, { pod: pod.of, direction })
  const pairs = isWorkload(from)
    ? clients.flatMap((client) => beside(to, 'egress', client, servers).map((server) => [client, server] as const))
    : servers.flatMap((server) => beside(from, 'ingress', server, clients).map((client) => [client, server] as const))
  const evaluated = pairs.map(([client, server]) => {
    const wanted = isLast ? portsAtServer(population, pattern, server.endpoint) : everyPort
    return { client, server, ports: evaluatePair(population, client, server, wanted) }
  })
  const steps = (isWorkload(from) && isWorkload(to) ? evaluated : withRangeNames(evaluated))
    .filter(({ ports }) => ports.allowed.size + ports.unknown.size > 0)
    .map(({ client, server, ports }): PathStep => {
      const undecided = ports.unknown.size === 0 || ports.way ? undefined : { client, server, ports: ports.unknown }
      const ends = { source: endAt(from, client), target: endAt(to, server) }
      return { from: client.title, to: server.title, ports, undecided, ends, way: ports.way }
    })
  if (steps.length < 2) return steps
  const joined = [...groupBy(steps, (step) => `${step.from} ${step.to}`).values()].map((same) => same.reduce(joinSteps))
  return withoutCovered(
    joined,
    [from, to].some(({ kind }) => kind === 'nodes'),
  )
}

function endAt(stop: Stop, member: Member): StepEnd {
  return { member, owner: isWorkload(stop) ? stop : undefined }
}

type EvaluatedPair = { readonly client: Member; readonly server: Member; readonly ports: ForwardedPorts }

/** Gives each address the name of its range, and leaves out those that a wider range stands for. */
function withRangeNames(pairs: readonly EvaluatedPair[]): readonly EvaluatedPair[] {
  const podOf = ({ client, server }: EvaluatedPair): Member => (client.endpoint.kind === 'pod' ? client : server)
  return [...groupBy(pairs, podOf).values()].flatMap((ofPod) => {
    const accesses = ofPod.map(({ client, server, ports }) => {
      const range = client.range ?? server.range
      return range && { range, ports }
    })
    const names = nameRanges(accesses.filter((one) => one !== undefined))
    return ofPod.flatMap((pair, at) => {
      const access = accesses[at]
      if (access === undefined) return pair
      const [title, end] = [names.get(access), pair.client.range === undefined ? 'server' : 'client'] as const
      return title === undefined ? [] : { ...pair, [end]: { ...pair[end], title } }
    })
  })
}

function joinSteps(first: PathStep, { ports, undecided }: PathStep): PathStep {
  const allowed = unitePorts(first.ports.allowed, ports.allowed)
  return {
    ...first,
    undecided: first.undecided ?? undecided,
    ports: { allowed, unknown: subtractPorts(unitePorts(first.ports.unknown, ports.unknown), allowed) },
  }
}

/**
 * Leaves out the steps that add no port to the first.
 * An address of the internet is listed only for ports that the whole internet lacks. One node stands for equal ones.
 */
function withoutCovered(steps: readonly PathStep[], areNodes: boolean): readonly PathStep[] {
  const [first, ...others] = steps
  if (first === undefined) return steps
  if (!areNodes && !first.ends.source.member.isInternet && !first.ends.target.member.isInternet) return steps
  return [first, ...others.filter(({ ports }) => addsPorts(ports, first.ports))]
}
