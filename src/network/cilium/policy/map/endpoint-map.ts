/** Builds an endpoint's complete policy map, with entries for every identity in the input. */
import { addToGroup } from '#base/group-by'
import { selectsLabels } from '#network/cilium/identities/endpoint-selector'
import { type LabelSet, namespaceLabelKey } from '#network/cilium/identities/label'
import type { CompiledPolicy, Direction, PolicyRule } from '#network/policy/rules/policy-rule'
import { ciliumSupports } from '#objects/model/cilium-version'
import { type NamedPort, namedPorts } from '#objects/model/pod'
import { ciliumSubjectOf } from '../compile/rule'
import { type CiliumIdentities, labelsOfPod } from '../peer-identities'
import { type CandidateRule, desiredRules, implicitEntries, ruleEntries, type SubjectRules } from './desired-entries'
import { candidatePeersOf, type KnownPeer, type KnownPeers, knownPeers } from './known-peers'
import { clusterPortNames, isInIpcache, namedPortKey } from './named-ports'
import type { PolicyEntry } from './policy-entry'
import { buildPolicyMap, type PolicyMap } from './policy-map'
import { mayBeUnresolved, type UnresolvedRule, unresolvedRules } from './unresolved-rules'

/** An endpoint that gets a policy map. A host endpoint uses the labels of its node. */
export type PolicyEndpoint = {
  readonly kind: 'endpoints' | 'host'
  readonly labels: LabelSet
  readonly ports: readonly NamedPort[]
}

/** The state shared by the policy maps of all endpoints. */
export type PolicyMapBuilder = {
  readonly identities: CiliumIdentities
  /** Keyed by direction and subject namespace. Policies for any namespace are under ''. */
  readonly policies: ReadonlyMap<string, readonly NumberedPolicy[]>
  readonly peers: KnownPeers
}

type NumberedPolicy = { readonly policy: CompiledPolicy; readonly number: number }

/** On a node that runs the API server, the host identity also has the kube-apiserver label. */
export function createPolicyMapBuilder(
  identities: CiliumIdentities,
  policies: readonly CompiledPolicy[],
  isApiServerHost = false,
): PolicyMapBuilder {
  const byPlace = new Map<string, NumberedPolicy[]>()
  for (const [number, policy] of policies.entries()) {
    const key = `${policy.direction} ${namespaceOf(policy)}`
    addToGroup(byPlace, key, { policy, number })
  }
  return { identities, policies: byPlace, peers: knownPeers(identities, isApiServerHost) }
}

function namespaceOf({ subject }: CompiledPolicy): string {
  const requirements = ciliumSubjectOf(subject)?.selector.requirements ?? []
  const named = requirements.find(({ key, operator }) => key === namespaceLabelKey && operator === 'In')
  return named?.values.length === 1 ? (named.values[0] ?? '') : ''
}

/** The policies that might select an endpoint, in their original order. */
function policiesNear(
  { policies }: PolicyMapBuilder,
  { labels }: PolicyEndpoint,
  direction: Direction,
): readonly CompiledPolicy[] {
  const own = (labels.byKey.get(namespaceLabelKey) ?? []).map(({ value }) => value)
  return ['', ...own]
    .flatMap((namespace) => policies.get(`${direction} ${namespace}`) ?? [])
    .sort((a, b) => a.number - b.number)
    .map(({ policy }) => policy)
}

/** Covers both directions. Rules that only might match are omitted. */
export function endpointPolicyMap(builder: PolicyMapBuilder, endpoint: PolicyEndpoint): PolicyMap {
  const entries = (['ingress', 'egress'] as const).flatMap((direction) => {
    const subject = subjectIn(builder, endpoint, direction)
    const ofRules = subject.candidates.flatMap((candidate) => [
      ...entriesFor(builder, subject, candidate),
      ...peerNamedEntries(builder, subject, candidate),
    ])
    return [...implicitEntries(subject), ...ofRules]
  })
  return buildPolicyMap(entries, builder.identities.settings.version)
}

/** The rules whose entries for an identity depend on facts that are not in the input. */
export function unresolvedRulesOf(
  builder: PolicyMapBuilder,
  endpoint: PolicyEndpoint,
  { direction, identity }: { readonly direction: Direction; readonly identity: number },
): readonly UnresolvedRule[] {
  const isAny = policiesNear(builder, endpoint, direction).some(({ rules }) => rules.some(mayBeUnresolved))
  const peer = isAny ? builder.peers.all.find(({ identity: { number } }) => number === identity) : undefined
  return peer === undefined ? [] : unresolvedRules(subjectIn(builder, endpoint, direction), peer)
}

