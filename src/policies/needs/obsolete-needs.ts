/** Marks the needs that nothing has any more. Age alone is no evidence: a yearly call is as old as a deleted one. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { type Instant, printDay } from '#flows/instant'
import { commonLabels } from '#policies/record/compare-labels'
import { groupStandingFor, membersOfSet } from '#policies/record/pod-groups'
import type { PodOwner } from '#policies/record/pod-owners'
import { dayMicros } from '#policies/record/traffic'
import { theApiServer } from '#policies/store/end-titles'
import { countUse, isRegular, longestPause, minRegularDays } from './count-use'
import {
  builtInKinds,
  isDeletedPod,
  isGone,
  type Lifetimes,
  lifetimeOf,
  type OwnerHistory,
  ownerHistoryOf,
} from './lifetime'
import {
  type ClusterNeeds,
  type HasWrittenRule,
  hasOnlyFailed,
  isDeclared,
  isRecorded,
  type NeedDraft,
  ownersOf,
} from './need'
import { mayBeOpenSinceStart } from './pod-starts'
import { liveServicesOf } from './service-needs'

/** How many times its longest pause a call must be silent. */
const silence = { idle: 2, obsolete: 4 }

export function markObsoleteNeeds(
  needs: readonly NeedDraft[],
  lifetimes: Lifetimes & Pick<ClusterNeeds, 'podStartsOf'>,
  hasWrittenRule: HasWrittenRule,
): void {
  const owners = ownerHistoryOf(lifetimes, needs)
  const history: History = {
    ...owners,
    hasWrittenRule,
    podStartsOf: lifetimes.podStartsOf,
    hasEnded: memoize((owner: PodOwner) => lifetimeOf(owners, owner).kind !== 'current'),
    byClient: groupBy(needs, ({ source }) => source.key),
  }
  for (const need of needs) {
    if (!isRecorded(need) || need.follows !== undefined) continue
    if (!isDeclared(need)) need.obsolete ??= whyObsolete(history, need)
    need.isIdle = isIdle(history, need)
    if (isAbandoned(history, need)) need.isAbandoned = true
  }
  for (const need of needs) {
    if (need.follows === undefined) continue
    need.obsolete = need.follows.obsolete
    need.isIdle = need.follows.isIdle === true
    if (need.follows.isAbandoned) need.isAbandoned = true
  }
}

type History = OwnerHistory & {
  readonly hasWrittenRule: HasWrittenRule
  readonly podStartsOf: ClusterNeeds['podStartsOf']
  /** Also true if a successor has inherited the owner's needs. */
  readonly hasEnded: (owner: PodOwner) => boolean
  readonly byClient: ReadonlyMap<string, readonly NeedDraft[]>
}

function whyObsolete(history: History, need: NeedDraft): string | undefined {
  const { source, target } = need
  const isRecent = need.lastSeen >= history.since
  // A blocked attempt can be that of an intruder, who does not stay.
  if (isRecent && hasOnlyFailed(need)) return undefined
  if (source.owner && history.hasEnded(source.owner)) return `${source.title} no longer exists`
  if (source.owner && wasDebugPod(history, source.owner)) return `${source.title} no longer exists`
  if (target.owner && history.hasEnded(target.owner) && !mayReachOtherBackend(history, need, target.owner))
    return `${target.title} no longer exists`
  const calls = need.uses.filter(({ fact }) => fact?.isEgress)
  if (calls.length > 0 && calls.every(({ fact }) => fact?.isFormerPort)) return 'its Service now leads to another port'
  if (hasMovedPort(history, need)) return 'its client now calls the port of the Service instead'
  if (isRecent) return undefined
  if (source.kind === 'public' && hasOnlyFailed(need)) return 'a client on the internet failed, and has not returned'
  if (source.key === target.key && !hasOnlyFailed(need)) return undefined
  const jobs = ownersOf(need).filter((owner) => comesAndGoes(history, owner))
  if (history.isSinceGiven && jobs.length === 0) return 'it is older than --since'
  const use = countUse([need])
  if (use === undefined || !isRegular(use) || mayBeOpenSinceStart(history, need)) return undefined
  // A job that has not run since, such as a suspended one, has had no occasion to call.
  const end = Math.min(lastOccasionOf(history, need), ...jobs.map((job) => history.activity.get(job)?.until ?? 0))
  const isSilent = end - need.lastSeen > silence.obsolete * longestPause(use.days) * dayMicros
  return isSilent ? `it was regular, and stopped on ${printDay(need.lastSeen)}` : undefined
}

/**
 * Returns the last time at which the client could have made this call.
 * A workload without replicas has no occasion to call.
 * Its rule for a server that can move must still lead there when it gets replicas again.
 */
