/**
 * Searches every present and possible pod of a pattern for a connection that the policies allow.
 * A grant is one peer of one allow rule, and a connection needs one at each end. For each pair of grants, the search builds
 * two pods with the labels that both require. The policy engine then evaluates them, so each result is real.
 */

import { parseIp } from '#base/ip'
import { containsIp } from '#base/prefix'
import type { PortRanges } from '#network/policy/evaluate/connection-set'
import { expressionsOf } from '#network/policy/lint/covers'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { PatternEnd } from '#policies/patterns/pattern'
import { isPods, type OutsideEnd, type PodsEnd } from '#policies/patterns/pattern'
import { includesEndpoint, ownersOfEnd, selectorsOfEnd } from '#policies/patterns/pattern-scope'
import { intersectPorts, portProtocols, portsOfPattern, subtractPorts } from '#policies/patterns/port-sets'
import { withApiServerPorts } from '#policies/patterns/server-ports'
import { selectionOf } from '#policies/record/select-pods'
import {
  atAddress,
  isClosed,
  maxPods,
  mayMeet,
  podsAt,
  type Site,
  sitesOf,
  sitesOfPods,
  withPod,
} from './candidate-pods'
import { earlierRanges, earlierSelectorsToAvoid, withoutEarlierPorts } from './earlier-access'
import { exposedPairsOf } from './exposed-pairs'
import { type DirectionGrants, type Grant, openGrant, requirementsIn, type SelectorsToAvoid, sideOf } from './grants'
import { waypointsIn, wirePortsBetween, withTunnelPorts } from './mesh-access'
import { membersUnderAnyName, sitesWithAddresses, unresolvedMembers } from './other-names'
import type { Requirements } from './pod-requirements'
import type { Member, Population } from './population'
import { podsInPlaceOf, portsOfQuestion, type ReachQuestion } from './question'
import type { Way } from './ways'

/** `way` is set if only a node's translation lets it through. */
export type Example = {
  readonly client: Member
  readonly server: Member
  readonly ports: PortRanges
  readonly way?: Way | undefined
}

/** Why the search cannot rule out a connection. */
export type Doubt =
  | 'undecided-rule'
  | 'opaque-selector'
  | 'too-many-labels'
  | 'no-addresses'
  | 'name-without-address'
  | 'rule-for-unknown-name'
  | 'service-address'
  | 'mesh'
  | 'forwarded'

export type Possibility =
  | { readonly kind: 'allowed'; readonly example: Example }
  | { readonly kind: 'unknown'; readonly doubt: Doubt; readonly example?: Example }
  | { readonly kind: 'none' }

type Search = ReachQuestion & { readonly population: Population; readonly ports: PortRanges }

export function findPossible(population: Population, question: ReachQuestion): Possibility {
  const { server } = question.pattern
  const own = portsOfPattern(question.pattern)
  const ports = server.kind === 'api-server' ? withApiServerPorts(population.inventory, own) : own
  const search = { ...question, population, ports }
  let unknown: Possibility | undefined
  for (const result of possibilitiesOf(search)) {
    if (result.kind === 'allowed') return result
    if (result.kind === 'unknown') unknown ??= result
  }
  return unknown ?? { kind: 'none' }
}

function* possibilitiesOf(search: Search): Generator<Possibility> {
  const { client, server } = search.pattern
  if (isPods(client) && !isPods(server)) yield* withOutside(search, 'egress', client, server)
  if (isPods(server) && !isPods(client)) yield* withOutside(search, 'ingress', server, client)
  const onWire = { ...search, ports: withTunnelPorts(search.population, search.ports) }
  const [clients, servers] = [searchEndsOf(onWire, 'egress', client), searchEndsOf(onWire, 'ingress', server)]
  for (const found of candidatesBetween(onWire, clients, servers))
    yield found.kind === 'pair' ? judgePair(search.population, search, found.client, found.server) : found
  for (const waypoint of waypointsIn(search.population)) yield* throughWaypoint(onWire, waypoint, clients, servers)
  for (const pair of exposedPairsOf(search.population, search.pattern))
    yield judgePair(search.population, search, ...pair)
}

/** Two pods that a pair of grants may connect, or the reason why such pods cannot be listed. */
type CandidatePair =
  | { readonly kind: 'pair'; readonly client: Member; readonly server: Member }
  | Extract<Possibility, { kind: 'unknown' }>

