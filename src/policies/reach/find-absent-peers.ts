/** Finds the peers of some workloads' rules that select no present pod. A path needs a pod, so no path shows them. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { AccessEnd } from '#policies/access/access'
import { accessOf, editablePoliciesIn, type RuleAccess } from '#policies/access/access-of'
import { printAccessEnd, printPortsByProtocol } from '#policies/access/access-text'
import type { PodOwner } from '#policies/record/pod-owners'
import { type Population, presentOwnersOf } from './population'
import { selects } from './selects'

export type AbsentPeer = {
  /** Its selectors, as `NAMESPACE/LABELS`. */
  readonly peer: string
  /** In the form of a path's ports, such as `TCP 80,443; UDP 53`. A named port keeps its name. */
  readonly ports: string
  /** Each is the path of a rule, with its policy. */
  readonly rules: readonly string[]
}

export function findAbsentPeers(
  population: Population,
  owners: readonly PodOwner[],
  direction: Direction,
): readonly AbsentPeer[] {
  const [ownEnd, peerEnd] = direction === 'ingress' ? (['server', 'client'] as const) : (['client', 'server'] as const)
  const selectsAny = (end: AccessEnd, some: readonly PodOwner[]): boolean =>
    some.some((owner) => population.podsOf(owner).some((pod) => selects(end, pod)))
  const isPresent = memoize((end: AccessEnd): boolean => selectsAny(end, presentOwnersOf(population.inventory)))
  const absent = [...groupBy(owners, ({ namespace }) => namespace)].flatMap(([namespace, own]) =>
    accessOf(editablePoliciesIn(population.policyIndex.cluster, namespace)).filter(
      (access) =>
        access.direction === direction &&
        access[peerEnd].kind === 'pods' &&
        !isForClusterDns(access) &&
        selectsAny(access[ownEnd], own) &&
        !isPresent(access[peerEnd]),
    ),
  )
  return [...groupBy(absent, (access) => printAccessEnd(access[peerEnd]))].map(([peer, same]) => ({
    peer,
    ports: printPortsByProtocol(same.flatMap(({ ports }) => ports)),
    rules: [...new Set(same.map(({ rulePath, policy }) => `${rulePath} of ${printRef(policy)}`))],
  }))
}

/** The lists of a workload leave out cluster DNS, and an input often lacks its pods. */
function isForClusterDns({ direction, ports }: RuleAccess): boolean {
  return direction === 'egress' && ports.every((port) => port.kind === 'numbers' && port.from === 53 && port.to === 53)
}
