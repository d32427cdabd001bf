/** Finds the calls that are allowed only by address, although their server keeps getting new addresses. */

import type { Assessed } from '#policies/assessment/namespace-view'
import { hasDeclinedRange } from '#policies/decisions/decided-needs'
import type { Need } from '#policies/needs/need'
import { judgeNeed } from '#policies/standing/judge-need'
import { listOnlyAddresses } from './codes/rule-fragile'
import { predictsAddress } from './recorded-offer'
import { allowingRules } from './rule-parts'

/** True if the files allow the need, and deny the next address of its server because the user has declined the range. */
export function willOutgrowRule(assessed: Assessed, need: Need): boolean {
  const { bundle, source } = need
  if (bundle?.widening?.peer?.kind !== 'ranges' || bundle.widening.ports !== undefined) return false
  if (!hasDeclinedRange(assessed.decisions, need) || assessed.verdictOf(need).kind !== 'allowed') return false
  // The predicted address is only an example, which the range that the user has stated need not include.
  if (!allowingRules(assessed, need, ['egress']).some(({ matched }) => listOnlyAddresses(matched))) return false
  return assessed.needs
    .filter((other) => other.bundle === bundle && other.source.key === source.key && predictsAddress(other))
    .some((next) => judgeNeed(assessed, next, assessed.usesOf(next)).kind === 'denied')
}