/** Pairs each client that may reach a waypoint with each server that the waypoint may reach. */
function* throughWaypoint(
  search: Search,
  waypoint: Member,
  clients: readonly SearchEnd[],
  servers: readonly SearchEnd[],
): Generator<Possibility> {
  const { population } = search
  const relay = (direction: Direction): readonly SearchEnd[] =>
    sitesOfPods(population, [waypoint]).map((site) => partyAt(search, direction, site, []))
  const onward = [...candidatesBetween(search, relay('egress'), servers)]
  const inward = onward.length === 0 ? [] : [...candidatesBetween(search, clients, relay('ingress'))]
  if (inward.length === 0) return
  const targets = new Set(onward.flatMap((one) => (one.kind === 'pair' ? one.server : [])))
  for (const source of new Set(inward.flatMap((one) => (one.kind === 'pair' ? one.client : []))))
    for (const target of targets) yield judgePair(population, search, source, target)
  yield* [...inward, ...onward].filter((one) => one.kind === 'unknown')
}

/** The part of the pattern, without its exceptions, that the policies allow between two endpoints. */
export function judgePair(
  population: Population,
  question: ReachQuestion,
  client: Member,
  server: Member,
): Possibility {
  if (!question.keepsWorkloads) return judgeMembers(population, question, client, server)
  const servers = podsInPlaceOf(population, question.pattern.server, server)
  const results = podsInPlaceOf(population, question.pattern.client, client).flatMap((from) =>
    servers.map((to) => judgeMembers(population, question, from, to)),
  )
  const firstOf = (kind: Possibility['kind']): Possibility | undefined => results.find((one) => one.kind === kind)
  return firstOf('allowed') ?? firstOf('unknown') ?? { kind: 'none' }
}

function judgeMembers(population: Population, question: ReachQuestion, client: Member, server: Member): Possibility {
  const ports = portsOfQuestion(population, question, client, server)
  const { allowed: certain, unknown: possible } = withoutEarlierPorts(question, client, server, ports)
  if (certain.size > 0) return { kind: 'allowed', example: { client, server, ports: certain, way: ports.way } }
  if (possible.size === 0) return { kind: 'none' }
  const example = { client, server, ports: possible, way: ports.way }
  if (ports.way !== undefined) return { kind: 'unknown', doubt: 'forwarded', example }
  return { kind: 'unknown', doubt: isUndecidedByMesh(population, example) ? 'mesh' : 'undecided-rule', example }
}

/** Whether the rules between the two ends are certain, so that the doubt is about the mesh. */
export function isUndecidedByMesh(population: Population, { client, server }: Example): boolean {
  return wirePortsBetween(population, client, server).unknown.size === 0
}

/** One end of the search: where its pods are, and the grants of their policies that can concern the pattern. */
type SearchEnd = {
  readonly direction: Direction
  readonly site: Site
  readonly side: DirectionGrants
  readonly grants: readonly Grant[]
  /** The selectors of the exceptions at this end. */
  readonly excepted: Requirements
}

function searchEndsOf(search: Search, direction: Direction, end: PatternEnd): readonly SearchEnd[] {
  const { population, exceptions } = search
  const exceptedEnds = exceptions.map((one) => (direction === 'egress' ? one.client : one.server)).filter(isPods)
  const excepted = exceptedEnds
    .flatMap((one) => selectorsOfEnd(population.inventory, one))
    .flatMap(({ selector }) => expressionsOf(selector))
  const sites = isPods(end)
    ? [...sitesOf(population, end), ...sitesOfPods(population, podsWithSameLabels(population, end, exceptedEnds))]
    : sitesWithAddresses(population, end)
  return sites.map((site) => partyAt(search, direction, site, excepted))
}

function partyAt({ population, ports }: Search, direction: Direction, site: Site, excepted: Requirements): SearchEnd {
  const side = sideOf(population.policyIndex, direction, site.namespace)
  const grants = side.grants.filter((one) => intersectPorts(one.ports, ports).size > 0 && mayMeet(site, one.subject))
  return {
    direction,
    site,
    side,
    excepted,
    grants: isClosed(population, direction, site.namespace) ? grants : [openGrant, ...grants],
  }
}

/** Returns the pods of an end that belong to another workload than an exception, and that no label tells from it. */
function podsWithSameLabels(
  { inventory, podsOf }: Population,
  end: PodsEnd,
  excepted: readonly PodsEnd[],
): readonly Member[] {
  return excepted
    .flatMap((one) => (one.kind === 'workload' && end.kind === 'labels' ? ownersOfEnd(inventory, one) : []))
    .flatMap((owner) => selectionOf(inventory, owner)?.others ?? [])
    .flatMap((other) => (other.running.size > 0 && !other.isHostNetwork ? podsOf(other) : []))
    .filter(({ endpoint }) => includesEndpoint(inventory, end, endpoint))
}

