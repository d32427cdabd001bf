/** Recognizes the calls to a bare address that a rule for a DNS name may or may not admit. */

import { isPing } from '#policies/access/access'
import { type Assessed, editableDirections } from '#policies/assessment/namespace-view'
import { isGuessed, type Need } from '#policies/needs/need'
import { allowingRules } from './rule-parts'

/** True if only uncertain rules match the outside address of a call, so that a rule for the address would settle it. */
export function isUncertainAddress(assessed: Assessed, need: Need): boolean {
  const { target, unevaluated } = need
  if (target.owner !== undefined || target.kind === 'name' || target.kind === 'moving') return false
  if (unevaluated !== undefined || isGuessed(need) || isPing(need)) return false
  const { kind, change, obstacles } = assessed.verdictOf(need)
  if (kind !== 'unknown' || change !== undefined || obstacles.length > 0) return false
  if (need.uses.some(({ pair }) => pair.isPortUnknown || pair.target.endpoint.kind !== 'address')) return false
  const rules = allowingRules(assessed, need, editableDirections(assessed, need)).flatMap(({ matched }) => matched)
  return rules.length > 0 && rules.every(({ isCertain }) => !isCertain)
}
