/** What the rules depend on besides the lines. */

import type { Family } from '#base/ip'
import type { NamePolicyKind } from '#objects/model/policy-kinds'
import type { RangeOptions } from '#policies/rules/fit-ranges'

export type CompilePlatform = RangeOptions & {
  /** Set under Cilium, whose rules for the internet must have only the IP families of the cluster. */
  readonly families?: readonly Family[] | undefined
  /** Set if the plugin evaluates egress before DNAT. A rule then reaches a Service only by that Service's own labels. */
  readonly seesClusterIps?: boolean | undefined
}

/** The kinds of policy that a cluster has. */
export type PolicyKinds = {
  readonly hasCiliumPolicies: boolean
  /** The platform's own kind of policy for DNS names. */
  readonly namePolicyKind?: NamePolicyKind | undefined
  /** Set if only a CiliumNetworkPolicy is certain to allow a range of ports. */
  readonly losesPortRanges?: boolean | undefined
}

export type PolicyPlatform = CompilePlatform & PolicyKinds