/** The entries that toFQDNs rules and unresolved groups add for each identity that they match at run time. */
export function dynamicEntries(builder: PolicyMapBuilder, endpoint: PolicyEndpoint): readonly PolicyEntry[] {
  return (['ingress', 'egress'] as const).flatMap((direction) => {
    const subject = subjectIn(builder, endpoint, direction)
    const rules = subject.candidates.filter(({ rule }) => mayBeUnresolved(rule))
    return ruleEntries(
      subject,
      rules.map((one) => ({ ...one, match: 'maybe', identity: 0 })),
    )
  })
}

type Subject = SubjectRules & { readonly candidates: readonly CandidateRule[] }

function subjectIn(builder: PolicyMapBuilder, endpoint: PolicyEndpoint, direction: Direction): Subject {
  const { identities } = builder
  const own = policiesNear(builder, endpoint, direction).filter((policy) => {
    const subject = ciliumSubjectOf(policy.subject)
    if (subject?.kind !== endpoint.kind) return false
    if (endpoint.kind === 'host' && !identities.settings.hasHostFirewall) return false
    return selectsLabels(subject.selector, endpoint.labels)
  })
  return {
    direction,
    policies: own,
    candidates: own.flatMap((policy) => policy.rules.map((rule) => ({ policy, rule, isCertain: false }))),
    namedPorts: direction === 'ingress' ? endpoint.ports : sharedPortNames(identities),
    settings: identities.settings,
    isOnNode: endpoint.kind !== 'host',
  }
}

function entriesFor({ peers }: PolicyMapBuilder, subject: Subject, candidate: CandidateRule): readonly PolicyEntry[] {
  const request = { ...subject, candidates: [candidate] }
  const entries: PolicyEntry[] = []
  for (const { identity } of peersFor(candidate.rule, peers)) {
    const wanted = desiredRules(request, identity).filter(({ match }) => match === 'yes')
    if (wanted.length === 0) continue
    entries.push(...ruleEntries(request, wanted))
    // A wildcard entry covers all remaining identities.
    if (wanted[0]?.identity === 0) break
  }
  return entries
}

function sharedPortNames({ cluster, settings }: CiliumIdentities): readonly NamedPort[] {
  return ciliumSupports(settings.version, 'namedPortsPerPeer') ? [] : clusterPortNames(cluster).ports
}

/** Named egress ports, in releases that resolve them for each selected identity. */
function peerNamedEntries(
  { identities, peers }: PolicyMapBuilder,
  subject: Subject,
  candidate: CandidateRule,
): readonly PolicyEntry[] {
  const { rule } = candidate
  if (subject.direction === 'ingress' || !ciliumSupports(subject.settings.version, 'namedPortsPerPeer')) return []
  if (rule.ports === 'any' || !rule.ports.some(({ kind }) => kind === 'named')) return []
  return (rule.peers === 'any' ? peers.all : peersFor(rule, peers)).flatMap(({ identity }) => {
    const namedPorts = identityPortNames(identities).get(identity.labels.text)
    if (namedPorts === undefined) return []
    const request = { ...subject, candidates: [candidate], namedPorts }
    const wanted = desiredRules(request, identity).filter(({ match }) => match === 'yes')
    return ruleEntries(
      request,
      wanted.map((one) => ({ ...one, identity: identity.number })),
    )
  })
}

function peersFor(rule: PolicyRule, peers: KnownPeers): readonly KnownPeer[] {
  if (rule.peers === 'any') return peers.all.slice(0, 1)
  const [only, ...others] = rule.peers
  if (only === undefined) return []
  if (others.length === 0) return candidatePeersOf(only, peers)
  return [...new Set(rule.peers.flatMap((match) => candidatePeersOf(match, peers)))]
}

const byIdentity = new WeakMap<CiliumIdentities, ReadonlyMap<string, readonly NamedPort[]>>()

/** The named ports of each identity's pods, keyed by its printed labels. */
function identityPortNames(identities: CiliumIdentities): ReadonlyMap<string, readonly NamedPort[]> {
  const cached = byIdentity.get(identities)
  if (cached !== undefined) return cached
  const ports = new Map<string, readonly NamedPort[]>()
  for (const pod of [...identities.cluster.pods.values()].filter(isInIpcache)) {
    const { text } = labelsOfPod(identities, pod)
    const known = ports.get(text) ?? []
    const added = namedPorts(pod).filter(
      (one) => !known.some((old) => old.port === one.port && namedPortKey(old) === namedPortKey(one)),
    )
    if (added.length > 0) ports.set(text, [...known, ...added])
  }
  byIdentity.set(identities, ports)
  return ports
}
