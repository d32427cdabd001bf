/** Lists a connection between two reviewed namespaces under one of them, so that it is one item. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { overridesNamespaces } from '#network/policy/rules/deny-precedence'
import { isPing } from '#policies/access/access'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { isDeniedToday } from '#policies/assessment/denied-today'
import type { EditScope } from '#policies/assessment/namespace-view'
import { type Assessed, removableObstacles, viewOf } from '#policies/assessment/namespace-view'
import { guaranteeAgainst } from '#policies/decisions/stated-patterns'
import {
  type ClusterNeeds,
  hasOnlyFailed,
  homeOf,
  isRecorded,
  type Need,
  namespacesOf,
  ownersOf,
  subjectOf,
} from '#policies/needs/need'
import type { PodOwner } from '#policies/record/pod-owners'
import { ownerOfPod } from '#policies/record/pod-owners'
import { blockedOf } from '#policies/standing/blocked'
import { failsOnReconnect } from '#policies/standing/fails-on-reconnect'
import type { Obstacle } from '#policies/standing/judge-need'
import type { Standing } from '#policies/standing/standing'
import { itemId } from '#policies/store/item-id'
import type { Trial } from '#policies/trial/list-trials'
import { irregularityOf } from './irregularity'
import { unseenWorkloads } from './unseen-workloads'

/** This many workloads with the same peer are one item. */
export const minSharing = 3

export function isListedHere(assessed: Assessed, need: Need): boolean {
  const [client, server] = namespacesOf(need)
  const { judged, namespace } = assessed
  if (client === undefined) return namespace === [...judged][0]
  if (!judged.has(namespace)) return isListedWhileOpen(assessed, need)
  if (server === undefined || !judged.has(client) || !judged.has(server)) return true
  const denying = new Set(
    assessed.verdictOf(need).obstacles.map(({ direction }) => (direction === 'egress' ? client : server)),
  )
  if (need.serverBundle !== undefined && denying.size > 0) return denying.has(namespace)
  const awaited = awaitedWorkload(assessed, need) ?? ownersOf(need).find((owner) => trialOf(assessed, owner))
  if (awaited !== undefined) return namespace === awaited.namespace
  if (need.standIn !== undefined && need.bundle?.widening) return namespace === homeOf(need.standIn)
  // The ports of a range are one item, whichever end denies each of them.
  if (hasOnlyFailed(need) || need.bundle?.widening?.ports !== undefined) return namespace === client
  if (denying.size === 1) return denying.has(namespace)
  const isFanOut = (fanOutsOf(assessed.clusterNeeds).get(fanOutKey(need))?.length ?? 0) >= minSharing
  // An unusual connection stays with its client, where it can be part of a scan. Both ends must judge that by one record.
  return (
    namespace ===
    (isFanOut && irregularityOf(viewOf(assessed.assessment, client), need) === undefined ? server : client)
  )
}

/** True if a namespace that is not being closed lists the need: it is recorded, and the present policies break it. */
function isListedWhileOpen(assessed: EditScope & Pick<Assessed, 'needs' | 'period'>, need: Need): boolean {
  const { judged, namespaces, namespace, today } = assessed
  if (!isRecorded(need) || namespacesOf(need).some((name) => judged.has(name))) return false
  const denying = assessed
    .verdictOf(need)
    .obstacles.flatMap(({ direction }) => subjectOf(need, direction).owner?.namespace ?? [])
  if ((denying.find((name) => namespaces.has(name)) ?? namespace) !== namespace) return false
  if (blockedOf(today, need) !== undefined || failsOnReconnect(assessed, need)) return true
  if (today.verdictOf(need).kind !== 'denied') return !hasOnlyFailed(need)
  return isDeniedToday(assessed, need) && irregularityOf(assessed, need) === undefined
}

export function trialOf(
  { trials, inventory }: Pick<ClusterAssessment, 'inventory' | 'trials'>,
  owner: PodOwner,
): Trial | undefined {
  return trials.find(({ subject }) => {
    const { namespace, workload } = subject ?? {}
    if (workload === undefined || namespace !== owner.namespace) return false
    return (
      ownerOfPod(inventory, { namespace, name: workload.name, workload: workload.kind === 'Pod' ? null : workload }) ===
      owner
    )
  })
}

function fanOutKey({ source, target, port }: Need): string {
  return `${source.key} ${target.owner?.namespace} ${port}`
}

const fanOutsOf = memoize(({ all }: ClusterNeeds) => groupBy(all.values(), fanOutKey))

export function unseenIdOf({ namespace, key }: PodOwner): string {
  return itemId('unseen', namespace, key)
}

export const unseenOf = memoize(unseenWorkloads)

/**
 * Returns the unseen workload whose item decides this need, if any.
 * The declared connections of a workload that did not run are decided with it, and later ones on their own.
 * One that a guarantee forbids has its own item too, because its rule would make the workload's whole edit fail.
 */
export function awaitedWorkload(assessed: Assessed, need: Need): PodOwner | undefined {
  if (isRecorded(need) || need.bundle?.widening || need.bundle?.isStandard || !canBeAllowed(assessed, need))
    return undefined
  const awaited = ownersOf(need).find(
    (owner) =>
      assessed.judged.has(owner.namespace) &&
      unseenOf(viewOf(assessed.assessment, owner.namespace)).has(owner) &&
      !assessed.decisions.byId.has(unseenIdOf(owner)),
  )
  return awaited === undefined || guaranteeAgainst(assessed, need) !== undefined ? undefined : awaited
}

/** Whether a rule in the files would help. Only Cilium has rules for pings. */
export function canBeAllowed(assessed: EditScope & Pick<Assessed, 'policyIndex'>, need: Need): boolean {
  const isSupported = !isPing(need) || assessed.policyIndex.semantics.hasEntities
  const overriding = overridingPolicies(assessed.policyIndex)
  const isFinal = ({ isByRule, policies }: Obstacle): boolean =>
    isByRule && policies.some((policy) => overriding.has(printRef(policy)))
  return (
    isSupported && removableObstacles(assessed, need).length > 0 && !assessed.verdictOf(need).obstacles.some(isFinal)
  )
}

const overridingPolicies = memoize(
  ({ policies }: PolicyIndex): ReadonlySet<string> =>
    new Set(policies.filter(overridesNamespaces).map(({ source }) => printRef(source.object))),
)

/** The needs with this standing that are listed under the namespace. */
export function needsWith(assessed: Assessed, standing: Standing): readonly Need[] {
  return assessed.needs.filter((need) => assessed.standingOf(need) === standing && isListedHere(assessed, need))
}
