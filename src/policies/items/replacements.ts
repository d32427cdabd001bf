/** A workload that is renamed or moved has no record under its new name. This finds what it would take over from the old one. */

import { addToGroup } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { Instant } from '#flows/instant'
import { accessIn } from '#policies/access/access'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { allowedLinesOfNeed, rulesWrittenFor } from '#policies/assessment/written-rules'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import { guaranteeAgainst } from '#policies/decisions/stated-patterns'
import { waitOf } from '#policies/decisions/waits'
import { workloadsOf } from '#policies/files/deployed-objects'
import { idOfWideAcceptance } from '#policies/items/codes/connection-undecided'
import { isClusterDns } from '#policies/needs/dns-needs'
import { periodOf } from '#policies/needs/keeps-changing'
import { builtInKinds, isGone } from '#policies/needs/lifetime'
import {
  type ClusterNeeds,
  type End,
  hasOnlyFailed,
  isRecorded,
  keyOfNeed,
  type Need,
  namespacesOf,
  ownersOf,
  pairBetween,
  type Side,
  type Use,
  workloadEnd,
} from '#policies/needs/need'
import { type PatternEnd, podEndsOf } from '#policies/patterns/pattern'
import { namesOwner } from '#policies/patterns/pattern-scope'
import { groupOf } from '#policies/record/pod-groups'
import { type PodOwner, printOwner } from '#policies/record/pod-owners'
import { dayMicros } from '#policies/record/traffic'
import { judgeNeed } from '#policies/standing/judge-need'
import type { DecidedConnection, Decisions } from '#policies/store/decisions'
import { itemId } from '#policies/store/item-id'
import { parseInput } from '#policies/store/workspace'
import { accessOfNeed } from './chosen-access'
import { viewOfNeed } from './group-access'

export type Replacement = { readonly former: PodOwner; readonly successor: PodOwner }

export function idOfReplacement({ former, successor }: Replacement): string {
  return itemId('denied', '', `${successor.key} replaces ${former.key}`)
}

/**
 * Returns each pair of a workload that has left the cluster or the files, and a newer one in its namespace or with its name.
 * The members of a group, such as tenants, come and go without replacing each other.
 */
export const possibleReplacements = memoize((assessment: ClusterAssessment): readonly Replacement[] => {
  const { inventory, judged } = assessment
  const owners = [...inventory.byKey.values()].filter(
    (owner) =>
      judged.has(owner.namespace) &&
      builtInKinds.includes(owner.kind) &&
      owner.kind !== 'Pod' &&
      !owner.isHostNetwork &&
      groupOf(inventory, owner) === undefined,
  )
  const deployed = new Set([...assessment.workspace].map(([name, input]) => parseInput(name, input).deployed))
  const kept = new Set([...deployed].flatMap(workloadsOf).map(printOwner))
  const coming = owners.filter((owner) => !owner.isRecorded && kept.has(printOwner(owner)))
  const startOfOwner = memoize((owner: PodOwner) => startOf(assessment, owner))
  return owners.flatMap((former) => {
    const isNear = (other: PodOwner): boolean =>
      other !== former &&
      other.isScheduled === former.isScheduled &&
      (other.namespace === former.namespace || other.name === former.name)
    const candidates = isGone(assessment, former)
      ? owners.filter(
          (other) => isNear(other) && other.running.size > 0 && startOfOwner(other) > startOfOwner(former) + dayMicros,
        )
      : coming.filter((other) => isNear(other) && !kept.has(printOwner(former)))
    return candidates.map((successor) => ({ former, successor }))
  })
})

/** Returns the recorded connections of the replaced workloads, as their confirmed successors would have them. */
export const needsTakenOver = memoize((assessment: ClusterAssessment): readonly Need[] =>
  possibleReplacements(assessment)
    .filter((replacement) => assessment.decisions.acceptances.has(idOfReplacement(replacement)))
    .flatMap((replacement) =>
      needsOfOwner(assessment, replacement.former)
        .filter((need) => isRecorded(need) && !hasOnlyFailed(need))
        .filter((need) =>
          ownersOf(need).every((owner) => owner.key === replacement.former.key || !isGone(assessment, owner)),
        )
        .map((need) => counterpartOf(assessment, replacement, need))
        .filter(({ key }) => !assessment.clusterNeeds.all.has(key)),
    ),
)

/** The time of a workload's first flow, which is infinite if it has none. */
function startOf(assessment: ClusterAssessment, owner: PodOwner): Instant {
  return needsOfOwner(assessment, owner)
    .filter((need) => isRecorded(need) && need.inheritedFrom === undefined)
    .reduce((first, { facts }) => Math.min(first, periodOf(facts).from), Number.POSITIVE_INFINITY)
}

