/**
 * Without a record, a declared connection is denied only if that holds for every pod and namespace label that the input lacks.
 * The ledger evaluates one stand-in for such an end, so this searches the others.
 */

import { hasPort } from '#base/port-range'
import { dnsPort } from '#flows/identify-peer'
import type { EndpointPair } from '#network/policy/audit/denials'
import { hopsOfPair } from '#network/policy/audit/explain-pair'
import type { AuditEndpoint } from '#network/policy/audit/flow-endpoints'
import { decideHop } from '#network/policy/evaluate/evaluate-direction'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { matchesPort } from '#network/policy/evaluate/port-match'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import { connectionsBetween } from '#network/policy/matrix/class-connections'
import type { CompiledPolicy, PeerMatch, PolicyRule } from '#network/policy/rules/policy-rule'
import { labelsMatchSelector } from '#objects/model/meta'
import { directions } from '#policies/access/access'
import type { Need, Side, Use } from '#policies/needs/need'
import { type AbsentPod, absentPods, withNamespaceLabels, withPortNames } from '#policies/reach/absent-pods'
import { demandOf, type Requirements } from '#policies/reach/pod-requirements'
import { type Population, type PopulationSources, populationOf } from '#policies/reach/population'
import { refusedLookupsOf } from '#policies/standing/judge-lookups'
import { allowed, type Chance, chances, judgeUse, type NeedVerdict } from '#policies/standing/judge-need'
import type { Ledger } from '#policies/standing/ledger'

type AbsentEndSources = Ledger & PopulationSources

/** One use of a need, with what the input lacks of it. */
type Call = {
  readonly pair: EndpointPair
  readonly absent: Readonly<Record<Side, AbsentPod | undefined>>
  /** The client can be a node or a load balancer, whose address is unknown. */
  readonly isFromAnyAddress: boolean
  /** The Service is absent too, and can lead to any port. */
  readonly lacksService: boolean
}

type ChanceWithExamples = { readonly chance: Chance; readonly examples: readonly EndpointPair[] }

const reasons: Readonly<Record<Chance, string>> = {
  'its-port': 'a rule can admit it, but that depends on labels or addresses that are not in the input',
  'other-port':
    'no rule admits this port, so it works only if its Service, which is not in the input, leads to another',
  none: 'no rule admits it to any pod of that namespace, and its Service is not in the input',
}

/** Returns the ledger's verdict, or an unknown one without obstacles, so that no wider rule is offered. */
export function judgeAbsentEnds(sources: AbsentEndSources, need: Need, verdict: NeedVerdict): NeedVerdict {
  if (verdict.kind === 'allowed' || verdict.kind === 'exempt' || verdict.change !== undefined) return verdict
  if (reachesAbsentApiServer(sources, need)) return allowed
  const population = populationOf(sources)
  const failing = sources.usesOf(need).filter((use) => judgeUse(sources, need, use) !== undefined)
  const calls = [...failing, ...(need.possibleUses ?? [])].flatMap((use) => callsOf(sources, need, use))
  const isLookupRefused = verdict.obstacles.some(
    ({ lookups, use }) => lookups && refusedLookupsOf(sources.policyIndex, need, use.pair)?.why === undefined,
  )
  if (isLookupRefused || (verdict.kind === 'unknown' && !calls.some(hasAbsentPod))) return verdict
  const found = calls.map((call) => search(population, call))
  const chance = chances.find((one) => found.some((result) => result.chance === one))
  if (chance === undefined) return verdict
  const possible = { chance, examples: found.flatMap(({ examples }) => examples) }
  if (chance === 'none' && failing.length > 0) return { ...verdict, possible }
  // Accepting a connection that can work does not accept the loss of its port.
  const change = chance === 'its-port' ? {} : { change: chance }
  return { ...verdict, kind: 'unknown', why: reasons[chance], obstacles: [], possible, ...change }
}

/** Without its Service, the API server is still Cilium's entity. A rule for only port 443 may name the Service's port by mistake, so it proves nothing. */
function reachesAbsentApiServer(
  { policyIndex, endpointOf }: AbsentEndSources,
  { source, target, uses }: Need,
): boolean {
  const { hasEntities, view } = policyIndex.semantics
  if (target.role !== 'api-server' || uses.length > 0 || source.owner === undefined) return false
  if (!hasEntities || view?.lacksEntityRules) return false
  const server = { kind: 'entity', name: 'kube-apiserver' } as const
  const ranges = connectionsBetween(policyIndex, endpointOf(source.owner).endpoint, server).allowed.get('TCP') ?? []
  return ranges.some((range) => hasPort(range, 6443))
}