function lastOccasionOf({ activity, since, until, hasWrittenRule }: History, need: NeedDraft): Instant {
  const { source, target } = need
  const canMove = target.kind === 'name' || target.key === theApiServer
  if (!canMove || source.owner === undefined || source.owner.running.size === 0) return until
  const lastActive = activity.get(source.owner)?.until ?? until
  return lastActive < since && hasWrittenRule(need) ? lastActive : until
}

/** True for a job, and for a member of a group while none of its members runs. Its silence is then no evidence. */
function comesAndGoes({ inventory }: History, owner: PodOwner): boolean {
  const group = groupStandingFor(inventory, owner)
  return (
    owner.isScheduled ||
    (group !== undefined && membersOfSet(inventory, group).every(({ running }) => running.size === 0))
  )
}

/**
 * True if the need has never worked, and its client is gone for good.
 * Jobs, hooks and the pods of operators come back, and would fail again.
 */
function isAbandoned(history: History, need: NeedDraft): boolean {
  const { owner, key } = need.source
  if (owner === undefined || !hasOnlyFailed(need) || isDeclared(need) || need.obsolete !== undefined) return false
  if (owner.isScheduled || owner.members.size > 0 || !builtInKinds.includes(owner.kind)) return false
  if (owner.kind !== 'Pod') return history.hasEnded(owner)
  return isGone(history, owner) && wasOneVisit(history.byClient.get(key) ?? [])
}

/**
 * True for a pod that someone ran once by hand, and that is gone. `kubectl run` puts its name into the label `run`.
 * A program can start any other pod again.
 */
function wasDebugPod(history: History, owner: PodOwner): boolean {
  if (!isDeletedPod(history, owner)) return false
  const { labelSets } = owner
  const isByHand = [...labelSets.values()].every((labels) => labels.run === owner.name)
  const { from = 0, until = 0 } = history.activity.get(owner) ?? {}
  return isByHand && labelSets.size > 0 && until - from < dayMicros && history.until - until > dayMicros
}

/**
 * True if all of this traffic was within half a day.
 * A pod without an owner that was active for longer can be one that a script starts every day.
 */
const wasOneVisit = memoize((needs: readonly NeedDraft[]): boolean => {
  const use = countUse(needs)
  return use !== undefined && use.lastSeen - use.firstSeen < dayMicros / 2
})

/**
 * True if the call has moved to another port of its server.
 * No Service leads to its port any more, and the regular call stopped when one began on the port of the server's Service.
 */
function hasMovedPort({ byClient }: History, need: NeedDraft): boolean {
  const use = need.hasNoService ? countUse([need]) : undefined
  if (use === undefined || !isRegular(use)) return false
  const pause = longestPause(use.days) * dayMicros
  return (byClient.get(need.source.key) ?? []).some(
    (next) =>
      next.target.key === need.target.key &&
      next.service !== undefined &&
      next.lastSeen - need.lastSeen > pause &&
      Math.abs((countUse([next])?.firstSeen ?? 0) - need.lastSeen) <= pause,
  )
}

/**
 * True if the need has been silent for so long that it keeps no rule in use.
 * A rule stays in use between the runs of a job, between replicas, from one start of a pod to the next, and through the usual pause of its call.
 */
function isIdle(history: History, need: NeedDraft): boolean {
  if (need.lastSeen >= history.since) return false
  const owners = ownersOf(need)
  if (need.obsolete !== undefined || hasOnlyFailed(need)) return true
  if (owners.some((owner) => comesAndGoes(history, owner)) || owners[0] === owners[1]) return false
  if (!history.isSinceGiven && mayBeOpenSinceStart(history, need)) return false
  const pause = longestPause(countUse([need])?.days ?? new Set())
  return history.isSinceGiven || lastOccasionOf(history, need) - need.lastSeen > silence.idle * pause * dayMicros
}

/**
 * True if the client's next call may reach a workload other than `server`, and is not in the record.
 * A Service can have moved on to another workload, which the client's next call would reach.
 * The record has that call already if the client calls every day, or has called a workload with a label of the
 * old one on that port.
 */
function mayReachOtherBackend({ inventory, byClient }: History, need: NeedDraft, server: PodOwner): boolean {
  const use = countUse([need])
  if (use !== undefined && use.days.size >= minRegularDays && longestPause(use.days) === 1) return false
  const isSuccessor = ({ target: { owner }, port }: NeedDraft): boolean =>
    port === need.port &&
    owner?.namespace === server.namespace &&
    owner.running.size > 0 &&
    Object.keys(commonLabels([...owner.running.values(), ...server.labelSets.values()])).length > 0
  if (byClient.get(need.source.key)?.some(isSuccessor)) return false
  if (inventory.index.services.length === 0) return true
  return liveServicesOf(inventory.index, server.namespace).some(({ ports }) =>
    ports.some(({ targetPort }) => targetPort === need.port || typeof targetPort === 'string'),
  )
}
