/** Evaluates a connection between map nodes against the current policies. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { parseIp } from '#base/ip'
import { type Context, memoizePerContext } from '#context/context'
import { contextWithEnforcedPolicies } from '#context/platform/enforcement'
import { preparedPoliciesOf } from '#context/policies'
import { isHandshakeFailure } from '#flows/assess-health'
import { workloadOwningPod } from '#flows/pod-workload'
import type { Pod } from '#model/pod'
import type { EndpointClass } from '#policy/evaluate/endpoint'
import { evaluateDirection } from '#policy/evaluate/evaluate-direction'
import { classOf, type PolicyIndex } from '#policy/evaluate/prepare-policies'
import type { ProtocolAndPort } from '#policy/evaluate/semantics'
import { type FailureCause, type MapNode, type NetworkMap, objectNode } from './network-map'

/** Uses the same owner as recorded flows, so that all maps have the same node IDs. */
export function podNode({ meta }: Pod): MapNode {
  const owners = meta.ownerReferences.map((owner) => ({ ...owner, isController: owner.controller === true }))
  return objectNode(
    meta.namespace,
    workloadOwningPod({ owners, labels: meta.labels }) ?? { kind: 'Pod', name: meta.name },
  )
}

export const podsByWorkload = memoizePerContext(({ cluster }) =>
  groupBy(cluster.pods.values(), (pod) => podNode(pod).id),
)

/** Empty if the objects have no such workload, or the owner of the IP is unknown. */
export function endpointClassesOf(
  context: Context,
  index: PolicyIndex,
  { id, kind, addresses }: Pick<MapNode, 'id' | 'kind' | 'addresses'>,
): readonly EndpointClass[] {
  const classes =
    kind === 'external'
      ? addresses.flatMap((address) => parseIp(address) ?? []).map((ip) => classOf(index, { kind: 'address', ip }))
      : (podsByWorkload(context).get(id) ?? []).map((pod) => classOf(index, { kind: 'pod', pod }))
  return [...new Set(classes)]
}

export function parsePortLabel(label: string): ProtocolAndPort | undefined {
  const [, port, protocol] = /^(\d+)\/(\w+)$/.exec(label) ?? []
  return protocol === 'TCP' || protocol === 'UDP' || protocol === 'SCTP' ? { protocol, port: Number(port) } : undefined
}

export type FailedConnection = {
  readonly from: MapNode
  readonly to: MapNode
  readonly port: string
  readonly cause: FailureCause
}
export type ExplainedFailure = { readonly cause: FailureCause; readonly policies: string[] }

/**
 * Determines why a connection failed. To the client, a policy drop looks like a timeout, so the policies are evaluated. A refusal
 * needs no evaluation.
 */
export function explainFailure(context: Context, { from, to, port, cause }: FailedConnection): ExplainedFailure {
  const at = parsePortLabel(port)
  if (cause === 'refused' || !isHandshakeFailure(cause) || at === undefined || !context.hasObjects)
    return { cause, policies: [] }
  const { policyIndex } = preparedPoliciesOf(contextWithEnforcedPolicies(context))
  const names = endpointClassesOf(context, policyIndex, from).flatMap((source) =>
    endpointClassesOf(context, policyIndex, to).flatMap((target) =>
      (['egress', 'ingress'] as const).flatMap((direction) => {
        const [subject, peer] = direction === 'egress' ? [source, target] : [target, source]
        if (subject.kind === 'address') return []
        const { directionRules, rules, explained } = evaluateDirection(policyIndex, direction, {
          ends: { subject, peer, locality: 'apart' },
          at,
        })
        if (explained.decision !== 'denied') return []
        const denying = rules.filter(({ rule }) => rule.action === 'deny' && explained.deciding.has(rule))
        const policies =
          denying.length > 0
            ? denying.map(({ policy }) => policy)
            : directionRules.policies.filter(({ isolates }) => isolates)
        return policies.map((policy) => printRef(policy.source.object))
      }),
    ),
  )
  return { cause: names.length > 0 ? 'denied' : cause, policies: [...new Set(names)] }
}

export function addFailureCauses(context: Context, map: NetworkMap): NetworkMap {
  const nodes = new Map(map.nodes.map((node) => [node.id, node]))
  const edges = map.edges.map((edge) => {
    if (edge.cause === undefined) return edge
    const [from, to] = [nodes.get(edge.from), nodes.get(edge.to)]
    if (from === undefined || to === undefined) return edge
    const { cause, policies } = explainFailure(context, { from, to, port: edge.port, cause: edge.cause })
    return { ...edge, cause, ...(policies.length > 0 && { policies }) }
  })
  return { ...map, edges }
}
