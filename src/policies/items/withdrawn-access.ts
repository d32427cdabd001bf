/** The access that a person takes away by denying or removing an item. */

import { groupBy } from '#base/group-by'
import { containsPrefix, type Prefix } from '#base/prefix'
import { type Access, type AccessEnd, type AddressBlock, accessIn, accessPort } from '#policies/access/access'
import { distinctEnds } from '#policies/access/access-text'
import { containsEnd } from '#policies/access/beyond'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { endOfLabeledPods } from '#policies/decisions/owner-ends'
import { isGuessed, type Need, type Side } from '#policies/needs/need'
import { statedGroupOf } from '#policies/record/pod-groups'
import { accessToClusterIps, endsOfUse } from './chosen-access'
import type { Item } from './item'
import { accessOfParts } from './part-access'
import { selectsOnly } from './rule-ends'

type ClosedItem = Pick<Item, 'kind' | 'parts' | 'connections' | 'widening' | 'crowd'>

/** The item of a rule shows all that the rule admits. That of a connection covers only its own ends and port. */
export function accessWithdrawnBy(assessment: ClusterAssessment, item: ClosedItem): readonly Access[] {
  const written = accessOfParts(assessment.workspace, item.parts)
  if (item.kind !== 'denied' || item.connections.length === 0) return written
  const byOwners = groupBy(item.connections, (need) => `${need.source.owner?.key} ${need.target.owner?.key}`)
  return [...byOwners.values()].flatMap((needs) => {
    const endsAt = (side: Side, ends: readonly AccessEnd[]): readonly AccessEnd[] =>
      distinctEnds([
        ...distinctEnds(ends).filter((end) => needs.some((need) => standsFor(assessment, item, { need, side, end }))),
        ...needs.flatMap((need) => addressesAt(assessment, need, side)),
      ])
    const clients = endsAt(
      'source',
      written.map(({ client }) => client),
    )
    const direct = {
      clients,
      servers: endsAt(
        'target',
        written.map(({ server }) => server),
      ),
      ports: [
        ...needs.map(({ protocol, port }) => accessPort(protocol, port)),
        // A named port is among the parts only because it resolves to the connection's own.
        ...written
          .flatMap(({ ports }) => ports)
          .filter(({ kind }) => kind === 'named' || (kind === 'numbers' && item.widening?.ports)),
      ],
    }
    return [
      direct,
      ...accessToClusterIps(
        assessment,
        clients,
        needs.flatMap(({ uses }) => uses),
      ),
    ].flatMap(accessIn)
  })
}

/** Returns the addresses that an exact rule would name for an end that is not a workload. */
export function addressesAt(
  assessment: ClusterAssessment,
  need: Need,
  side: Side,
): readonly (AccessEnd & AddressBlock)[] {
  if (need[side].owner !== undefined) return []
  return need.uses
    .flatMap((use) => (use.isPredicted ? [] : endsOfUse(assessment, need, use, side)))
    .filter((end) => end.kind === 'range')
}

type EndInRule = { readonly need: Need; readonly side: Side; readonly end: AccessEnd }

/** True if the end of a rule is another name for one side of a connection. */
function standsFor(assessment: ClusterAssessment, item: ClosedItem, { need, side, end }: EndInRule): boolean {
  const { owner, kind } = need[side]
  if (end.kind === 'other') return true
  if (owner !== undefined) {
    const group = statedGroupOf(assessment.inventory, owner)
    return (group !== undefined && containsEnd(endOfLabeledPods(group), end)) || selectsOnly(assessment, end, [owner])
  }
  if (kind === 'guess' || isGuessed(need)) return true
  if (end.kind === 'pods') return selectsOnly(assessment, end, [])
  if (end.kind === 'everyone' || (end.kind === 'entity' && end.name === 'cluster')) return false
  if (end.kind === 'range') return isAboutRange(item, end.cidr)
  const hasLostAddress = need.uses.some(({ pair }) => pair[side].endpoint.kind !== 'address')
  if (kind === 'moving' || hasLostAddress || !isAboutExactPeers(item)) return true
  return end.kind === 'name' ? end.name !== '*' : end.kind === 'entity' && end.name !== 'world'
}

/** Whether a decision about the item concerns every address of a range, and not only its peers inside that range. */
function isAboutRange(item: ClosedItem, range: Prefix): boolean {
  const peer = item.widening?.peer
  if (peer?.kind !== 'ranges') return !isAboutExactPeers(item)
  return peer.blocks.some(({ cidr }) => containsPrefix(cidr, range))
}

/** Whether a decision about the item concerns its recorded peers, and not a range or the internet. */
export function isAboutExactPeers({ kind, widening, crowd, connections }: ClosedItem): boolean {
  return kind === 'denied' && widening?.peer === undefined && crowd === undefined && !connections.some(isGuessed)
}
