/** The facts about what denies a need, and about what makes its rule doubtful. */

import { printRef } from '#base/finding'
import { printInstant } from '#flows/instant'
import { appliedDifferencesOf, isDeniedToday } from '#policies/assessment/denied-today'
import type { EditScope } from '#policies/assessment/namespace-view'
import { type Assessed, removableObstacles } from '#policies/assessment/namespace-view'
import { periodOf } from '#policies/needs/keeps-changing'
import { isGone } from '#policies/needs/lifetime'
import { hasWorked, type Need, ownersOf, subjectOf } from '#policies/needs/need'
import { printOwner } from '#policies/record/pod-owners'
import { labelAdvice, selectionOf } from '#policies/record/select-pods'
import { type Blocked, blockedOf } from '#policies/standing/blocked'
import { failsOnReconnect } from '#policies/standing/fails-on-reconnect'
import type { Obstacle } from '#policies/standing/judge-need'
import { calicoAdvice } from './calico-advice'
import type { BlockedFact, Caution, Fact } from './facts'
import { selectedOwnersOf } from './side-effects'

function policiesOf(obstacles: readonly Pick<Obstacle, 'policies'>[]): readonly string[] {
  return [...new Set(obstacles.flatMap(({ policies }) => policies.map(printRef)))]
}

export function blockedFact(blocked: readonly Blocked[]): BlockedFact {
  const { from, until } = periodOf(
    blocked.map(({ since, lastAttempt }) => ({ firstSeen: since, lastSeen: lastAttempt })),
  )
  const lastSuccess = blocked.reduce((time, one) => Math.max(time, one.lastSuccess), 0)
  return {
    kind: 'blocked',
    since: printInstant(from),
    lastAttempt: printInstant(until),
    lastSuccess: lastSuccess === 0 ? null : printInstant(lastSuccess),
    attempts: blocked.reduce((sum, one) => sum + one.attempts, 0),
    workedDays: blocked.reduce((most, one) => Math.max(most, one.workedDays), 0),
    policies: policiesOf(blocked.flatMap(({ denials }) => denials)),
  }
}

export function cautionsOf(
  assessed: EditScope & Pick<Assessed, 'inventory' | 'namedGroupsOf'>,
  need: Need,
): readonly Caution[] {
  const isStandard = need.bundle?.isStandard === true
  const cautions: Caution[] = []
  for (const owner of selectedOwnersOf(assessed, need)) {
    if (owner.kind === 'Pod' && owner.childName === undefined && !isStandard)
      cautions.push({ kind: 'pod-without-owner', pod: owner.name })
    if (owner.labelSets.size === 0 || selectionOf(assessed.inventory, owner) === undefined)
      cautions.push({ kind: 'no-label', workload: printOwner(owner), advice: labelAdvice(owner) })
  }
  if ([need.source.kind, need.target.kind].includes('unattributed')) cautions.push({ kind: 'address-without-owner' })
  const byRule = removableObstacles(assessed, need).filter(({ isByRule }) => isByRule)
  if (byRule.length > 0) cautions.push({ kind: 'deny-rule', policies: policiesOf(byRule) })
  const hasSucceeded = !isStandard && hasWorked(need)
  if (failsOnReconnect(assessed, need)) cautions.push({ kind: 'fails-on-reconnect' })
  else if (hasSucceeded && isDeniedToday(assessed, need) && blockedOf(assessed.today, need) === undefined)
    cautions.push({ kind: 'denied-today' })
  return cautions
}

/** What else the user must know before a rule can allow the need. */
export function obstacleFacts(assessed: Assessed, need: Need): readonly Fact[] {
  const lookups = assessed.verdictOf(need).obstacles.flatMap((obstacle) => obstacle.lookups ?? [])
  const gone = ownersOf(need).filter((owner) => isGone(assessed, owner))
  return [
    ...lookups.map((name): Fact => ({ kind: 'lookup-refused', name })),
    ...appliedDifferencesOf(assessed, need).map((difference): Fact => ({ kind: 'applied-policy', ...difference })),
    ...calicoAdvice(assessed, need),
    ...gone.map(({ name }): Fact => ({ kind: 'workload-gone', workload: name })),
  ]
}

/** The policies that deny the needs in a namespace that is not reviewed. A reviewed one has an item of its own. */
export function otherEndFacts(assessed: EditScope & Pick<Assessed, 'input'>, needs: readonly Need[]): readonly Fact[] {
  // Without files, nothing shows which ends a decision can edit.
  if (assessed.input.isApplied) return []
  const ends = needs.flatMap((need) => {
    const removable = new Set(removableObstacles(assessed, need))
    return assessed.verdictOf(need).obstacles.flatMap((obstacle) => {
      const namespace = subjectOf(need, obstacle.direction).owner?.namespace
      return removable.has(obstacle) || assessed.judged.has(namespace ?? '') ? [] : { ...obstacle, namespace }
    })
  })
  if (ends.length === 0) return []
  const namespaces = [...new Set(ends.flatMap(({ namespace }) => namespace || []))]
  return [{ kind: 'denied-elsewhere', policies: policiesOf(ends), namespaces }]
}

/**
 * Names the recorded callers that read the same setting as these unrecorded needs.
 * A setting that several workloads read shows that someone calls its server, and the record shows who.
 */
export function sharedSettingFacts({ needs: all }: Pick<Assessed, 'needs'>, needs: readonly Need[]): readonly Fact[] {
  const [first] = needs
  if (first === undefined || needs.some(({ facts, reasons }) => facts.length > 0 || reasons.size === 0)) return []
  const hasSameSetting = ({ reasons, target, port }: Need): boolean =>
    target.key === first.target.key && port === first.port && [...first.reasons].every((one) => reasons.has(one))
  const callers = all.filter((need) => need.source.owner !== undefined && hasWorked(need) && hasSameSetting(need))
  return callers.length === 0 ? [] : [{ kind: 'shared-setting', callers: callers.map(({ source }) => source.title) }]
}
