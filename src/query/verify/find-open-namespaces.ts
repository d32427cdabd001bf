/** Finds the namespaces that stay open although every node enforces policies. */

import { compareText } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { withEnforcementAssumed } from '#diagnosis/context/platform/enforcement'
import { emptyDirectory, indexDirectory } from '#flows/directory'
import { isTestNamespace } from '#flows/packet-test'
import { resolvedPod } from '#network/policy/audit/flow-endpoints'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import { evaluatePolicies } from '#network/policy/evaluate/evaluate-policies'
import type { Direction } from '#network/policy/rules/policy-rule'
import { directions } from '#policies/access/access'
import { reviewedPoliciesOf } from '#policies/assessment/assess-cluster'
import { podWithoutLabels } from '#policies/assessment/namespace-view'
import { isolatedDirections } from '#policies/change/isolation'
import { listTrials, withoutTrials } from '#policies/trial/list-trials'
import { isPlatformNamespace } from '#policies/trial/platform-namespaces'

export type OpenNamespace = {
  readonly namespace: string
  /** The directions without a default deny. One that a policy opens to everyone on every port has none. */
  readonly withoutDefaultDeny: readonly Direction[]
  /** Set if the namespace or one of its workloads is on trial. */
  readonly isOnTrial: boolean
  /** Set for a namespace such as kube-system, which `--start all` does not close. */
  readonly isPlatform: boolean
}

export function findOpenNamespaces(context: Context, nowMs: number): readonly OpenNamespace[] {
  const { cluster } = context
  const index = reviewedPoliciesOf(withEnforcementAssumed({ ...context, cluster: withoutTrials(cluster) }))
  const directory = indexDirectory(emptyDirectory)
  const newPodOf = (namespace: string): Endpoint => resolvedPod(index, directory, podWithoutLabels(namespace)).endpoint
  const stranger = newPodOf('any namespace')
  const isOpenToEveryone = (pod: Endpoint, direction: Direction): boolean => {
    const [source, target] = direction === 'egress' ? [pod, stranger] : [stranger, pod]
    return [1, 65_535].every(
      (port) => evaluatePolicies(index, { source, target, protocol: 'TCP', port })[direction].decision === 'allowed',
    )
  }
  // A trial also has policies in the namespaces of its peers. Those are named only if the trial names no valid subject.
  const onTrial = new Set(
    listTrials(cluster, nowMs).flatMap(({ subject, policies }) =>
      (subject === undefined ? policies : [subject]).map(({ namespace }) => namespace),
    ),
  )
  return [...cluster.namespaces.keys()]
    .filter((namespace) => !isTestNamespace(namespace))
    .sort(compareText)
    .map((namespace) => {
      const pod = newPodOf(namespace)
      const closed = isolatedDirections(index, pod).filter((direction) => !isOpenToEveryone(pod, direction))
      return {
        namespace,
        withoutDefaultDeny: directions
          .filter((direction) => !closed.includes(direction))
          .toSorted((a, b) => compareText(b, a)),
        isOnTrial: onTrial.has(namespace),
        isPlatform: isPlatformNamespace(namespace),
      }
    })
    .filter(({ withoutDefaultDeny, isOnTrial }) => withoutDefaultDeny.length > 0 || isOnTrial)
}
