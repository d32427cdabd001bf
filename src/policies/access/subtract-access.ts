/** Subtracts ports and addresses from those of a rule. Equal results print alike, whatever the order of the holes. */

import type { Prefix } from '#base/prefix'
import { containsPrefix, prefixesOverlap } from '#base/prefix'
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
export function addressesWithout(block: AddressBlock, hole: AddressBlock): readonly AddressBlock[] {
  if (!prefixesOverlap(block.cidr, hole.cidr)) return [block]
  const remaining = containsPrefix(hole.cidr, block.cidr)
    ? hole.except
        .filter((range) => prefixesOverlap(range, block.cidr))
        .map((range) => ({ cidr: range.length > block.cidr.length ? range : block.cidr, except: block.except }))
    : [{ cidr: block.cidr, except: [...block.except, ...subtractPrefixes(hole.cidr, hole.except)] }]
  return remaining.filter(({ cidr, except }) => subtractPrefixes(cidr, except).length > 0).map(canonicalBlock)
}

/** Keeps each exception once, and only if it is inside the block and outside every other exception. */
function canonicalBlock({ cidr, except }: AddressBlock): AddressBlock {
  const kept: Prefix[] = []
  for (const range of except.toSorted((first, second) => first.length - second.length))
    if (containsPrefix(cidr, range) && !kept.some((wider) => containsPrefix(wider, range))) kept.push(range)
  return { cidr, except: kept }
}
