/** The access that a person takes away by denying or removing an item. */

import { groupBy } from '#base/group-by'
import { printIp } from '#base/ip'
import { type Access, type AccessEnd, accessIn, accessPort, rangeEnds } from '#policies/access/access'
import { distinctEnds } from '#policies/access/access-text'
import { containsEnd } from '#policies/access/beyond'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { endOfLabeledPods } from '#policies/decisions/owner-ends'
import { isGuessed, type Need, type Side } from '#policies/needs/need'
import { statedGroupOf } from '#policies/record/pod-groups'
import { accessToClusterIps } from './chosen-access'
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
        ...rangeEnds(needs.flatMap((need) => addressesAt(need, side))),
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

function addressesAt({ uses }: Need, side: Side): readonly string[] {
  return uses.flatMap(({ pair: { [side]: end } }) => (end.endpoint.kind === 'address' ? printIp(end.endpoint.ip) : []))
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
  const hasLostAddress = need.uses.some(({ pair }) => pair[side].endpoint.kind !== 'address')
  if (kind === 'moving' || hasLostAddress || !isAboutExactPeers(item)) return true
  return end.kind === 'name' ? end.name !== '*' : end.kind === 'entity' && end.name !== 'world'
}

/** Whether a decision about the item concerns its recorded peers, and not a range or the internet. */
export function isAboutExactPeers({ kind, widening, crowd, connections }: ClosedItem): boolean {
  return kind === 'denied' && widening?.peer === undefined && crowd === undefined && !connections.some(isGuessed)
}