/** Returns the declarations of a denied need that can still work, such as an Ingress beside a denied load balancer. */
export function possibleDeclarations(sources: AbsentEndSources, need: Need): readonly string[] {
  const canWork = (use: Use): boolean =>
    callsOf(sources, need, use).every(
      (call) => hasAbsentPod(call) && search(populationOf(sources), call).chance !== 'none',
    )
  return need.uses.filter(canWork).flatMap(({ declaration }) => declaration ?? [])
}

/** Whether these policies deny one of the pods with which a connection was possible under earlier ones. */
export function deniesAnExample({ policyIndex, classify }: Ledger, { possible }: NeedVerdict): boolean {
  return (possible?.examples ?? []).some(
    (pair) => !mayPass(policyIndex, { ...pair, source: classify(pair.source), target: classify(pair.target) }),
  )
}

function hasAbsentPod({ absent }: Call): boolean {
  return absent.source !== undefined || absent.target !== undefined
}

/** Returns a call for each version of the pods that the files deploy. */
function callsOf(sources: AbsentEndSources, need: Need, { pair, peer }: Use): readonly Call[] {
  const end = peer?.kind === 'declared' ? peer.end : undefined
  const entities = end?.kind === 'peer' && end.peer.kind === 'anywhere' && !need.source.owner ? end.peer.entities : []
  const absentAt = (side: Side): AbsentPod | undefined =>
    need[side].owner?.running.size ? undefined : absentPodOf(populationOf(sources), sources.classify(pair[side]))
  const absent = { source: entities.includes('all') ? {} : absentAt('source'), target: absentAt('target') }
  const deployedAt = (side: Side): readonly AuditEndpoint[] => {
    const present = sources.classify(pair[side])
    const next = sources.replacementsOf(present)
    return next.length > 0 ? next : [present]
  }
  return deployedAt('source').flatMap((source) =>
    deployedAt('target').map((target) => ({
      pair: { ...pair, source, target },
      absent,
      isFromAnyAddress: entities.includes('all') || entities.includes('world'),
      lacksService: end?.kind === 'namespace',
    })),
  )
}

/** Returns the pod behind a stand-in. A name such as `db-0.db.shop` can belong to an absent Service of the namespace `shop`. */
function absentPodOf(population: Population, { endpoint, namespace, of }: AuditEndpoint): AbsentPod | undefined {
  if (of.kind === 'pod') return namespace === '*' ? {} : { namespace, labels: of.labels }
  const parts = (endpoint.kind === 'address' && endpoint.dnsName?.split('.')) || []
  const last = parts.at(-1) ?? ''
  const isNamespace = population.namespaces.has(last) || population.namedNamespaces.has(last)
  return isNamespace && parts.length <= 3 ? { namespace: last } : undefined
}

/** With more pairs than this, a search does not show that all of them are denied. */
const maxPairs = 20_000

function search(population: Population, call: Call): ChanceWithExamples {
  const { policyIndex } = population
  const { pair, absent, lacksService } = call
  const [clients, servers] = [candidatesAt(population, call, 'source'), candidatesAt(population, call, 'target')]
  if (clients.length * servers.length > maxPairs) return { chance: 'its-port', examples: [] }
  const passingAt = (port: number): readonly EndpointPair[] =>
    servers
      .map((end) =>
        absent.target ? withPortNames(policyIndex, end, { protocol: pair.protocol, containerPort: port }) : end,
      )
      .flatMap((target) => clients.map((source) => ({ ...pair, source, target, port })))
      .filter((candidate) => mayPass(policyIndex, candidate))
  const examplesOf = (pairs: readonly EndpointPair[]): readonly EndpointPair[] =>
    pairs.filter((candidate) => !sides.some((side) => absent[side] && imitatesWorkload(policyIndex, candidate[side])))
  const passing = passingAt(pair.port)
  if (passing.length > 0 || hasUnsearchedRule(policyIndex, call))
    return { chance: 'its-port', examples: examplesOf(passing) }
  const elsewhere = lacksService ? otherPortsOf(policyIndex, call).flatMap(passingAt) : []
  return { chance: elsewhere.length > 0 ? 'other-port' : 'none', examples: examplesOf(elsewhere) }
}

