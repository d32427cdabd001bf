/** Compares access by its selectors, ranges and ports. The result holds for every possible pod, so it needs no samples. */

import { memoize } from '#base/memoize'
import { containsPrefix, type Prefix, prefixesOverlap, printPrefix } from '#base/prefix'
import { subtractPrefixes } from '#base/subtract-prefixes'
import { coversSelector } from '#network/policy/lint/covers'
import { matchesName } from '#objects/model/name-policy'
import { joinRanges } from '#policies/patterns/port-sets'
import { type Access, type AccessEnd, type AccessPort, type AddressBlock, blocksOf } from './access'
import { indexAccess } from './index-access'

/** Returns those of `inner` that `outer` is not certain to contain. Several of `outer` can share its ports, or its addresses. */
export function beyond<Inner extends Access>(inner: readonly Inner[], outer: readonly Access[]): readonly Inner[] {
  return inner.length === 0 ? inner : compareWith(outer)(inner)
}

/** Returns `beyond` for one `outer`, which many comparisons can share. */
export function compareWith(
  outer: readonly Access[],
): <Inner extends Access>(inner: readonly Inner[]) => readonly Inner[] {
  const candidatesOf = indexAccess(outer)
  return (inner) => inner.filter((access) => !isContained(access, candidatesOf(access)))
}

/** Returns those of `inner` that `outer` contains. */
export function within<Inner extends Access>(inner: readonly Inner[], outer: readonly Access[]): readonly Inner[] {
  const outside = new Set(beyond(inner, outer))
  return inner.filter((access) => !outside.has(access))
}

/**
 * True if `outer` contains `inner`, and has further ports, pods or a wider CIDR.
 * One IP family of the internet is not strictly within it, and neither is a block that only has more exceptions.
 */
export function isStrictlyWithin(inner: Access, outer: readonly Access[]): boolean {
  const hasAllOf = (own: AccessEnd, other: AccessEnd): boolean =>
    containsEnd(own, other) ||
    blocksOf(own).some((block) => blocksOf(other).some(({ cidr }) => containsPrefix(block.cidr, cidr)))
  const isEqual = ({ client, server, ports }: Access): boolean =>
    containsPorts(inner.ports, ports) && hasAllOf(inner.client, client) && hasAllOf(inner.server, server)
  return isContained(inner, outer) && !outer.some(isEqual)
}

function isContained(inner: Access, candidates: readonly Access[]): boolean {
  const applying = candidates.filter(({ direction }) => direction === undefined || direction === inner.direction)
  const between = applying.filter(
    ({ client, server }) => containsEnd(client, inner.client) && containsEnd(server, inner.server),
  )
  if (
    containsPorts(
      between.flatMap(({ ports }) => ports),
      inner.ports,
    )
  )
    return true
  const [near, far] = inner.client.kind === 'pods' ? (['client', 'server'] as const) : (['server', 'client'] as const)
  if (blocksOf(inner[far]).length === 0) return false
  const atPorts = applying.filter(
    (outer) => containsEnd(outer[near], inner[near]) && containsPorts(outer.ports, inner.ports),
  )
  return containsAddresses(
    atPorts.map((outer) => outer[far]),
    inner[far],
  )
}

export function isSameEnd(first: AccessEnd, second: AccessEnd): boolean {
  return containsEnd(first, second) && containsEnd(second, first)
}

export function containsEnd(outer: AccessEnd, inner: AccessEnd): boolean {
  switch (outer.kind) {
    case 'everyone':
      return true
    case 'pods':
      return (
        inner.kind === 'pods' &&
        coversSelector(outer.namespaces, inner.namespaces) &&
        coversSelector(outer.pods, inner.pods)
      )
    case 'range':
    case 'internet':
      return blocksOf(inner).length > 0 && containsAddresses([outer], inner)
    case 'name':
      if (inner.kind !== 'name') return false
      // The kinds of policy agree only that a wildcard matches one label.
      return outer.name === inner.name || (!inner.name.includes('*') && matchesName(outer.name, 'label', inner.name))
    case 'entity':
      if (inner.kind === 'entity') return outer.name === inner.name
      return outer.name === 'cluster' && inner.kind === 'pods'
    case 'other':
      return inner.kind === 'other' && outer.digest === inner.digest
    default:
      return outer satisfies never
  }
}

/** The addresses of a block as CIDRs without exceptions. */
const prefixesOf = memoize(({ cidr, except }: AddressBlock): readonly Prefix[] => subtractPrefixes(cidr, except))

function containsAddresses(outer: readonly AccessEnd[], inner: AccessEnd): boolean {
  const blocks = outer.flatMap(blocksOf)
  return blocksOf(inner).every((wanted) => {
    const near = blocks.filter(({ cidr }) => prefixesOverlap(cidr, wanted.cidr))
    // The usual case needs no subtraction, which is slow for the internet.
    if (near.some((block) => containsBlock(block, wanted))) return true
    const known = near.flatMap((block) => prefixesOf(block))
    return prefixesOf(wanted).every((prefix) => subtractPrefixes(prefix, known).length === 0)
  })
}

/** True if `outer` has the CIDR of `inner`, and each of its exceptions is outside that CIDR or inside an exception of `inner`. */
function containsBlock(outer: AddressBlock, inner: AddressBlock): boolean {
  const isLeftOutToo = (hole: Prefix): boolean =>
    !prefixesOverlap(hole, inner.cidr) ||
    exceptionsOf(inner.except).has(printPrefix(hole)) ||
    inner.except.some((range) => containsPrefix(range, hole))
  return containsPrefix(outer.cidr, inner.cidr) && (outer.except === inner.except || outer.except.every(isLeftOutToo))
}

/** Two blocks with hundreds of exceptions mostly have the same ones. */
const exceptionsOf = memoize((except: readonly Prefix[]): ReadonlySet<string> => new Set(except.map(printPrefix)))

export function containsPorts(outer: readonly AccessPort[], inner: readonly AccessPort[]): boolean {
  if (outer.some(({ kind }) => kind === 'all')) return true
  return inner.every((port) => {
    if (port.kind === 'all') return false
    const same = outer.filter((one) => one.kind !== 'all' && one.protocol === port.protocol)
    if (port.kind === 'named' && same.some((one) => one.kind === 'named' && one.name === port.name)) return true
    // A name can stand for any number.
    const { from, to } = port.kind === 'named' ? { from: 1, to: 65535 } : port
    return joinRanges(same.filter((one) => one.kind === 'numbers')).some(
      (range) => range.from <= from && to <= range.to,
    )
  })
}
