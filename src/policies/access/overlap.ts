/** Tests whether two values of access share a connection. */

import { printIp } from '#base/ip'
import { prefixesOverlap } from '#base/prefix'
import { subtractPrefixes } from '#base/subtract-prefixes'
import { classifyAddress } from '#flows/address'
import { coversSelector } from '#network/policy/lint/covers'
import type { Access, AccessEnd, AccessPort } from './access'
import { blocksOf, selectAll } from './access'
import { containsPorts } from './beyond'
import { isOneAddress } from './index-access'
import { negate, requirementsOf } from './subtract-pods'

/** False only if the two are certain to share no connection. */
export function mayOverlap(first: Access, second: Access): boolean {
  return (
    first.ports.some((port) => second.ports.some((other) => portsMayOverlap(port, other))) &&
    endsMayOverlap(first.client, second.client) &&
    endsMayOverlap(first.server, second.server)
  )
}

/** True if the two lists are certain to share a port. A name is certain to be only itself. */
export function sharesPorts(first: readonly AccessPort[], second: readonly AccessPort[]): boolean {
  return first.some((port) =>
    second.some((other) =>
      port.kind === 'numbers' && other.kind === 'numbers'
        ? portsMayOverlap(port, other)
        : containsPorts([port], [other]) || containsPorts([other], [port]),
    ),
  )
}

/** True if both ends are defined by their addresses, and have one in common. */
export function sharesAddresses(first: AccessEnd, second: AccessEnd): boolean {
  return blocksOf(first).some((block) =>
    blocksOf(second).some((other) => {
      if (!prefixesOverlap(block.cidr, other.cidr)) return false
      const narrower = block.cidr.length > other.cidr.length ? block.cidr : other.cidr
      return subtractPrefixes(narrower, [...block.except, ...other.except]).length > 0
    }),
  )
}

/** The blocks of the public clients have the link-local addresses too. A client with such an address, such as the probes of ambient mode, is not public. */
export function isLinkLocalBesidePublic(client: AccessEnd, denied: readonly AccessEnd[]): boolean {
  return (
    client.kind === 'range' &&
    isOneAddress(client) &&
    classifyAddress(printIp(client.cidr.ip)) !== 'internet' &&
    denied.some((end) => end.kind === 'range' && end.cidr.length === 0 && end.except.length > 0)
  )
}

function portsMayOverlap(first: AccessPort, second: AccessPort): boolean {
  if (first.kind !== 'numbers' || second.kind !== 'numbers') return true
  return first.protocol === second.protocol && first.from <= second.to && second.from <= first.to
}

export function endsMayOverlap(first: AccessEnd, second: AccessEnd): boolean {
  if (first.kind === 'pods' && second.kind === 'pods')
    return !(['namespaces', 'pods'] as const).some((field) =>
      requirementsOf(second[field]).some((requirement) =>
        coversSelector({ ...selectAll, matchExpressions: [negate(requirement)] }, first[field]),
      ),
    )
  if (first.kind !== 'range' || second.kind !== 'range')
    return ![first, second].every(({ kind }) => kind === 'pods' || kind === 'range')
  return sharesAddresses(first, second)
}
