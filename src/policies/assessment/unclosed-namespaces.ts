/** Finds the namespaces of the running cluster in which the policy of `namespace *` would change a connection. */

import { isTestNamespace } from '#flows/packet-test'
import { clusterDnsAccess } from '#network/policy/cluster-dns-access'
import { classOf } from '#network/policy/evaluate/classify'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { Direction } from '#network/policy/rules/policy-rule'
import { isEmptySelector } from '#network/policy/selector-text'
import { isClusterDefault } from '#objects/model/cluster-default'
import { directions } from '#policies/access/access'
import type { UnclosedNamespace } from '#policies/check/known-ends'
import { closedSelectors, unlabeledPod } from '#policies/trial/closed-selectors'
import { namespacesOf } from '#policies/trial/find-subject'
import type { ClusterAssessment } from './assess-cluster'
import { isRunningCluster } from './cluster-platform'

/** Returns undefined unless the objects are those of a whole running cluster. Every complete list of namespaces has kube-system. */
export function findUnclosedNamespaces(
  assessment: ClusterAssessment,
  // A trial allows everything beside the policy too, and the policy changes nothing at its end.
  policyIndex: PolicyIndex = assessment.todayWithoutTrials.policyIndex,
): readonly UnclosedNamespace[] | undefined {
  const { cluster } = assessment.context
  if (!isRunningCluster(assessment) || !cluster.namespaces.has('kube-system')) return undefined
  const { isReachedBy } = clusterDnsAccess(policyIndex)
  return namespacesOf(cluster)
    .filter((name) => !isTestNamespace(name) && cluster.namespaces.get(name)?.meta.deletionTimestamp === undefined)
    .flatMap((namespace) => {
      const pod = classOf(policyIndex, { kind: 'pod', pod: unlabeledPod(namespace) })
      const { policies } = policiesSelecting(policyIndex, 'egress', pod)
      if (policies.some(({ source }) => isClusterDefault(cluster, source.object))) return []
      const open = directions.filter((direction) => !isClosed(policyIndex, namespace, direction))
      return open.length > 0 || !isReachedBy(pod, 'UDP') ? { namespace, open } : []
    })
}

function isClosed(policyIndex: PolicyIndex, namespace: string, direction: Direction): boolean {
  return closedSelectors(policyIndex, namespace, direction).some(isEmptySelector)
}
