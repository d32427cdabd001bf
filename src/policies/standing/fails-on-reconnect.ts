/** An open connection outlasts a new policy. The applied policies then deny a call that still works. */

import { evaluateEndpointPair } from '#network/policy/audit/evaluate-flow'
import type { Need } from '#policies/needs/need'
import { describeFailures } from './blocked'
import type { Ledger } from './ledger'

/** An isolation cuts its workload off on purpose, so only what both ledgers deny counts. */
export type AppliedLedgers = { readonly today: Ledger; readonly todayWithoutTrials: Ledger }

/** True if the record last shows the need on a connection that was already open, and a new one would be denied. */
export function failsOnReconnect({ today, todayWithoutTrials }: AppliedLedgers, need: Need): boolean {
  if (need.obsolete !== undefined || !need.facts.some(({ wasOpen }) => wasOpen)) return false
  const deniesOpenUse = (applied: Ledger): boolean =>
    applied
      .usesOf(need)
      .some(
        ({ fact, pair, isProbe }) =>
          fact?.wasOpen && !isProbe && evaluateEndpointPair(applied.evaluator, pair)?.kind === 'denied',
      )
  return deniesOpenUse(today) && deniesOpenUse(todayWithoutTrials) && describeFailures(today, need) === undefined
}
