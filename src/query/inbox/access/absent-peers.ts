/** The rows for the peers of a workload's rules that select no present pod. A path needs a pod, so they have no other row. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { AccessEnd } from '#policies/access/access'
import { accessOf, editablePoliciesIn, type RuleAccess } from '#policies/access/access-of'
import { printAccessPorts } from '#policies/access/access-text'
import { presentOwnersOf } from '#policies/reach/population'
import type { AccessRow, RowSetting } from './access-row'
import { selects, titleOfEnd } from './match-lines'

export function listAbsentPeers({ population, owner, side }: RowSetting): readonly AccessRow[] {
  const [direction, ownEnd, peerEnd] =
    side === 'source' ? (['ingress', 'server', 'client'] as const) : (['egress', 'client', 'server'] as const)
  const ownPods = population.podsOf(owner)
  const isPresent = memoize((end: AccessEnd): boolean =>
    presentOwnersOf(population.inventory).some((other) => population.podsOf(other).some((pod) => selects(end, pod))),
  )
  const absent = accessOf(editablePoliciesIn(population.policyIndex.cluster, owner.namespace)).filter(
    (access) =>
      access.direction === direction &&
      access[peerEnd].kind === 'pods' &&
      !isForClusterDns(access) &&
      ownPods.some((pod) => selects(access[ownEnd], pod)) &&
      !isPresent(access[peerEnd]),
  )
  return [...groupBy(absent, (access) => titleOfEnd(access[peerEnd]))].map(([peer, same]) => ({
    state: 'allowed',
    peer,
    workload: null,
    ports: printAccessPorts(same.flatMap(({ ports }) => ports)),
    why: [
      'No such pod is in the input. A new one would have this access, if its own policies allow that.',
      ...new Set(same.map(({ rulePath, policy }) => `Admitted by ${rulePath} of ${printRef(policy)}.`)),
    ],
    lastUse: 'Unknown',
    traffic: '',
    rules: [],
    connection: null,
    ids: [],
    actions: [],
  }))
}

/** The page lists no cluster DNS, and an input often lacks its pods. */
function isForClusterDns({ direction, ports }: RuleAccess): boolean {
  return direction === 'egress' && ports.every((port) => port.kind === 'numbers' && port.from === 53 && port.to === 53)
}
