/** Finds pod, peer and namespace selectors that match nothing. */

import { closestNames } from '#base/closest-name'
import { type Finding, printRef } from '#base/finding'
import { shellCommand } from '#base/shell-command'
import { compareText, joinWithLimit } from '#base/text'
import type { EndpointSelector } from '#network/cilium/identities/endpoint-selector'
import { ciliumPeerOf, ciliumSubjectOf } from '#network/cilium/policy/compile/rule'
import type { EndpointClass } from '#network/policy/evaluate/endpoint'
import type { CompiledPolicy, NamespaceMatch, PeerMatch, SubjectMatch } from '#network/policy/rules/policy-rule'
import type { Cluster } from '#objects/model/cluster'
import { keyOf, type Labels, type Meta, refOf } from '#objects/model/meta'
import { hasRealPods, isFromManifest, namePods } from '#objects/model/pod'
import { findPodCreator } from '#objects/model/pod-creator'
import { type LabelSelector, matchesSelector } from '#objects/model/selector'
import { type LintCode, lintFinding } from '../findings'
import { labelsOfNamespace } from '../matrix/exposure'
import { printSelector } from '../selector-text'
import type { LintContext } from './lint-context'

const fromElsewhere = 'but such pods can come from elsewhere'

export function lintSelectors(context: LintContext): readonly Finding[] {
  const seen = new Set<string>()
  return context.policies.flatMap((policy) => [
    ...lintSubject(context, policy, seen),
    ...policy.rules.flatMap(({ peers }) => (peers === 'any' ? [] : lintPeers(context, policy, peers))),
  ])
}

/** A policy for both directions is compiled twice, so `seen` prevents a duplicate finding. */
function lintSubject(context: LintContext, policy: CompiledPolicy, seen: Set<string>): readonly Finding[] {
  const { policyIndex, subjectsOf, others, isPartial } = context
  const { subject, source } = policy
  const key = `${source.object.kind} ${source.object.namespace}/${source.object.name} ${subject.path}`
  if (seen.has(key)) return []
  seen.add(key)
  const isHeld = subjectsOf(policy).length > 0 || others.some((one) => policyIndex.semantics.matchSubject(subject, one))
  if (isHeld) return []
  const own = ciliumSubjectOf(subject)
  if (own !== undefined && isReserved(own.selector)) return []
  const unlabelled = subject.kind === 'pods' ? lintNamespaces(context, policy, subject) : []
  if (unlabelled.length > 0) return unlabelled
  const node = others.find(({ kind }) => kind === 'node')
  if (own?.kind === 'host' && node !== undefined) {
    const message = `${policyIndex.semantics.explainSubject(policy, node)}, so the policy does nothing`
    const hint = 'add the ConfigMap cilium-config of the cluster to the input, or correct the selector'
    return [lintFinding('policy.selects-nothing', source, { message, path: subject.path, hint })]
  }
  const expected = expectedMiss(policyIndex.cluster, policy, subject, 'policy.selects-nothing')
  if (expected !== undefined) return [expected]
  const message = `${describeSubject(subject)}, ${isPartial ? fromElsewhere : 'so the policy does nothing'}`
  const hint = 'correct the selector, or add the intended pods to the input'
  return [lintFinding('policy.selects-nothing', source, { message, path: subject.path, hint })]
}

/** Explains a selector that is correct but matches nothing, because its pods use the host network or are scaled to zero. */
function expectedMiss(
  cluster: Cluster,
  { source }: CompiledPolicy,
  match: SubjectMatch | PeerMatch,
  code: LintCode,
): Finding | undefined {
  if (match.kind !== 'pods') return undefined
  const { namespaces, pods, path } = match
  const matches = (labels: Labels): boolean => matchesSelector(pods, labels)
  const isInScope = ({ namespace }: Meta): boolean =>
    'name' in namespaces
      ? namespaces.name === namespace
      : matchesSelector(namespaces.selector, labelsOfNamespace(cluster, namespace))
  const note = (message: string, hint: string): Finding => ({
    ...lintFinding(code, source, { message, path, hint }),
    severity: 'info',
  })
  for (const pod of cluster.pods.values()) {
    const { hostNetwork, meta } = pod
    if (!hostNetwork || !isInScope(meta) || !matches(meta.labels)) continue
    const message = `the selector matches only host-network pods such as ${namePods([pod], () => keyOf(meta))}, which network policy treats as their node`
    if (code === 'policy.selects-nothing') return note(message, 'use a host firewall to protect these pods')
    return lintFinding(code, source, { message, path, hint: 'allow the node addresses with an ipBlock' })
  }
  const idle = [...cluster.workloads.values()].find(
    ({ mayBeIdle, kind, meta, template }) =>
      mayBeIdle === true && kind !== 'ReplicaSet' && isInScope(meta) && matches(template.labels),
  )
  const creator =
    idle === undefined
      ? findPodCreator(cluster.podCreators, {
          namespace: 'name' in namespaces ? namespaces.name : undefined,
          matches,
          text: printSelector(pods),
        })
      : refOf(idle.meta)
  return (
    creator &&
    note(
      `${describeSubject(match)}, but ${printRef(creator)} may create such pods`,
      'check the cluster while the pods are running',
    )
  )
}

