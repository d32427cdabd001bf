/** Finds the pods that are closed already. A NetworkPolicy isolates each pod that it selects, so a trial selects only those. */

import { groupBy } from '#base/group-by'
import { ipFromBigint } from '#base/ip'
import { memoize } from '#base/memoize'
import { classOf } from '#network/policy/evaluate/classify'
import { decideHop } from '#network/policy/evaluate/evaluate-direction'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Cluster } from '#objects/model/cluster'
import type { Pod } from '#objects/model/pod'
import { type LabelSelector, matchesSelector } from '#objects/model/selector'
import { directions } from '#policies/access/access'
import { directionsOfPolicy } from '#policies/access/access-of'
import { selectorOfLabels } from '#policies/record/required-labels'
import { namespaceIndex } from './namespace-index'
import { widestSelectors } from './selectors'
import { workloadsIn } from './trial-workloads'

/** `plugin` closes a pod that no policy selects, as AWS does in strict mode. */
type ClosedBy = 'network-policy' | 'other-policy' | 'plugin' | 'nothing'

/** 203.0.113.1, which stands for any peer. */
const outside = { kind: 'address', ip: ipFromBigint('ipv4', 0xcb00_7101n) } as const

const policiesByNamespace = memoize(({ networkPolicies }: Cluster) =>
  groupBy(networkPolicies.values(), ({ meta }) => meta.namespace),
)

/**
 * Returns selectors for the pods of a namespace that are isolated in one direction.
 * The selector of a NetworkPolicy is copied.
 * Other kinds have selectors that a NetworkPolicy cannot express, so the whole namespace and each workload are
 * tried against the known pods.
 */
export function closedSelectors(whole: PolicyIndex, namespace: string, direction: Direction): readonly LabelSelector[] {
  const index = namespaceIndex(whole, namespace)
  const copied = (policiesByNamespace(index.cluster).get(namespace) ?? [])
    .filter((policy) => directionsOfPolicy(policy).includes(direction))
    .map(({ podSelector }) => podSelector)
  const workloads = workloadsIn(index.cluster, namespace)
  const everyPod = { selector: selectorOfLabels({}), pods: [unlabeledPod(namespace)] }
  const candidates = [everyPod, ...workloads]
  const allPods = candidates.flatMap(({ pods }) => pods)
  const tried = candidates.flatMap(({ selector, pods }) => {
    const isNeeded = pods.some((pod) => ['other-policy', 'plugin'].includes(closedBy(index, pod, direction)))
    if (selector === undefined || !isNeeded) return []
    const selected = allPods.filter(({ meta }) => matchesSelector(selector, meta.labels))
    return areAllClosed(index, selected, direction) ? [selector] : []
  })
  return widestSelectors([...copied, ...tried])
}

function areAllClosed(index: PolicyIndex, pods: readonly Pod[], direction: Direction): boolean {
  // In strict mode, a pod's first policy opens its other direction, unless the trial selects it in that one too.
  const needsBoth = pods.some((pod) => closedBy(index, pod, direction) === 'plugin')
  const checked = needsBoth ? directions : [direction]
  return pods.every((pod) => checked.every((one) => closedBy(index, pod, one) !== 'nothing'))
}

function closedBy(index: PolicyIndex, pod: Pod, direction: Direction): ClosedBy {
  const subject = classOf(index, { kind: 'pod', pod })
  const { policies } = policiesSelecting(index, direction, subject)
  // A first policy in the normal tier would deny what an earlier tier passes on, and what a later tier allows.
  const isolating = policies.filter(({ tier, isolates }) => tier === 'normal' && isolates)
  if (isolating.some(({ source }) => source.object.kind !== 'NetworkPolicy')) return 'other-policy'
  if (isolating.length > 0) return 'network-policy'
  if (policies.length > 0) return 'nothing'
  const ends = { subject, peer: classOf(index, outside), locality: 'apart' } as const
  return decideHop(index, direction, { ends, at: { protocol: 'TCP', port: 80 } }) === 'denied' ? 'plugin' : 'nothing'
}

export function unlabeledPod(namespace: string): Pod {
  return {
    meta: {
      kind: 'Pod',
      namespace,
      name: '',
      labels: {},
      annotations: {},
      ownerReferences: [],
      origin: { file: '' },
      assumed: ['*'],
    },
    containers: [],
    initContainers: [],
    hostNetwork: false,
    dnsPolicy: 'ClusterFirst',
    phase: 'Running',
    podIPs: [],
    hostIPs: [],
    isReady: true,
  }
}
