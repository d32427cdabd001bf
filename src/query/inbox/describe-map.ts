/** The map of the flows that a review has read. A broker draws its map from its database instead. */

import { groupBy } from '#base/group-by'
import { printInstant } from '#flows/instant'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { countSuccesses, countUse } from '#policies/needs/count-use'
import { type End, isRecorded, type Need, type Side, sides } from '#policies/needs/need'
import { externalNode, type MapEdge, type MapNode, type NetworkMap, objectNode } from '#query/map/network-map'

export function describeMap({ clusterNeeds }: Pick<ClusterAssessment, 'clusterNeeds'>): NetworkMap {
  const nodes = new Map<string, MapNode>()
  const idAt = (need: Need, side: Side): string => {
    const node = nodeOf(need[side], side)
    nodes.set(node.id, node)
    return node.id
  }
  const links = [...clusterNeeds.all.values()]
    .filter((need) => isRecorded(need) && need.inheritedFrom === undefined)
    .map((need) => {
      const [from = '', to = ''] = sides.map((side) => idAt(need, side))
      return { need, from, to, port: need.port === 0 ? need.protocol : `${need.port}/${need.protocol}` }
    })
  const edges = [...groupBy(links, ({ from, to, port }) => `${from}>${to} ${port}`).values()].flatMap((same) =>
    edgeOf(
      same[0],
      same.map(({ need }) => need),
    ),
  )
  return { nodes: [...nodes.values()], edges, notes: [] }
}

function nodeOf({ owner, kind, role, title }: End, side: Side): MapNode {
  if (owner !== undefined) return { ...objectNode(owner.namespace, owner), id: owner.key }
  if (role === 'nodes' || role === 'any-node' || role === 'api-server') return externalNode('node', title, 'Node')
  if (kind === 'unattributed') return externalNode('unattributed', title, 'No pod at flow time')
  // A public server has thousands of clients, which share one card.
  if (kind === 'public' && side === 'source')
    return { ...externalNode('external', 'Internet', 'External clients'), id: 'external:Internet clients' }
  return externalNode('external', title, kind === 'public' ? 'Internet' : kind === 'name' ? 'DNS name' : 'Address')
}

function edgeOf({ from, to, port }: Pick<MapEdge, 'from' | 'to' | 'port'>, needs: readonly Need[]): readonly MapEdge[] {
  const use = countUse(needs)
  if (use === undefined) return []
  const { count, failed, bytes, firstSeen, lastSeen } = use
  const hasRecovered = failed > 0 && 2 * failed < count && countSuccesses(needs)?.lastSeen === lastSeen
  const reasons = [...new Set(needs.flatMap((need) => [...need.reasons]))]
  return [
    {
      from,
      to,
      port,
      verdict: failed === 0 ? 'allowed' : failed >= count ? 'dropped' : 'mixed',
      connections: count,
      dropped: Math.min(failed, count),
      bytes: bytes === 0 ? null : bytes,
      firstSeen: printInstant(firstSeen),
      lastSeen: printInstant(lastSeen),
      ...(hasRecovered && { hasRecovered }),
      ...(reasons.length > 0 && { reasons }),
    },
  ]
}
