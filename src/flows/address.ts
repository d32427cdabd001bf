/** Canonicalizes the addresses in flows. Text that is not an IP address is kept unchanged. */

import { parseIp, printIp } from '#base/ip'
import { containsIp } from '#base/prefix'
import { nonInternetRanges } from '#base/special-ranges'
import type { AddressClass } from './flow'

/**
 * Lowercases, compresses the longest run of zeros, and converts IPv4-mapped addresses to IPv4. Other text, such as
 * `fe80::1%eth0`, `10.0.0.1/32` or `010.0.0.1`, is stored unchanged and never resolves.
 */
export function canonicalAddress(text: string): string {
  const ip = parseIp(text)
  if (ip !== undefined) return ip.family === 'ipv4' ? text : printIp(ip)
  return unmapped(text) ?? text
}

/** Drops empty and duplicate addresses and keeps the order. */
export function canonicalAddresses(texts: readonly string[]): readonly string[] {
  return [...new Set(texts.filter((text) => text.trim() !== '').map(canonicalAddress))]
}

/** Classifies a canonical address that has no known owner. */
export function classifyAddress(address: string | null): AddressClass {
  const ip = address === null ? undefined : parseIp(address)
  if (ip === undefined) return 'not-an-address'
  return nonInternetRanges.some((range) => containsIp(range, ip)) ? 'private' : 'internet'
}

/**
 * Converts any spelling of `::ffff:10.0.0.1` to IPv4. The strict parser rejects mapped addresses, so `ffff`, their first
 * nonzero group, is replaced before parsing.
 */
function unmapped(text: string): string | undefined {
  const ip = parseIp(text.replace(/(^|:)ffff(?=:)/i, '$1fffe'))
  const [first, second, mark, word] = ip?.words ?? []
  if (first !== 0 || second !== 0 || mark !== 0xfffe || word === undefined) return undefined
  return printIp({ family: 'ipv4', words: [word] })
}

/** The peer address of an external client that another node forwarded. Policies see only Cilium's world identity. */
export const worldAddress = 'world'

/** The peer address that an agent reports for Cilium's Ingress and Gateway proxy. No rule for its real address matches it. */
export const ingressProxyAddress = 'ingress'
