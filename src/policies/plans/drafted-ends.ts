/** Converts the peers of drafted rules to the ends that a line stores. */

import { privateRanges } from '#base/special-ranges'
import { normalizeName } from '#objects/model/name-policy'
import type { LabelSelector } from '#objects/model/selector'
import type { AccessEnd } from '#policies/access/access'
import { everyAddressExcept } from '#policies/access/access'
import { theInternet } from '#policies/needs/address-ranges'
import type { PolicyKind } from '#policies/record/policy-name'
import { endsOfDraft } from '#policies/rules/draft-access'
import type { RulePeer } from '#policies/rules/rule-draft'
import type { WorkloadRuleDrafts } from '#policies/rules/workload-drafts'
import { emptyRuleDrafts } from '#policies/rules/workload-drafts'
import type { CompilePlatform } from '#policies/store/platform'
import { fitPublicBlocks } from '#policies/store/platform'

export function draftsForPods(namespace: string, selector: LabelSelector): WorkloadRuleDrafts {
  return emptyRuleDrafts({
    namespace,
    kind: 'Namespace',
    name: namespace,
    selector,
    isHostNetwork: false,
    hasSidecar: false,
    isRecorded: true,
    alsoSelects: [],
  })
}

/** Returns the ends that a peer becomes in a policy of this kind. `namespace` is that of the policy. */
export function endsOfRulePeer(
  peer: RulePeer,
  {
    kind,
    namespace,
    platform,
  }: { readonly kind: PolicyKind; readonly namespace: string; readonly platform: CompilePlatform },
): readonly AccessEnd[] {
  const isCilium = kind === 'ciliumnetworkpolicy'
  if (peer === theInternet.peer) return [{ kind: 'internet' }]
  if (peer.kind === 'ranges') return fitPublicBlocks(peer.blocks, platform)
  if (peer.kind === 'fqdn') return [{ kind: 'name', name: normalizeName(peer.name) }]
  if (peer.kind !== 'world' || isCilium) return endsOfDraft(peer, namespace, isCilium)
  return peer.isPublicOnly
    ? fitPublicBlocks(everyAddressExcept(privateRanges), platform)
    : fitPublicBlocks(everyAddressExcept([]), { lacksIpv6: platform.lacksIpv6 })
}
