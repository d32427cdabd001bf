/** The one table of the address ranges that are not the internet. Written rules list them in this order. */

import { type Prefix, parsePrefix } from './prefix'

/**
 * - `private`: RFC 1918, carrier-grade NAT and unique local addresses.
 * - `link-local`: valid on one link, such as a cloud's metadata server.
 * - `no-host`: unspecified, loopback, multicast and class E addresses.
 * - `reserved`: no public server has one, but a flow with such an address counts as the internet.
 */
type RangeUse = 'private' | 'link-local' | 'no-host' | 'reserved'

const table: readonly (readonly [cidr: string, use: RangeUse])[] = [
  ['0.0.0.0/8', 'no-host'],
  ['10.0.0.0/8', 'private'],
  ['100.64.0.0/10', 'private'],
  ['127.0.0.0/8', 'no-host'],
  ['168.63.129.16/32', 'reserved'], // Azure's platform address
  ['169.254.0.0/16', 'link-local'],
  ['172.16.0.0/12', 'private'],
  ['192.0.0.0/24', 'reserved'], // IETF protocols
  ['192.0.2.0/24', 'reserved'], // Documentation
  ['192.31.196.0/24', 'reserved'], // AS112
  ['192.52.193.0/24', 'reserved'], // Multicast tunnels
  ['192.88.99.0/24', 'reserved'], // 6to4 relays
  ['192.168.0.0/16', 'private'],
  ['192.175.48.0/24', 'reserved'], // AS112
  ['198.18.0.0/15', 'reserved'], // Benchmarks
  ['198.51.100.0/24', 'reserved'], // Documentation
  ['203.0.113.0/24', 'reserved'], // Documentation
  ['224.0.0.0/3', 'no-host'],
  ['::/10', 'no-host'], // It ends before the addresses of NAT64.
  ['2001::/23', 'reserved'], // IETF protocols
  ['2001:db8::/32', 'reserved'], // Documentation
  ['2002::/16', 'reserved'], // 6to4
  ['2620:4f:8000::/48', 'reserved'], // AS112
  ['3ffe::/16', 'reserved'], // The former 6bone
  ['3fff::/20', 'reserved'], // Documentation
  ['fc00::/7', 'private'],
  ['fe80::/10', 'link-local'],
  ['ff00::/8', 'no-host'],
]

export function specialRanges(...uses: readonly RangeUse[]): readonly Prefix[] {
  return table.filter(([, use]) => uses.includes(use)).flatMap(([cidr]) => parsePrefix(cidr)?.prefix ?? [])
}

export const privateRanges = specialRanges('private')

/** A flow with an address outside these ranges counts as the internet. */
export const nonInternetRanges = specialRanges('private', 'link-local', 'no-host')
