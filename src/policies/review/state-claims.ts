/** Hands the record to the final check, with what the review claims about each connection. */

import { addToGroup } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { Workload } from '#flows/ip-owner'
import type { FlowEvaluator } from '#network/policy/audit/evaluate-flow'
import { isPing } from '#policies/access/access'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import type { Checking, Claim } from '#policies/final/check-claims'
import { type Recorded, type Replayed, replayRecord } from '#policies/final/replay-record'
import type { ClusterNeeds, Need, Use } from '#policies/needs/need'
import { withoutServiceOfRun } from '#policies/needs/services-of-runs'
import { collectedConnections } from '#policies/record/gather-flows'
import type { PodOwner } from '#policies/record/pod-owners'

export type Claims = Checking & {
  /** The need that stands for a connection. It is undefined if the review has lost the connection. */
  readonly needOf: (connection: Replayed) => Need | undefined
}

export const claimsOf = memoize((assessment: ClusterAssessment): Claims => {
  const { evaluator, revisions, clusterNeeds, since } = assessment
  const byFact = needsByFact(clusterNeeds)
  const needOf = ({ recorded, pair }: Replayed): Need | undefined => {
    const needs = byFact.get(recorded) ?? []
    if (needs.length < 2) return needs[0]
    const [client, server] = [pair.source, pair.target].map((end) => revisions.ownerOf(end)?.key)
    const near = needs.filter(
      ({ source, target, port }) => source.owner?.key === client && target.owner?.key === server && port === pair.port,
    )
    return near[0] ?? needs[0]
  }
  const claimOfNeed = memoize((need: Need) => claimAbout(assessment, need))
  return {
    evaluator,
    since,
    needOf,
    mesh: assessment.inventory.mesh,
    replayed: replayUnder(assessment),
    aliasesOf: (end) => aliasesOf(revisions.ownerOf(end)),
    claimOf(connection) {
      const { recorded, pair } = connection
      const need = needOf(connection)
      // By its silence, a review claims that what has worked goes on working.
      if (need === undefined) return recorded.isAllowed ? 'works' : 'at-risk'
      if (need.endedUses !== undefined && factsOf(need.endedUses).has(recorded)) return 'ended'
      const isProbe = pair.source.endpoint.kind !== 'pod' && probesOf(need).has(recorded)
      return isProbe ? 'exempt' : claimOfNeed(need)
    },
  }
})

function claimAbout(assessment: ClusterAssessment, need: Need): Claim {
  const { kind, isPartlyAllowed } = assessment.verdictOf(need)
  if (kind === 'exempt') return 'exempt'
  if (isDeniedByUser(assessment, need)) return kind === 'denied' && !isPartlyAllowed ? 'fails' : 'admitted'
  const standing = assessment.standingOf(need)
  if (standing !== 'decided' && need.obsolete !== undefined) return 'ended'
  return standing === 'allowed' ? 'works' : 'at-risk'
}

const factsOf = memoize(
  (ended: readonly Use[]): ReadonlySet<Recorded | undefined> => new Set(ended.map(({ fact }) => fact)),
)

const probesOf = memoize(
  ({ uses }: Need): ReadonlySet<Recorded> => new Set(uses.flatMap(({ fact, isProbe }) => (isProbe && fact) || [])),
)

const needsByFact = memoize(({ all }: ClusterNeeds): ReadonlyMap<object, readonly Need[]> => {
  const found = new Map<object, Need[]>()
  for (const need of all.values())
    if (need.inheritedFrom === undefined) for (const fact of need.facts) addToGroup(found, fact, need)
  return found
})

const replays = new WeakMap<FlowEvaluator, readonly Replayed[]>()

/**
 * Evaluates the record under the assessment's policies.
 * The results depend only on the policies, so the assessments that differ in their decisions share them.
 */
function replayUnder(assessment: ClusterAssessment): readonly Replayed[] {
  const { evaluator, revisions } = assessment
  const replayed = replays.get(evaluator) ?? replayRecord(evaluator, recordOf(assessment), revisions.current)
  replays.set(evaluator, replayed)
  return replayed
}

/** Every connection of the record. A call through the Service of one run is replaced by the call to its recorded backend. */
function recordOf({ record, inventory, ends, clusterNeeds }: ClusterAssessment): readonly Recorded[] {
  const all = [...collectedConnections(record.collector), ...collectedConnections(record.ownNode)]
  const claimed = needsByFact(clusterNeeds)
  const kept = all.filter((fact) => claimed.has(fact) || withoutServiceOfRun(inventory, ends, fact) === fact)
  if (kept.length === all.length) return all
  const uses = [...clusterNeeds.all.values()].flatMap((need) => (isPing(need) ? [] : need.uses))
  return [...new Set([...kept, ...uses.flatMap(({ fact }) => (fact && claimed.has(fact) ? fact : []))])]
}

function aliasesOf(owner: PodOwner | undefined): readonly Workload[] {
  if (owner === undefined) return []
  return [
    owner.childName ?? owner.name,
    ...owner.members,
    ...(owner.mergedName === undefined ? [] : [owner.mergedName]),
  ].map((name) => ({ kind: owner.kind, name }))
}
