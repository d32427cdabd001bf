/** Describes how much a need was used, and why it is not usual. */

import { pluralize, printBytes } from '#base/text'
import { printDay, printInstant } from '#flows/instant'
import { type Assessed, removableObstacles } from '#policies/assessment/namespace-view'
import { countUse } from '#policies/needs/count-use'
import { type Need, namespacesOf } from '#policies/needs/need'
import { whyNotRoutine } from '#policies/needs/routine'

export function describeUse(needs: readonly Need[]): readonly string[] {
  const use = countUse(needs)
  const days = use && [...new Set([printDay(use.firstSeen), printDay(use.lastSeen)])]
  const recorded =
    use && `${pluralize(use.count, 'connection')} ${days?.length === 1 ? 'on' : 'from'} ${days?.join(' to ')}`
  const reasons = [...new Set(needs.flatMap(({ reasons }) => [...reasons]))]
  if (reasons.length > 3) reasons.splice(2, reasons.length, `${reasons.length - 2} more declarations`)
  return [recorded ?? 'not recorded', ...reasons]
}

/** What a person needs to judge an unusual item, beyond `describeUse`. */
export function describeVolume(needs: readonly Need[]): readonly string[] {
  const { count = 0, failed = 0, bytes = 0, days, firstSeen = 0 } = countUse(needs) ?? {}
  const time = days?.size === 1 ? [`first at ${printInstant(firstSeen).slice(11, 16)} UTC`] : []
  const failures = failed >= count ? 'every attempt failed' : `${failed} of them failed`
  return [...time, ...(failed > 0 ? [failures] : []), ...(bytes > 0 && failed < count ? [printBytes(bytes)] : [])]
}

export function whyUnusual(assessed: Assessed, need: Need): string | undefined {
  const isGuest =
    namespacesOf(need).length > 1 && removableObstacles(assessed, need).some(({ direction }) => direction === 'ingress')
  return whyNotRoutine(assessed, need, isGuest)
}