const sides = ['source', 'target'] as const

export function mayPass(policyIndex: PolicyIndex, pair: EndpointPair): boolean {
  const hops = hopsOfPair(policyIndex, pair)
  return directions.every((direction) => decideHop(policyIndex, direction, hops[direction]) !== 'denied')
}

/** Whether a pod of the input has all of its labels. A change to the rules for that pod is judged by that pod. */
function imitatesWorkload({ cluster }: PolicyIndex, { namespace, of: { labels } }: AuditEndpoint): boolean {
  return (
    Object.keys(labels).length > 0 &&
    [...cluster.pods.values()].some(
      ({ meta }) => meta.namespace === namespace && labelsMatchSelector(labels, meta.labels),
    )
  )
}

/** Returns the ends at one side that the policies tell apart. It stops once they are too many. */
function candidatesAt(population: Population, call: Call, side: Side): readonly AuditEndpoint[] {
  const { policyIndex } = population
  const [end, absent] = [call.pair[side], call.absent[side]]
  const facing = policiesAt(policyIndex, call, side === 'source' ? 'target' : 'source')
  const peers = demandsOf(facing.flatMap(({ rules }) => rules).flatMap(peersOf))
  const subjects = demandsOf(policiesAt(policyIndex, call, side).map(({ subject }) => subject))
  const all = absent
    ? absentPods(population, end, absent, { peers, subjects })
    : withNamespaceLabels(policyIndex, end, peers)
  const byClass = new Map([[end.of, end]])
  for (const candidate of all) if (byClass.set(candidate.of, candidate).size > maxPairs) break
  return [...byClass.values()]
}

/** The policies that apply to one side of the call, or that can apply to it if its pod is absent. */
function policiesAt(policyIndex: PolicyIndex, { pair, absent }: Call, side: Side): readonly CompiledPolicy[] {
  const direction = side === 'source' ? 'egress' : 'ingress'
  const pod = absent[side]
  if (pod === undefined) return policiesSelecting(policyIndex, direction, pair[side].of).policies
  return policyIndex.policies
    .filter((policy) => policy.direction === direction)
    .filter(({ source: { object } }) => !object.namespace || !pod.namespace || object.namespace === pod.namespace)
}

function peersOf({ peers }: PolicyRule): readonly PeerMatch[] {
  return peers === 'any' ? [] : peers
}

function demandsOf(matches: readonly PeerMatch[]): readonly Requirements[] {
  const demands = matches.map((match) => demandOf(match)).filter((demand) => typeof demand !== 'string')
  return [...new Map(demands.map((demand) => [JSON.stringify(demand), demand])).values()]
}

/** Whether a rule for the port can admit an absent end by its address, or by a selector that the search cannot solve. */
function hasUnsearchedRule(policyIndex: PolicyIndex, call: Call): boolean {
  const { pair, absent, isFromAnyAddress } = call
  const allowsPort = ({ action, ports }: PolicyRule): boolean =>
    action === 'allow' && (ports === 'any' || ports.some((port) => matchesPort(port, pair, pair.target.of.ports)))
  const isOpaque = (match: PeerMatch): boolean => demandOf(match) === 'opaque'
  const isAddress = (peer: PeerMatch): boolean => peer.kind === 'addresses' || demandOf(peer) === 'none'
  return sides.some((side) =>
    policiesAt(policyIndex, call, side).some(({ subject, rules }) => {
      const allowing = rules.filter(allowsPort)
      const peers = allowing.flatMap(peersOf)
      if (absent[side] && allowing.length > 0 && isOpaque(subject)) return true
      if (side === 'source') return absent.target && peers.some(isOpaque)
      return (absent.source && peers.some(isOpaque)) || (isFromAnyAddress && peers.some(isAddress))
    }),
  )
}

/** One port of each range in the rules. Nearly every pod has a rule for DNS, which is not for the Service of an application. */
function otherPortsOf(policyIndex: PolicyIndex, call: Call): readonly number[] {
  const starts = sides
    .flatMap((side) => policiesAt(policyIndex, call, side))
    .flatMap(({ rules }) => rules)
    .flatMap(({ ports }) => (ports === 'any' ? [] : ports))
    .flatMap((port) => (port.kind === 'range' ? port.range.from : []))
  return [...new Set(starts)].filter((port) => port !== dnsPort)
}
