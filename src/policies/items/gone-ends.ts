/** Tells an unused rule whose workload or address no longer exists from one that is only silent. */

import { printRef } from '#base/finding'
import { printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { addressBitsOf } from '#base/prefix'
import { joinWithLimit } from '#base/text'
import { isLinkLocal } from '#flows/identify-peer'
import type { Instant } from '#flows/instant'
import type { Labels } from '#flows/ip-owner'
import { ciliumPeerOf } from '#network/cilium/policy/compile/rule'
import { podAuditEndpoint } from '#network/policy/audit/flow-endpoints'
import type { EndpointClass } from '#network/policy/evaluate/endpoint'
import { matchPeer } from '#network/policy/evaluate/select-rules'
import type { CompiledPolicy, PeerMatch } from '#network/policy/rules/policy-rule'
import { type Assessed, unlabeledPodOf } from '#policies/assessment/namespace-view'
import { builtInKinds, isGone } from '#policies/needs/lifetime'
import { groupStandingFor } from '#policies/record/pod-groups'
import { type PodOwner, printOwner } from '#policies/record/pod-owners'
import { theApiServer } from '#policies/store/end-titles'
import { prefixOf } from './rule-parts'

/** `gone` names the end that no longer exists, and `lastSeen` is the last flow of such an address. */
export type EndOfRule = { readonly gone?: string; readonly lastSeen?: Instant; readonly unmatched?: Unmatched }

/** No known pod has the labels, or only pods on the host network do, which no selector matches. */
export type Unmatched = 'no-pod' | 'host-network'

/**
 * Says whether the subject of a rule, or its only peer, is gone or matches nothing.
 * An undefined peer stands for everyone. An end is gone only with proof: a selector without any known pod has none.
 */
export function examineEnds(
  view: Assessed,
  policy: CompiledPolicy,
  peers: readonly (PeerMatch | undefined)[],
): EndOfRule {
  const { policyIndex, unlabeledPod, subjects, inventory, namespace } = view
  const selects = (of: EndpointClass): boolean => policyIndex.semantics.matchSubject(policy.subject, of)
  const isInUse = subjects.get(printRef(policy.source.object))?.some(({ running }) => running.size > 0)
  const subject =
    isInUse || selects(unlabeledPod.of)
      ? {}
      : examinePods(
          view,
          [...inventory.byKey.values()].filter((owner) => owner.namespace === namespace),
          selects,
        )
  const [peer, second] = peers
  if (subject.gone !== undefined || peer === undefined || second !== undefined) return subject
  return { ...subject, ...examinePeer(view, peer) }
}

function examinePeer(view: Assessed, peer: PeerMatch): EndOfRule {
  const prefix = prefixOf(peer)
  if (prefix !== undefined)
    return prefix.length === addressBitsOf(prefix.ip.family) ? examineAddress(view, printIp(prefix.ip)) : {}
  if (peer.kind !== 'pods' && (peer.kind !== 'own' || ciliumPeerOf(peer)?.kind !== 'endpoints')) return {}
  const matches = (of: EndpointClass): boolean => matchPeer(view.policyIndex, peer, of) !== 'no'
  const owners = [...view.inventory.byKey.values()]
  // A rule for a whole namespace is for its next workload too.
  const namespaces = new Set(owners.filter((owner) => classesOf(view)(owner).some(matches)).map((one) => one.namespace))
  if ([...namespaces].some((namespace) => matches(unlabeledPodOf(view, namespace).of))) return {}
  return examinePods(view, owners, matches)
}

/**
 * Says whether all owners that match are gone, or whether none matches.
 * Runs and the members of a group come back by themselves. A workload that has lost its labels is gone for the rule.
 */
function examinePods(view: Assessed, owners: readonly PodOwner[], matches: (of: EndpointClass) => boolean): EndOfRule {
  const matching = owners.filter((owner) => classesOf(view)(owner).some(matches))
  if (matching.length === 0) return { unmatched: 'no-pod' }
  if (matching.every(({ isHostNetwork }) => isHostNetwork)) return { unmatched: 'host-network' }
  const gone = matching.flatMap((owner) => {
    if (!builtInKinds.includes(owner.kind) || owner.members.size > 0 || groupStandingFor(view.inventory, owner))
      return []
    if (owner.kind === 'Pod' && owner.hasRuns) return []
    if (isGone(view, owner)) return printOwner(owner)
    const present = [...owner.running.values()].map((labels) => classWith(view, owner, labels))
    return present.length > 0 && !present.some(matches) ? `the version of ${printOwner(owner)} with those labels` : []
  })
  return gone.length === matching.length ? { gone: joinWithLimit(gone, 3) } : {}
}

function classWith({ policyIndex, endpointOf }: Assessed, owner: PodOwner, labels: Labels): EndpointClass {
  return podAuditEndpoint(policyIndex, endpointOf(owner), labels).of
}

/** A class for each set of labels that an owner has or had. */
const classesOf = memoize((view: Assessed) =>
  memoize((owner: PodOwner) => [...owner.labelSets.values()].map((labels) => classWith(view, owner, labels))),
)

/** Reports an address as gone if a node or the API server has had it, and has another now. */
function examineAddress({ needs, inventory, hasWrittenRule }: Assessed, address: string): EndOfRule {
  const { nodesByAddress, apiServers } = inventory.index
  if (nodesByAddress.has(address) || apiServers.has(address)) return {}
  // Only objects that list the present addresses show that this one is not among them.
  const isListed = { 'api-server': apiServers.size > 0, host: nodesByAddress.size > 0 && !isLinkLocal(address) }
  const times = needs
    .flatMap(({ uses, endedUses = [] }) => [...uses, ...endedUses])
    .flatMap(({ fact, lastSeen }) => {
      const peer = fact?.peer.identity
      const isOfPlatform = (peer?.kind === 'api-server' || peer?.kind === 'host') && isListed[peer.kind]
      return isOfPlatform && peer.address === address ? lastSeen : []
    })
  const gone = `the address ${address}`
  if (times.length > 0) return { gone, lastSeen: Math.max(...times) }
  // A flow that names only the Service does not show which endpoint it reached.
  const wasApiServer = needs.some((need) => need.target.key === theApiServer && hasWrittenRule(need, address))
  return isListed['api-server'] && wasApiServer ? { gone } : {}
}
