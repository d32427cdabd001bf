/** Whether this cluster enforces a policy. Every command, metric and page takes its answer from here. */

import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { joinWithLimit } from '#base/text'
import { calicoNetworkPolicyKind } from '#objects/model/calico'
import type { Cluster } from '#objects/model/cluster'
import type { Meta } from '#objects/model/meta'
import type { NetworkComponent } from '#objects/model/platforms'
import { fargateLabel } from '#objects/model/platforms'
import { policyMapsOf } from '#objects/model/policy-kinds'
import { agentsOf } from './agents'
import { absentKindsOf, platformOf } from './detect-platform'
import type { PolicyEnforcement, PolicyTraits } from './kind-support'
import { otherKindFix, supportOf } from './kind-support'

export function enforcementOf(cluster: Cluster, policy: PolicyTraits): PolicyEnforcement {
  const ofKind = getOrAdd(knownAnswers(cluster), `${policy.kind} ${policy.priority}`, () => findAnswer(cluster, policy))
  return ofKind.answer === 'no' ? ofKind : (fargateAnswersOf(cluster).get(policy.namespace ?? '') ?? ofKind)
}

/** No policy applies to a pod on EKS Fargate. A namespace that also has other pods is only partly closed. */
const fargateAnswersOf = memoize(({ nodes, pods }: Cluster): ReadonlyMap<string, PolicyEnforcement> => {
  const isFargate = (name: string): boolean => nodes.get(name)?.meta.labels[fargateLabel[0]] === fargateLabel[1]
  if (![...nodes.keys()].some(isFargate)) return new Map()
  const placed = [...pods.values()].filter(({ nodeName, hostNetwork }) => nodeName && !hostNetwork)
  const answers = [...groupBy(placed, ({ meta }) => meta.namespace)].flatMap(([namespace, own]) => {
    const count = own.filter(({ nodeName = '' }) => isFargate(nodeName)).length
    const isWhole = count === own.length
    const answer: PolicyEnforcement = {
      answer: isWhole ? 'no' : 'unknown',
      reason: `${isWhole ? 'the' : 'some'} pods of ${namespace} run on Fargate, where no network policy is enforced`,
      fix: 'move the pods from Fargate to EC2 nodes',
    }
    return count === 0 ? [] : [[namespace, answer] as const]
  })
  return new Map(answers)
})

const knownAnswers = memoize((_cluster: Cluster) => new Map<string, PolicyEnforcement>())

const probeFix = 'test a denied connection with portolan explain CLIENT SERVER --probe'

function findAnswer(cluster: Cluster, policy: PolicyTraits): PolicyEnforcement {
  const { enforcement, distribution } = platformOf(cluster)
  if (enforcement.kind === 'none')
    return { answer: 'no', reason: `NetworkPolicy is not enforced: ${enforcement.reason}`, fix: enforcement.fix }
  if (enforcement.kind === 'unknown')
    return {
      answer: 'unknown',
      reason: enforcement.condition ?? 'the input shows no network plugin that Portolan knows to enforce policies',
      fix: probeFix,
    }
  const support = absentKindsOf(cluster, distribution).includes(policy.kind)
    ? undefined
    : weakestFirst(enforcement.agents.map((row) => supportOf(cluster, row, policy))).at(-1)
  if (support?.answer === 'yes') return downAgentOf(cluster) ?? support
  const lacking = support ?? {
    answer: 'no',
    reason: `${policy.kind} is not enforced by ${joinWithLimit(enforcement.by)}`,
    fix: otherKindFix,
  }
  if (enforcement.isComplete || lacking.answer === 'unknown') return lacking
  return {
    ...lacking,
    answer: 'unknown',
    reason: `${lacking.reason}, and the input does not show whether another agent runs`,
  }
}

/**
 * Describes the nodes whose policy agent is missing or not ready. Some agents then leave their node open, and others keep their last rules.
 * During a rollout a node has two pods, and one ready pod is enough.
 */
export function downAgentOf(cluster: Cluster): Extract<PolicyEnforcement, { fix: string }> | undefined {
  const { enforcement } = platformOf(cluster)
  for (const { agent, title } of enforcement.kind === 'enforced' ? enforcement.agents : []) {
    const pods = agentsOf(cluster, agent).flatMap(({ pod }) => (pod?.nodeName ? pod : []))
    const nodes = [...groupBy(pods, ({ nodeName = '' }) => nodeName)].flatMap(([node, own]) =>
      own.some(({ isReady }) => isReady) ? [] : node,
    )
    if (nodes.length === 0) continue
    return {
      answer: 'unknown',
      reason: `${title} is not ready on ${joinWithLimit(nodes, 3)}, so the policies may not be enforced there`,
      fix: 'read the log and the events of its pod',
    }
  }
  return missingAgentOf(cluster)
}

/** A node can have a pod network without a policy agent, if those are two DaemonSets. */
function missingAgentOf(cluster: Cluster): Extract<PolicyEnforcement, { fix: string }> | undefined {
  const { enforcement, plugins } = platformOf(cluster)
  if (enforcement.kind !== 'enforced') return undefined
  const nodesOf = (agent: NetworkComponent): readonly string[] =>
    agentsOf(cluster, agent).flatMap(({ pod }) => pod?.nodeName ?? [])
  const enforcing = enforcement.agents.map(({ agent }) => nodesOf(agent))
  // A distribution can have an agent that is not a pod.
  if (enforcing.some((nodes) => nodes.length === 0)) return undefined
  const covered = new Set(enforcing.flat())
  const missing = [...new Set(plugins.flatMap(({ agents }) => agents.flatMap(nodesOf)))].filter(
    (node) => !covered.has(node),
  )
  if (missing.length === 0) return undefined
  return {
    answer: 'unknown',
    reason: `${joinWithLimit(enforcement.by)} has no pod on ${joinWithLimit(missing, 3)}, so the policies may not be enforced there`,
    fix: 'check the node selector and the tolerations of its DaemonSet',
  }
}

const strength = { no: 0, unknown: 1, yes: 2 } as const

export function weakestFirst(answers: readonly PolicyEnforcement[]): readonly PolicyEnforcement[] {
  return answers.toSorted((a, b) => strength[a.answer] - strength[b.answer])
}

export type JudgedPolicy = { readonly meta: Meta; readonly kind: string; readonly enforcement: PolicyEnforcement }

/** Every policy of the cluster, with its answer. */
export const judgedPoliciesOf = memoize((cluster: Cluster): readonly JudgedPolicy[] => {
  const priorities = new Map([...cluster.tierPolicies.values()].map(({ meta, priority }) => [meta, priority]))
  return policyMapsOf(cluster).flatMap((policies) =>
    [...policies.values()].map(({ meta }) => {
      // One of Calico's kinds is also called NetworkPolicy.
      const kind =
        policies === cluster.calicoPolicies && meta.kind === 'NetworkPolicy' ? calicoNetworkPolicyKind : meta.kind
      return {
        meta,
        kind,
        enforcement: enforcementOf(cluster, { kind, namespace: meta.namespace, priority: priorities.get(meta) }),
      }
    }),
  )
})