function describeSubject(subject: SubjectMatch): string {
  if (subject.kind === 'own') return `nothing in the input matches ${subject.text}`
  if (subject.kind === 'nodes') return `no node has ${printSelector(subject.selector)}`
  return `no pod in ${describeNamespaces(subject.namespaces)} ${describePods(subject.pods)}`
}

function describeNamespaces(namespaces: NamespaceMatch): string {
  if ('name' in namespaces) return `namespace ${namespaces.name}`
  const text = printSelector(namespaces.selector)
  return text === '' ? 'any namespace' : `namespaces with ${text}`
}

function describePods(pods: LabelSelector): string {
  const text = printSelector(pods)
  return text === '' ? 'exists' : `has ${text}`
}

/** A Cilium entity or Service expands to several peers with the same field path, and one match is enough. */
function lintPeers(context: LintContext, policy: CompiledPolicy, peers: readonly PeerMatch[]): readonly Finding[] {
  const unknown = peers.flatMap((peer) => {
    if (peer.kind !== 'unknown') return []
    const message = `the peer cannot be resolved: ${peer.why}`
    const hint = peer.isMissingObject === true ? { hint: 'add it to the input' } : {}
    return [lintFinding('policy.undecided-peer', policy.source, { message, path: peer.path, ...hint })]
  })
  const met = new Set(peers.filter((peer) => isMet(context, peer)).map(({ path }) => path))
  const missed = new Map(peers.filter(({ path }) => !met.has(path)).map((peer) => [peer.path, peer]))
  return [...unknown, ...[...missed.values()].flatMap((peer) => lintPeer(context, policy, peer))]
}

function isMet({ candidatesOf, others, match }: LintContext, peer: PeerMatch): boolean {
  if (peer.kind !== 'pods' && peer.kind !== 'nodes' && peer.kind !== 'own') return true
  const own = peer.kind === 'own' ? ciliumPeerOf(peer) : undefined
  if (own !== undefined && 'selector' in own && isReserved(own.selector)) return true
  const mayMatch = (endpoint: EndpointClass): boolean => match(peer, endpoint) !== 'no'
  return candidatesOf(peer).some(({ endpoint }) => mayMatch(endpoint)) || others.some(mayMatch)
}

/** Reserved identities, such as `health` and `world`, exist without being objects in the input. */
function isReserved({ requirements }: EndpointSelector): boolean {
  return requirements.length > 0 && requirements.every(({ source }) => source === 'reserved')
}

function lintPeer(context: LintContext, policy: CompiledPolicy, peer: PeerMatch): readonly Finding[] {
  const { policyIndex, isPartial } = context
  if (peer.kind === 'pods' && isUnseenClusterDns(policyIndex.cluster, peer)) return []
  const absent = absentNamespaceOf(policyIndex.cluster, peer)
  if (absent !== undefined) {
    const message = `the input has no pods of namespace ${absent}, so the peer is not checked`
    const details = { message, path: peer.path, hint: 'add that namespace to the input, or check the cluster' }
    const code = peer.kind === 'pods' ? 'policy.namespace-unlabelled' : 'policy.peer-matches-nothing'
    return [{ ...lintFinding(code, policy.source, details), severity: 'info' }]
  }
  const unlabelled = peer.kind === 'pods' ? lintNamespaces(context, policy, peer) : []
  if (unlabelled.length > 0) return unlabelled
  const expected = expectedMiss(policyIndex.cluster, policy, peer, 'policy.peer-matches-nothing')
  if (expected !== undefined) return [expected]
  const message = `${describePeer(peer)}, ${isPartial ? fromElsewhere : 'so the peer matches nothing'}`
  const hint = 'correct the selector, or add the intended peers to the input'
  return [lintFinding('policy.peer-matches-nothing', policy.source, { message, path: peer.path, hint })]
}

