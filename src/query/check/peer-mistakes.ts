/** Finds valid NetworkPolicy peers that are probably mistakes: a wrong namespace label, or OR where AND was meant. */

import { podsByNamespace } from '#analysis/service/cluster-index'
import type { Finding } from '#base/finding'
import { memoize } from '#base/memoize'
import type { Cluster } from '#model/cluster'
import { keyOf, type Labels, refOf } from '#model/meta'
import type { NetworkPolicyPeer, SelectorPeer } from '#model/network-policy'
import { describePod } from '#model/pod'
import { type LabelSelector, matchesSelector } from '#model/selector'
import { queryFinding } from './findings'
import { isTypoOf } from './is-typo-of'

const nameLabel = 'kubernetes.io/metadata.name'
const commonNamespaces = ['kube-system', 'default', 'ingress-nginx', 'istio-system', 'monitoring']

type Mistake = { readonly message: string; readonly hint: string }

export function peerMistakeFindings(cluster: Cluster): readonly Finding[] {
  return [...cluster.networkPolicies.values()].flatMap(({ meta, ingress, egress }) =>
    [...ingress, ...egress].flatMap(({ peers }) =>
      peers.flatMap((peer, index) => {
        if (peer.kind !== 'selectors') return []
        const mistake =
          (peer.namespaceSelector && wrongNamespaceLabel(cluster, peer.namespaceSelector)) ??
          wrongOperator(cluster, meta.namespace, peer, [peers[index - 1], peers[index + 1]])
        const place = { object: refOf(meta), origin: meta.origin, path: peer.path }
        if (mistake === undefined) return []
        const causeId = `${keyOf(meta)} ${mistake.message}`
        return { ...queryFinding('check.peer-mistake', { ...place, ...mistake }), causeId }
      }),
    ),
  )
}

const knownNamespaces = memoize(
  ({ namespaces }: Cluster): ReadonlyMap<string, Labels> =>
    new Map([
      ...commonNamespaces.map((name) => [name, { [nameLabel]: name }] as const),
      ...[...namespaces].map(([name, { meta }]) => [name, { ...meta.labels, [nameLabel]: name }] as const),
    ]),
)

/** Returns a mistake if the selector matches no namespace, and the input shows which one was meant. */
export function wrongNamespaceLabel(cluster: Cluster, selector: LabelSelector): Mistake | undefined {
  const known = knownNamespaces(cluster)
  if (known.has(selector.matchLabels[nameLabel] ?? '')) return undefined
  if ([...known.values()].some((labels) => matchesSelector(selector, labels))) return undefined
  const [near] = [...known].find(([, labels]) => isTypoOf(selector.matchLabels, labels)) ?? []
  if (near !== undefined) {
    const message = `the namespaceSelector differs by one character from the labels of namespace ${near}`
    return { message, hint: 'correct the selector' }
  }
  const isDefined = (name: string): boolean => cluster.namespaces.get(name)?.meta.assumed.includes('*') === false
  const pair = Object.entries(selector.matchLabels).find(([, value]) => value === 'kube-system' || isDefined(value))
  return (
    pair && {
      message: `namespace ${pair[1]} does not have the label ${pair.join('=')} in the input, so the peer matches nothing`,
      hint: `write ${nameLabel}: ${pair[1]}, which Kubernetes sets`,
    }
  )
}

function wrongOperator(
  cluster: Cluster,
  namespace: string,
  { podSelector, namespaceSelector }: SelectorPeer,
  neighbors: readonly (NetworkPolicyPeer | undefined)[],
): Mistake | undefined {
  if (podSelector === undefined || Object.keys(podSelector.matchLabels).length === 0) return undefined
  const matching = (name: string) =>
    podsByNamespace(cluster)
      .get(name)
      ?.find(({ meta }) => matchesSelector(podSelector, meta.labels))
  const hasPodsIn = (selector: LabelSelector): boolean =>
    [...knownNamespaces(cluster)].some(
      ([name, labels]) => matchesSelector(selector, labels) && matching(name) !== undefined,
    )
  const local = matching(namespace)
  if (namespaceSelector !== undefined) {
    // The namespace of a policy that names none is unknown until it is deployed.
    const isOwnKnown =
      cluster.namespaces.get(namespace)?.meta.assumed.includes('*') === false ||
      (namespace !== 'default' && nameLabel in namespaceSelector.matchLabels)
    if (local === undefined || !isOwnKnown || hasPodsIn(namespaceSelector)) return undefined
    return {
      message: `the peer requires both its namespaceSelector and its podSelector, so it does not match ${describePod(local)}`,
      hint: 'to allow either, put a dash before the second selector',
    }
  }
  const isSplit = neighbors.some(
    (one) => one?.kind === 'selectors' && one.namespaceSelector !== undefined && one.podSelector === undefined,
  )
  if (!isSplit || local !== undefined || !podsByNamespace(cluster).has(namespace)) return undefined
  return {
    message: `the podSelector matches no pod in namespace ${namespace}, and the namespaceSelector beside it allows whole namespaces`,
    hint: 'to require both, remove the dash before the second selector',
  }
}
