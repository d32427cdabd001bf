/** A baseline is one rule for every pod of each closed namespace, for a peer that most namespaces share. */

import { memoize } from '#base/memoize'
import type { EndpointPair } from '#network/policy/audit/denials'
import { hasPortNumbers } from '#network/policy/audit/evaluate-flow'
import { hopsOfPair } from '#network/policy/audit/explain-pair'
import type { AuditEndpoint } from '#network/policy/audit/flow-endpoints'
import { decideHop } from '#network/policy/evaluate/evaluate-direction'
import type { Direction } from '#network/policy/rules/policy-rule'
import { ownersWithTitle } from '#policies/decisions/owners-by-title'
import { workloadEnd } from '#policies/needs/need'
import type { PodOwner } from '#policies/record/pod-owners'
import type { Judging } from '#policies/standing/judging'
import type { DecidedConnection } from '#policies/store/decisions'
import { everyPod } from '#policies/store/end-titles'
import { idOfBaselineKey } from '#policies/store/item-id'
import type { ClusterAssessment } from './assess-cluster'

/** `direction` is that of the namespaces' pods, so it is `ingress` for a peer that scrapes them. */
export type Baseline = Pick<EndpointPair, 'protocol' | 'port'> & {
  readonly direction: Direction
  readonly peer: PodOwner
}

export function idOfBaseline({ direction, peer, port, protocol }: Baseline): string {
  return idOfBaselineKey(direction, peer.key, `${port}/${protocol}`)
}

export function connectionOfBaseline({ direction, peer, port, protocol }: Baseline): DecidedConnection {
  const { title } = workloadEnd(peer)
  const [source, target] = direction === 'ingress' ? [title, everyPod] : [everyPod, title]
  return { source, target, port, protocol, addresses: [] }
}

function isBaselineConnection({ source, target }: DecidedConnection): boolean {
  return source === everyPod || target === everyPod
}

/** The baselines that the user has taken, which a namespace that starts later gets too. */
export const takenBaselines = memoize(
  ({ decisions, inventory }: Pick<ClusterAssessment, 'decisions' | 'inventory'>): readonly Baseline[] => {
    return [...decisions.byId.values()].flatMap(({ verb, id, subject }): readonly Baseline[] => {
      if (verb !== 'accept' || typeof subject === 'string') return []
      const { source, target, port, protocol } = subject
      if (!hasPortNumbers(protocol) || !isBaselineConnection(subject)) return []
      const direction = source === everyPod ? 'egress' : 'ingress'
      return ownersWithTitle(inventory, direction === 'egress' ? target : source)
        .map((peer): Baseline => ({ direction, peer, port, protocol }))
        .filter((baseline) => idOfBaseline(baseline) === id)
    })
  },
)

export function oppositeOf(direction: Direction): Direction {
  return direction === 'ingress' ? 'egress' : 'ingress'
}

export function pairOfBaseline(
  { endpointOf }: Judging,
  { direction, peer, protocol, port }: Baseline,
  pod: AuditEndpoint,
): EndpointPair {
  const [source, target] = direction === 'egress' ? [pod, endpointOf(peer)] : [endpointOf(peer), pod]
  return { source, target, protocol, port }
}

/** Whether one direction allows the baseline's connection for this pod. So the user's own baseline counts. */
export function allowsBaseline(
  judging: Judging,
  baseline: Baseline,
  pod: AuditEndpoint,
  direction: Direction,
): boolean {
  const hops = hopsOfPair(judging.policyIndex, pairOfBaseline(judging, baseline, pod))
  return decideHop(judging.policyIndex, direction, hops[direction]) === 'allowed'
}
