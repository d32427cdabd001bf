/** The lifetime of a client or a server: it is current, another workload has taken its place, or it has ended. */

import type { Period } from '#flows/directory'
import type { Instant } from '#flows/instant'
import type { Labels } from '#flows/ip-owner'
import { commonLabels } from '#policies/record/compare-labels'
import { groupStandingFor } from '#policies/record/pod-groups'
import type { PodOwner } from '#policies/record/pod-owners'
import { ownersMatching, type PodInventory } from '#policies/record/select-pods'
import { dayMicros } from '#policies/record/traffic'
import { periodAround } from '#policies/record/workload-activity'
import { periodOf } from './keeps-changing'
import { isRecorded, type Need, ownersOf } from './need'

export type Lifetime =
  | { readonly kind: 'current' }
  | { readonly kind: 'inherited'; readonly by: readonly PodOwner[] }
  | { readonly kind: 'ended' }

export type Lifetimes = {
  readonly inventory: PodInventory
  /** The namespaces whose workloads only the repository has. */
  readonly unlisted: ReadonlySet<string>
  /** The start of the recent part of the record. With `isSinceGiven`, the user has asked to ignore what is older. */
  readonly since: Instant
  readonly isSinceGiven: boolean
  /** The time of the last flow. */
  readonly until: Instant
  /** In a review of one namespace: the first and the last of each workload's flows that the record leaves out. */
  readonly activityElsewhere: ReadonlyMap<PodOwner, Period>
}

/** `activity` has the first and the last flow of each owner. */
export type OwnerHistory = Lifetimes & { readonly activity: ReadonlyMap<PodOwner, Period> }

export function lifetimeOf(history: OwnerHistory, owner: PodOwner): Lifetime {
  if (!hasEnded(history, owner)) return { kind: 'current' }
  const { from = 0, until = 0 } = wholeActivityOf(history, owner) ?? {}
  // A workload that ran beside it for most of its time has had the same occasions. First flows can also be hours apart by chance.
  const earliestStart = Math.max(from + dayMicros, (from + until) / 2)
  const isNewer = (other: PodOwner): boolean =>
    (wholeActivityOf(history, other)?.from ?? Number.POSITIVE_INFINITY) > earliestStart
  const by = successorsOf(history.inventory, owner, isNewer)
  return by.length > 0 ? { kind: 'inherited', by } : { kind: 'ended' }
}

/** Returns the period of all flows of an owner. A workload is not new merely because the reviewed namespace has never called it. */
function wholeActivityOf({ activity, activityElsewhere }: OwnerHistory, owner: PodOwner): Period | undefined {
  const elsewhere = activityElsewhere.get(owner)
  return elsewhere === undefined ? activity.get(owner) : periodAround(elsewhere, activity.get(owner))
}

export function ownerHistoryOf(lifetimes: Lifetimes, needs: Iterable<Need>): OwnerHistory {
  const activity = new Map<PodOwner, Period>()
  for (const need of needs) {
    if (!isRecorded(need)) continue
    const own = periodOf(need.facts)
    for (const owner of ownersOf(need)) activity.set(owner, periodAround(own, activity.get(owner)))
  }
  return { ...lifetimes, activity }
}

/**
 * The workloads that take the place of `former`: they are newer, and share labels with it that no older workload has.
 * A label that the whole application has, such as that of its release, shows no replacement.
 */
export function successorsOf(
  inventory: PodInventory,
  former: PodOwner,
  isNewer: (owner: PodOwner) => boolean,
): readonly PodOwner[] {
  const isPresent = (owner: PodOwner): boolean => owner !== former && owner.running.size > 0 && owner.kind !== 'Pod'
  const isExclusive = (matchLabels: Labels): boolean =>
    Object.keys(matchLabels).length > 0 &&
    ownersMatching(inventory, former.namespace, { matchLabels, matchExpressions: [] }).filter(isPresent).every(isNewer)
  if (former.kind === 'Pod' || former.labelSets.size === 0) return []
  return (inventory.byLabel.get(former.namespace) ?? []).filter(
    (owner) =>
      isPresent(owner) &&
      isNewer(owner) &&
      owner.isScheduled === former.isScheduled &&
      isExclusive(commonLabels([...former.labelSets.values(), ...owner.running.values()])),
  )
}

/**
 * True if the workload is gone and will not come back.
 * Objects can be incomplete, so a workload that they lack has ended only if the record agrees.
 */
function hasEnded(history: OwnerHistory, owner: PodOwner): boolean {
  if (!isGone(history, owner) || groupStandingFor(history.inventory, owner) !== undefined) return false
  const { inventory, since, until } = history
  const lastActive = history.activity.get(owner)?.until ?? 0
  if (lastActive < since || isNamespaceDeleted(inventory, owner.namespace)) return true
  // Nothing shows whether someone starts such a pod again.
  if (owner.kind === 'Pod') return false
  if (inventory.index.history?.agents !== undefined) return true
  return !owner.isScheduled && until - lastActive > dayMicros
}

/** The kinds of owner that the objects can contain. */
export const builtInKinds: readonly string[] = ['Deployment', 'StatefulSet', 'DaemonSet', 'CronJob', 'Pod']

/** Whether a workload was deleted. Its absence proves that only if the objects of its kind and its namespace were listed. */
export function isGone({ inventory, unlisted }: Pick<Lifetimes, 'inventory' | 'unlisted'>, owner: PodOwner): boolean {
  const { running, namespace, kind, isScheduled, name } = owner
  if (running.size > 0 || unlisted.has(namespace)) return false
  if (isNamespaceDeleted(inventory, namespace)) return true
  if (isScheduled && kind !== 'CronJob') return false
  if (kind === 'Service')
    return (
      inventory.index.servicesByName.get(`${namespace}/${name}`)?.every(({ deletedAt }) => deletedAt !== null) === true
    )
  // Agents know that the pods of any kind have ended. That says nothing about a CronJob, which has none between its runs.
  const isKnownToAgents = !isScheduled && inventory.index.history?.agents !== undefined
  if (kind !== 'Pod' && !isKnownToAgents && inventory.listedKinds?.has(kind) !== true) return false
  const others = inventory.byLabel.get(namespace) ?? []
  return others.some((other) => other.running.size > 0)
}

/** True for a single pod without an owner that the objects lack. It can have been alone in its namespace, so any running pod shows that they list pods. */
export function isDeletedPod(
  { inventory, unlisted }: Pick<Lifetimes, 'inventory' | 'unlisted'>,
  owner: PodOwner,
): boolean {
  const { kind, isScheduled, running, namespace } = owner
  if (kind !== 'Pod' || isScheduled || running.size > 0 || unlisted.has(namespace)) return false
  return inventory.index.pods.some(({ isDead }) => !isDead)
}

export function isNamespaceDeleted({ index }: PodInventory, namespace: string): boolean {
  return (index.namespacesByName.get(namespace)?.deletedAt ?? null) !== null
}
