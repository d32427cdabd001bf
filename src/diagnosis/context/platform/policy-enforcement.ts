/** Whether this cluster enforces a policy. Every command, metric and page takes its answer from here. */

import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { joinWithLimit } from '#base/text'
import { calicoNetworkPolicyKind } from '#objects/model/calico'
import type { Cluster } from '#objects/model/cluster'
import type { Meta } from '#objects/model/meta'
import { policyMapsOf } from '#objects/model/policy-kinds'
import { agentsOf } from './agents'
import { absentKindsOf, platformOf } from './detect-platform'
import type { PolicyEnforcement, PolicyTraits } from './kind-support'
import { otherKindFix, supportOf } from './kind-support'

export function enforcementOf(cluster: Cluster, policy: PolicyTraits): PolicyEnforcement {
  return getOrAdd(knownAnswers(cluster), `${policy.kind} ${policy.priority}`, () => findAnswer(cluster, policy))
}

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
 * Describes the nodes whose policy agent is not ready. Some agents then leave their node open, and others keep their last rules.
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
  return undefined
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
      return { meta, kind, enforcement: enforcementOf(cluster, { kind, priority: priorities.get(meta) }) }
    }),
  )
})
