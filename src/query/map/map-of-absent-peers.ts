/** Placeholders for policy peers that match no known pod, such as the pods that an operator creates. */

import { printRef } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { pluralize } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { matchPeer, policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { PolicyRule } from '#network/policy/rules/policy-rule'
import { externalNode, type MapEdge, type MapNode, type NetworkMap } from './network-map'
import { endpointClassesOf, podNode, podsByWorkload } from './node-endpoints'
import { describePeer, describePorts } from './rule-text'

export function mapOfAbsentPeers(context: Context, isWanted: (node: MapNode) => boolean): NetworkMap {
  const { base } = preparedPoliciesOf(context)
  const workloads = [...podsByWorkload(context).values()].map(([pod]) => podNode(pod))
  const classes = [...new Set(workloads.flatMap((node) => endpointClassesOf(context, base, node)))]
  const known = new Map<PolicyRule, readonly MapNode[]>()
  const absentIn = (rule: PolicyRule): readonly MapNode[] => {
    return getOrAdd(known, rule, () =>
      (rule.action !== 'allow' || rule.peers === 'any' ? [] : rule.peers)
        .filter((peer) => peer.kind === 'pods' && classes.every((of) => matchPeer(base, peer, of) === 'no'))
        .map((peer) => ({
          ...externalNode('unattributed', describePeer(peer, true), 'Not in the input'),
          id: `absent:${describePeer(peer)}`,
        })),
    )
  }
  const nodes = new Map<string, MapNode>()
  const edges = new Map<string, MapEdge>()
  for (const workload of workloads.filter(isWanted))
    for (const direction of ['ingress', 'egress'] as const)
      for (const { policy, rule } of endpointClassesOf(context, base, workload).flatMap(
        (of) => policiesSelecting(base, direction, of).rules,
      ))
        for (const node of absentIn(rule)) {
          nodes.set(node.id, node)
          const [from, to] = direction === 'ingress' ? [node.id, workload.id] : [workload.id, node.id]
          for (const port of describePorts(rule))
            edges.set(`${from}>${to} ${port}`, {
              from,
              to,
              port,
              verdict: 'unknown',
              connections: 0,
              dropped: 0,
              bytes: null,
              reasons: [
                `${printRef(policy.source.object)} ${rule.path}`,
                'Unknown: no pod in the input matches this selector.',
              ],
            })
        }
  const note = `The input has no pod for ${pluralize(nodes.size, 'policy selector')}, shown with a dashed border. An operator or another repository may create these pods.`
  return { nodes: [...nodes.values()], edges: [...edges.values()], notes: nodes.size === 0 ? [] : [note] }
}