const needsByOwner = memoize(({ all }: ClusterNeeds) => {
  const found = new Map<string, Need[]>()
  for (const need of all.values()) for (const { key } of new Set(ownersOf(need))) addToGroup(found, key, need)
  return found
})

/** Returns the needs with a workload at either end. */
export function needsOfOwner(
  { clusterNeeds }: Pick<ClusterAssessment, 'clusterNeeds'>,
  { key }: PodOwner,
): readonly Need[] {
  return needsByOwner(clusterNeeds).get(key) ?? []
}

/** Returns a need of the former workload as its successor has it, or would have it. */
export function counterpartOf(assessment: ClusterAssessment, { former, successor }: Replacement, need: Need): Need {
  const isReplaced = (side: Side): boolean => need[side].owner?.key === former.key
  const endAt = (side: Side): End => (isReplaced(side) ? workloadEnd(successor) : need[side])
  const ends = { source: endAt('source'), target: endAt('target'), protocol: need.protocol, port: need.port }
  const known = assessment.clusterNeeds.all.get(keyOfNeed(ends))
  if (known !== undefined) return known
  const pod = assessment.endpointOf(successor)
  const uses = need.uses.map((use): Use => {
    const pair = pairBetween(
      isReplaced('source') ? pod : use.pair.source,
      isReplaced('target') ? pod : use.pair.target,
      use.pair,
    )
    // The Service that the flow names leads to the former workload.
    return isReplaced('target') && need.source.owner !== undefined ? { pair, lastSeen: use.lastSeen } : { ...use, pair }
  })
  const { facts, lastSeen, bundle, reasons } = need
  return {
    ...ends,
    key: keyOfNeed(ends),
    uses,
    facts,
    reasons,
    lastSeen,
    inheritedFrom: need,
    ...(bundle && { bundle }),
  }
}

/** Returns the connections of the former workload that the user has allowed, and whose other end still exists. */
export function allowedNeedsOfFormer(assessment: ClusterAssessment, former: PodOwner): readonly Need[] {
  return needsOfOwner(assessment, former).filter(
    (need) =>
      !isClusterDns(need) &&
      !hasOnlyFailed(need) &&
      !isDeniedByUser(assessment, need) &&
      ownersOf(need).every((owner) => owner.key === former.key || !isGone(assessment, owner)) &&
      judgeNeed(assessment, need).kind === 'allowed' &&
      wasAllowed(assessment, need),
  )
}

/** The stored decisions that name a workload. */
export type NamingDecisions = Pick<Decisions, 'denials' | 'waits' | 'patterns'>

export function decisionsNaming({ denials, waits, patterns }: Decisions, owner: PodOwner): NamingDecisions {
  const { title } = workloadEnd(owner)
  const isNamed = ({ source, target }: DecidedConnection): boolean => source === title || target === title
  return {
    denials: denials.filter(isNamed),
    waits: waits.filter(({ subject }) => typeof subject !== 'string' && isNamed(subject)),
    patterns: patterns.filter(({ pattern, guarantee = pattern }) =>
      [pattern, guarantee].flatMap(podEndsOf).some((end) => isNameOf(end, owner)),
    ),
  }
}

/** True if the end of a pattern names this workload and no other. */
export function isNameOf(end: PatternEnd, owner: PodOwner): boolean {
  return (
    end.kind === 'workload' && end.namespace === owner.namespace && end.name === owner.name && namesOwner(end, owner)
  )
}

/** True if the user has decided that a need should work, and no guarantee forbids it now. */
function wasAllowed(assessment: ClusterAssessment, need: Need): boolean {
  if (guaranteeAgainst(assessment, need) !== undefined) return false
  if (need.bundle?.isStandard || waitOf(assessment, need) !== undefined) return true
  if (assessment.decisions.acceptances.has(idOfWideAcceptance(need))) return true
  const related = [need, need.follows, need.inheritedFrom].filter((one) => one !== undefined)
  return related.some((one) => allowedLinesOfNeed(assessment, one).length > 0) || hasRuleOfItsOwn(assessment, need)
}

/** True if a rule names exactly the need's ends and port, as one does that a person has written for it. */
function hasRuleOfItsOwn(assessment: ClusterAssessment, need: Need): boolean {
  const view = viewOfNeed(assessment, need)
  if (view === undefined) return false
  const access = accessOfNeed(view, need, { groups: {} }).flatMap(accessIn)
  return namespacesOf(need).some((namespace) => rulesWrittenFor(view.workspace, namespace, access).length > 0)
}
