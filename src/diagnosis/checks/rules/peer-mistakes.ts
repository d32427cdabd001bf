/** Finds valid NetworkPolicy peers that are probably mistakes: a wrong namespace label, or OR where AND was meant. */

import { memoize } from '#base/memoize'
import {
  knownNamespaces,
  type Mistake,
  nameLabel,
  wrongNamespaceLabel,
} from '#diagnosis/dependencies/wrong-namespace-label'
import { isAmong } from '#network/policy/lint/lint-policies'
import type { Cluster } from '#objects/model/cluster'
import { podsByNamespace } from '#objects/model/cluster-index'
import { keyOf } from '#objects/model/meta'
import type { NetworkPolicy, NetworkPolicyPeer, SelectorPeer } from '#objects/model/network-policy'
import { describePod } from '#objects/model/pod'
import { type LabelSelector, matchesSelector } from '#objects/model/selector'
import { type Fault, placeOf } from '../fault'
import { defineRule } from '../rule'

export const peerMistakesRule = defineRule({
  codes: {
    'check.peer-mistake': {
      severity: 'warning',
      meaning:
        'A NetworkPolicy peer uses a wrong namespace label, or confuses one peer with two selectors and two peers.',
      fix: 'Select namespaces by kubernetes.io/metadata.name. Put both selectors in one peer if both must match.',
    },
  },
  kinds: [],
  run: ({ context, focus }) => peerMistakesOf(context.cluster, focus?.namespaces),
})

type PeerMistake = Fault<'check.peer-mistake'>

/** Without `namespaces`, it examines every policy. */
export function peerMistakesOf(cluster: Cluster, namespaces?: ReadonlySet<string>): readonly PeerMistake[] {
  return [...cluster.networkPolicies.values()]
    .filter(({ meta }) => isAmong(namespaces, meta.namespace))
    .flatMap(mistakesIn(cluster))
}

const mistakesIn = memoize((cluster: Cluster) =>
  memoize(({ meta, ingress, egress }: NetworkPolicy): readonly PeerMistake[] =>
    [...ingress, ...egress].flatMap(({ peers }) =>
      peers.flatMap((peer, index) => {
        if (peer.kind !== 'selectors') return []
        const mistake =
          (peer.namespaceSelector && wrongNamespaceLabel(cluster, peer.namespaceSelector)) ??
          wrongOperator(cluster, meta.namespace, peer, [peers[index - 1], peers[index + 1]])
        if (mistake === undefined) return []
        const cause = { kind: 'other', id: `${keyOf(meta)} ${mistake.message}` } as const
        return { code: 'check.peer-mistake', ...placeOf(meta, peer.path), ...mistake, proof: 'likely', cause }
      }),
    ),
  ),
)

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