const nameLabel = 'kubernetes.io/metadata.name'

/** Returns the namespace that a peer names, if the input is a set of manifests that has neither it nor a similar one. */
function absentNamespaceOf(cluster: Cluster, peer: PeerMatch): string | undefined {
  const name = namespaceNamedBy(peer)
  if (name === undefined || cluster.namespaces.has(name) || hasRealPods(cluster)) return undefined
  return closestNames(name, cluster.namespaces.keys()).length === 0 ? name : undefined
}

function namespaceNamedBy(peer: PeerMatch): string | undefined {
  if (peer.kind === 'pods')
    return 'selector' in peer.namespaces ? peer.namespaces.selector.matchLabels[nameLabel] : undefined
  const own = peer.kind === 'own' ? ciliumPeerOf(peer) : undefined
  const requirements = own !== undefined && 'selector' in own ? own.selector.requirements : []
  const named = requirements.find(({ key, operator }) => key === 'io.kubernetes.pod.namespace' && operator === 'In')
  return named?.values.length === 1 ? named.values[0] : undefined
}

/** Every cluster has kube-system and its DNS pods, although the manifests of an application do not. */
function isUnseenClusterDns(cluster: Cluster, { namespaces, pods }: Extract<PeerMatch, { kind: 'pods' }>): boolean {
  if ('name' in namespaces || namespaces.selector.matchLabels[nameLabel] !== 'kube-system') return false
  const isListed = [...cluster.pods.values()].some(
    (pod) => pod.meta.namespace === 'kube-system' && !isFromManifest(pod),
  )
  return matchesSelector(pods, { 'k8s-app': 'kube-dns' }) && !isListed
}

function describePeer(peer: PeerMatch): string {
  if (peer.kind === 'pods') return `no pod in ${describeNamespaces(peer.namespaces)} ${describePods(peer.pods)}`
  if (peer.kind === 'nodes') return `no node has ${printSelector(peer.selector)}`
  return peer.kind === 'own'
    ? `nothing in the input matches ${peer.title ?? peer.text}`
    : 'nothing in the input is selected'
}

type Placed = { readonly path: string; readonly namespaces: NamespaceMatch }

/** Reports a peer that matches nothing because its namespace selector matches no namespace. */
function lintNamespaces(
  { policyIndex: { cluster }, isPartial }: LintContext,
  { source }: CompiledPolicy,
  { path, namespaces }: Placed,
): readonly Finding[] {
  if ('name' in namespaces) return []
  const { selector } = namespaces
  const names = [
    ...new Set([...cluster.namespaces.keys(), ...[...cluster.pods.values()].map(({ meta }) => meta.namespace)]),
  ]
  if (names.some((name) => matchesSelector(selector, labelsOfNamespace(cluster, name)))) return []
  const message = isPartial
    ? `no Namespace in the input has ${printSelector(selector)}`
    : `no namespace has ${printSelector(selector)}: there are ${joinWithLimit(names.sort(compareText), 5)}`
  return [lintFinding('policy.namespace-unlabelled', source, { message, path, hint: hintOf(selector, names) })]
}

/** A common mistake is to select `name: web`, although only `kubernetes.io/metadata.name: web` is set automatically. */
function hintOf({ matchLabels }: LabelSelector, names: readonly string[]): string {
  const name = matchLabels[nameLabel]
  // The API server sets this label itself.
  if (name !== undefined && !names.includes(name)) return `correct the name, or create the namespace ${name}`
  const [pair] = Object.entries(matchLabels).filter(([key]) => key !== nameLabel)
  if (pair === undefined) return 'label the intended namespace'
  const [key, value] = pair
  return names.includes(value)
    ? `write kubernetes.io/metadata.name: ${value}, which every namespace has, or run ${shellCommand`kubectl label namespace ${value} ${key}=${value}`}`
    : `label the intended namespace: ${shellCommand`kubectl label namespace NAME ${key}=${value}`}`
}
