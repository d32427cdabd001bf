/** The access that a person takes away by denying or removing an item. */

import { groupBy } from '#base/group-by'
import { printIp } from '#base/ip'
import { matchesSelector } from '#objects/model/selector'
import { type Access, type AccessEnd, accessIn, accessPort, namespaceOfEnd, rangeEnds } from '#policies/access/access'
import { distinctEnds } from '#policies/access/access-text'
import { containsEnd } from '#policies/access/beyond'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { selectsPod } from '#policies/assessment/assessed-access'
import { endOfLabeledPods } from '#policies/decisions/owner-ends'
import { accessToClusterIps } from '#policies/items/chosen-access'
import type { Item } from '#policies/items/item'
import { accessOfParts } from '#policies/items/part-access'
import { isGuessed, type Need, type Side } from '#policies/needs/need'
import { statedGroupOf } from '#policies/record/pod-groups'
import type { PodOwner } from '#policies/record/pod-owners'
import { type PodInventory, selectionOf } from '#policies/record/select-pods'
import type { Judging } from '#policies/standing/judging'
import { isAboutExactPeers } from './parts-to-close'

/** The item of a rule shows all that the rule admits. That of a connection covers only its own ends and port. */
export function accessWithdrawnBy(assessment: ClusterAssessment, item: Item): readonly Access[] {
  const written = accessOfParts(assessment.workspace, item.parts)
  if (item.kind !== 'denied') return written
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
function standsFor(assessment: ClusterAssessment, item: Item, { need, side, end }: EndInRule): boolean {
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

/**
 * True if a selector requires a label, and matches no running workload but these and those with the same labels.
 * A handwritten rule, or one for a Service, can name a workload by fewer labels than its own selector has.
 */
export function selectsOnly({ inventory, endpointOf }: Judging, end: AccessEnd, owners: readonly PodOwner[]): boolean {
  if (end.kind !== 'pods' || matchesSelector(end.pods, {})) return false
  const meant = new Set(owners.flatMap((owner) => selectedWith(inventory, owner)))
  const namespace = namespaceOfEnd(end)
  const near = namespace === undefined ? [...inventory.byKey.values()] : (inventory.byLabel.get(namespace) ?? [])
  const isSelected = (other: PodOwner): boolean =>
    [...other.running.values()].some((labels) => selectsPod(end, { ...endpointOf(other).of, labels }))
  return near.every((other) => meant.has(other) || other.isHostNetwork || !isSelected(other))
}

/** The owner, and the others that its selector matches. */
export function selectedWith(inventory: PodInventory, owner: PodOwner): readonly PodOwner[] {
  return [owner, ...(selectionOf(inventory, owner)?.others ?? [])]
}
