/** Finds the workloads that one workload may call, or that may call it, without evaluating every pair. */

import { getOrAdd } from '#base/get-or-add'
import { addToGroup } from '#base/group-by'
import { memoize } from '#base/memoize'
import { idOfPeer, matchPeer, policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { Direction, PeerMatch } from '#network/policy/rules/policy-rule'
import type { PodOwner } from '#policies/record/pod-owners'
import { podInUnknownNamespace } from './candidate-pods'
import { evaluateDirectionPorts } from './direction-ports'
import { waypointsIn } from './mesh-access'
import { demandOf, nameTrait } from './pod-requirements'
import { type Member, type Population, presentOwnersOf } from './population'
import { exposedOwnersOf } from './ways'

/** Returns every workload that this direction of the owner's pods allows, also through a waypoint, and possibly more. */
export function possiblePeersOf(population: Population, direction: Direction, owner: PodOwner): readonly PodOwner[] {
  // No rule need name the ends of a call that a node forwards.
  const exposed = exposedOwnersOf(population)
  if (direction === 'ingress' && exposed.has(owner)) return presentOwnersOf(population.inventory)
  const direct = population.podsOf(owner).map((pod) => peersOfPod(population, direction, pod))
  const relays = waypointsIn(population).filter(
    ({ owner: relay }) => !relay || direct.some((peers) => peers?.includes(relay)),
  )
  const lists = [...direct, ...relays.map((relay) => peersOfPod(population, direction, relay))]
  return lists.includes(undefined)
    ? presentOwnersOf(population.inventory)
    : [...new Set([...lists.flatMap((one) => one ?? []), ...(direction === 'egress' ? exposed : [])])]
}

/** Returns the workloads that a pod's rules name, or undefined if they can admit any workload. */
function peersOfPod(population: Population, direction: Direction, { of }: Member): readonly PodOwner[] | undefined {
  const { rules } = policiesSelecting(population.policyIndex, direction, of)
  const { allowed, unknown } = evaluateDirectionPorts(population, direction, of, podInUnknownNamespace(population).of)
  if (allowed.size + unknown.size > 0 || rules.some(({ rule }) => rule.action !== 'allow' || rule.peers === 'any'))
    return undefined
  return rules.flatMap(({ peers }) => (peers === 'any' ? [] : peers.flatMap((peer) => ownersAt(population, peer))))
}

const matching = memoize((_population: Population) => new Map<number, readonly PodOwner[]>())

const ownersByNamespace = memoize(({ inventory }: Population) => {
  const found = new Map<string, PodOwner[]>()
  for (const owner of presentOwnersOf(inventory)) addToGroup(found, owner.namespace, owner)
  return found
})

function ownersAt(population: Population, peer: PeerMatch): readonly PodOwner[] {
  const { policyIndex, inventory, podsOf } = population
  return getOrAdd(matching(population), idOfPeer(policyIndex, peer), () => {
    const demand = demandOf(peer)
    if (demand === 'none') return []
    const named =
      demand === 'opaque' ? undefined : demand.find(({ key, operator }) => key === nameTrait && operator === 'In')
    const near =
      named?.values.flatMap((name) => ownersByNamespace(population).get(name) ?? []) ?? presentOwnersOf(inventory)
    return near.filter((owner) => podsOf(owner).some(({ of }) => matchPeer(policyIndex, peer, of) !== 'no'))
  })
}
