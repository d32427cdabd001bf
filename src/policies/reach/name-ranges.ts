/** Names the address ranges that one workload can connect with, so that each name has only addresses with all its ports. */

import { groupBy } from '#base/group-by'
import { containsPrefix, type Prefix, printPrefix } from '#base/prefix'
import type { ConnectionSet } from '#network/policy/evaluate/connection-set'
import { subtractPorts, unitePorts } from '#policies/patterns/port-sets'
import { printRange, privateNetworks } from './outside-members'

/** `ports` are those of the addresses that no narrower range has. They can be empty. */
export type RangeAccess = { readonly range: Prefix; readonly ports: ConnectionSet }

/** The name of a range that stands for every private network. */
export const allPrivateNetworks = 'private addresses'

/** Names each range with its exceptions. It leaves out a range whose wider range has the same ports. */
export function nameRanges(all: readonly RangeAccess[]): ReadonlyMap<RangeAccess, string> {
  const narrowestFirst = all.toSorted((a, b) => b.range.length - a.range.length)
  const parentOf = ({ range }: RangeAccess): RangeAccess | undefined =>
    narrowestFirst.find((one) => one.range.length < range.length && containsPrefix(one.range, range))
  // Narrower ranges can cut a range into several parts, which have the same ports.
  const children = groupBy(all, (one) => parentOf(one)?.range)
  const exceptionsOf = (outer: RangeAccess, within = outer): readonly string[] =>
    (children.get(within.range) ?? []).flatMap((inner) =>
      addsPorts(outer.ports, inner.ports) ? printRange(inner.range) : exceptionsOf(outer, inner),
    )
  const names = new Map<RangeAccess, string>()
  for (const access of all) {
    const parent = parentOf(access)
    if (parent !== undefined && hasSamePorts(parent, access)) continue
    const exceptions = [...new Set(exceptionsOf(access))]
    names.set(access, printRange(access.range) + (exceptions.length === 0 ? '' : ` except ${exceptions.join(', ')}`))
  }
  // A pod without a policy would otherwise have a row for each private network.
  const networks = privateNetworks.map((network) => all.find((one) => names.get(one) === printPrefix(network)))
  const [first] = networks
  if (first === undefined || !networks.every((one) => one !== undefined && hasSamePorts(first, one))) return names
  for (const one of all)
    if (networks.some((network) => network?.range === one.range)) names.set(one, allPrivateNetworks)
  return names
}

/** Whether `ports` have an allowed or unknown port that `others` lack. */
export function addsPorts(ports: ConnectionSet, { allowed, unknown }: ConnectionSet): boolean {
  return (
    subtractPorts(ports.allowed, allowed).size + subtractPorts(ports.unknown, unitePorts(allowed, unknown)).size > 0
  )
}

function hasSamePorts(first: RangeAccess, second: RangeAccess): boolean {
  return !addsPorts(first.ports, second.ports) && !addsPorts(second.ports, first.ports)
}
