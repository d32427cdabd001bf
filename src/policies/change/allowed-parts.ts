/** The peers and ports that the policies of one side of a change allow, in a form that can be compared with the other. */

import { printRef } from '#base/finding'
import { ciliumPeerOf } from '#network/cilium/policy/compile/rule'
import { textOfPeer } from '#network/policy/evaluate/peer-text'
import type { CompiledPolicy, PeerMatch } from '#network/policy/rules/policy-rule'
import { type PeerOnPort, splitRules } from '#network/policy/rules/split-rules'
import { accessIn, allPorts } from '#policies/access/access'
import { beyond } from '#policies/access/beyond'
import { dnsAccessOf } from '#policies/assessment/assessed-access'
import type { Assessed } from '#policies/assessment/namespace-view'
import { beyondStored } from '#policies/assessment/written-rules'
import { accessOfNeed } from '#policies/items/chosen-access'
import { accessOfParts } from '#policies/items/part-access'
import { portMatchTitle, selectorText } from '#policies/items/rule-titles'

export function allowedPartsOf(policies: readonly CompiledPolicy[]): readonly PeerOnPort[] {
  return policies.flatMap(splitRules).filter(({ rule }) => rule.action === 'allow')
}

/** True for a selector of pods, also in Cilium's form. */
export function selectsByLabels(peer: PeerMatch | undefined): peer is PeerMatch {
  return peer?.kind === 'pods' || (peer?.kind === 'own' && ciliumPeerOf(peer)?.kind === 'endpoints')
}

/** Returns a key that is equal for two versions of a policy if they allow the same, wherever the rule is. */
export function keyOfAllowed({ context }: Pick<Assessed, 'context'>, { policy, peer, port }: PeerOnPort): string {
  const subject = selectorText(context.cluster, policy)
  return `${policy.direction} ${subject} ${peer && textOfPeer(peer)} ${port && portMatchTitle(port)}`
}

/**
 * Returns a test for the rules between pods whose selectors admit more than was stored, recorded or declared.
 * One matching connection does not show that a whole selector is needed.
 */
export function findWiderSelectors(view: Assessed, added: readonly PeerOnPort[]): (part: PeerOnPort) => boolean {
  const parts = added.flatMap(({ policy, peer }) => (peer === undefined ? [] : { policy, path: peer.path }))
  const betweenPods = accessOfParts(view.workspace, parts).filter(
    ({ client, server }) => client.kind === 'pods' && server.kind === 'pods',
  )
  const unlisted = betweenPods.length === 0 ? [] : beyondStored(view.decisions)(betweenPods)
  if (unlisted.length === 0) return () => false
  const known = [
    ...view.needs.flatMap((need) => {
      const rule = { widening: need.bundle?.widening, groups: view.namedGroupsOf(need) }
      return [...accessOfNeed(view, need, rule), ...accessOfNeed(view, need, { ...rule, adds: 'later' })]
    }),
    ...dnsAccessOf(view, view.namespace),
  ].flatMap((set) => accessIn({ ...set, ports: [allPorts] }))
  const wider = new Set(beyond(unlisted, known).map(({ policy, peerPath }) => `${printRef(policy)} ${peerPath}`))
  return ({ policy, peer }) => wider.has(`${printRef(policy.source.object)} ${peer?.path}`)
}
