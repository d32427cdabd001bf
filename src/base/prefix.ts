/** IP prefixes (CIDR blocks): parsing, containment, and the text Kubernetes and the kernel print. */

import { type Family, type Ip, ipFromBigint, ipToBigint, isSameIp, parseIp, printIp } from './ip'
import { compareText } from './text'

/** `ip` has no bits set beyond `length`. */
export type Prefix = { readonly ip: Ip; readonly length: number }

export type ParsedPrefix = { readonly prefix: Prefix; readonly hasHostBits: boolean }

export function addressBitsOf(family: Family): number {
  return family === 'ipv4' ? 32 : 128
}

/** Parses `ADDRESS/LENGTH`. Host bits are cleared, and the result reports whether any were set. */
export function parsePrefix(text: string): ParsedPrefix | undefined {
  const slash = text.indexOf('/')
  if (slash < 0) return undefined
  const ip = parseIp(text.slice(0, slash))
  const lengthText = text.slice(slash + 1)
  if (ip === undefined || !/^(0|[1-9]\d{0,2})$/.test(lengthText)) return undefined
  const length = Number(lengthText)
  if (length > addressBitsOf(ip.family)) return undefined
  const prefix = prefixOf(ip, length)
  return { prefix, hasHostBits: !isSameIp(prefix.ip, ip) }
}

/** Reads a prefix or a bare address (as its one-address prefix). */
export function parsePrefixOrIp(text: string): Prefix | undefined {
  const ip = parseIp(text)
  return ip === undefined ? parsePrefix(text)?.prefix : hostPrefix(ip)
}

export function prefixOf(ip: Ip, length: number): Prefix {
  const mask = maskWords(ip.family, length)
  return { ip: { family: ip.family, words: ip.words.map((word, index) => (word & (mask[index] ?? 0)) >>> 0) }, length }
}

export function hostPrefix(ip: Ip): Prefix {
  return { ip, length: addressBitsOf(ip.family) }
}

export function lastIpOf({ ip, length }: Prefix): Ip {
  return ipFromBigint(ip.family, ipToBigint(ip) + 2n ** BigInt(addressBitsOf(ip.family) - length) - 1n)
}

export function printPrefix(prefix: Prefix): string {
  return `${printIp(prefix.ip)}/${prefix.length}`
}

export function containsIp(prefix: Prefix, ip: Ip): boolean {
  if (prefix.ip.family !== ip.family) return false
  for (let index = 0, bits = prefix.length; bits > 0; index++, bits -= 32) {
    const shift = bits >= 32 ? 0 : 32 - bits
    if ((ip.words[index] ?? 0) >>> shift !== (prefix.ip.words[index] ?? 0) >>> shift) return false
  }
  return true
}

export function containsPrefix(outer: Prefix, inner: Prefix): boolean {
  return inner.length >= outer.length && containsIp(outer, inner.ip)
}

export function prefixesOverlap(a: Prefix, b: Prefix): boolean {
  return containsPrefix(a, b) || containsPrefix(b, a)
}

/** The words of a netmask, most significant first. */
export function maskWords(family: Family, length: number): number[] {
  return Array.from({ length: addressBitsOf(family) / 32 }, (_, index) => {
    const bits = Math.min(32, Math.max(0, length - 32 * index))
    return bits === 0 ? 0 : (0xffffffff << (32 - bits)) >>> 0
  })
}

/** The prefix length of a netmask, or undefined if it is not contiguous. */
export function lengthOfMask(mask: Ip): number | undefined {
  const length = ipToBigint(mask).toString(2).replaceAll('0', '').length
  const words = maskWords(mask.family, length)
  return words.every((word, index) => word === mask.words[index]) ? length : undefined
}

/** False if `address` is not an IP. */
export function isAddressInAny(address: string, prefixes: readonly Prefix[]): boolean {
  const ip = parseIp(address)
  return ip !== undefined && prefixes.some((prefix) => containsIp(prefix, ip))
}

/** The row with the longest prefix that contains `ip`. Of equal ones, the first wins. */
export function longestMatch<Row extends { readonly prefix: Prefix }>(rows: readonly Row[], ip: Ip): Row | undefined {
  let best: Row | undefined
  for (const row of rows) {
    if (containsIp(row.prefix, ip) && row.prefix.length > (best?.prefix.length ?? -1)) best = row
  }
  return best
}

/** Like `isAddressInAny`, for CIDRs as text. Invalid ones contain nothing. */
export function isAddressInCidrs(address: string, cidrs: readonly string[]): boolean {
  const prefixes = cidrs.flatMap((cidr) => parsePrefix(cidr)?.prefix ?? [])
  return isAddressInAny(address, prefixes)
}

/** Orders by family, then by first address, and then from wide to narrow. */
export function comparePrefixes(first: Prefix, second: Prefix): number {
  const difference = ipToBigint(first.ip) - ipToBigint(second.ip)
  return compareText(first.ip.family, second.ip.family) || Number(difference) || first.length - second.length
}
