/** New traffic: an unexplained connection that works through a rule which was not written for it. */

import { printRef } from '#base/finding'
import { memoize } from '#base/memoize'
import type { AuditEndpoint } from '#network/policy/audit/flow-endpoints'
import { matchPeer } from '#network/policy/evaluate/select-rules'
import type { RuleAtPort } from '#network/policy/evaluate/semantics'
import type { CompiledPolicy, Direction, PeerMatch } from '#network/policy/rules/policy-rule'
import {
  type Assessed,
  editableDirections,
  unlabeledPodOf,
  viewOf,
  viewOfPolicy,
} from '#policies/assessment/namespace-view'
import { accessOfOwnPolicies, allowedLinesOfNeed, beyondStored } from '#policies/assessment/written-rules'
import { countUse } from '#policies/needs/count-use'
import { statedCallOf } from '#policies/needs/group-calls'
import { largeTransferBytes } from '#policies/needs/large-transfers'
import { type End, hasWorked, homeOf, type Need, ownersOf } from '#policies/needs/need'
import { activityOf } from '#policies/needs/owner-activity'
import { namesOfPeer } from '#policies/reach/outside-members'
import type { PodOwner } from '#policies/record/pod-owners'
import { dayMicros } from '#policies/record/traffic'
import { isOfKnownChangingPeer } from './changing-peers'
import { isUnexplained } from './irregularity'
import type { RulePart } from './item'
import { allowingRules, keyOfPart, partsOf, strangerOf } from './rule-parts'
import { wideRulesOf } from './wide-rules'

/** True for a recent, unexplained connection that the policies allow, and for which no stored access and no exact rule exists. */
export function isNewBehindWiderRule(view: Assessed, need: Need): boolean {
  // The calls of a stated group are measured against the whole group.
  if (need.lastSeen < view.since || !hasWorked(need) || statedCallOf(need) !== undefined) return false
  if (!hasKnownEnds(view, need) || view.standingOf(need) !== 'allowed') return false

  const isLarge = (countUse([need])?.bytes ?? 0) >= largeTransferBytes
  if (!isLarge && (isOfKnownChangingPeer(view, need) || beganWithWorkload(view, need))) return false
  if (!isUnexplained(homeViewOf(view, need), need) || allowedLinesOfNeed(view, need).length > 0) return false

  const rules = allowingRules(view, need, editableDirections(view, need))
  return (
    rules.some(({ matched }) => matched.length > 0) &&
    !rules.some(({ direction, matched }) => matched.some((rule) => namesOnlyEnds(view, need, direction, rule)))
  )
}

/** The rules that let a need through in the closed directions. */
export function admittingParts(view: Assessed, need: Need): readonly RulePart[] {
  return partsOf(allowingRules(view, need, editableDirections(view, need)))
}

/** Both ends must judge a connection by one record. */
function homeViewOf(view: Assessed, need: Need): Assessed {
  return view.workspace.has(homeOf(need)) ? viewOf(view.assessment, homeOf(need)) : view
}

function hasKnownEnds(view: Assessed, need: Need): boolean {
  return need.target.kind !== 'unattributed' && need.target.kind !== 'guess' && !isFurtherVisitor(view, need)
}

/** Whoever admits clients from outside the cluster has decided about each further visitor of that port. */
export function isFurtherVisitor({ needs }: Assessed, need: Need): boolean {
  const { source, target, port } = need
  if (source.owner !== undefined) return false
  const isOtherVisitor = (other: Need): boolean =>
    other !== need && other.source.owner === undefined && other.target.key === target.key && other.port === port
  return source.kind !== 'fixed' || needs.some(isOtherVisitor)
}

/** A new workload explains its first calls from its second day on. This covers the first day. */
function beganWithWorkload({ clusterNeeds, namespaces }: Assessed, need: Need): boolean {
  const firstSeen = countUse([need])?.firstSeen ?? 0
  return ownersOf(need).some((owner) => {
    if (owner.kind === 'Pod' || owner.hasRuns || !namespaces.has(owner.namespace)) return false
    const activity = activityOf(clusterNeeds, owner)
    return activity !== undefined && activity.days.size <= 2 && firstSeen - activity.firstSeen < dayMicros
  })
}

/** True if a person has written or chosen this rule for just the client and the server of the need. */
function namesOnlyEnds(view: Assessed, need: Need, direction: Direction, { policy, peers }: RuleAtPort): boolean {
  const [subject, other] = direction === 'egress' ? [need.source, need.target] : [need.target, need.source]
  if (subject.owner === undefined) return false
  const own = viewOfPolicy(view, policy)
  const isSubject = ({ of }: AuditEndpoint): boolean => view.policyIndex.semantics.matchSubject(policy.subject, of)
  return (
    selectsOnly(view, subject.owner, isSubject) &&
    peers.some((peer) => isOnlyPeer(own, policy, peer, other) && !isEditedByHand(own, policy, peer))
  )
}

function isOnlyPeer(view: Assessed, policy: CompiledPolicy, peer: PeerMatch, { owner }: End): boolean {
  const { policyIndex } = view
  if (owner !== undefined && !owner.isHostNetwork) {
    const { labels } = view.endpointOf(owner).of
    return (
      matchPeer(policyIndex, peer, strangerOf(view, labels)) !== 'yes' &&
      selectsOnly(view, owner, ({ of }) => matchPeer(policyIndex, peer, of) === 'yes')
    )
  }
  const key = keyOfPart({ policy, path: peer.path })
  const isWide = wideRulesOf(view).some(
    ({ breadth, parts }) =>
      (breadth === 'crowd' || breadth === 'address-range') && parts.some((part) => keyOfPart(part) === key),
  )
  return !isWide && !namesOfPeer(peer).some((name) => name.includes('*'))
}

function selectsOnly(view: Assessed, owner: PodOwner, selects: (pod: AuditEndpoint) => boolean): boolean {
  const others = [...view.inventory.byKey.values()].filter((one) => one !== owner && one.running.size > 0)
  return !selects(unlabeledPodOf(view, owner.namespace)) && !others.some((one) => selects(view.endpointOf(one)))
}

/** An edit of one of Portolan's policies is no decision until its item is accepted. */
function isEditedByHand(view: Assessed, policy: CompiledPolicy, peer: PeerMatch): boolean {
  return editedPeersOf(view).has(keyOfPart({ policy, path: peer.path }))
}

const editedPeersOf = memoize(({ namespace, workspace, decisions }: Assessed): ReadonlySet<string> => {
  if (!decisions.access.namespaces.includes(namespace)) return new Set()
  const unlisted = beyondStored(decisions)(accessOfOwnPolicies(workspace, namespace))
  return new Set(unlisted.map(({ policy, peerPath }) => `${printRef(policy)} ${peerPath}`))
})
