/** The gate for deny policies: it compares the parsed policies with the guarantee and its exceptions, by their selectors. */

import type { ClusterWidePolicy } from '#objects/model/deny-marks'
import type { Access } from '#policies/access/access'
import { deniedAccessOf, type RuleAccess } from '#policies/access/access-of'
import { beyond } from '#policies/access/beyond'
import { mayOverlap } from '#policies/access/overlap'

export type GatedDenial = {
  readonly policies: readonly ClusterWidePolicy[]
  /** The guarantee as a whole. */
  readonly chosen: readonly Access[]
  /** The parts of it that must stay open. */
  readonly spared: readonly Access[]
}

export type DenialFault =
  /** The policy allows or passes something, or starts a default deny. */
  | { readonly kind: 'other-effect'; readonly policy: ClusterWidePolicy }
  | { readonly kind: 'closes-more'; readonly access: RuleAccess }

/** Returns nothing if the policies close only connections of the guarantee, and have no other effect. */
export function gateDenyPolicies({ policies, chosen, spared }: GatedDenial): DenialFault | undefined {
  const policy = policies.find((one) => !onlyDenies(one))
  if (policy !== undefined) return { kind: 'other-effect', policy }
  const denied = deniedAccessOf(policies)
  const access = beyond(denied, chosen)[0] ?? denied.find((one) => spared.some((other) => mayOverlap(one, other)))
  return access && { kind: 'closes-more', access }
}

export function onlyDenies(policy: ClusterWidePolicy): boolean {
  if (!('specs' in policy))
    return policy.tier === 'admin' && [...policy.ingress, ...policy.egress].every(({ action }) => action === 'deny')
  return policy.specs.every(
    ({ sections, enableDefaultDeny, nodeSelector }) =>
      (sections.ingress ?? sections.egress ?? nodeSelector) === undefined &&
      enableDefaultDeny.ingress === false &&
      enableDefaultDeny.egress === false,
  )
}
