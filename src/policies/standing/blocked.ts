/** A need is blocked if the applied policies deny it, and its latest attempts have failed. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { type Instant, microsPerSecond } from '#flows/instant'
import { evaluateEndpointPair } from '#network/policy/audit/evaluate-flow'
import { type DenyPurpose, purposesOf } from '#objects/model/deny-marks'
import { countUse } from '#policies/needs/count-use'
import { periodOf } from '#policies/needs/keeps-changing'
import { hasOnlyFailed, isDeclared, type Need, namespacesOf } from '#policies/needs/need'
import { belongsToTrial } from '#policies/trial/list-trials'
import type { Obstacle } from './judge-need'
import type { Ledger } from './ledger'

export type Blocked = {
  readonly since: Instant
  readonly lastAttempt: Instant
  /** It is after `since` if a connection has stayed open, or if the first failure had another cause. Zero if there is none. */
  readonly lastSuccess: Instant
  readonly attempts: number
  /** The number of days on which it worked. */
  readonly workedDays: number
  /** It worked regularly, or a setting declares it. Any other blocked connection can be an intruder's. */
  readonly isExpected: boolean
  readonly denials: readonly Pick<Obstacle, 'direction' | 'policies'>[]
  /** Set if the deny policy of a guarantee or of an isolation blocks it. */
  readonly purpose: DenyPurpose | undefined
}

/** A connection that was open before the policy keeps working beside the new ones that fail. */
const overlapMicros = 600 * microsPerSecond
const minRegularDays = 3

/** Like `describeFailures`, but an isolation counts as no block, because no rule could repair it. */
export function blockedOf(applied: Ledger, need: Need): Blocked | undefined {
  const blocked = describeFailures(applied, need)
  return blocked?.purpose?.kind === 'isolation' ? undefined : blocked
}

/**
 * Describes the failures of a need that the cluster blocks now.
 * `applied` is the ledger under the applied policies. A client on the internet that never got through is only a scanner.
 */
export function describeFailures(applied: Ledger, need: Need): Blocked | undefined {
  if (need.obsolete !== undefined || need.facts.every(({ isAllowed }) => isAllowed)) return undefined
  if (need.source.kind === 'public' && hasOnlyFailed(need)) return undefined
  const { kind, obstacles } = applied.verdictOf(need)
  // The next pod or node can be denied while the recorded ones get through.
  const recorded = obstacles.filter(
    ({ use, lookups }) =>
      use.fact !== undefined &&
      (lookups !== undefined || evaluateEndpointPair(applied.evaluator, use.pair)?.kind === 'denied'),
  )
  const facts = recorded.flatMap(({ use }) => use.fact ?? [])
  const failures = countUse([{ facts: facts.filter(({ isAllowed }) => !isAllowed) }])
  if (kind !== 'denied' || failures === undefined) return undefined
  const successes = facts.filter(({ isAllowed }) => isAllowed)
  // What first succeeded after the last failure is no connection that has stayed open.
  if (successes.length > 0 && periodOf(successes).from > failures.lastSeen) return undefined
  const lastSuccess = periodOf(successes).until
  if (failures.lastSeen < lastSuccess - overlapMicros) return undefined
  const isStillOpen = lastSuccess >= failures.lastSeen - overlapMicros
  const workedDays = countUse([{ facts: need.facts.filter(({ isAllowed }) => isAllowed) }])?.days.size ?? 0
  // A client in another namespace can have declared the connection itself.
  const isExpectedBySetting =
    isDeclared(need) &&
    (workedDays > 0 || namespacesOf(need).length < 2 || recorded.every(({ direction }) => direction === 'egress'))
  const purposes = recorded
    .flatMap(({ policies, isByRule }) => (isByRule ? policies : []))
    .flatMap((policy) => purposesOf(applied.policyIndex.cluster).get(printRef(policy)) ?? [])
  return {
    purpose: purposes.find((one) => one.kind === 'isolation') ?? purposes[0],
    since:
      isStillOpen && failures.days.size === 1
        ? failures.firstSeen
        : Math.max(failures.firstSeen, Math.min(lastSuccess, failures.lastSeen)),
    lastAttempt: failures.lastSeen,
    lastSuccess,
    attempts: failures.count,
    workedDays,
    isExpected: workedDays >= minRegularDays || isExpectedBySetting || need.bundle?.isStandard === true,
    denials: [...groupBy(recorded, ({ direction }) => direction)].map(([direction, [{ policies }]]) => ({
      direction,
      // The trial of another workload selects these pods too, but only adds access.
      policies: policies.filter((policy) => !belongsToTrial(applied.policyIndex.cluster, policy)),
    })),
  }
}
