/** What the policies do to each connection that the user has denied, and whether its client keeps trying. */

import { addToGroup, groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { printInstant } from '#flows/instant'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { searchDeniedSet } from '#policies/assessment/judge-denied-sets'
import { decisionsOf, denialsOf } from '#policies/decisions/decided-needs'
import { setDenialWithId } from '#policies/decisions/denied-sets'
import { evaluateUnrecorded, indexDenials } from '#policies/final/match-denial'
import type { Result } from '#policies/final/replay-record'
import { hasInternetRule } from '#policies/items/codes/connection-admitted'
import { viewOfNeed } from '#policies/items/group-access'
import { unseenIdOf } from '#policies/items/listing'
import { allowedNamesAt } from '#policies/items/neighbor-servers'
import { countUse } from '#policies/needs/count-use'
import { isGuessed, keyOfServerPort, type Need } from '#policies/needs/need'
import { dayMicros } from '#policies/record/traffic'
import { blockedOf } from '#policies/standing/blocked'
import type { Decision } from '#policies/store/decisions'
import { shownTitleOf } from '#policies/store/shown-title'
import { isSet } from '#policies/store/titled-ends'
import { checkedVerdictOf } from './checked-verdict'
import type { ClaimState } from './claim-state'
import { stateOfDenial } from './claim-state'
import { claimsOf } from './state-claims'

/** A connection `passes` if any of its pods or addresses does. It is `untested` if neither the record nor the objects have its ends. */
export type DenialResult = Result | 'untested'

export type CheckedDenial = ClaimState & {
  readonly id: string
  readonly title: string
  readonly reason: string | null
  readonly result: DenialResult
  /** Set if its client has tried in vain during the last days. `attempts` counts all failures in the record. */
  readonly stillTrying?: { readonly attempts: number; readonly lastAttempt: string }
}

export function checkDenials(assessment: ClusterAssessment, decisions: readonly Decision[]): readonly CheckedDenial[] {
  const denials = decisions.filter((decision) => decision.verb === 'deny' && !decision.isDecline)
  const subjects = denials.map(({ subject }) => subject)
  return [...new Map(denials.map((denial) => [denial.id, denial])).values()].map((denial) => {
    const { id, reason = null } = denial
    const needs = needsByDecision(assessment).get(id) ?? []
    const trying = countUse(failuresOf(assessment, needs))
    return {
      id,
      title: shownTitleOf(denial.subject, subjects),
      reason,
      result: resultOfDecision(assessment, denial),
      ...stateOfDenial(assessment, denial, needs),
      ...(trying && { stillTrying: { attempts: trying.count, lastAttempt: printInstant(trying.lastSeen) } }),
    }
  })
}

const widestFirst = ['passes', 'unknown', 'fails'] as const

/** The result for the recorded pods and for the next ones. It `fails` only if both do. */
export function resultOfDecision(assessment: ClusterAssessment, { id, subject }: Decision): DenialResult {
  const ofSet = resultOfSet(assessment, id)
  const needs = needsByDecision(assessment).get(id) ?? []
  const known = [
    ...(ofSet === undefined ? [] : [ofSet]),
    ...needs.map((need) => resultOfNeed(assessment, need)),
    ...(passingDenials(assessment).has(id) ? ['passes'] : []),
  ]
  const results =
    known.length > 0 || typeof subject === 'string' || isSet(subject)
      ? known
      : evaluateUnrecorded(assessment.evaluator, subject, assessment.inventory.mesh)
  return widestFirst.find((result) => results.includes(result)) ?? 'untested'
}

const resultsOfSearch = { allowed: 'passes', unknown: 'unknown', none: 'fails' } as const

function resultOfSet(assessment: ClusterAssessment, id: string): Result | undefined {
  const denial = setDenialWithId(assessment.decisions, id)
  const found = denial && searchDeniedSet(assessment, denial)
  return found && resultsOfSearch[found.kind]
}

function resultOfNeed(assessment: ClusterAssessment, need: Need): Result {
  const { kind, isPartlyAllowed } = checkedVerdictOf(assessment, need)
  if (isPartlyAllowed && kind !== 'allowed' && isGuessed(need)) {
    const view = viewOfNeed(assessment, need)
    return view && hasInternetRule(view, need) ? 'passes' : 'unknown'
  }
  if (kind === 'unknown') return 'unknown'
  if (isPartlyAllowed || assessment.isAdmittedLater(need)) return 'passes'
  return allowedNamesAt(assessment, need).length > 0 || hasOtherWayIn(assessment, need) ? 'unknown' : 'fails'
}

/**
 * True if the need stands for many outside clients, and a rule for others can admit some of them.
 * A node or a load balancer forwards a client's connection with its own address.
 */
function hasOtherWayIn(assessment: ClusterAssessment, need: Need): boolean {
  if (need.source.role !== 'any-client' && need.source.kind !== 'public') return false
  const others = callsFromOutside(assessment.clusterNeeds).get(keyOfServerPort(need)) ?? []
  return others.some((other) => assessment.verdictOf(other).kind === 'allowed')
}

const callsFromOutside = memoize(({ all }: ClusterAssessment['clusterNeeds']) =>
  groupBy(
    [...all.values()].filter(({ source, bundle }) => source.owner === undefined && !bundle?.isStandard),
    keyOfServerPort,
  ),
)

/** The ids of the denials that name a recorded connection which the policies allow. */
const passingDenials = memoize((assessment: ClusterAssessment): ReadonlySet<string> => {
  const { replayed, claimOf } = claimsOf(assessment)
  const matching = indexDenials(assessment.evaluator.index, assessment.decisions.denials)
  const passing = replayed.filter((one) => one.result === 'passes' && claimOf(one) !== 'ended')
  return new Set(passing.flatMap(({ pair }) => matching(pair)).map(({ id }) => id))
})

const needsByDecision = memoize((assessment: ClusterAssessment): ReadonlyMap<string, readonly Need[]> => {
  const found = new Map<string, Need[]>()
  // An id takes a hash, which only the decisions that are not denials of a connection need.
  const needsIds = assessment.decisions.all.some(
    ({ verb, subject }) => verb === 'retire' || (verb === 'deny' && typeof subject === 'string'),
  )
  for (const need of assessment.clusterNeeds.all.values()) {
    const ids = [...denialsOf(assessment, need), ...(needsIds ? decisionsOf(assessment, need) : [])].map(({ id }) => id)
    // The denial of an unrecorded workload is about all of its own calls.
    if (needsIds && need.source.owner && !need.bundle?.isStandard) ids.push(unseenIdOf(need.source.owner))
    for (const id of new Set(ids)) addToGroup(found, id, need)
  }
  return found
})

/** A review on Monday still shows an attempt of Friday night. */
const recentMicros = 3 * dayMicros

/** The failed attempts of the needs that have failed recently: under the applied policies, or on several days since their last success. */
function failuresOf({ today, now }: ClusterAssessment, needs: readonly Need[]): readonly Pick<Need, 'facts'>[] {
  return needs.flatMap((need) => {
    const failed = { facts: need.facts.filter(({ isAllowed }) => !isAllowed) }
    const use = countUse([failed])
    // Scanners on the internet never stop.
    if (use === undefined || use.lastSeen < now - recentMicros || need.source.kind === 'public') return []
    const isRepeated = use.days.size > 1 && use.lastSeen >= need.lastSeen
    return isRepeated || blockedOf(today, need) !== undefined ? failed : []
  })
}