function* candidatesBetween(
  search: Search,
  clients: readonly SearchEnd[],
  servers: readonly SearchEnd[],
): Generator<CandidatePair> {
  for (const from of clients)
    for (const to of servers) {
      // Only the item of a new namespace can close two namespaces that do not exist yet.
      if (from.site.namespace === undefined && to.site.namespace === undefined) continue
      const admitting = to.grants.filter((grant) => mayAdmit(search, grant, from.site))
      if (admitting.length === 0) continue
      for (const egress of from.grants) {
        if (admitsServiceAddress(search, egress, to.site)) yield { kind: 'unknown', doubt: 'service-address' }
        if (!mayAdmit(search, egress, to.site)) continue
        for (const ingress of admitting) yield* throughGrants(search, [from, egress], [to, ingress])
      }
    }
}

function mayAdmit({ population: { podAddresses } }: Search, grant: Grant, site: Site): boolean {
  return mayMeet(site, grant.peer) && (podAddresses.length === 0 || podAddresses.some((ip) => admitsAddress(grant, ip)))
}

function admitsAddress({ match }: Grant, ip: Population['podAddresses'][number]): boolean {
  return match?.kind !== 'addresses' || (containsIp(match.cidr, ip) && !match.except.some((one) => containsIp(one, ip)))
}

/**
 * True if the grant admits the ClusterIP of a Service in the site's namespace.
 * Some plugins evaluate egress at the ClusterIP, so a rule for that address reaches the pods behind it.
 */
function admitsServiceAddress({ population: { policyIndex, inventory } }: Search, grant: Grant, site: Site): boolean {
  if (!policyIndex.semantics.view?.seesClusterIps || grant.match?.kind !== 'addresses') return false
  return inventory.index.services
    .filter(({ namespace, selector }) => namespace === site.namespace && selector !== null)
    .filter(({ ports }) => ports.some(({ port }) => port !== 53))
    .flatMap(({ addresses }) => addresses.flatMap((address) => parseIp(address) ?? []))
    .some((ip) => admitsAddress(grant, ip))
}

type Granting = readonly [SearchEnd, Grant]

function* throughGrants(search: Search, client: Granting, server: Granting): Generator<CandidatePair> {
  const ports = intersectPorts(intersectPorts(client[1].ports, server[1].ports), search.ports)
  if (ports.size === 0) return
  const [clients, servers] = [podsFor(search, client, server), podsFor(search, server, client)]
  if (clients.pods.length === 0 || servers.pods.length === 0) return
  const names = server[0].site.pods === undefined ? [...client[1].portNames, ...server[1].portNames] : []
  for (const target of servers.pods.flatMap((pod) => withPortNames(search, pod, names, ports)))
    for (const source of clients.pods) yield { kind: 'pair', client: source, server: target }
  const doubt = clients.doubt ?? servers.doubt
  if (doubt !== undefined) yield { kind: 'unknown', doubt }
}

type CandidatePods = { readonly pods: readonly Member[]; readonly doubt: Doubt | undefined }

const nothingToAvoid: SelectorsToAvoid = { avoided: [], optional: [] }

/** The pods that meet the subject of their own grant, and the peer of the other end's. */
function podsFor(search: Search, [searchEnd, own]: Granting, other?: Granting): CandidatePods {
  const { population } = search
  const { site, side, excepted } = searchEnd
  const [otherEnd, admitting = openGrant] = other ?? []
  // A further policy that selects the pod only adds access, unless the pod depends on having none.
  const ofSubject = side.isAdditive && own !== openGrant ? { ...side.ofSubject, avoided: [] } : side.ofSubject
  const ofPeer = otherEnd?.side.ofPeer ?? nothingToAvoid
  const required = requirementsIn([own.subject, admitting.peer])
  const earlier = earlierSelectorsToAvoid(search, otherEnd ? [searchEnd, otherEnd] : [searchEnd], [
    ...site.required,
    ...required,
  ])
  const found = podsAt(population, site, {
    required,
    avoided: [...excepted, ...ofSubject.avoided, ...ofPeer.avoided, ...earlier.avoided],
    optional: [...ofSubject.optional, ...ofPeer.optional, ...earlier.optional],
  })
  const isOpaque =
    [own.subject, admitting.peer].includes('opaque') ||
    (side.hasOpaqueSelector && !(side.isAdditive && own !== openGrant)) ||
    (otherEnd?.side.hasOpaqueSelector === true && !otherEnd.side.isAdditive)
  const isByAddress = admitting.match?.kind === 'addresses' || otherEnd?.side.isAdditive === false
  const addresses =
    isByAddress && !site.keepsAddresses ? population.podAddresses.filter((ip) => admitsAddress(admitting, ip)) : []
  return {
    pods:
      addresses.length === 0 ? found : found.flatMap((pod) => addresses.map((ip) => atAddress(population, pod, ip))),
    doubt:
      site.pods !== undefined
        ? undefined
        : found.length > maxPods
          ? 'too-many-labels'
          : isOpaque
            ? 'opaque-selector'
            : undefined,
  }
}

