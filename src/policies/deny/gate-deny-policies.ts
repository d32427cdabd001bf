/** The gate for deny policies: it compares the parsed policies with the guarantee and its exceptions, by their selectors. */

import { prefixesOverlap } from '#base/prefix'
import { subtractPrefixes } from '#base/subtract-prefixes'
import { coversSelector } from '#network/policy/lint/covers'
import type { ClusterWidePolicy } from '#objects/model/deny-marks'
import { type Access, type AccessEnd, type AccessPort, blocksOf, selectAll } from '#policies/access/access'
import { deniedAccessOf, type RuleAccess } from '#policies/access/access-of'
import { beyond } from '#policies/access/beyond'
import { negate, requirementsOf } from '#policies/access/subtract-pods'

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

/** False only if the two are certain to share no connection. */
export function mayOverlap(first: Access, second: Access): boolean {
  return (
    first.ports.some((port) => second.ports.some((other) => portsMayOverlap(port, other))) &&
    endsMayOverlap(first.client, second.client) &&
    endsMayOverlap(first.server, second.server)
  )
}

function portsMayOverlap(first: AccessPort, second: AccessPort): boolean {
  if (first.kind !== 'numbers' || second.kind !== 'numbers') return true
  return first.protocol === second.protocol && first.from <= second.to && second.from <= first.to
}

function endsMayOverlap(first: AccessEnd, second: AccessEnd): boolean {
  if (first.kind === 'pods' && second.kind === 'pods')
    return !(['namespaces', 'pods'] as const).some((field) =>
      requirementsOf(second[field]).some((requirement) =>
        coversSelector({ ...selectAll, matchExpressions: [negate(requirement)] }, first[field]),
      ),
    )
  if (first.kind !== 'range' || second.kind !== 'range')
    return ![first, second].every(({ kind }) => kind === 'pods' || kind === 'range')
  const [own = [], others = []] = [first, second].map((end) =>
    blocksOf(end).flatMap(({ cidr, except }) => subtractPrefixes(cidr, except)),
  )
  return own.some((prefix) => others.some((other) => prefixesOverlap(prefix, other)))
}
