/** Chooses the needs for which `generate` writes the rules of the review. */

import type { Context } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/prepared-policies'
import type { Evidence } from '#policies/assessment/collect-evidence'
import type { ClusterNeeds, Need } from '#policies/needs/need'
import { hasOnlyFailed, hasWorked, isDeclared, ownersOf } from '#policies/needs/need'
import { createLedger } from '#policies/standing/ledger'

/**
 * Returns those that have worked, and the declared calls between workloads that the applied policies allow.
 * `isPermitted` is false for a need that a decision forbids, or that an intruder can have made.
 */
export function proposedNeeds(
  context: Context,
  evidence: Evidence,
  needs: ClusterNeeds,
  isPermitted: (need: Need) => boolean,
): readonly Need[] {
  const today = createLedger({ ...evidence, isPluginUnknown: false }, needs, preparedPoliciesOf(context).base)
  const isDeclaredCall = (need: Need): boolean =>
    isDeclared(need) &&
    ownersOf(need).length === 2 &&
    !need.bundle?.isStandard &&
    need.obsolete === undefined &&
    !hasOnlyFailed(need) &&
    today.verdictOf(need).kind === 'allowed'
  const isProposed = (need: Need): boolean =>
    isPermitted(need) &&
    (hasWorked(need) || (need.follows === undefined ? isDeclaredCall(need) : isProposed(need.follows)))
  return [...needs.all.values()].filter(isProposed)
}