/**
 * Returns the pod, and a copy for each number that its named ports can have.
 * A future pod can give a port name any number. The numbers that matter start a range, or follow one of an exception.
 */
function withPortNames(search: Search, pod: Member, names: readonly string[], ports: PortRanges): readonly Member[] {
  if (names.length === 0) return [pod]
  const rests = search.exceptions.map((one) => subtractPorts(ports, portsOfPattern(one)))
  const named = portProtocols.flatMap((protocol) => {
    const numbers = [ports, ...rests].flatMap((some) => (some.get(protocol) ?? []).map(({ from }) => from))
    const bounds = [...(search.ports.get(protocol) ?? []), ...rangesOfRules(search, protocol)].map(({ from }) => from)
    const isWanted = (port: number): boolean =>
      ports.get(protocol)?.some(({ from, to }) => from <= port && port <= to) === true
    return [...new Set([...numbers, ...bounds])].filter(isWanted).map((containerPort) => {
      const own = [...new Set(names)].map((name) => ({ name, protocol, containerPort }))
      const changed = withPod(search.population, pod, { containers: [{ name: 'main', ports: own }] })
      return {
        ...changed,
        title: `${pod.title} whose port ${own.map(({ name }) => name).join(' or ')} is ${containerPort}`,
      }
    })
  })
  return [pod, ...named]
}

/** Returns the first port after each range that a rule denies or passes on. Such a port may be allowed. */
function rangesOfRules({ population }: Search, protocol: string): readonly { readonly from: number }[] {
  return population.policyIndex.policies
    .flatMap(({ rules }) => rules)
    .flatMap(({ ports, action }) => (ports === 'any' || action === 'allow' ? [] : ports))
    .flatMap((port) =>
      port.kind === 'range' && (port.protocol ?? protocol) === protocol ? { from: port.range.to + 1 } : [],
    )
}

function* withOutside(search: Search, direction: Direction, end: PodsEnd, outside: OutsideEnd): Generator<Possibility> {
  const { population, exceptions } = search
  const others = exceptions.map((one) => (direction === 'egress' ? one.server : one.client))
  // A namespace that does not exist yet has no policy, so only its own item can close it.
  for (const searchEnd of searchEndsOf(search, direction, end).filter(({ site }) => site.namespace !== undefined)) {
    const seen = new Set<string>()
    for (const grant of searchEnd.grants) {
      const { pods, doubt } = podsFor(search, [searchEnd, grant])
      const names = direction === 'ingress' && searchEnd.site.pods === undefined ? grant.portNames : []
      const ports = intersectPorts(grant.ports, search.ports)
      for (const pod of pods.flatMap((one) => withPortNames(search, one, names, ports))) {
        const key = `${pod.of.id} ${pod.owner?.key} ${JSON.stringify(pod.of.labels)}`
        if (seen.has(key)) continue
        seen.add(key)
        const judge = (peer: Member): Possibility =>
          direction === 'egress' ? judgePair(population, search, pod, peer) : judgePair(population, search, peer, pod)
        const viewpoint = {
          pod: pod.of,
          direction,
          others: [...others, ...earlierRanges(search, direction, searchEnd.site)],
        }
        const members = membersUnderAnyName(population, outside, viewpoint)
        if (members.length === 0 && outside.kind !== 'range') yield { kind: 'unknown', doubt: 'no-addresses' }
        yield* members.map(judge)
        const unresolved = outside.kind === 'name' ? 'name-without-address' : 'rule-for-unknown-name'
        for (const result of unresolvedMembers(population, outside, viewpoint).map(judge))
          if (result.kind === 'allowed') yield { ...result, kind: 'unknown', doubt: unresolved }
      }
      if (doubt !== undefined) yield { kind: 'unknown', doubt }
    }
  }
}
