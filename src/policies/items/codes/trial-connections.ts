/** `trial-connections`: the connections of a workload that work only through its trial. */

import { distinctValues } from '#base/distinct-values'
import { groupBy } from '#base/group-by'
import { printInstant } from '#flows/instant'
import type { Assessed } from '#policies/assessment/namespace-view'
import { guaranteeAgainst } from '#policies/decisions/stated-patterns'
import { countUse } from '#policies/needs/count-use'
import { hasOnlyFailed, type Need } from '#policies/needs/need'
import { blockedOf } from '#policies/standing/blocked'
import type { Ledger } from '#policies/standing/ledger'
import { itemId } from '#policies/store/item-id'
import type { Trial } from '#policies/trial/list-trials'
import { describeSubject } from '#policies/trial/trial-marks'
import { blocking, choice, type Risk } from '../choices'
import type { Item } from '../item'
import { canBeAllowed, trialOf } from '../listing'
import { idOfOffer } from '../offer'
import { sideEffectsOf } from '../side-effects'
import { type ConnectionDenied, deniedItems } from './connection-denied'

/** `newestSince` is when the latest of them first appeared. It is null if all are only declared. */
export type TrialConnections = {
  readonly kind: 'trial-connections'
  readonly connections: readonly string[]
  readonly newestSince: string | null
  readonly recordedUntil: string
}

type DeniedItem = Item<ConnectionDenied | TrialConnections>

/** Returns the items of these denied needs, in which each workload on trial has one for all that it may take at once. */
export function deniedItemsWithTrials(assessed: Assessed, needs: readonly Need[]): readonly DeniedItem[] {
  if (assessed.trials.length === 0) return deniedItems(assessed, needs)
  const scans = deniedItems(assessed, needs).filter(({ facts }) => facts.some(({ kind }) => kind === 'scan'))
  const scanned = new Set(scans.flatMap(({ connections }) => connections))
  const byTrial = groupBy(
    needs.filter((need) => !scanned.has(need)),
    (need) => trialTaking(assessed, need),
  )
  return [
    ...scans,
    ...[...byTrial].flatMap(([trial, own]): readonly DeniedItem[] =>
      trial === undefined
        ? deniedItems(assessed, own).map((item) => withTrialFact(assessed.onTrial, item))
        : [trialItem(assessed, trial, own)],
    ),
  ]
}

function withTrialFact(onTrial: Ledger, item: DeniedItem): DeniedItem {
  const isOpened =
    item.takenBy !== 'usual' &&
    item.connections.every((need) => !hasOnlyFailed(need) && onTrial.verdictOf(need).kind === 'allowed')
  return isOpened ? { ...item, facts: [...item.facts, { kind: 'only-through-trial' }] } : item
}

/**
 * Returns the trial whose item takes this need, if any.
 * A trial admits every caller, so an undeclared one from elsewhere needs a decision of its own.
 */
function trialTaking(assessed: Assessed, need: Need): Trial | undefined {
  const { source, target, reasons } = need
  if (assessed.onTrial.verdictOf(need).kind === 'denied' || !canBeAllowed(assessed, need)) return undefined
  if (blockedOf(assessed.today, need) !== undefined || (hasOnlyFailed(need) && reasons.size === 0)) return undefined
  if (guaranteeAgainst(assessed, need) !== undefined) return undefined
  const isKnownCaller = reasons.size > 0 || source.owner?.namespace === target.owner?.namespace
  return (
    (source.owner && trialOf(assessed, source.owner)) ??
    (target.owner && isKnownCaller ? trialOf(assessed, target.owner) : undefined)
  )
}

function trialItem(assessed: Assessed, trial: Trial, needs: readonly Need[]): Item<TrialConnections> {
  const members = deniedItems(assessed, needs)
  const newest = needs.reduce((time, need) => Math.max(time, countUse([need])?.firstSeen ?? 0), 0)
  const risks = members.flatMap(({ widening, connections }): readonly Risk[] =>
    widening
      ? [{ kind: 'admits-peers', peers: widening.text, includesPods: false }]
      : connections.flatMap((need) => sideEffectsOf(assessed, need)),
  )
  const effect = { kind: 'allow-connections', count: members.length, isBlocked: false } as const
  return {
    id: itemId('denied', assessed.namespace, `trial ${trial.id}`),
    offerId: idOfOffer(assessed, `trial ${trial.id}`, { connections: needs, members }),
    kind: 'denied',
    section: 'trial',
    title: trial.subject === undefined ? `the trial ${trial.id}` : describeSubject(trial.subject),
    situation: {
      kind: 'trial-connections',
      connections: members.map(({ title }) => title),
      newestSince: newest === 0 ? null : printInstant(newest),
      recordedUntil: printInstant(assessed.now),
    },
    facts: [],
    choices: [choice('allow', effect, distinctValues(risks)), blocking(members.length, false)],
    connections: needs,
    parts: [],
    isDecidedByNeed: true,
    members,
  }
}
