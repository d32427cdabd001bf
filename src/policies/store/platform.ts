/** What the rules depend on besides the lines. */

import type { Family } from '#base/ip'
import type { NamePolicyKind } from '#objects/model/policy-kinds'
import type { AccessEnd, AddressBlock } from '#policies/access/access'
import type { LineFacts } from '#policies/access/access-line'
import type { RangeOptions } from '#policies/rules/fit-ranges'
import { excepting } from '#policies/rules/fit-ranges'
import { dnsTitle } from './end-titles'
import { itemId } from './item-id'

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

/** Takes the cluster's own ranges out of the blocks for all public addresses, and drops an IP family that no rule may have. */
export function fitPublicBlocks(
  blocks: readonly AddressBlock[],
  { families, lacksIpv6, ownRanges = [] }: CompilePlatform,
): readonly AccessEnd[] {
  // On a cluster with one IP family, Cilium takes the other family's /0 for the whole world, private ranges included.
  const isSupported = ({ cidr: { ip, length } }: AddressBlock): boolean =>
    !(lacksIpv6 && ip.family === 'ipv6') && (length > 0 || (families?.includes(ip.family) ?? true))
  const supported = blocks.filter(isSupported)
  return (supported.length > 0 ? supported : blocks).map((block) => {
    const { cidr, except } = block.cidr.length === 0 ? excepting(block, ownRanges) : block
    return { kind: 'range', cidr, except }
  })
}

export function factsOfDns(namespace: string): LineFacts {
  return { verb: 'allow', id: itemId('denied', namespace, dnsTitle), title: dnsTitle, by: 'platform' }
}
