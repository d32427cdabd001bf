/** Partitions external addresses into ranges that no policy distinguishes. */
import { getOrAdd } from '#base/get-or-add'
import { type Family, type Ip, ipFromBigint, ipToBigint, printIp } from '#base/ip'
import { type Prefix, printPrefix } from '#base/prefix'
import { type AddressSegment, partitionAddresses } from '#network/policy/evaluate/address-segments'
import type { EndpointClass } from '#network/policy/evaluate/endpoint'
import type { PolicyIndex } from '#network/policy/evaluate/prepare-policies'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { Cluster } from '#objects/model/cluster'

/** `example` is an address in the range that no pod or node has, if there is one. */
export type ExternalRange = {
  readonly family: Family
  readonly from: bigint
  readonly to: bigint
  readonly example: Ip
}

/** The external address ranges of a family, sorted and without gaps. */
export type ExternalRanges = {
  /** The ranges that the CIDRs of all policies distinguish. */
  readonly all: (family: Family) => readonly ExternalRange[]
  /** The ranges that the policies of this endpoint distinguish, which are far fewer. */
  readonly seenBy: (endpoint: EndpointClass, family: Family) => readonly ExternalRange[]
}

export function findExternalRanges(policyIndex: PolicyIndex): ExternalRanges {
  const held = heldAddresses(policyIndex.cluster)
  const known = new Map<string, readonly ExternalRange[]>()
  const cut = (prefixes: readonly Prefix[], family: Family): readonly ExternalRange[] => {
    const key = `${family} ${prefixes.map(printPrefix).join()}`
    return getOrAdd(known, key, () =>
      partitionAddresses(prefixes, family).atoms.map((atom) => rangeOf(atom, { family, held })),
    )
  }
  return {
    all: (family) => policyIndex.atoms[family].atoms.map((atom) => rangeOf(atom, { family, held })),
    seenBy: (endpoint, family) => {
      const own = (['ingress', 'egress'] as const).flatMap(
        (direction) => policiesSelecting(policyIndex, direction, endpoint).policies,
      )
      return cut(policyIndex.semantics.rangesOf(own), family)
    },
  }
}

type Setting = { readonly family: Family; readonly held: ReadonlySet<string> }

function rangeOf(atom: AddressSegment, { family, held }: Setting): ExternalRange {
  const [from, to] = [ipToBigint(atom.from), ipToBigint(atom.to)]
  for (let at = from; at <= to; at++) {
    const example = ipFromBigint(family, at)
    if (!held.has(printIp(example))) return { family, from, to, example }
  }
  return { family, from, to, example: atom.from }
}

function heldAddresses({ pods, nodes }: Cluster): ReadonlySet<string> {
  const held = new Set<string>()
  for (const { podIPs } of pods.values()) for (const ip of podIPs) held.add(ip)
  for (const { addresses } of nodes.values()) for (const { address } of addresses) held.add(address)
  return held
}
