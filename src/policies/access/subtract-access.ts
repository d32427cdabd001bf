/** Subtracts ports and addresses from those of a rule. Equal results print alike, whatever the order of the holes. */

import type { Prefix } from '#base/prefix'
import { comparePrefixes, containsPrefix, prefixesOverlap } from '#base/prefix'
import { subtractPrefixes } from '#base/subtract-prefixes'
import { subtractRanges } from '#policies/patterns/port-sets'
import type { AccessPort, AddressBlock } from './access'
import { containsPorts } from './beyond'

/** Returns what remains of `ports`. Only a range of numbers can lose a part. */
export function portsWithout(ports: readonly AccessPort[], holes: readonly AccessPort[]): readonly AccessPort[] {
  return ports.flatMap((port): readonly AccessPort[] => {
    if (containsPorts(holes, [port])) return []
    if (port.kind !== 'numbers') return [port]
    const numbers = holes.filter((hole) => hole.kind === 'numbers').filter(({ protocol }) => protocol === port.protocol)
    return subtractRanges([port], numbers).map(({ from, to }) => ({ ...port, from, to }))
  })
}

/** Returns what remains of a block. A hole inside it becomes an exception, and a hole around it leaves only its own exceptions. */
export function addressesWithout(block: AddressBlock, holes: readonly AddressBlock[]): readonly AddressBlock[] {
  const near = holes.filter(({ cidr }) => prefixesOverlap(block.cidr, cidr))
  const around = near.find(({ cidr }) => containsPrefix(cidr, block.cidr))
  if (around !== undefined) {
    const others = near.filter((hole) => hole !== around)
    return around.except
      .filter((range) => prefixesOverlap(range, block.cidr))
      .map((range) => (range.length > block.cidr.length ? range : block.cidr))
      .flatMap((cidr) => addressesWithout({ cidr, except: block.except }, others))
  }
  const except = [...block.except, ...near.flatMap((hole) => subtractPrefixes(hole.cidr, hole.except))]
  return subtractPrefixes(block.cidr, except).length === 0 ? [] : [canonicalBlock({ cidr: block.cidr, except })]
}

/** Keeps each exception once, and only if it is inside the block and outside every other exception. */
function canonicalBlock({ cidr, except }: AddressBlock): AddressBlock {
  const kept: Prefix[] = []
  // In this order, a range follows the widest one around it, with only other parts of that one between them.
  for (const range of except.filter((one) => containsPrefix(cidr, one)).sort(comparePrefixes)) {
    const last = kept.at(-1)
    if (last === undefined || !containsPrefix(last, range)) kept.push(range)
  }
  return { cidr, except: kept }
}
