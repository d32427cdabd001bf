/** Chooses the kind of policy for a rule. */

import { findNamePolicyKind } from '#objects/model/policy-kinds'
import type { AccessPort } from '#policies/access/access'
import { isPing, peerSideOf } from '#policies/access/access'
import { isOfPortolan } from '#policies/access/access-of'
import type { PlacedAccess } from '#policies/compile/compiled-rule'
import type { PolicyKind } from '#policies/record/policy-name'
import { hasEndPort } from '#policies/rules/render-rule'
import type { PolicyKinds } from '#policies/store/platform'
import type { FileView } from './own-policies'
import { isDefaultDeny } from './own-policies'
import type { PrintedKind, ReconcileTarget } from './target'
import { policiesOfFolder } from './target'

/**
 * Returns the kind for a new policy: that of Portolan's default deny, or else that of the namespace's other policies.
 * Those that Portolan has added for single rules count last, so that the kind does not depend on the order of decisions.
 */
export function usualKindOf(view: FileView, { hasCiliumPolicies }: PolicyKinds): PolicyKind {
  const { networkPolicies, ciliumPolicies } = view.parsed.cluster
  const all = policiesOfFolder(view).filter(({ meta }) => !findNamePolicyKind(meta.kind))
  const handwritten = all.filter(({ meta }) => !isOfPortolan(meta))
  const own = [all.filter(isDefaultDeny), handwritten, all].find(({ length }) => length > 0) ?? []
  if (own.length > 0 && own.every((policy) => !('specs' in policy))) return 'networkpolicy'
  const isCilium = hasCiliumPolicies && (ciliumPolicies.size > 0 || networkPolicies.size === 0)
  return isCilium ? 'ciliumnetworkpolicy' : 'networkpolicy'
}

/** Returns the kind of policy that can have a rule. */
export function kindOfRule(
  { kind, platform }: Pick<ReconcileTarget, 'kind' | 'platform'>,
  rule: PlacedAccess,
): PrintedKind {
  const peer = rule[peerSideOf(rule)]
  if (peer.kind === 'name') return platform.namePolicyKind ?? 'ciliumnetworkpolicy'
  const isOfCilium = (port: AccessPort): boolean =>
    port.kind !== 'all' && (isPing(port) || (platform.losesPortRanges === true && hasEndPort(port)))
  const needsCilium = peer.kind === 'entity' || rule.lookup !== undefined || rule.ports.some(isOfCilium)
  return needsCilium ? 'ciliumnetworkpolicy' : kind
}
